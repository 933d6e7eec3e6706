# A job, and a service that a cron helper would start, with storage of other drivers.
services:
  migrate:
    image: ${IMAGE}
    command: sh -c 'until wget -qO- http://shop_web:8000/; do sleep 1; done'
    networks: [public]
    deploy:
      mode: replicated-job
  backup:
    image: ${IMAGE}
    command: tar -cf /nfs/backup.tar /data
    volumes: ["data:/data:ro", "nfs:/nfs", "cloud:/cloud"]
    logging:
      options: {tag: "{{.Name}}"}
    deploy:
      replicas: 0
      labels: ["swarm.cronjob.schedule=0 3 * * *"]
      restart_policy: {condition: none}
networks:
  public:
    external: true
volumes:
  data:
    external: true
    name: database_data
  nfs:
    driver_opts: {type: nfs, o: "addr=192.0.2.1,rw,nfsvers=4", device: ":/backups"}
  cloud:
    driver: rclone
