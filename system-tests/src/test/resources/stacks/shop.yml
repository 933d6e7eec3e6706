# An application behind the shared proxy, with an external secret and rolling updates.
services:
  web:
    image: ${IMAGE}
    init: true
    command:
      - sh
      - -c
      - echo "$$RELEASE $$(cat $$TOKEN_FILE)" > /tmp/index.html; exec httpd -f -p 8000 -h /tmp
    environment:
      RELEASE: one
      TOKEN_FILE: /run/secrets/token
    secrets: [token]
    networks: [public]
    healthcheck:
      test: ["CMD", "wget", "-qO", "/dev/null", "http://localhost:8000/"]
      interval: 30s
      timeout: 30s
      retries: 5
      start_period: 5m
    deploy:
      replicas: 2
      labels:
        traefik.http.services.shop.loadbalancer.server.port: "8000"
      update_config: {parallelism: 2, delay: 1s, order: start-first, failure_action: rollback, monitor: 1s}
      rollback_config: {parallelism: 0, order: stop-first}
      restart_policy: {condition: on-failure, delay: 1s, max_attempts: 3, window: 2m}
networks:
  public:
    external: true
secrets:
  token:
    external: true
