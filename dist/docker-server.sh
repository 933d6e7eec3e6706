# shellcheck shell=sh disable=SC2154 # The caller sets dist and base.
# A server that is in use, for laptop.sh: Debian 13 with Docker, Compose and ufw.
with_docker=$(dirname "$base")/rootfs-docker

docker_file_system() { root_file_system "$with_docker" trixie docker.io,docker-cli,docker-compose,ufw,postgresql,busybox-static,dbus; }

# docker_server N: starts it. Its image `postgres` has the machine's own PostgreSQL and busybox.
docker_server() {
  bare=$base base=$with_docker
  server "$1"
  base=$bare
  on "$1" 'systemctl disable -q --now postgresql'
  await on "$1" 'docker info'
  on "$1" "$(cat <<'IMAGE'
mkdir -p /tmp/image && cd /tmp/image
mkdir -p bin etc data var/run/postgresql && mkdir -m 1777 tmp
bin=$(echo /usr/lib/postgresql/*/bin)
{ ldd $bin/postgres $bin/psql $bin/initdb $bin/pgbench | grep -o '/[^ ]* (' | tr -d ' (' | sort -u; ls -d $bin/postgres $bin/psql $bin/initdb $bin/pgbench \
  $bin/pg_isready ${bin%/bin}/lib/plpgsql.so ${bin%/bin}/lib/dict_snowball.so /usr/share/postgresql /usr/share/zoneinfo/UTC; } | tar -chf - -T - 2>/dev/null | tar -xf -
cp /usr/bin/busybox bin
for each in $(busybox --list); do [ -e bin/$each ] || ln -s busybox bin/$each; done
printf 'root:x:0:0::/:/bin/sh\npostgres:x:999:999::/data:/bin/sh\n' >etc/passwd
printf 'root:x:0:\npostgres:x:999:\n' >etc/group
chown 999:999 data var/run/postgresql && chmod 700 data
printf '%s\n' '#!/bin/sh -e' '[ -e /data/PG_VERSION ] || { initdb -A trust >/dev/null; echo "host all all all trust" >>/data/pg_hba.conf; }' \
  'exec postgres -h "*"' >bin/database && chmod +x bin/database
tar -c . | docker import -c "ENV PATH=/bin:$bin PGDATA=/data PGUSER=postgres" -c 'STOPSIGNAL SIGINT' -c 'CMD ["database"]' - postgres:17 >/dev/null
cd /; rm -r /tmp/image
IMAGE
  )"
}
