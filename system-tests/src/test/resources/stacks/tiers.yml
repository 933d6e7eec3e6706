# Tiers in separate networks, with aliases, anchors and extension fields.
version: "3.8"
x-server: &server
  image: ${IMAGE}
  init: true
  command: sh -c 'echo $$TIER > /tmp/index.html; exec httpd -f -h /tmp'
services:
  api:
    <<: *server
    environment: [TIER=api]
    networks:
      public:
        aliases: [api.example.test]
      back:
    deploy:
      placement:
        constraints: [node.hostname == m1]
  cache:
    <<: *server
    environment: [TIER=cache]
    networks:
      back:
        aliases: [redis]
    deploy:
      placement:
        constraints: [node.role != manager]
networks:
  public:
    external: true
  back:
    driver: overlay
    driver_opts:
      com.docker.network.driver.mtu: 1400
      encrypted: ""
    labels: {tier: back}
