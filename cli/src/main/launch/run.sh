# Starts the JVM that suits the command. A launcher sets self, scripts, target, chaos, java and the names
# of the caches, and then sources this. That of the client's archive also sets platform.
. "$scripts/jvm-flags.sh"

# The JVM would open a file of its own in place of a closed input, and a command would send that file to a task.
{ true 3<&0; } 2>/dev/null || exec </dev/null

# Docker's client reaches ssh://HOST by running this on that host.
if [ "${0##*/}" = docker ]; then
  case $#:$* in
    '2:system dial-stdio' | 3:--host=*' system dial-stdio' | '4:--host '*' system dial-stdio') ;;
    *) echo "docker: Docker is not installed; this link to Skein only serves 'docker -H ssh://'" >&2 && exit 127 ;;
  esac
fi

# The command is the first word that is no option.
command='' completing='' skip=''
for word; do
  case $skip:$word in
    yes:*) skip= ;;
    :__complete) completing=yes ;;
    :-H | :--host | :-c | :--context | :--tlscacert | :--tlscert | :--tlskey) skip=yes ;;
    :-*) ;;
    *) command=$word && break ;;
  esac
done
# The client completes every command except chaos.
[ -z "$completing" ] || [ "$command" = chaos ] || command=__complete

# The client's archive lacks the daemon's libraries.
case $command in daemon | dev | chaos)
  if [ -d "$target/packages" ]; then
    advice="To make a cluster of your servers, run 'skein cluster create'."
    [ "$command" != chaos ] || advice='Unpack skein-VERSION-linux-ARCH.tar.gz on a Linux machine, and run its bin/skein.'
    echo "skein: '$command' needs the package for Linux nodes, and this is only the client. $advice" >&2
    exit 1
  fi
  ;;
esac

# A daemon still starts, because a manifest names its libraries. dpkg has both versions there during each upgrade.
case $command:$client_jars in
  daemon:* | *:/usr/lib/skein/*) ;;
  *":$target/lib/skein-host-"*":$target/lib/skein-host-"*)
    echo "skein: $target has the files of two versions, because one was unpacked over the other." \
      'Unpack the new archive into an empty directory.' >&2
    exit 1
    ;;
esac

terminal=false
[ -t 1 ] && [ "$TERM" != dumb ] && terminal=true

case $command in
  daemon)
    # More arenas would only keep what threads have freed.
    export MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-2}"
    serializable='org.apache.ratis.**;java.lang.*;java.util.**;java.io.*;!*'
    log=-Djava.util.logging.manager=dev.skein.cli.daemon.DaemonLogManager
    cache=$daemon_cache jars=$all_jars flags="$daemon_flags $log -Djdk.serialFilter=$serializable $SKEIN_DAEMON_JAVA_OPTS"
    ;;
  whoami) cache=$client_cache jars=$client_jars flags=$whoami_flags ;;
  dev | chaos) cache='' jars=$all_jars:$chaos flags=$tool_flags ;;
  *)
    cache=$client_cache jars=$client_jars flags="$client_flags -XX:-UsePerfData -Dskein.client=true"
    # Only a package has a resident client: builds and tests in a checkout must leave no process behind.
    if [ -f "$target/resident.sh" ]; then
      . "$target/resident.sh"
      [ "$command" != __resident ] || become_resident
      ask_resident "$@"
    fi
    # Of the route commands, only this one converts JSON.
    case "$command: $* " in route:*' route logs '*) command=route-logs ;; esac
    case $command in stack | image | cp | vm | route-logs)
      cache=${client_cache%.aot}-stack.aot jars=$all_jars flags="$flags $stack_flags"
      # Without a locale, as in CI, Java finds no file and reads no variable with a character beyond ASCII.
      # On a Mac it always does, and Perl would complain of a locale that older releases lack.
      case $platform:${LC_ALL:-${LC_CTYPE:-${LANG:-C}}} in
        darwin-*) ;;
        *:C | *:POSIX) export LC_CTYPE=C.UTF-8 ${LC_ALL:+LC_ALL=C.UTF-8} ;;
      esac
      ;;
    esac
    ;;
esac

# Naming a missing cache is slower than naming none.
case $cache in /*) ;; *) cache=$target/$cache ;; esac
top_layer=${cache%.aot}-manager.aot
if [ ! -f "$cache" ]; then
  cache=-Xshare:auto
elif [ "$command" != daemon ]; then
  cache=-XX:AOTCache=$cache
else
  cache=-XX:SharedArchiveFile=$cache
  [ ! -f "$top_layer" ] || cache=$cache:$top_layer
fi
export SKEIN_LAUNCHER="$self"
set -f
# shellcheck disable=SC2086 # Flags are words.
exec "$java" "$cache" $flags "-Djava.library.path=$target/native" -Dskein.terminal=$terminal -cp "$jars" dev.skein.cli.Main "$@"
