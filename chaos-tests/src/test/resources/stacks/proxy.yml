# A shared proxy: other stacks join its network, and it finds them through the socket.
version: "3.8"
services:
  proxy:
    image: ${IMAGE:?name the image}
    init: true
    command: sh -c 'echo "P:/shop:http://shop_web:8000" > /tmp/conf; exec httpd -f -c /tmp/conf'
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
