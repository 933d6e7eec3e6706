# Monitoring: an agent on every node, which sees the host's files, and an external config.
version: "3.8"
services:
  agent:
    image: ${IMAGE}
    init: true
    hostname: "agent-{{.Node.Hostname}}"
    environment:
      - NODE_ID={{.Node.ID}}
    command: sh -c 'hostname > /tmp/metrics; exec httpd -f -p 9100 -h /tmp'
    configs: [rules]
    labels:
      prometheus-job: agent
    volumes:
      - /proc:/host/proc:ro
      - /sys:/host/sys:ro
      - /:/rootfs:ro
      - /var/lib/docker/:/var/lib/docker:ro
      - /var/lib/docker/volumes:/volumes:ro
    logging:
      driver: json-file
      options: {max-size: 10m, max-file: "3"}
    deploy:
      mode: global
      placement:
        constraints: [node.platform.os == linux]
configs:
  rules:
    external: true
