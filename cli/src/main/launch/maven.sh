# shellcheck shell=sh
# Runs Maven in the top directory of a checkout. The caller has set java, as find-jdk.sh does.

# For JVMs that compile, lint or test. Huge pages spare them most page faults, which are slow in a virtual machine.
build_flags='-XX:+UseParallelGC -XX:ReservedCodeCacheSize=512m -XX:+IgnoreUnrecognizedVMOptions -XX:+UseTransparentHugePages
  -Xlog:pagesize=off --enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow'

# maven ARGUMENT...: on JDK 25, Maven compiles within its own JVM instead of starting one for each module.
# A build ends before C2 has paid for itself.
maven() {
  JAVA_HOME=$(dirname "$(dirname "$(readlink -f "${java:?}")")") \
    MAVEN_OPTS="$build_flags -XX:TieredStopAtLevel=1 -Xms768m ${MAVEN_OPTS:-}" mvn --threads 2 -Dskein.incremental "$@"
}

# unchecked_maven ARGUMENT...: compiles the program without its tests and the format check.
unchecked_maven() {
  maven -Dskein.unchecked -Dmaven.test.skip=true "$@"
}
