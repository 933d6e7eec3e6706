#!/bin/sh
# Makes what the launcher needs, at package time: the ahead-of-time caches of the client, the daemon
# and the HTTP proxy, and the file that names them. Usage: prepare.sh TARGET [JAVA]
#
# A cache's name has the hash of the jars, because a JVM may run stale classes from the cache of a jar
# that has changed. A cache that can't be made is not fatal: what it is for then starts more slowly.
# SKEIN_TRAIN=client leaves out the caches of the daemon and the proxy, which take most of the time.
set -eu
target=$(cd "$1" && pwd)
here=$(cd "$(dirname "$0")" && pwd)
. "$here/find-jdk.sh"

# Maven copies libraries, but never deletes a copy. Its markers would keep it from unpacking a previous version again.
if [ -f "$target/lib.classpath" ]; then
  listed=:$(cat "$target/lib.classpath"):
  for jar in "$target"/lib/*.jar; do
    case $listed in *":lib/${jar##*/}:"*) ;; *) rm -rf "$jar" "$target/dependency-maven-plugin-markers" ;; esac
  done
fi
. "$here/jvm-flags.sh"

need_jdk
# Tests may be using the program meanwhile.
sh "$here/release.sh" >"$target/release.tmp"
mv "$target/release.tmp" "$target/release"

# A library is converted only after Maven has copied it, because each conversion starts a JVM.
converted=$target/.converted
if [ ! -f "$converted" ] || [ -n "$(find "$target/lib" \( -name 'picocli-*' -o -name 'bc*' \) -cnewer "$converted")" ]; then
  picocli=$(ls "$target"/lib/picocli-*.jar)
  "$java" -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "$picocli" "$here/AddStackMaps.java" "$picocli" &
  # Netty makes a provider of Bouncy Castle's wherever it finds one, which costs a start a tenth of a
  # second. Certificates are made without.
  "$java" -XX:TieredStopAtLevel=1 -XX:+UseSerialGC "$here/Unsign.java" \
    org.bouncycastle.jce.provider.BouncyCastleProvider "$target"/lib/bc*.jar
  wait $!
  # A package, which names its own runtime, must not hold this file.
  [ $# -gt 1 ] || touch "$converted"
fi

# The caches serve only the runtime that made them.
java=${2:-$java}
hash=$(cat "$target/skein-cli.jar" "$target"/lib/*.jar | cksum | tr ' ' -)

# keep CACHE: takes over what a training run has left.
keep() {
  if [ -s "$1.tmp" ]; then
    mv "$1.tmp" "$1"
  else
    echo "prepare.sh: $1 could not be made; skein will start more slowly" >&2
  fi
}

client_cache=$target/client-$hash.aot
stack_cache=$target/client-$hash-stack.aot
daemon_cache=$target/daemon-$hash.aot
manager_cache=$target/daemon-$hash-manager.aot
proxy_cache=$target/proxy-$hash.aot

# A cache also records its jars' times and the JVM, and depends on the flags.
for cache in "$target"/*.aot*; do
  case $cache in
    "$client_cache" | "$stack_cache" | "$daemon_cache" | "$manager_cache" | "$proxy_cache")
      [ -n "$(find "$target/skein-cli.jar" "$target"/lib/*.jar "$here/jvm-flags.sh" "$java" -cnewer "$cache")" ] || continue
      ;;
  esac
  rm -f "$cache"
done

if [ ! -f "$client_cache" ]; then
  # shellcheck disable=SC2086 # Flags are words.
  "$java" "-XX:AOTCacheOutput=$client_cache.tmp" $client_flags -Dskein.client=true -cp "$client_jars" \
    dev.skein.cli.train.Train >/dev/null 2>&1 || true
  keep "$client_cache"
fi &
if [ ! -f "$stack_cache" ]; then
  # shellcheck disable=SC2086 # Flags are words.
  "$java" "-XX:AOTCacheOutput=$stack_cache.tmp" $client_flags $stack_flags -Dskein.client=true -cp "$all_jars" \
    dev.skein.cli.train.TrainStack >/dev/null 2>&1 || true
  keep "$stack_cache"
fi
wait $!
if [ "${SKEIN_TRAIN:-}" != client ] && { [ ! -f "$daemon_cache" ] || [ ! -f "$manager_cache" ] || [ ! -f "$proxy_cache" ]; }; then
  . "$here/train-daemon.sh"
  . "$here/train-proxy.sh"
fi

{
  echo "client_cache=${client_cache##*/}"
  echo "daemon_cache=${daemon_cache##*/}"
  echo "built_with='$java'"
} >"$target/launch.sh.tmp"
mv "$target/launch.sh.tmp" "$target/launch.sh"
