# An agent in the node's own network.
version: "3.8"
services:
  agent:
    image: ${IMAGE}
    init: true
    command: httpd -f -p 8082 -h /www
    volumes:
      - site:/www:ro
    networks: [outside]
    deploy:
      placement:
        constraints: [node.role == worker]
networks:
  outside:
    external: true
    name: host
volumes:
  site:
    driver: local
    driver_opts: {type: none, o: bind, device: "${STACKS}/site"}
