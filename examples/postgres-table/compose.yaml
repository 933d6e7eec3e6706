# A database with hourly backups. See docs/guides/postgres-table.md.
name: shop
x-skein:
  backup: {schedule: "@hourly", keep: {last: 24, daily: 7, weekly: 4}}
services:
  db:
    image: postgres:18
    restart: always
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
      PGUSER: postgres
    secrets: [db_password]
    volumes: ["data:/var/lib/postgresql"]
    healthcheck:
      test: pg_isready -h 127.0.0.1
      interval: 5s
      start_period: 5m
    stop_grace_period: 1m
volumes:
  data:
secrets:
  db_password: {x-skein: {generate: true}}
