# shellcheck shell=sh
# What `skein stack import` runs as root, on Docker's machines and on the node. The first argument names one of the functions do_*.
# The client reads the lines "skein> KEY VALUE". The last key is `done`. The client sets `name`, `blocks` and SKEIN_HOST.
# shellcheck disable=SC2015,SC2016 # Any failure in a chain is to fail, and perl has variables of its own.
set -u
export LC_ALL=C PATH=/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/sbin:/usr/local/bin:/snap/bin SKEIN_NO_RESIDENT=1
export DOCKER_HOST=unix:///var/run/docker.sock
umask 077
state=/var/lib/skein-import/${name:?}
scratch=/run/skein-import/$name
mkdir -p "$scratch"
stall_seconds=600

say() { printf 'skein> %s\n' "$*"; }
digest() { printf %s "$1" | sha256sum | cut -c1-16; }
has() { command -v "$1" >/dev/null; }

fail() {
  say error "$1"
  exit 1
}

# must WHAT COMMAND...: leaves the command's output in `said`.
must() {
  what=$1
  shift
  said=$("$@" 2>&1 </dev/null) || fail "$what: $(printf %s "$said" | tail -n 3 | tr '\n' ' ')"
}

is_empty() { [ ! -e "$1" ] || { [ -d "$1" ] && [ -z "$(find "$1/" -mindepth 1 -maxdepth 1 ! -name lost+found ! -name .importing -print -quit)" ]; }; }

# store FILE TEXT: replaces a file of the state in one step.
store() {
  mkdir -p "$state" && printf %s "$2" >"$state/new" && sync "$state/new" && mv "$state/new" "$state/$1" && sync "$state" ||
    fail "$state/$1 could not be written"
}

# ---- Looking

