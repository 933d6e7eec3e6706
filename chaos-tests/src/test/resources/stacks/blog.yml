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
    command: httpd -f -c /etc/front.conf
    configs:
      - {source: front, target: /etc/front.conf, mode: 0444}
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
  front:
    file: ./front.conf
