#!/bin/sh
# Runs PostgreSQL, and a web server through which clients write and list rows.
set -e
if [ ! -d /data/db ]; then
  rm -rf /data/new
  initdb --no-sync --no-locale --data-checksums --wal-segsize=1 -A trust -U postgres /data/new
  echo 'create table written (id bigint primary key)' | postgres --single -F -D /data/new -c exit_on_error=on postgres
  sync -f /data
  mv /data/new /data/db
  sync -f /data
fi
rm -f /data/db/postmaster.pid
postgres -D /data/db -h '' -k /sockets -c shared_buffers=4MB -c min_wal_size=2MB -c max_wal_size=4MB &
server=$!
trap 'kill -INT $server; wait $server; exit' INT
/usr/bin/perl /front.pl &
wait $server
