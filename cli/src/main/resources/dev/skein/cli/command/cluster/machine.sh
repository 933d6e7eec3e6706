# shellcheck shell=sh
# What `skein cluster create` and `skein node add` run on a machine. The first argument names one of the last functions.
# The client reads the lines "skein> KEY VALUE", so that it can ignore what a login shell prints. The last key is `done`.
# shellcheck disable=SC2015,SC2016 # Any failure in a chain is to fail, and dpkg has variables of its own.
set -u
export LC_ALL=C PATH=/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/sbin:/usr/local/bin
umask 022
socket=/run/skein/skein.sock
group=skein-admin
cache=/var/cache/skein-setup
log=/var/log/skein-setup.log
# Holds the id of a node that its cluster may have removed already.
leaving=$cache/leaving
lock_seconds=600

say() { printf 'skein> %s\n' "$*"; }
has() { command -v "$1" >/dev/null; }

fail() {
  say error "$1"
  exit 1
}

# The version of a package that is completely installed.
installed() { dpkg-query -Wf '${Status} ${Version}\n' "$1" 2>/dev/null | sed -n 's/^[a-z]* ok installed //p'; }

# listening PROTOCOL STATE: prints the ports of the sockets in that state, such as 22/tcp, except systemd-resolved's stubs.
listening() {
  cat "/proc/net/$1" "/proc/net/${1}6" 2>/dev/null | while read -r _ near _ state _; do
    case $state:$near in "$2":3[56]00007F:0035) ;; "$2":*) printf '%d/%s\n' "0x${near##*:}" "$1" ;; esac
  done
}

free_mib() { df -Pk "$1" | awk 'NR == 2 { print int($4 / 1024) }'; }

# Asks this machine's dockerd, whatever root's context says. A stopped one is not woken by its socket.
ask_docker() {
  grep -qsx dockerd /proc/[0-9]*/comm && PATH=$PATH:/snap/bin timeout 20 docker -H unix:///var/run/docker.sock "$@" 2>/dev/null
}

# problem TEXT: notes what keeps this machine from becoming a node.
problem() { problems="${problems:+$problems; also, }$1"; }

info() { SKEIN_NO_RESIDENT=1 timeout 100 skein -H unix://$socket info --format "$1"; }

# A join goes on when its client is interrupted, and the daemon calls itself inactive until the end.
await_join() {
  deadline=$(($(date +%s) + 90))
  while [ -e /var/lib/skein/node.txt ] && [ "$(info '{{.Swarm.LocalNodeState}}')" = inactive ] && [ "$(date +%s)" -lt $deadline ]; do
    sleep 1
  done
}

membership() {
  format='skein> node {{.Swarm.NodeID}}
skein> state {{.Swarm.LocalNodeState}}
skein> hostname {{.Name}}
skein> cluster {{with .Swarm.Cluster}}{{.Spec.Name}}{{end}}
{{if and .Swarm.ControlAvailable .Swarm.Error}}skein> error it manages a cluster that does not answer now: {{.Swarm.Error}}{{end}}'
  if [ -S $socket ] && ! dpkg-query -S /usr/lib/skein/release >/dev/null 2>&1; then
    say foreign yes
    problem 'it runs a Skein that is not from the Debian package: stop that, or join it by hand'
  elif ! { [ -S $socket ] && await_join && info "$format"; }; then
    [ ! -e /var/lib/skein/node.txt ] ||
      problem 'it belongs to a cluster, but its daemon does not answer; run there: systemctl start skein'
  fi
}

resources() {
  disk=$({ free_mib /usr && free_mib /var/lib && free_mib /var/cache; } | sort -n | head -n 1)
  [ "$disk" -ge 2048 ] || problem "it has $disk MiB of free disk in /usr or /var, and a node needs 2048 MiB"
  memory=$(awk '/^MemTotal:/ { print int($2 / 1024) }' /proc/meminfo)
  # The kernel keeps a part.
  [ "$memory" -ge 430 ] || problem "it has $memory MiB of memory, and a node needs 512 MiB"
}

# Without its proxy, Docker has no socket for a published port. It writes them as 0.0.0.0:80-81->80-81/tcp.
published() {
  ask_docker ps --format '{{.Ports}}' | grep -oE '[0-9-]+->[0-9-]+/(tcp|udp)' |
    awk -F'->|/' '{ last = split($1, ends, "-"); for (port = ends[1]; port <= ends[last]; port++) print port "/" $3 }'
}

# Refuses the ports that a node needs, and says which ports of routes have an owner.
ports() {
  swarm=$(ask_docker info --format '{{.Swarm.LocalNodeState}}' | grep -xE 'active|pending|locked|error')
  say swarm "$swarm"
  used=
  for port in $({ listening tcp 0A && listening udp 07 && published; } | sort -u | sort -n); do
    case $port in
      2377/tcp | 7946/tcp | 4789/udp) [ -n "$swarm" ] || problem "another program uses $port; 'ss -tulpn' names it there" ;;
      2377/udp | 2378/tcp) problem "another program uses $port; 'ss -tulpn' names it there" ;;
      80/tcp | 443/tcp) used="$used $port" ;;
    esac
  done
  say used "$used"
}

