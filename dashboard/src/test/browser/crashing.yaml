services:
  wheel:
    image: ${IMAGE}
    command: [sh, -c, 'echo "$$0"; exit 37', "jammed ${MARKUP}"]
    deploy:
      restart_policy: { condition: on-failure, max_attempts: 1, delay: 1s }
      placement: { constraints: [node.hostname != m1] }
