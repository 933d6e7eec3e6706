# shellcheck shell=sh
# Runs Maven in the top directory of a checkout. The caller has set java, as find-jdk.sh does.

# maven ARGUMENT...: on JDK 25, Maven compiles within its own JVM instead of starting one for each module.
# A build ends before C2 has paid for itself. Error Prone would fill the small code cache that C1 alone gets.
maven() {
  JAVA_HOME=$(dirname "$(dirname "$(readlink -f "${java:?}")")") \
    MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:ReservedCodeCacheSize=512m -XX:+UseParallelGC -Xms768m
      --enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow ${MAVEN_OPTS:-}" mvn --threads 2 "$@"
}

# unchecked_maven ARGUMENT...: compiles the program without its tests, linters and format check.
unchecked_maven() {
  mkdir -p target
  [ -f target/unchecked ] || touch target/unchecked
  maven -Dskein.unchecked -Dmaven.test.skip=true "$@"
}

# The linters are part of the compiler, and Maven compiles only modules with missing or old classes. So this deletes
# the classes that unchecked_maven has written, except those of generated code.
forget_unchecked_classes() {
  [ -f target/unchecked ] || return 0
  find . -path '*/target/classes/*.class' -newer target/unchecked \
    ! -path '*/dev/skein/proto/*' ! -path './containerd-api/*' -delete
  rm target/unchecked
}
