# PostgreSQL that loses no acknowledged row when a node dies: three members under Patroni, in synchronous mode.
# Clients join the network `default` and connect to db:5432. It needs three nodes.
name: postgres-ha

x-image: &image
  build: ./image
  image: postgres-ha
  init: true

x-three-nodes: &three-nodes
  replicas: 3
  placement: {max_replicas_per_node: 1}

services:
  db:
    <<: *image
    command: [haproxy, -W, -db, -f, /etc/postgres-ha/haproxy.cfg]
    networks: [default, members]
    secrets: [postgres_password]
    healthcheck:
      test: [CMD, curl, -fs, "http://127.0.0.1:8009/"]
      interval: 5s
      start_period: 30s
      start_interval: 1s
    deploy:
      replicas: 2
      update_config: {order: start-first}

  pg:
    <<: *image
    command: [start-patroni]
    hostname: "pg{{.Task.Slot}}"
    networks: [members]
    secrets: [postgres_password, replication_password]
    volumes: ["data:/data"]
    stop_grace_period: 1m
    # An update goes on when the member replicates again. Patroni itself restarts PostgreSQL, so Skein
    # replaces a member only after ten minutes.
    healthcheck:
      test: [CMD, ready]
      interval: 10s
      retries: 60
      start_period: 1h
      start_interval: 1s
    deploy: *three-nodes
    x-skein:
      budget: {max_unavailable: 1}

  etcd:
    <<: *image
    command: [etcd]
    hostname: "etcd{{.Task.Slot}}"
    networks: [members]
    environment:
      ETCD_NAME: "etcd{{.Task.Slot}}"
      ETCD_DATA_DIR: /data/etcd
      ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
      ETCD_ADVERTISE_CLIENT_URLS: "http://etcd{{.Task.Slot}}:2379"
      ETCD_INITIAL_ADVERTISE_PEER_URLS: "http://etcd{{.Task.Slot}}:2380"
      ETCD_INITIAL_CLUSTER: etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380
      ETCD_AUTO_COMPACTION_RETENTION: 1h
    volumes: ["etcd:/data"]
    deploy: *three-nodes
    x-skein:
      budget: {max_unavailable: 1}

# etcd and Patroni's API ask for no password, so no other service may join this network.
networks:
  members: {internal: true}

volumes:
  data:
  etcd:

secrets:
  postgres_password: {x-skein: {generate: true}}
  replication_password: {x-skein: {generate: true}}
