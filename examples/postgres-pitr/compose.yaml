# PostgreSQL with point-in-time recovery. See docs/guides/postgres-pitr.md.
name: shop
x-skein:
  # Copies the database and pgBackRest's repository off the node.
  backup: {schedule: "@hourly", keep: {last: 24, daily: 7}}
services:
  db:
    build: image
    restart: always
    command:
      - postgres
      - --archive_mode=on
      - --archive_command=pgbackrest archive-push %p
      - --archive_timeout=60
      # Refuses clients, and so fails the health check, until a recovery has reached its target.
      - --hot_standby=off
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
    secrets: [db_password]
    volumes: &volumes
      - data:/var/lib/postgresql
      - archive:/var/lib/pgbackrest
      - socket:/run/postgresql
    healthcheck:
      test: pg_isready -h 127.0.0.1
      interval: 5s
      start_period: 1h
    stop_grace_period: 1m
  backup:
    build: image
    command: sh -c 'pgbackrest stanza-create && pgbackrest check && pgbackrest backup --type=full'
    volumes: *volumes
    x-skein:
      schedule: {cron: "30 2 * * *", timeout: 6h}
volumes:
  data:
  archive:
  socket:
secrets:
  db_password: {x-skein: {generate: true}}
