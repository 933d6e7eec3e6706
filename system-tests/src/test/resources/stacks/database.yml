# A database with a volume, pinned by a label, in a network with no way out.
version: "3.9"
services:
  db:
    image: ${IMAGE}
    init: true
    command: sh -c 'echo started >> /data/journal; exec httpd -f -p 5432 -h /data'
    env_file: database.env
    secrets:
      - {source: password, target: db_password, uid: "70", gid: "70", mode: 0400}
    volumes:
      - data:/data
    networks: [backend]
    healthcheck:
      test: test -s /data/journal || exit 1
      start_period: 5m
    deploy:
      placement:
        constraints: [node.labels.disk == ssd]
      resources:
        limits: {cpus: "0.5", memory: 128M}
        reservations: {cpus: "0.05", memory: 16M}
networks:
  backend:
    internal: true
    ipam:
      driver: default
      config:
        - subnet: 172.28.5.0/24
volumes:
  data:
secrets:
  password:
    file: ./password.txt
