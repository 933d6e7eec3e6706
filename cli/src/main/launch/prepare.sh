#!/bin/sh
# Makes what the launcher needs, at package time: the ahead-of-time caches of the client and of the
# daemon, and the file that names them. Usage: prepare.sh TARGET [JAVA]
#
# A cache's name has the hash of the jars, because a JVM may run stale classes from the cache of a jar
# that has changed. A cache that can't be made is not fatal: what it is for then starts more slowly.
set -eu
target=$(cd "$1" && pwd)
here=$(cd "$(dirname "$0")" && pwd)
. "$here/find-jdk.sh"
. "$here/jvm-flags.sh"

rm -f "$target"/client-*.aot* "$target"/daemon-*.aot* "$target/launch.sh"
need_jdk
sh "$here/release.sh" >"$target/release"

picocli=$(ls "$target"/lib/picocli-*.jar)
"$java" -cp "$picocli" "$here/AddStackMaps.java" "$picocli"
# Netty makes a provider of Bouncy Castle's wherever it finds one, which costs a start a tenth of a
# second. Certificates are made without.
for signed in "$target"/lib/bc*.jar; do
  "$java" "$here/Unsign.java" "$signed" org.bouncycastle.jce.provider.BouncyCastleProvider
done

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
# shellcheck disable=SC2086 # Flags are words.
"$java" "-XX:AOTCacheOutput=$client_cache.tmp" $client_flags -Dskein.client=true -cp "$client_jars" \
  dev.skein.cli.train.Train >/dev/null 2>&1 || true
keep "$client_cache"

daemon_cache=$target/daemon-$hash.aot
manager_cache=$target/daemon-$hash-manager.aot
. "$here/train-daemon.sh"

{
  echo "client_cache=${client_cache##*/}"
  echo "daemon_cache=${daemon_cache##*/}"
  echo "built_with='$java'"
} >"$target/launch.sh.tmp"
mv "$target/launch.sh.tmp" "$target/launch.sh"
