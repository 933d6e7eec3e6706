# shellcheck shell=sh
# Debian machines without Java for the tests of the packages: containers that boot systemd, on a private network.
# A test sets `dist`, sources this file, and calls `root_file_system`, `private` and `lan`, then `machine` and `boot` for each machine.
# Needs root, mmdebstrap and systemd-container. Machine N is called nN and has the address 10.213.0.N.
# shellcheck source=tools/part.sh
. "${dist:?}/../tools/part.sh"
need_root
need_programs systemd-nspawn ip nft nsenter pgrep curl

# root_file_system DIRECTORY [SUITE [PACKAGE,...]]: builds a rented server's system unless it exists. What the package depends on is not
# installed, but apt finds it in a repository on the machine's own disk. This step needs the host's network and its /run.
root_file_system() (
  mkdir -p "$(dirname "$1")"
  # Another test may be building it.
  exec 9>"$1.lock"
  flock -w 1200 9 || { echo "test: another test has been building $1 for 20 minutes" >&2 && exit 1; }
  [ ! -d "$1" ] || return 0
  need_programs mmdebstrap dpkg-scanpackages
  new=$(mktemp -d "$(realpath "$1").XXXXXXXX")
  part_record "$new"
  chmod 755 "$new"
  # shellcheck disable=SC2016 # mmdebstrap expands the hook.
  mmdebstrap -q --variant=apt --include="systemd-sysv,procps,openssh-server,sudo${3:+,$3}" --customize-hook='
    set -e
    mkdir -p "$1/srv/repository/partial"
    APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get -qq install --download-only --no-install-recommends \
      -o Dir::Cache::Archives="$1/srv/repository" \
      iproute2 nftables conntrack containerd ca-certificates tini rsync restic wireguard-tools wireguard-go
    cd "$1/srv/repository" && rm -r partial lock && dpkg-scanpackages . >Packages 2>/dev/null' "${2:-bookworm}" "$new"
  rm -f "$new"/etc/apt/sources.list.d/* "$new/etc/resolv.conf"
  echo 'deb [trusted=yes] file:/srv/repository ./' >"$new/etc/apt/sources.list"
  mv "$new" "$1"
)

# private ARGUMENTS: runs the test again in a network and with mounts of its own, and makes its directory `work`.
private() {
  [ -n "${SKEIN_PRIVATE:-}" ] || SKEIN_PRIVATE=1 exec unshare --net --mount "$0" "$@"
  work=$(part_directory)
  mount -t tmpfs test "$work"
  mount -t tmpfs test /run
  mkdir "$work/shared"
  machines=
  trap '[ $? = 0 ] || save_logs; clean_up' EXIT
  trap 'exit 1' HUP INT TERM
  # The daemons set up networks in their own namespaces. Containers need cgroups, which a machine may write only in version 2.
  export SYSTEMD_NSPAWN_API_VFS_WRITABLE=network
  cgroups=/sys/fs/cgroup
  [ ! -d $cgroups/unified ] || mount --bind $cgroups/unified $cgroups
  [ ! -d $cgroups/systemd ] || cgroups=$cgroups/systemd
}

clean_up() {
  rm -f "$work/loading"
  # The client keeps its logins between commands.
  for each in "$work"/run/skein-ssh/*; do [ ! -S "$each" ] || ssh -S "$each" -O exit any 2>/dev/null || true; done
  for each in $machines; do halt "$each"; done
  wait
  cd /
  umount -Rl "$work"
  rmdir "$work"
}

# The machines' disks are in memory, and go when the test ends.
save_logs() {
  logs=${SKEIN_PART:-$dist/../target}/failed/${work##*/}
  mkdir -p "$logs" || return 0
  for each in $machines; do
    { on "$each" 'timeout 30 journalctl --no-pager' || cat "$work/$each.log" || true; } >"$logs/n$each.log" 2>&1
  done
  echo "test: the machines' logs are in $logs" >&2
}

# The network between the machines. The test itself has the address 10.213.0.254.
lan() {
  ip link set lo up
  ip link add lan up type bridge
  ip address add 10.213.0.254/24 dev lan
}

# machine N ROOT_FILE_SYSTEM [BRIDGE ADDRESS]: makes machine N, whose files are in $work/nN.
machine() {
  cp -a "$2/." "$work/n$1"
  echo "n$1" >"$work/n$1/etc/hostname"
  echo "127.0.0.1 localhost n$1" >"$work/n$1/etc/hosts"
  ip netns add "n$1"
  ip link add "n$1" up master "${3:-lan}" type veth peer name eth0 netns "n$1"
  ip -n "n$1" address add "${4:-10.213.0.$1}/24" dev eth0
  ip -n "n$1" link set eth0 up
  ip -n "n$1" link set lo up
  machines="$machines $1"
}

# boot N [OPTION...]: starts machine N, with more options of systemd-nspawn. All machines see $work/shared as /shared.
boot() {
  booted=$1
  shift
  for hierarchy in '' /unified /systemd; do part_record "/sys/fs/cgroup$hierarchy/skein-test-${work##*/}-$booted"; done
  mkdir -p "$cgroups/skein-test-${work##*/}-$booted"
  sh -c 'echo $$ >"$0/cgroup.procs"; exec "$@"' "$cgroups/skein-test-${work##*/}-$booted" \
    systemd-nspawn -qbD "$work/n$booted" --register=no --keep-unit --network-namespace-path="/run/netns/n$booted" \
    --capability=all --system-call-filter='@keyring bpf' --bind=/dev/net/tun \
    --console=read-only --resolv-conf=off --bind="$work/shared:/shared" "$@" \
    >"$work/$booted.log" 2>&1 &
  echo $! >"$work/$booted.pid"
  await on "$booted" 'systemctl is-active multi-user.target'
}

halt() {
  [ -f "$work/$1.pid" ] || return 0
  pid=$(cat "$work/$1.pid")
  if kill "$pid"; then wait "$pid" || true; fi
  rm "$work/$1.pid"
  find /sys/fs/cgroup -depth -type d -path "*/skein-test-${work##*/}-$1*" -delete
}

# on N SCRIPT: runs a script on machine N.
on() {
  nsenter -a -t "$(pgrep -P "$(cat "$work/$1.pid")" -x systemd)" env -i HOME=/root PATH=/usr/bin:/usr/sbin sh -ec "$2"
}

# await COMMAND...: repeats the command until it succeeds, at most 120 times.
await() {
  for _ in $(seq 120); do
    "$@" >/dev/null 2>&1 && return
    sleep 1
  done
  fail "$*"
}

fail() {
  for each in $machines; do on "$each" 'journalctl -u skein -n 30' || cat "$work/$each.log" || true; done
  echo "test: failed: $1" >&2
  exit 1
}
