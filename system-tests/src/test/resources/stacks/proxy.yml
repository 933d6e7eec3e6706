# A shared proxy: other stacks join its network. Like Traefik, it mounts the socket.
version: "3.8"
services:
  proxy:
    image: ${IMAGE:?name the image}
    init: true
    command: httpd -f -h /www
    environment:
      BACKEND: http://shop_web:8000
    configs:
      - {source: forward, target: /www/cgi-bin/index.cgi, mode: 0555}
    ports:
      - {target: 80, published: 8080, protocol: tcp, mode: host}
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock:ro
    networks: [public]
    deploy:
      placement:
        constraints: [node.role == manager]
      labels:
        - traefik.enable=true
        - traefik.http.routers.api.rule=Host(`${DOMAIN:-example.test}`)
networks:
  public:
    name: public
    driver: overlay
    attachable: true
configs:
  forward:
    file: ./forward.sh
