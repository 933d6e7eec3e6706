x-server: &server
  command: [skein, whoami]
  stop_grace_period: 1s

services:
  web:
    <<: *server
    ports: ["8080:80"]
    deploy: { replicas: 4 }
    x-skein:
      runtime: process
      ports: [{ target: 80, app: http }]
  api:
    <<: *server
    ports: ["8081:80"]
    deploy: { replicas: 2 }
    x-skein:
      runtime: process
      ports: [{ target: 80, app: http }]
  queue:
    command: [sleep, infinity]
    deploy: { replicas: 3 }
    x-skein: { runtime: process }
  metrics:
    command: [sleep, infinity]
    deploy: { mode: global }
    x-skein: { runtime: process }
