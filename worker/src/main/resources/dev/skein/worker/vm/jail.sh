# Becomes QEMU, as a user without capabilities in a root that has only the system's programs. Runs as root in a mount
# namespace of its own.
#
#   jail.sh DIRECTORY UID [-d DEVICE | -g GROUP | -r FILE | -w FILE]... -- COMMAND...
#
# The files become the descriptors 10, 11 and so on, so their owners and modes don't matter and never change. Descriptor 3
# is the task's standard output. Descriptor 4 keeps the seed, if it is given by -s, readable for the daemon.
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
while [ "$1" != -- ]; do
  case $1 in
    -d) copies+=("$2") devices+=("$root$2") ;;
    -g) groups=--groups=$2 ;;
    -r) eval "exec $((next++))<\"\$2\"" ;;
    -w) eval "exec $((next++))<>\"\$2\"" ;;
    -s) exec 4<"$2" ;;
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
umask 077
exec 3>&1
exec chroot "$root" setpriv --reuid="$uid" --regid="$uid" "$groups" --inh-caps=-all --bounding-set=-all \
  --no-new-privs -- "$@"
