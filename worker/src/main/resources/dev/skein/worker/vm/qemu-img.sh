# Becomes qemu-img, in a root that has only the system's programs, so that a disk's header can name no file of the node.
# Runs as root in namespaces of its own for mounts, processes and the network.
#
#   qemu-img.sh FILE... -- COMMAND...
#
# The command finds the files at /proc/self/fd/10, 11 and so on. Its only capability lets it open them, whoever owns them.
# shellcheck shell=bash
set -eu
next=10
while [ "$1" != -- ]; do
  eval "exec $((next++))<\"\$1\""
  shift
done
shift
root=/run
mount -n -t tmpfs -o mode=755,size=1m,nosuid skein "$root"
for path in /usr /bin /lib /lib64; do
  if [ -L "$path" ]; then
    cp -a "$path" "$root"
  elif [ -d "$path" ]; then
    mkdir "$root$path"
    mount -n --bind -o ro,nosuid,nodev "$path" "$root$path"
  fi
done
mkdir "$root"/{dev,proc}
cp -a /dev/null /dev/urandom "$root/dev"
mount -n -t proc -o ro,nosuid,nodev,noexec proc "$root/proc"
exec chroot "$root" setpriv --reuid=65534 --regid=65534 --clear-groups --inh-caps=-all,+dac_override \
  --ambient-caps=+dac_override --bounding-set=-all,+dac_override --no-new-privs --pdeathsig=KILL -- "$@"
