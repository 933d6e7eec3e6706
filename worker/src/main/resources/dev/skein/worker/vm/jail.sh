# Becomes QEMU, as a user without capabilities in a root that has only the system's programs. Runs as root in a mount
# namespace of its own.
#
#   jail.sh DIRECTORY UID [-d DEVICE | -g GROUP | -r FILE | -w FILE | -t FILE]... -- COMMAND...
#
# The files become the descriptors 10, 11 and so on, so their owners and modes don't matter and never change. Descriptor 3
# is the task's standard output. Descriptor 4 keeps the seed, if it is given by -s, readable for the daemon.
#
# -t starts swtpm in the same confinement, with the file as its state. swtpm opens the file itself, so it becomes the owner.
# shellcheck shell=bash
set -eu
directory=$1 uid=$2
shift 2
root=$directory/root
mount -n -t tmpfs -o mode=755,size=1m,nosuid skein "$root"
mkdir -p "$root"/{dev/net,dev/vfio,etc,run,sys,usr}
mount -n --bind -o ro,nosuid,nodev /usr "$root/usr"
mount -n --bind -o nosuid,nodev,noexec "$directory/run" "$root/run"
copies=(/dev/null /dev/urandom)
for path in /bin /lib /lib64 /etc/ld.so.cache; do
  if [ -d "$path" ] && [ ! -L "$path" ]; then
    mkdir "$root$path"
    mount -n --bind -o ro,nosuid,nodev "$path" "$root$path"
  elif [ -e "$path" ]; then
    copies+=("$path")
  fi
done
devices=()
groups=--clear-groups
next=10
tpm=
while [ "$1" != -- ]; do
  case $1 in
    -d) copies+=("$2") devices+=("$root$2") ;;
    -g) groups=--groups=$2 ;;
    -r) eval "exec $((next++))<\"\$2\"" ;;
    -w) eval "exec $((next++))<>\"\$2\"" ;;
    -s) exec 4<"$2" ;;
    -t) tpm=$2 ;;
  esac
  if [ "$2" = /dev/vfio/vfio ]; then
    mount -n --bind -o ro /sys "$root/sys"
    # A device reaches the guest's memory directly, so the kernel pins all of it.
    ulimit -l unlimited
  fi
  shift 2
done
shift
cp -a --parents "${copies[@]}" "$root"
[ ${#devices[@]} = 0 ] || chown "$uid" "${devices[@]}"
confined=(chroot "$root" setpriv --reuid="$uid" --regid="$uid" "$groups" --inh-caps=-all --bounding-set=-all
  --no-new-privs --)

fail() {
  echo "$1" >&2
  exit 1
}

start_tpm() {
  # The AppArmor profile of swtpm allows this directory.
  local home=/var/lib/swtpm tries=3000
  install -d -o "$uid" "$root$home/run"
  touch "$root$home/state"
  # A mount needs the file's name, which a container with the same volume may have given to another file.
  mount -n --bind -o nosuid,nodev,noexec "$(realpath "$tpm")" "$root$home/state"
  [ "$tpm" -ef "$root$home/state" ] || fail "the file with the TPM's state was replaced during the start"
  chown "$uid" "$tpm"
  chmod 600 "$tpm"
  (
    for ((fd = 4; fd < next; fd++)); do eval "exec $fd<&-"; done
    # A guest must not run on without its TPM, so the end of swtpm ends QEMU, which will have this script's pid.
    # The prefix keeps swtpm's messages from counting as QEMU's last words.
    # shellcheck disable=SC2016
    exec "${confined[@]}" sh -c '"$@" 2>&1 >/dev/null | sed -u "s/^/swtpm: warning: /" >&2; kill $0 2>&-' $$ \
      swtpm socket --tpm2 --tpmstate "backend-uri=file://$home/state" \
      --ctrl "type=unixio,path=$home/run/socket" --pid "file=$home/run/pid"
  ) &
  # swtpm writes its pid once it listens.
  until [ -s "$root$home/run/pid" ]; do
    kill -0 $! 2>/dev/null || fail 'swtpm has ended at its start: see the log'
    ((--tries)) || fail 'swtpm has not opened its socket within a minute'
    sleep 0.02
  done
}

[ -z "$tpm" ] || start_tpm
umask 077
exec 3>&1
exec "${confined[@]}" "$@"
