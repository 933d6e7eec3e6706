# The launcher's side of the resident client (see the class Resident). run.sh sources this.
idle_seconds=300
wait_seconds=2

# Sets resident to the directory for this user and this build. Fails if there is to be no resident client.
find_resident() {
  [ -z "$SKEIN_NO_RESIDENT$SKEIN_TASK$JAVA_TOOL_OPTIONS$JDK_JAVA_OPTIONS" ] && [ /proc/self -ef /proc/$$ ] || return
  # On the smallest machines, tasks need its 25 MB more.
  { read -r _ resident_kilobytes _ </proc/meminfo; } 2>/dev/null && [ "$resident_kilobytes" -gt 1048576 ] || return
  resident=$XDG_RUNTIME_DIR
  # Root owns /tmp, too, but there others could swap the directory between a check and its use.
  [ -O "$resident" ] && [ ! -k "$resident" ] || resident=/run
  [ -O "$resident" ] && [ -w "$resident" ] || return
  resident=$resident/skein-${client_cache%.aot}
  [ ! -L "$resident" ] && { [ ! -e "$resident" ] || [ -O "$resident" ]; }
}

# ask_resident WORD...: prints the command's output and exits, or returns if the command needs a JVM of its own.
ask_resident() {
  find_resident || return
  if ! { [ -O "$resident" ] && read -r resident_pid <"$resident/pid" && [ "/proc/$resident_pid/cwd" -ef "$resident" ]; } 2>/dev/null; then
    flags="$flags -Dskein.resident.missing=true"
    return
  fi
  # Two releases may have the same jars, but each must tell its own version.
  [ "/proc/$resident_pid/fd/8" -ef "$target" ] || return
  resident_call=$resident/$$.$#.$terminal
  # Opening a pipe for both directions never blocks. The answer ends with a dot, which protects its last newlines.
  if resident_answer=$(
    exec 2>/dev/null
    mkfifo "$resident_call" && exec <>"$resident_call" 3<>"$resident/calls" && echo "${resident_call##*/}" >&3 &&
      exec timeout --foreground $wait_seconds sh -c 'read -r size && [ "$size" != 0 ] && exec head -c "$size"'
  ); then
    # As in the JVM, a reader that has had enough is no error.
    trap '' PIPE
    if printf %s "${resident_answer%.}" 2>/dev/null || [ ! -f /dev/stdout ]; then exit 0; fi
    echo 'skein: cannot write the output: is the disk full?' >&2
    exit 1
  elif [ $? = 124 ]; then
    # Dismiss it, so that the next command does not wait too.
    rm -f "$resident/pid"
  fi
  [ ! -e "$resident_call" ] || rm -f "$resident_call"
}

# Replaces this shell with the resident client, unless there is one already.
become_resident() {
  umask 077
  find_resident && mkdir -p "$resident" && cd -P "$resident" || exit
  # Checked from within, where no link can lead elsewhere any more.
  [ -O . ] && [ "${PWD##*/}" = "${resident##*/}" ] && exec 9<. && flock -n 9 && rm -f ./* && mkfifo calls || exit
  set -f
  # shellcheck disable=SC2086 # Flags are words.
  exec env -i LC_ALL=C.UTF-8 "$java" "-XX:AOTCache=$target/$client_cache" $resident_flags -cp "$client_jars" \
    dev.skein.cli.resident.Resident "$target/skein-cli.jar" $idle_seconds <>calls 8<"$target"
}
