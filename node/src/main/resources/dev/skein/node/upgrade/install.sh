# Replaces the installed program. It outlives the daemon that starts it, and needs nothing of the new program to undo
# its work. It runs in the directory `upgrade` of the data root.
#
#   install.sh check   HOME PID   fails if this node cannot be upgraded
#   install.sh prepare HOME PID   checks and stages the file `package`, or without it the previous version, and
#                                 writes its description to `release`
#   install.sh discard HOME PID   deletes what was staged
#   install.sh install HOME PID SECONDS DAEMON_ARGUMENT...
#                                 installs, restarts the daemon, waits for `keep` or `revert`, and writes `kept` or `failed`
set -u
verb=$1 home=$2 pid=$3
shift 3

fail() {
  echo "$1"
  exit 1
}

# An ended process that nobody has collected has no program.
runs() { readlink "/proc/$pid/exe" >/dev/null; }
field() { sed -n "s/^$1=//p" "$2"; }
property() { systemctl "$scope" show --value -p "$1" "$unit" 2>/dev/null; }

kind=tarball
[ "$(dpkg-query -S "$home/release" 2>/dev/null)" != "skein: $home/release" ] || kind=deb
scope=--system
! grep -q /user@ "/proc/$pid/cgroup" || scope=--user
unit=$(sed -n 's,.*/\([^/]*\.service\)$,\1,p' "/proc/$pid/cgroup" | tail -n 1)
[ "$(property MainPID)" = "$pid" ] || unit=

check() {
  [ -f "$home/contents" ] || fail "it runs from a checkout, not from a package"
  [ "$pid" != 1 ] || fail "its daemon is the first process of a container: replace the container"
  [ -w "$home" ] && [ -w "$home/.." ] || fail "its daemon may not replace $home"
  if [ -n "$unit" ]; then
    [ "$(property KillMode)" = process ] || fail "$unit needs KillMode=process"
    [ $scope = --user ] || [ "$(id -u)" = 0 ] || fail "its daemon may not restart $unit"
  fi
  if [ $kind = deb ]; then
    [ "$unit" = skein.service ] || fail "its daemon does not run as skein.service"
    status=$(dpkg-query -Wf '${Status}' skein)
    [ "$status" = 'install ok installed' ] || fail "dpkg says '$status' of the package skein"
    return
  fi
  foreign=$(ls -A "$home" | grep -vxFf "$home/contents" | head -n 1)
  [ -z "$foreign" ] || fail "$home/$foreign is not part of the package and would be lost: move it away"
  for other in $(grep -lsF "$home/skein-cli.jar" /proc/[0-9]*/cmdline); do
    # Any task can choose such arguments, but only a daemon also runs this executable. Another user's is unknown.
    [ ! -e "${other%/*}/exe" ] || [ "${other%/*}/exe" -ef "/proc/$pid/exe" ] || continue
    [ "$other" = "/proc/$pid/cmdline" ] || ! grep -qsxz daemon "$other" || fail "another daemon runs from $home, too"
  done
}

# After an interrupted installation, the shelved version may be the only previous one.
discard() {
  [ -e previous.deb ] || move_if_there shelved.deb previous.deb || return
  [ -e "$home.previous" ] || move_if_there "$home.shelved" "$home.previous" || return
  rm -rf package next.deb current current.deb shelved.deb "$home.next" "$home.shelved"
}

# dpkg keeps no copy of a package, so the way back is made from the installed files. It must hold the original
# daemon.yaml: dpkg would later take the owner's for unchanged, and replace it.
repack() (
  umask 022
  # dpkg-deb would put a copy of all files into /tmp, which is in memory since Debian 13.
  export TMPDIR="$PWD"
  mkdir -p current/DEBIAN || exit
  dpkg-query -L skein | while read -r file; do [ -d "$file" ] || [ ! -e "$file" ] || echo ".$file"; done |
    tar -cf current/files.tar -C / -T - && tar -xf current/files.tar -C current && rm current/files.tar || exit
  install -Dm644 "$home/daemon.yaml" current/etc/skein/daemon.yaml || exit
  echo /etc/skein/daemon.yaml >current/DEBIAN/conffiles
  dpkg-query -s skein | sed '/^Status:/d; /^Config-Version:/d; /^Conffiles:/d; /^ \/etc\//d' >current/DEBIAN/control
  dpkg-query --control-path skein | while read -r file; do cp -p "$file" "current/DEBIAN/${file##*.}" || exit; done &&
    dpkg-deb -Znone --root-owner-group --build current current.deb >/dev/null && rm -r current
)

