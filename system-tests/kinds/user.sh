# shellcheck shell=sh
# Part of record-release: creates a user of the snapshot.
skein user create robot --role deployer --stack kiosk --share network:outside