do_facts() {
  say boot "$(cat /proc/sys/kernel/random/boot_id)"
  say hostname "$(uname -n)"
  say architecture "$(uname -m)"
  if has rsync && perl -MDigest::MD5 -MTime::HiRes -e 1 2>/dev/null; then say rsync yes; fi
  if [ -S "${SKEIN_HOST#unix://}" ]; then
    timeout 60 skein info --format 'skein> node {{.Swarm.NodeID}}
skein> manager {{.Swarm.ControlAvailable}}' 2>/dev/null
  fi
  if [ -S /var/run/docker.sock ] && [ "$(readlink -f /var/run/docker.sock)" != "$(readlink -f "${SKEIN_HOST#unix://}")" ] &&
    ! grep -qs '^docker-socket:[^#]*always' /etc/skein/daemon.yaml; then
    say docker-socket yes
  fi
  say phase "$(cat "$state/phase" 2>/dev/null)"
  say plan "$(base64 -w0 "$state/plan" 2>/dev/null)"
}

# Keeps a second import of this name away until the client goes.
do_lock() {
  exec 9<"$scratch"
  flock -w 15 9 || fail "another import of $name is running"
  say locked
  cat >/dev/null
  rm -fd "$scratch"/*
}

do_describe() {
  if [ -d "$1" ]; then
    say kind directory
  elif [ -f "$1" ]; then
    say kind file
  else
    return 0
  fi
  system=$(stat -f -c %T "$1")
  case $system in
    nfs* | cifs | smb* | ceph | fuse* | v9fs) say shared "$system" ;;
    *)
      say bytes "$(du -sD -B1 -- "$1" 2>/dev/null | cut -f1)"
      [ -z "$(find -H "$1" ! -uid 0 ! -perm -o=r -print -quit 2>/dev/null)" ] || say private yes
      say files "$(du -sD --inodes -- "$1" 2>/dev/null | cut -f1)"
      ;;
  esac
}

# parents PATH: the modes of the directories above it, the nearest first, each followed by a comma.
do_parents() {
  path=$1 modes=
  while path=$(dirname "$path") && [ "${#path}" -gt 1 ]; do modes=$modes$(stat -L -c %a "$path" 2>/dev/null),; done
  say modes "$modes"
}

# secrets PID: names the files that Compose has copied into a container.
do_secrets() {
  say names "$(perl -e 'chroot "/proc/$ARGV[0]/root" and chdir "/run/secrets" and opendir D, "." and print join "/", grep -f, readdir D' "$1")"
}

# configs DIRECTORY FILES: the project as Compose reads it now, if it can.
do_configs() {
  say project "$(cd "$1" && COMPOSE_PATH_SEPARATOR=, COMPOSE_FILE=$2 COMPOSE_PROFILES='*' timeout 60 docker compose config --no-interpolate --format json 2>/dev/null | tr -d '\n')"
}

# read PID FILE [optional]: links are followed inside the root of that process.
do_read() {
  data=$(perl -e 'chroot "/proc/$ARGV[0]/root" and -f $ARGV[1] and open F, "<", $ARGV[1] and defined read F, $_, 1 << 20 or exit 1; print unpack "H*"' "$1" "$2") &&
    say data "$data" || [ $# = 3 ] || fail "$2 can't be read"
}

# ---- Docker's side

do_rsync() {
  export DEBIAN_FRONTEND=noninteractive
  has apt-get || fail 'it lacks rsync, or perl with its standard modules: install them'
  apt-get update -q >/dev/null 2>&1 </dev/null
  must 'apt could not install rsync and perl' apt-get install -qy --no-remove --no-install-recommends -o DPkg::Lock::Timeout=600 rsync perl
}

do_docker() { must "docker $*" docker "$@"; }

# hold VOLUME IMAGE: Swarm deletes a task's anonymous volumes with the task, unless another container has them.
do_hold() {
  docker container inspect "skein-import-$1" >/dev/null 2>&1 ||
    do_docker create --name "skein-import-$1" --network none --volume "$1:/skein-import" --entrypoint /none "$2"
}

# stopped SECONDS FILTER...: waits until no container runs that one of the filters finds.
do_stopped() {
  deadline=$(($(date +%s) + $1))
  shift
  for filter; do
    while must 'docker ps' docker ps --filter "$filter" --format '{{.Names}}' && [ -n "$said" ]; do
      [ "$(date +%s)" -lt $deadline ] || fail "the container $(echo "$said" | head -n 1) is still running"
      sleep 0.1
    done
  done
}

do_store() { store "$1" "$2"; }

# The plan may have secrets.
do_finish() {
  store phase 'done'
  rm -f "$state/plan"
}

# Keeps the swarm's state, which leaving deletes. dockerd stands still during the copy, so that the copy is of one instant.
do_leave() {
  must 'docker info' docker info --format '{{.Swarm.LocalNodeState}} {{.DockerRootDir}}'
  [ "${said%% *}" != inactive ] || return 0
  swarm=${said#* }/swarm
  pid_file=/var/run/docker.pid
  [ ! -e /run/snap.docker/docker.pid ] || pid_file=/run/snap.docker/docker.pid
  pid=$(cat $pid_file) && rm -rf "$state/swarm.new" || fail "the process of dockerd is not in $pid_file"
  [ ! -e "$state/swarm" ] || mv "$state/swarm" "$state/swarm.$(date +%s)"
  trap '' HUP PIPE INT TERM
  kill -STOP "$pid"
  timeout 60 cp -a "$swarm" "$state/swarm.new"
  copied=$?
  kill -CONT "$pid"
  [ $copied = 0 ] && sync -f "$state" && mv "$state/swarm.new" "$state/swarm" && sync "$state" ||
    fail "$swarm could not be copied to $state, so the machine stays in its swarm"
  do_docker swarm leave --force
}

do_back() {
  must "sh $state/back" sh "$state/back"
  say result "$(echo "$said" | tail -n 1)"
}

# ---- The node's side. A destination is a volume's name or a path.

# Sets `data`, and `stage`, where the files collect so that no task sees half of them.
locate() {
  case $1 in
    /*)
      data=$1 stage=$1.importing
      ! mountpoint -q "$1" || stage=$1/.importing
      ;;
    *)
      data=$(skein volume inspect --node self --format '{{.Mountpoint}}' "$1" 2>/dev/null) || data=
      stage=${data%/*}/importing
      ;;
  esac
}

# Only a path that an import has filled may be set aside.
mark_of() { echo "$state/filled-$(digest "$1")"; }

# What blocks.pl knows about a stage. Each command begins without it, because the machine may have crashed.
memory_of() { echo "$state/blocks-$(digest "$1")"; }

do_inspect() {
  locate "$1"
  is_empty "$data" || say full yes
  [ ! -e "$(mark_of "$1")" ] || say imported yes
  [ -z "$data" ] || say staged "$(du -s -B1 -- "$stage" 2>/dev/null | cut -f1)"
  [ -z "$data" ] || say staged-files "$(du -s --inodes -- "$stage" 2>/dev/null | cut -f1)"
  case $1 in /*) place=$1 ;; *) place=$(skein info --format '{{.DockerRootDir}}' 2>/dev/null) ;; esac
  place=${place:-/var/lib}
  while [ ! -e "$place" ]; do place=$(dirname "$place"); done
  df -Pk "$place" | awk 'NR == 2 { print "skein> disk", $6; printf "skein> free %.0f\n", $4 * 1024 }'
  # A file system without a fixed number of inodes, such as Btrfs, reports a total of 0.
  stat -f -c '%c %d' "$place" | awk '$1 > 0 { print "skein> free-inodes", $2 }'
}

# make_parents PATH MODES: a private parent may be all that protects the data. Only root may write to a new parent, because anyone else
# could replace the stage with a link.
make_parents() (
  parent=$(dirname "$1") mode=${2%%,*}
  [ -d "$parent" ] || { make_parents "$parent" "${2#*,}" && mkdir -m "$(printf %o $((0${mode:-700} & 0755)))" "$parent"; }
)

# prepare DESTINATION ASIDE STACK PARENT_MODES: present files get the other name.
do_prepare() {
  locate "$1"
  case $1 in
    /*)
      if ! is_empty "$data" && mountpoint -q "$1"; then
        must "$2" mkdir "$2"
        must "$1 could not be set aside" find "$1" -mindepth 1 -maxdepth 1 ! -name lost+found ! -name .importing -exec mv -t "$2" {} +
      fi
      is_empty "$data" || must "$1 could not be set aside" mv -T "$1" "$2"
      must "the parents of $1 could not be made" make_parents "$1" "$4"
      ;;
    *)
      if ! is_empty "$data"; then
        must "volume $2" skein volume create "$2"
        must "volume $1 could not be set aside" mv -T "$data" "$(skein volume inspect --node self --format '{{.Mountpoint}}' "$2")"
      fi
      must "volume $1" skein volume create --label "com.docker.stack.namespace=$3" "$1"
      locate "$1"
      ;;
  esac
  must "$stage" mkdir -p "$stage"
  do_locate "$1"
}

do_locate() {
  locate "$1"
  [ -n "$data" ] || fail "the volume $1 has been removed"
  rm -rf "$(memory_of "$stage")"
  say data "$data"
  say stage "$stage"
}

# place STAGE DATA KIND
do_place() {
  rm -rf "$(memory_of "$1")"
  [ -d "$1" ] || return 0
  must "$1 could not be written to its disk" sync -f "$1"
  mkdir -p "$state" && : >"$(mark_of "$2")"
  if [ "$3" = file ]; then
    [ ! -e "$1/file" ] || { { [ ! -d "$2" ] || must "$2" rmdir "$2"; } && must "$2" mv -nT "$1/file" "$2"; }
    must "$2 has appeared during the import" rmdir "$1"
  elif [ "$1" = "$2/.importing" ]; then
    rmdir "$1/lost+found" 2>/dev/null
    must "$2" find "$1" -mindepth 1 -maxdepth 1 -exec mv -n -t "$2" {} +
    chown --reference="$1" "$2" && chmod --reference="$1" "$2" && must "$2 has got other files during the import" rmdir "$1"
  else
    must "$2 has got other files during the import" mv -T "$1" "$2"
  fi
  sync -f "$2"
}

# unreserve PORT/PROTOCOL...: edits the list that the set-up has written. A bare number keeps its other protocol.
do_unreserve() {
  must /etc/skein/daemon.yaml perl -i -pe 'BEGIN { %gone = map { $_ => 1 } splice @ARGV, 1 }
    s{^(reserved-port:\s*\[)([^]]*)}{$start = $1; @all = $2 =~ /[^\s,"\x27]+/g;
      $start . join ", ", grep !$gone{$_}, map { $gone{"$_/tcp"} || $gone{"$_/udp"} ? ("$_/tcp", "$_/udp") : $_ } @all}e' /etc/skein/daemon.yaml "$@"
  must 'the daemon could not be restarted' systemctl restart skein
}

# load IMAGE_ID NAME: from this machine's Docker.
do_load() {
  loaded=$({ docker save "$1" | skein image load --quiet; } 2>&1) || fail "the image $2 could not be copied: $(echo "$loaded" | tail -n 1)"
  must "the image $2" skein image tag "$(echo "$loaded" | sed -n 's/^Loaded image[ ID]*: //p' | head -n 1)" "$2"
}

# ---- Copying

# with_view DIRECTORY COMMAND...: only the command sees the directory at $scratch/view, where the kernel follows no link. The system
# call is a recursive mount_setattr with ro, nodev and nosymfollow. Fails before Linux 5.14, and without the right to mount.
with_view() {
  mkdir -p "$scratch/view" && unshare --mount --propagation private sh -c 'mount -n --rbind "$3" "$2" && perl -e "$1" "$2" && shift 3 && exec "$@"' \
    sh '$flags = pack "Q4", 0x200005; syscall(442, -100, $ARGV[0], 0x8000, $flags, 32) == 0 or die "$ARGV[0]: $!\n"' "$scratch/view" "$@"
}

# send PATH SINCE LAST: talks to `receive` on standard input and output. blocks.pl first gets the files that have changed since that
# time, because a change can keep a file's size and mtime. The sync makes the next write to a mapped page change the ctime.
send() {
  [ "$3" = true ] || sync -f "$1"
  exec 3<&0 4>&1
  if [ -d "$1" ]; then
    from=$1/ to=
    find "$from" -type f -newerct "@$2" -printf '%i %n %s %T@ %P\0' 2>/dev/null | perl -e "${blocks:?}" send "$from" "$scratch/excludes"
  else
    from=$(readlink -f "$1") to=file
    find "$from" -printf '%i %n %s %T@ %f\0' | perl -e "$blocks" send "${from%/*}/" "$scratch/excludes" file
  fi || return 1
  [ "$3" = false ] || : >"$scratch/excludes"
  # A container may swap a directory for a link while rsync reads it.
  set --
  if with_view "${from%/*}/" true </dev/null >/dev/null 2>&1; then
    set -- with_view "${from%/*}/"
    from=$scratch/view/${from##*/}
  fi
  # Not cat: that of uutils 0.8 and 0.9 splices from the socket, and locks the pipe while it waits.
  export RELAY='while (sysread STDIN, $_, 1 << 18) { substr $_, 0, (syswrite STDOUT, $_ or exit 1), "" while length }'
  # SELinux refuses to remove its labels, and only Btrfs takes its properties. With such a filter, rsync no longer skips system.* itself.
  "$@" rsync -aHAXS --numeric-ids --inplace --no-whole-file --delete --modify-window=-1 --from0 --exclude-from="$scratch/excludes" \
    --filter='-x security.selinux' --filter='-x btrfs.*' --filter='-x system.*' \
    --timeout=$stall_seconds --blocking-io --info=progress2 \
    -e "sh -c 'exec 6<&0; perl -e \"\$RELAY\" <&6 >&4 3<&- & exec perl -e \"\$RELAY\" <&3 4>&-'" \
    -- "$from" "node::stage/$to" >&5 </dev/null
}

# receive STAGE: writes only inside that directory. rsync tells this end's errors only to its log.
receive() {
  mkdir -p "$(memory_of "$1")" && perl -e "$blocks" receive "$1" "$(memory_of "$1")" || return
  printf '%s\n' 'log file = /proc/self/fd/8' 'reverse lookup = no' '[stage]' 'path = /proc/self/fd/7' 'uid = 0' 'gid = 0' 'use chroot = yes' 'numeric ids = yes' \
    'munge symlinks = no' 'read only = no' 'write only = yes' "timeout = $stall_seconds" >"$scratch/rsync.conf"
  exec 9>&1
  code=$({ { rsync --server --daemon --config="$scratch/rsync.conf" . 7<"$1" 8>&1 >&9; echo $? >&6; } |
    perl -ne 'print STDERR if s/^.*?\] (?=rsync(?::| error))// and $shown++ < 3'; } 6>&1)
  [ "$code" = 0 ] || return "${code:-1}"
  sync -f "$1"
}

# raw COMMAND...: after the client's next line, standard input and output are the command's. `errors` tells why it has failed.
raw() {
  say now "$(date +%s)"
  say ready
  read -r _ && "$@" 2>"$scratch/errors" 5>/dev/null
  exit
}

do_errors() { say errors "$(head -n 3 "$scratch/errors" | tr '\n' ' ')"; }
do_send() { raw send "$@"; }
do_receive() { raw receive "$@"; }
do_save() { raw docker save "$1"; }

do_pack() {
  path=$(readlink -f "$1")
  if [ -d "$path" ]; then raw tar -cf - -C "$path" .; else raw tar -cf - -C "${path%/*}/" --transform 's|.*|file|' -- "${path##*/}"; fi
}

# copy PATH SINCE LAST STAGE: both ends on this machine.
do_copy() {
  rm -f "$scratch/pipe" "$scratch/sender" "$scratch/receiver" && mkfifo "$scratch/pipe" || fail "$scratch/pipe could not be made"
  say now "$(date +%s)"
  # shellcheck disable=SC2094 # It is a named pipe.
  { { (send "$1" "$2" "$3") <"$scratch/pipe"; echo $? >"$scratch/sender"; } |
    { (receive "$4") >"$scratch/pipe"; echo $? >"$scratch/receiver"; }; } 5>&1 2>"$scratch/errors" |
    perl -015 -ne '$| = 1; /^\s*([\d,]+) / and print "skein> copied ", $1 =~ tr/,//dr, "\n"'
  say sender "$(cat "$scratch/sender")"
  say receiver "$(cat "$scratch/receiver")"
}

# listing PATH: the files' types, names, sizes and link targets. A single file has the name that it gets in a stage. A complete listing
# ends with an empty record.
listing() {
  if [ -d "$1" ]; then
    find "$1/" -mindepth 1 -type f -printf 'f %s %P\0' -o -printf '%y %P %l\0'
  else
    find -H "$1" -printf 'f %s file\0'
  fi && printf '\0'
}

# summary PATH: counts the files, and digests their listing in any order. On one machine, two of these run at once.
do_summary() {
  summary=$({ listing "$1" |
    perl -0 -MDigest::MD5=md5 -ne 'if ($_ eq "\0") { print $. - 1, " ", unpack "H*", $sum; exit } $sum ^= md5 $_ }{ exit 1'; } 2>&1) ||
    fail "$1 could not be listed: $(printf %s "$summary" | head -n 1)"
  say files "${summary% *}"
  say digest "${summary#* }"
}

verb=$1
shift
"do_$verb" "$@"
say 'done'
