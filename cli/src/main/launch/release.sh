#!/bin/sh
# Prints the file `release` of this checkout. The version is the pom's, without -SNAPSHOT. Unless the tag vVERSION
# names this commit, the number of commits and the commit follow, so that apt sorts later builds higher.
set -eu
cd "$(dirname "$0")/../../../.."
version=$(sed -n 's,^  <version>\([0-9.]*\).*,\1,p' pom.xml)
if [ -e .git ] && commit=$(git rev-parse --short=8 HEAD 2>/dev/null); then
  git diff --quiet HEAD || commit=$commit.dirty
  [ "$(git describe --tags --dirty 2>/dev/null)" = "v$version" ] || version=$version+$(git rev-list --count HEAD).$commit
fi
echo "version=$version"
sed -n 's/^  FEATURE_.* = \([0-9]*\);/feature_level=\1/p' proto/src/main/protobuf/skein/v1/options.proto | tail -n 1