stage_deb() {
  if [ -f package ]; then
    [ "$(head -c 7 package)" = '!<arch>' ] || fail "it was installed from a .deb, and this package is none"
    mv package next.deb
  else
    ln previous.deb next.deb 2>/dev/null || fail "it has no previous version"
  fi
  [ "$(dpkg-deb -f next.deb Package)" = skein ] || fail "this is no package of Skein"
  # dpkg would refuse the package only after it has replaced the running program.
  needs=$(dpkg-deb -f next.deb Depends | sed -n 's/.*libc6 (>= \([^)]*\)).*/\1/p')
  glibc=$(dpkg-query -Wf '${Version}' "libc6:$(dpkg --print-architecture)")
  dpkg --compare-versions "$glibc" ge "$needs" ||
    fail "the package needs glibc $needs, and it has ${glibc%%-*}: upgrade its system, or build the package with a JDK such as Temurin"
  dpkg-deb --fsys-tarfile next.deb | tar -xO ".$home/release" >release || fail "the package is damaged"
  repack || fail "the installed version cannot be saved"
}

stage_tarball() {
  if [ -f package ]; then
    [ "$(head -c 7 package)" != '!<arch>' ] || fail "it was installed from a tarball, and this package is a .deb"
    mkdir "$home.next" && chmod --reference="$home" "$home.next" &&
      tar -xzf package --no-same-owner --strip-components=1 -C "$home.next" || fail "the package cannot be unpacked"
    rm package
  else
    [ -d "$home.previous" ] || fail "it has no previous version"
    cp -al "$home.previous" "$home.next" || exit
  fi
  [ -x "$home.next/bin/skein" ] && cp "$home.next/release" release || fail "this is no package of Skein"
  sync -f "$home.next"
}

prepare() {
  stage_$kind
  has=$(field architecture "$home/release") gets=$(field architecture release)
  [ "$has" = "$gets" ] || fail "it needs a package for $has, and this one is for $gets"
}

stop() {
  if [ -n "$unit" ]; then
    systemctl $scope stop "$unit"
    return
  fi
  ! runs || kill "$pid"
  for _ in $(seq 300); do
    runs || return 0
    sleep 0.1
  done
  kill -9 "$pid"
}

start() {
  if [ -n "$unit" ]; then
    systemctl $scope reset-failed "$unit" 2>/dev/null
    systemctl $scope start "$unit"
    pid=$(property MainPID)
  else
    (cd "$directory" || cd /; exec setsid "$home/bin/skein" "$@") &
    pid=$!
  fi
}

# Exit code 2 includes a lock that another installation holds.
dpkg_install() {
  for _ in $(seq "$seconds"); do
    dpkg --force-confold -i "$1" >>log 2>&1
    code=$?
    [ $code = 2 ] || break
    sleep 1
  done
  [ $code = 0 ] || return
  # The package restarts the daemon, unless the machine's policy-rc.d forbids that.
  ! runs || stop
}

installed() { dpkg-query -Wf '${Status} ${Version}' skein; }
move_if_there() { [ ! -e "$1" ] || mv -T "$1" "$2"; }

# The previous version is shelved until the new one is kept, so that a failed rollback can be tried again.
forth_deb() {
  before=$(installed) && move_if_there previous.deb shelved.deb && mv current.deb previous.deb && dpkg_install next.deb
}

back_deb() {
  [ "$(installed)" = "$before" ] || dpkg_install previous.deb || return
  rm -f previous.deb && move_if_there shelved.deb previous.deb
}

forth_tarball() {
  move_if_there "$home.previous" "$home.shelved" && stop &&
    mv -T "$home" "$home.previous" && moved=yes && mv -T "$home.next" "$home"
} 2>>log

back_tarball() {
  stop || return
  if [ -n "$moved" ]; then
    # The only program that is left must stay.
    ls "$home.previous" >/dev/null && move_if_there "$home" "$home.next" && mv -T "$home.previous" "$home" || return
  fi
  move_if_there "$home.shelved" "$home.previous"
} 2>>log

# Succeeds if the leader accepts the new daemon; otherwise sets `problem`.
try() {
  problem="the installation failed, see $PWD/log"
  forth_$kind || return
  start "$@"
  for _ in $(seq $((seconds * 4))); do
    problem="the new daemon ended, see its log"
    runs || return
    [ ! -e keep ] || return 0
    problem="the leader rejected the new daemon"
    [ ! -e revert ] || return
    sleep 0.25
  done
  problem="the new daemon was not healthy within $seconds s"
  return 1
}

case $verb in
  check | prepare | discard) $verb ;;
  install)
    seconds=$1 directory=$(readlink "/proc/$pid/cwd") moved=
    shift
    if try "$@"; then
      discard
      : >kept
    else
      outcome="it went back"
      back_$kind || outcome="it could NOT go back, see $PWD/log"
      start "$@"
      discard
      echo "$problem; $outcome" >failed
    fi
    ;;
esac
