#!/bin/sh
# cloud-init runs this at each boot, and keeps a copy on the guest's disk. The secrets are only on the seed.
[ ! -e /run/skein/env ] || exit 0
umask 022
mkdir -p /run/skein
mount -t tmpfs -o mode=755 skein /run/skein || exit
seed=/run/skein/private/seed
mkdir -m 700 /run/skein/private $seed
mount -t iso9660 -o ro LABEL=cidata $seed || exit
cat $seed/env >/run/skein/env

# place NAME OWNER MODE TARGET. As in a container, the file hides what the disk has at the target.
place() {
  file=/run/skein/private/$1
  cat "$seed/$1" >"$file" && chown "$2" "$file" && chmod "$3" "$file" && mkdir -p "${4%/*}/" &&
    { [ -e "$4" ] || touch "$4"; } && mount -o bind "$file" "$4" ||
    echo "skein: cannot put a secret or config at $4" >/dev/console
}
# shellcheck disable=SC1091 # It calls place for each file.
. $seed/targets

instance=/var/lib/cloud/instance
if [ -d $instance ]; then
  # The next task on this disk may have other networks.
  echo 'updates: {network: {when: [boot-new-instance, boot]}}' >/etc/cloud/cloud.cfg.d/90-skein.cfg
  # cloud-init installs keys only once, and never removes any.
  if [ -f $instance/skein-keys ] && [ "$(cat $seed/keys)" != "$(cat $instance/skein-keys)" ]; then
    for file in /root/.ssh/authorized_keys /home/*/.ssh/authorized_keys; do
      # Not through a link of the user's, since root does this.
      [ ! -f "$file" ] || [ -L "$file" ] || [ -L "${file%/*}" ] || awk '{ print $2 }' $instance/skein-keys |
        while read -r key; do [ -z "$key" ] || sed -i "\\, $key,d" "$file"; done
    done
    echo 'ssh_deletekeys: false' >>/run/cloud-init/cloud.cfg
    rm -f $instance/sem/config_ssh
  fi
  cat $seed/keys >$instance/skein-keys
fi
umount $seed
mount -o remount,ro /run/skein
