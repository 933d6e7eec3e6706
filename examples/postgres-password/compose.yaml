# An application whose database login can be rotated. See docs/guides/postgres-password.md.
name: shop
services:
  db:
    image: postgres:18
    restart: always
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
      PGUSER: shop
    # The database doesn't use database_url, so a rotation doesn't restart it.
    secrets: [db_password]
    volumes: ["data:/var/lib/postgresql"]
    healthcheck:
      test: pg_isready -h 127.0.0.1
      interval: 5s
      start_period: 5m
    stop_grace_period: 1m
  web:
    build: web
    restart: always
    init: true
    ports: ["8000:8000"]
    depends_on:
      db: {condition: service_healthy}
    # The check logs in to the database, so a task with a wrong login never receives requests.
    healthcheck:
      test: [CMD, python3, /app.py, check]
      interval: 5s
    deploy:
      replicas: 2
      update_config: {order: start-first}
    x-skein:
      secret_env: {DATABASE_URL: database_url}
volumes:
  data:
secrets:
  db_password: {external: true}
  database_url: {external: true}
