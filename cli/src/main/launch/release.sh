#!/bin/sh
# Prints the file `release` of this checkout. A release is an unchanged commit whose POM version has no -SNAPSHOT. Any
# other build is VERSION~COUNT.COMMIT, which apt sorts below VERSION, and above the builds of earlier commits.
set -eu
cd "$(dirname "$0")/../../../.."
pom_version=$(sed -n 's,^  <version>\([^<]*\)<.*,\1,p' pom.xml)
version=${pom_version%-SNAPSHOT}
build=0.unknown dirty=
if [ -e .git ] && commit=$(git rev-parse --short=8 HEAD 2>/dev/null); then
  build=$(git rev-list --count HEAD).$commit
  git diff --quiet HEAD || dirty=.dirty
fi
if [ "$version" != "$pom_version" ] || [ -n "$dirty" ]; then
  version=$version~$build$dirty
fi
echo "version=$version"
sed -n 's/^  FEATURE_.* = \([0-9]*\);/feature_level=\1/p' proto/src/main/protobuf/skein/v1/options.proto | tail -n 1
