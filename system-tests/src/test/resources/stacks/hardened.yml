# The rarer options of a container.
version: "3.9"
services:
  app:
    image: ${IMAGE}
    init: true
    command: [sleep, "86400"]
    user: "1000:1000"
    read_only: true
    tty: true
    stdin_open: true
    cap_drop: [ALL]
    cap_add: [NET_BIND_SERVICE]
    security_opt: ["no-new-privileges:true"]
    ulimits:
      nofile: {soft: 1000, hard: 2000}
    sysctls:
      net.core.somaxconn: 777
    extra_hosts: ["legacy:192.0.2.7"]
    dns: [127.0.0.1]
    dns_search: [example.test]
    tmpfs: [/run]
    volumes:
      - {type: tmpfs, target: /scratch, tmpfs: {size: 1000000}}
