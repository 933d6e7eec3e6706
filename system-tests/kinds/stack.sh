# shellcheck shell=sh
# Part of record-release: deploys a stack of the snapshot in two revisions.
for seconds in 100 200; do
  skein stack deploy -c - kiosk <<END
services:
  idle: {image: skein/process, command: [sleep, "$seconds"], deploy: {replicas: 0}}
END
done
# A volume that is named after a stack gets a record of its owner.
skein volume create kiosk_spare
