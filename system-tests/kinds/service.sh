# shellcheck shell=sh
# Part of record-release: creates a service of virtual machines.
printf '#cloud-config\ntimezone: UTC\n' |
  skein service create -d --name machine --replicas 0 --no-resolve-image --vm --cpus 2 --memory 1g --firmware bios \
    --disk-bus scsi --network-card e1000 --machine-type pc-q35-7.2 --cpu-model Nehalem --user-data /dev/stdin \
    --ssh-key 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA recorded' \
    --keep-disk machine,size=20g --disk source=archive,size=1g,readonly --pci-device 0000:01:00.0 \
    --qemu-arg=-no-hpet shop/legacy:1
