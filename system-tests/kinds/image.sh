# shellcheck shell=sh
# Part of record-release: creates an image of the snapshot.
tar -C /etc -c hostname | skein image import - shop/empty:1
