# shellcheck shell=sh
# Part of record-release: creates the secrets of the snapshot.
printf 'a former password' | skein secret create --label owner=shop password -
printf '\000\001\377 binary' | skein secret create binary -
