#!/bin/sh
# Runs runc for a container with secret variables or a umask, and gives them to each process that it starts.
#
# containerd writes a container's spec to its database and to the bundle, and the spec of an exec to /tmp. So it gets
# specs without the variables, and this script replaces each file with a link to a complete copy on the task's tmpfs.
set -eu
command='' spec='' previous=''
# The container's id comes last.
for id; do
  case $previous in
    create | exec) command=$previous ;;
    --bundle) spec=$id/config.json ;;
    --process) spec=$id ;;
  esac
  previous=$id
done
[ -n "$command" ] || exec runc "$@"

# Before version 1.2, runc gives an exec its own umask, not the container's.
mask=$(sed -n 's/.*"umask":\([0-9][0-9]*\).*/\1/p' "$spec")
[ -z "$mask" ] || [ "$command" = create ] || umask "$(printf %o "$mask")"
note=${0%/*}/tasks/$id/secret-variables
[ -z "$mask" ] || [ -e "$note" ] || exec runc "$@"

read -r variables <"$note"
if [ ! -s "$variables" ] || ! grep -q '"env":\[' "$spec"; then
  echo "skein: can't add the task's secret variables from $variables to '$spec'" >&2
  exit 1
fi
copy=$variables.$command.$$
trap 'rm -f "$copy"' EXIT
(
  umask 077
  export LC_ALL=C
  # The spec is one line. The variables come first, so that those of "exec --env" override them.
  sed 's/"env":\[/&\n/' "$spec" | sed "1r $variables" >"$copy"
)
ln -sf "$copy" "$spec"
# The shim reads the bundle again when the container exits, so that copy stays.
[ "$command" = exec ] || exec runc "$@"
runc "$@"
