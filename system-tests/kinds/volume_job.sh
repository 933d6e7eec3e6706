# shellcheck shell=sh
# Part of record-release: creates a finished job on a volume.
skein volume create moved
echo 'written before the move' >m1/data/volumes/moved/_data/entries
skein volume move -q --to w1 moved
