# shellcheck shell=sh
# Part of record-release: creates a channel and a mute of the snapshot.
# The mute and the long wait keep the channel from sending.
skein alert mute --for 3650d
skein alert channel add --after 24h --format ntfy phone http://127.98.0.1:18629/recorded
