# shellcheck shell=sh
# Part of record-release: has both nodes copy a registry's image.
skein service create -d --name copied --replicas 0 "$(cat small-image)" true
layer=$(sha256sum small.tar | cut -d' ' -f1)
await test -f "m1/data/worker/blobs/$layer" -a -f "w1/data/worker/blobs/$layer"
