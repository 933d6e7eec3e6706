# The stack of the month. Its images are built from this machine's programs.
name: month

x-site: &site
  image: ${BUSYBOX}
  command: [sh, /site.sh]
  configs: [site.sh]
  healthcheck: &health
    interval: 2s
    timeout: 2s
    retries: 5
    start_period: 1m
    start_interval: 500ms

services:
  web:
    <<: *site
    environment: {PAGE: guarded, START_SECONDS: 0, VERSION: "${VERSION}"}
    x-skein:
      health_http: 8000/
      routes: ["web.month.test:8000,tls=off,basic-auth=staff"]
    deploy:
      replicas: 3
      update_config: {order: start-first, monitor: 1s}
      # As many nodes as replicas, so that the loss of a node costs the spread.
      placement:
        constraints: [node.hostname != m1, node.hostname != m2]

  slow:
    <<: *site
    environment: {PAGE: started, START_SECONDS: 10}
    x-skein:
      health_http: 8000/
      routes: ["slow.month.test:8000,tls=off"]
    deploy:
      update_config: {order: start-first, monitor: 1s}

  database:
    image: ${POSTGRES}
    restart: always
    command: [sh, /database.sh]
    configs: [database.sh, front.pl]
    volumes: ["data:/data", "/usr:/usr:ro"]
    healthcheck: *health
    x-skein:
      health_http: 8000/
      routes: ["database.month.test:8000,tls=off"]
      standby: {every: 5s, failover: true}
      backup: {schedule: "${BACKUP_SCHEDULE}"}

  job:
    image: ${BUSYBOX}
    # Without it, a run on a lost node would hold up the schedule for five minutes.
    restart: on-failure
    command: [sh, -c, "date +%s >>/runs/times"]
    volumes: ["${RUNS}:/runs"]
    x-skein:
      schedule: "${JOB_SCHEDULE}"
      # All nodes share that path.
      volume_roaming: true
      # Runs only append, so one on a lost node need not hold up the next.
      workload: stateless

volumes:
  data:

secrets:
  staff: {file: ./staff}

configs:
  site.sh: {file: ./site.sh}
  database.sh: {file: ./database.sh}
  front.pl: {file: ./front.pl}
