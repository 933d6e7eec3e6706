# A database before its upgrade. See docs/guides/postgres-upgrade.md.
name: shop
services:
  db:
    image: postgres:17
    restart: always
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
    secrets: [db_password]
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck:
      test: pg_isready -h 127.0.0.1 -U postgres
      interval: 5s
      start_period: 5m
    stop_grace_period: 1m
volumes:
  data:
secrets:
  db_password: {x-skein: {generate: true}}
