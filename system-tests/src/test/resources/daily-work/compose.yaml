name: shop
x-skein:
  backup: {schedule: "@yearly"}
services:
  web:
    build: .
    depends_on: {db: {condition: service_healthy}}
    secrets: [db_password]
    deploy: {replicas: 3}
    x-skein:
      routes: ["${DOMAIN:-shop.localhost}:8000"]
  db:
    image: postgres:18
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
      PGUSER: postgres
    secrets: [db_password]
    volumes: ["data:/var/lib/postgresql"]
    healthcheck:
      test: pg_isready -h 127.0.0.1
      interval: 2s
      start_period: 5m
volumes:
  data:
secrets:
  db_password: {x-skein: {generate: true}}
