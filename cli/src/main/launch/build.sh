# Builds the checkout. The launcher sources this in a subshell.
fail() {
  echo "skein: $1" >&2
  exit 1
}

# Of several commands that start together, one builds.
mkdir -p "$target"
exec 9>"$target/.build-lock"
! command -v flock >/dev/null 2>&1 || flock 9
stale || exit 0

need_jdk
command -v mvn >/dev/null 2>&1 || fail "must be built, which needs Maven 3.8.7 or newer: apt-get install maven"
echo "skein: building, this takes a few minutes..." >&2
cd "$root" && mvn -q -pl chaos-tests -am package -Dmaven.test.skip=true \
  -Dspotless.check.skip=true -Dexec.skip=true >&2 || {
  # Otherwise the next command would run half a build.
  rm -f "$target/launch.sh"
  fail "the build failed; see the messages above"
}
