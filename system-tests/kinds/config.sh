# shellcheck shell=sh
# Part of record-release: creates the configs of the snapshot.
printf 'hello from {{.Service.Name}}' | skein config create --template-driver golang --label owner=shop greeting -
printf 'unused' | skein config create removed -