# Says how to open the port PORT, and warns if the port of routes is closed.
firewall() {
  if has ufw && ufw status 2>/dev/null | grep -q '^Status: active'; then
    say opening 'run there: ufw allow PORT'
    ufw status verbose | grep -qw 443 || say warning 'ufw keeps visitors from routes; run there: ufw allow 80,443/tcp'
  elif systemctl -q is-active firewalld; then
    say opening 'run there: firewall-cmd --permanent --add-port=PORT && firewall-cmd --reload'
    firewall-cmd --list-all | grep -qwE 'https|443' || say warning 'firewalld keeps visitors from routes: allow http and https there'
  else
    say opening "neither ufw nor firewalld is active there, so the provider's firewall is the likely place to allow PORT"
  fi
}

# unlocked COMMAND...: runs apt or dpkg, and repeats it while another program has their lock, as after a first boot.
unlocked() {
  deadline=$(($(date +%s) + lock_seconds))
  until "$@" >$cache/said 2>&1 </dev/null; do
    if ! grep -qE 'Could not get lock|locked by another process' $cache/said || [ "$(date +%s)" -ge $deadline ]; then
      cat $cache/said >>$log
      return 1
    fi
    say step "waiting for another program's lock on apt, at most $lock_seconds s"
    sleep 2
  done
  cat $cache/said >>$log
}

# Never removes a package, and keeps the settings that the owner has changed.
apt_install() {
  unlocked apt-get install -qy --fix-broken --no-remove --no-install-recommends \
    -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@"
}

apt_failed() { fail "$1: $(grep -v '^$' $cache/said | tail -n 3 | tr '\n' ' ')(all of it is in $log there)"; }

kernel_has_wireguard() { unshare --net ip link add probe type wireguard 2>/dev/null; }

