# Peers that find each other by templated hostnames, each with a volume of its own.
version: "3.8"
services:
  peer:
    image: ${IMAGE}
    init: true
    hostname: "peer-{{.Task.Slot}}"
    command: sh -c 'hostname > /data/index.html; exec httpd -f -h /data'
    volumes:
      - {type: volume, source: data, target: /data, volume: {nocopy: true}}
    deploy:
      replicas: 2
      endpoint_mode: dnsrr
      placement:
        max_replicas_per_node: 1
        preferences:
          - spread: node.labels.zone
volumes:
  data:
    name: "peer-{{.Task.Slot}}"
