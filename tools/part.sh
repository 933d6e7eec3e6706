# shellcheck shell=sh
# What a script needs as a part of ./verify --release. The class Part does the same for tests in Java.

# part_record PATH...: lets tools/sweep remove these absolute paths. Each must have a random name, which no other run will use.
part_record() {
  [ -z "${SKEIN_PART:-}" ] || printf '%s\n' "$@" >>"$SKEIN_PART/made"
}

# Makes and records a temporary directory, and prints its path. The path is short, because sockets are made below it.
part_directory() {
  part_made=$(realpath "$(mktemp -d -t skXXXXXXXX)") && part_record "$part_made" && echo "$part_made"
}

need_root() {
  [ "$(id -u)" = 0 ] || { echo "$0 needs root" >&2 && exit 1; }
}

# need_programs PROGRAM...: fails at once. Otherwise a check that expects a command to fail would pass without its program.
need_programs() {
  for needed; do
    command -v "$needed" >/dev/null || { echo "$0 needs $needed: run tools/install-packages release" >&2 && exit 1; }
  done
}
