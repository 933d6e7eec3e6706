# An application behind its own proxy, written for Compose: a swarm ignores several of its keys.
version: "3.3"
services:
  front:
    image: ${IMAGE}
    container_name: front
    restart: always
    depends_on: [app]
    links: [app]
    stop_signal: SIGKILL
    command: httpd -f -h /www
    environment:
      BACKEND: http://app
    configs:
      - {source: forward, target: /www/cgi-bin/index.cgi, mode: 0555}
    ports: ["8081:80", "8081:80/udp"]
  app:
    image: ${IMAGE}
    build: .
    expose: ["80"]
    privileged: true
    stop_grace_period: 1s
    working_dir: /www
    entrypoint: httpd
    command: -f
    volumes:
      - ./site:/www:ro
configs:
  forward:
    file: ./forward.sh
