# shellcheck shell=sh
# Freezes the tasks whose leases have run out; outlives the daemon that started it.
#
#   sh -s DIRECTORY < watchdog.sh
#
# DIRECTORY/TASK.lease has a deadline in milliseconds since boot, and the task's cgroup. The watchdog ends when a newer
# one has begun, or when no task has a deadline ahead or a cgroup. The daemon lifts the fences.
{
  trap '' HUP INT
  directory=$1

  # Tells the daemon and the guards of other freezes that the task must not be thawed.
  mark() {
    [ -d "$cgroup/skein-fence" ] || mkdir "$cgroup/skein-fence"
  }

  fence() {
    if [ -e "$cgroup/cgroup.freeze" ]; then
      control=cgroup.freeze frozen=1 thawed=0
      read -r _ populated <"$cgroup/cgroup.events" || return
    else
      control=freezer.state frozen=FROZEN thawed=THAWED populated=0
      read -r _ <"$cgroup/cgroup.procs" && populated=1
    fi
    if [ "$populated" = 1 ]; then
      mark
      echo "$frozen" >"$cgroup/$control"
      # The daemon may have lifted the fence meanwhile. Without the mark it would not do so again.
      mark
      # Or it may have freed the task, and no longer look for the mark.
      [ -e "$lease" ] || { rmdir "$cgroup/skein-fence"; echo "$thawed" >"$cgroup/$control"; }
    else
      # runc refuses to delete a frozen container, even one that has ended.
      echo "$thawed" >"$cgroup/$control"
    fi
  }

  printf '%10d\n' $$ 1<>"$directory/watchdog"
  while read -r newest <"$directory/watchdog" && [ "$newest" = $$ ]; do
    read -r uptime _ </proc/uptime
    now=${uptime%.*}${uptime#*.}0
    needed=false
    for lease in "$directory"/*.lease; do
      read -r deadline cgroup <"$lease" || continue
      # A shell reads byte by byte, so a renewal can mix two deadlines into one that is earlier than both.
      [ "$now" -lt "$deadline" ] || read -r deadline cgroup <"$lease" || continue
      if [ "$now" -lt "$deadline" ]; then
        needed=true
      elif [ -d "$cgroup" ]; then
        needed=true
        fence
      fi
    done
    $needed || break
    sleep 0.2
  done
  exit
}
