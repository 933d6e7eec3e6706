# shellcheck shell=sh
# Part of record-release: creates a repository of the snapshot.
echo recorded-password | skein secret create restic-password -
skein volume repository add --no-check --password-secret restic-password nas /srv/backups
