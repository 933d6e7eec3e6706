# shellcheck shell=sh
# Copies its input to a container's log until the input ends, and prints the id of the process that does.
#
#   relay.sh LOG RECORD LOSS
#
# While LOG can't be written, it drops the input and touches LOSS. At the end it marks RECORD in place,
# which needs no space on the disk.
exec 3<&0 4<>"$2" 5>>"$1"
# Only the end of the input ends the copy, also while the machine shuts down.
trap '' HUP INT TERM
notice='skein: output is missing here: the node could not write this log, probably because its disk was full'
mark_gap() {
  # A full disk may take the short notice and then refuse the output again.
  [ "$(tail -c $((${#notice} + 1)) "$1")" != "$notice" ] || return 0
  [ -z "$(tail -c 1 "$1")" ] || echo || return
  echo "$notice"
}
{
  copy() { cat; }
  # Before 0.9, uutils' cat holds back a line without an end, such as a prompt. Its tee does not, when it writes to
  # a named file. Its dd is no way out: it either buffers too, or cuts the log off.
  case $(cat --version) in *uutils* | *'cat 0.'*)
    copy() { tee --append --output-error=exit /proc/self/fd/5 >/dev/null; }
    ;;
  esac
  until copy; do
    true >"$3"
    until timeout --foreground -s KILL 1 cat >/dev/null; do
      mark_gap "$1" && break
    done
    # Also when the input ended meanwhile. A full disk may have refused even an empty file.
    mark_gap "$1"
    true >"$3"
  done
  printf ended >&4
} <&3 >&5 2>/dev/null &
echo $!
