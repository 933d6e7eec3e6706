services:
  web:
    image: ${IMAGE}
    command: [sh, -c, 'echo "$$0"; echo ready >&2; exec httpd -f', "log ${MARKUP}"]
    stop_signal: SIGKILL
    stop_grace_period: 1s
    environment: { PASSWORD: hunter2 }
    volumes: [data:/data]
    configs: [settings]
    secrets: [key]
    deploy:
      labels: { note: "label ${MARKUP}" }
      update_config: { parallelism: 0, monitor: 1s }
      placement: { constraints: [node.hostname != m1], max_replicas_per_node: 1 }
    x-skein:
      canary: 1
      routes: ["shop.localhost:80"]
configs:
  settings: { content: settings }
secrets:
  key: { environment: IMAGE }
volumes:
  data:
