# shellcheck shell=sh
# Part of record-release: creates a token of the snapshot.
skein user create guest --role viewer
skein token create guest --expires never --description recorded >/dev/null