dependencies() {
  if [ -n "$(ls /var/lib/dpkg/updates)$(dpkg --audit)" ]; then
    # What this can't finish, apt mends below or reports.
    unlocked dpkg --force-confdef --force-confold --configure -a
  fi
  set --
  for each in iproute2 nftables conntrack ca-certificates tini rsync restic wireguard-tools; do
    [ -n "$(installed $each)" ] || set -- "$@" $each
  done
  # A kernel that enforces AppArmor runs no container without its profile.
  [ ! -d /sys/kernel/security/apparmor ] || [ -e /run/systemd/container ] || [ -x /sbin/apparmor_parser ] || set -- "$@" apparmor
  # Debian's containerd would displace Docker's containerd.io.
  has containerd || set -- "$@" containerd
  if [ $# -gt 0 ] || ! { kernel_has_wireguard || has wireguard-go; }; then
    # One broken source fails the update, while the others may suffice.
    unlocked apt-get update -q
    apt_install "$@" || apt_failed "apt could not install $*"
    kernel_has_wireguard || has wireguard-go || apt_install wireguard-go ||
      apt_failed 'the kernel has no WireGuard, and apt could not install wireguard-go'
    : >$cache/restart
  fi
}

# receive VERSION: checks the package on standard input against the digest in its first line.
receive() {
  read -r digest && cat >$cache/skein.deb || fail "the package could not be written to $cache"
  echo "$digest  $cache/skein.deb" | sha256sum -c --status || fail 'the package was damaged on its way: try again'
  is=$(dpkg-deb -W --showformat '${Package}_${Version}_${Architecture}' $cache/skein.deb 2>&1)
  [ "$is" = "skein_$1_$(dpkg --print-architecture)" ] || fail "the package is not what its file's name says: $is"
  # dpkg would unpack such a package, and apt would then refuse to work until somebody removes it.
  needs=$(dpkg-deb -f $cache/skein.deb Depends | sed -n 's/.*libc6 (>= \([^)]*\)).*/\1/p')
  glibc=$(dpkg-query -Wf '${Version}' "libc6:$(dpkg --print-architecture)")
  dpkg --compare-versions "$glibc" ge "$needs" ||
    fail "the package needs glibc $needs, and this machine has ${glibc%%-*}: use a newer system, or build the package with a JDK such as Temurin"
}

start_daemon() {
  # A daemon finds its programs and settings when it starts.
  [ ! -e $cache/restart ] || systemctl stop skein
  ! systemctl -q is-enabled containerd 2>/dev/null || systemctl start containerd
  systemctl start skein
  for _ in $(seq 3000); do
    [ ! -S $socket ] || return 0
    sleep 0.1
  done
  fail "the daemon did not start within 300 s: $(journalctl -u skein -o cat -n 3 | tr '\n' ' ')"
}

# The daemon gives its socket to the group. A login has the groups that it began with, so the user owns the present socket.
admit() {
  groupadd -f --system $group && gpasswd -a "$1" $group >/dev/null && chown "$1:$group" $socket ||
    fail "the user $1 could not be added to the group $group"
}

# Says what an uninstallation would meet.
removal() {
  say installed "$(installed skein)"
  say leaving "$(cat $leaving 2>/dev/null)"
  script=$(dpkg-query --control-path skein postrm 2>/dev/null)
  [ -z "$script" ] || grep -q set_aside "$script" || say purge deletes
}

# Without the client, dpkg still finishes, and a second attempt waits for the first.
take_turn() {
  trap : HUP PIPE
  export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
  exec 9>>$log
  flock -n 9 || { say step 'waiting for an earlier installation' && flock -w $((2 * lock_seconds)) 9; } ||
    fail "an earlier installation still runs: see $log there"
  mkdir -p $cache
}

# ---- What the client asks for

# Runs as the user who has logged in.
do_login() {
  say user "$(id -un)"
  # shellcheck disable=SC2086 # The third word is the address at which ssh has arrived.
  set -- ${SSH_CONNECTION:-}
  say arrival "${3:-}"
  if [ "$(id -u)" = 0 ]; then
    say sudo needless
  elif ! has sudo; then
    fail 'this user is not root, and sudo is not installed: log in as root'
  elif sudo -kn true 2>/dev/null; then
    say sudo free
  else
    say sudo password
  fi
}

# Tries the password on standard input.
do_password() { sudo -kS -p '' true || exit; }

# facts NOW: the argument is the client's time in seconds.
do_facts() {
  problems=
  skew=$(($(date +%s) - $1))
  [ "${skew#-}" -le 60 ] ||
    problem "its clock is ${skew#-} s off this computer's, and certificates need the right time; run there: timedatectl set-ntp true"
  say hostname "$(uname -n)"
  say boot "$(cat /proc/sys/kernel/random/boot_id)"
  if has apt-get && has perl && [ -d /run/systemd/system ]; then
    say architecture "$(dpkg --print-architecture)"
    say addresses "$(hostname -I)"
    # Connecting a UDP socket chooses the default route's source address, and sends nothing.
    say source "$(perl -MIO::Socket::INET -e '$s = IO::Socket::INET->new(Proto => "udp", PeerAddr => "192.0.2.1:9") and print $s->sockhost')"
    firewall
    resources
    ports
    membership
    removal
  else
    problem "it lacks apt or systemd, which Debian and Ubuntu have: install Skein there by hand, and run 'skein swarm join'"
  fi
  say problems "$problems"
}

# probe PROGRAM ARGUMENT...: the program is probe.pl in Base64.
do_probe() {
  program=$(echo "$1" | base64 -d)
  shift
  perl -e "$program" "$@" || exit
}

# install VERSION USER: without a version, the machine is a node already and keeps its program.
do_install() {
  take_turn
  if [ -z "$1" ] || [ "$(installed skein)" = "$1" ]; then
    say wants nothing
    [ -z "$1" ] || dependencies 9>&-
  else
    say wants package
    dependencies 9>&- &
    (receive "$1")
    received=$?
    [ $received != 0 ] || say step 'installing what Skein needs'
    wait $! && [ $received = 0 ] || exit
    say step "installing Skein $1"
    { unlocked dpkg --force-confold -i $cache/skein.deb || { apt_install && [ "$(installed skein)" = "$1" ]; }; } 9>&- ||
      apt_failed 'the package could not be installed'
    rm -f $cache/restart
  fi
  say step 'starting the daemon'
  start_daemon
  [ "$2" = root ] || admit "$2"
  rm -rf $cache
  say step installed
}

# Tells the daemon's last complaint.
do_trouble() { say trouble "$(journalctl -u skein -o cat --since -10min -n 500 | grep -E '^[^ ]+ +(WARNING|SEVERE) ' | tail -n 1)"; }

# An anonymous volume goes with the task whose file in users/ is not empty. The package's postrm does the same.
do_hold() { find -L "$(info '{{.DockerRootDir}}')"/volumes/*/users -type f -exec truncate -s 0 {} + 2>/dev/null || true; }

# leaving NODE_ID
do_leaving() { mkdir -p $cache && echo "$1" >$leaving && sync $leaving || exit; }

do_uninstall() {
  take_turn
  if [ -S $socket ] && [ "$(info '{{.Swarm.LocalNodeState}}' 9>&-)" != inactive ]; then
    say step 'stopping its tasks, and leaving the cluster'
    said=$(SKEIN_NO_RESIDENT=1 timeout 900 skein -H unix://$socket swarm leave --force 2>&1 9>&-) || fail "it could not leave: $said"
  fi
  say step 'removing the package'
  # Unlike apt, dpkg removes no other package.
  unlocked dpkg --purge skein 9>&- || apt_failed 'the package could not be removed'
  sed -n 's/^skein: /skein> note /p' $cache/said >>$cache/notes
  cat $cache/notes
  ! grep -q 'may still run' $cache/said || apt_failed 'the package is removed, but not all that it has started'
}

# A step of its own, so that a client that has missed the notes gets them at its next attempt.
do_tidy() { rm -rf $cache $log; }

# pack VERSION ARCHITECTURE: makes a package of the installed files, as an upgrade does for its way back. Needs no root.
do_pack() {
  [ "$(installed skein)" = "$1" ] && [ "$(dpkg --print-architecture)" = "$2" ] || fail 'it has another package'
  work=$(mktemp -d -p /var/tmp) && cd "$work" || exit
  trap 'rm -rf "$work"' EXIT
  trap 'exit 1' HUP PIPE TERM
  mkdir -p root/DEBIAN root/etc/skein
  # The owner's daemon.yaml stays here; the package has the original.
  dpkg-query -L skein | while read -r file; do
    [ -d "$file" ] || [ ! -e "$file" ] || [ "$file" = /etc/skein/daemon.yaml ] || echo ".$file"
  done >files
  { tar -cf - -C / -T "$work/files" || : >failed; } | tar -xpf - -C root && [ ! -e failed ] || exit
  cp /usr/lib/skein/daemon.yaml root/etc/skein
  echo /etc/skein/daemon.yaml >root/DEBIAN/conffiles
  dpkg-query -s skein | sed '/^Status:/d; /^Config-Version:/d; /^Conffiles:/d; /^ \/etc\//d' >root/DEBIAN/control
  for file in $(dpkg-query --control-path skein); do cp -p "$file" "root/DEBIAN/${file##*.}" || exit; done
  dpkg-deb -Zgzip -z1 --root-owner-group --build root skein.deb >/dev/null || exit
  say digest "$(sha256sum <skein.deb | cut -d' ' -f1)"
  base64 -w 65536 skein.deb | sed 's/^/skein> data /'
}

verb=$1
shift
# What the login shell has printed may lack the end of its line.
echo
"do_$verb" "$@"
say 'done'
