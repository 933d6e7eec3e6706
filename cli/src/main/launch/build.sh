# Builds the checkout. The launcher sources this in a subshell.
fail() {
  echo "skein: $1" >&2
  exit 1
}

failed='Maven failed'

# Reads Maven's messages, and names each module as it begins. Fails if Maven did.
show_progress() {
  begun=$(date +%s)
  while read -r line; do
    case $line in
      *'Building skein-parent'*) continue ;;
      *'Building skein-'*) module=${line#*skein-} && step="${module%% *} [${line##*\[}" ;;
      *'(prepare-launch)'*) step='start-up cache' ;;
      "$failed") return 1 ;;
      *) continue ;;
    esac
    printf 'skein: %3d s  %s\n' $(($(date +%s) - begun)) "$step" >&2
  done
}

# Of several commands that start together, one builds.
mkdir -p "$target"
exec 9>"$target/.build-lock"
! command -v flock >/dev/null 2>&1 || flock 9
stale || exit 0

need_jdk
command -v mvn >/dev/null 2>&1 || fail "must be built, which needs Maven 3.10 or newer"
echo "skein: building; the first build downloads libraries and takes a minute or two" >&2
. "$scripts/maven.sh"
cd "$root" || exit
log=$target/build.log
# Training the daemon's start-up cache would take longer than the rest. `mvn package` makes that cache.
export SKEIN_TRAIN=client
{ unchecked_maven -pl chaos-tests -am package 2>&1 || printf '\n%s\n' "$failed"; } | tee "$log" | show_progress || {
  # Otherwise the next command would run half a build.
  rm -f "$target/launch.sh"
  grep '^\[ERROR\]' "$log" >&2 || tail -n 20 "$log" >&2
  fail "the build failed; all its messages are in $log"
}
[ ! -f dashboard/target/left-out ] || echo "skein: $(cat dashboard/target/left-out)" >&2
