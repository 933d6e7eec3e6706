#!/bin/sh
# Stands in for the entrypoint of the official postgres image, with the behaviour that the recipes depend on.
set -eu
[ "$1" = postgres ] || exec "$@"
mkdir -p "$PGDATA"
chmod 700 "$PGDATA"
if [ "$(id -u)" = 0 ]; then
  chown -R postgres "$PGDATA" /run/postgresql
  exec gosu postgres "$0" "$@"
fi
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  for other in /var/lib/postgresql/PG_VERSION /var/lib/postgresql/*/docker/PG_VERSION; do
    [ ! -s "$other" ] || { echo "there is data of another version: $other" >&2 && exit 1; }
  done
  user=${POSTGRES_USER:-postgres}
  initdb --username="$user" --pwfile="$POSTGRES_PASSWORD_FILE" \
    --set listen_addresses='*' --set unix_socket_directories=/run/postgresql
  echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
  [ "$user" = postgres ] || echo "CREATE DATABASE $user" | postgres --single postgres
fi
exec "$@"
