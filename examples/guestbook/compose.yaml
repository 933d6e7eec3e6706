# A guestbook: a web service that is built from ./web, a migration, and Redis.
name: guestbook

x-app: &app
  build: ./web
  image: guestbook-web
  secrets: [redis_password]

services:
  web:
    <<: *app
    environment:
      TITLE: ${TITLE:-Guestbook}
    ports:
      - ${PORT:-8000}:8000
    x-skein:
      routes:
        - ${DOMAIN:-guestbook.localhost}:8000
    volumes:
      - ./site:/app/site:ro
    healthcheck:
      test: [CMD, python3, health.py]
      interval: 10s
      start_period: 20s
      start_interval: 500ms
    depends_on:
      migrate:
        condition: service_completed_successfully
    deploy:
      replicas: 3
      update_config:
        order: start-first

  migrate:
    <<: *app
    command: [python3, migrate.py]
    depends_on:
      redis:
        condition: service_healthy

  redis:
    image: redis:7
    restart: always
    command: [sh, -c, 'exec redis-server --dir /data --appendonly yes --requirepass "$$(cat /run/secrets/redis_password)"']
    secrets: [redis_password]
    volumes:
      - data:/data
    healthcheck:
      test: REDISCLI_AUTH=$$(cat /run/secrets/redis_password) redis-cli ping | grep -q PONG
      interval: 10s
      start_period: 20s
      start_interval: 500ms

volumes:
  data:

secrets:
  redis_password:
    file: ./redis_password.txt
