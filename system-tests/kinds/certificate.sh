# shellcheck shell=sh
# Part of record-release: creates a certificate of the snapshot.
# No node has this label, so none opens the ports of routes.
skein swarm update --route-nodes front=door --http-port 18627 --https-port 18628
skein service create -d --name routed --replicas 0 --route shop.test/api:8080,sticky --process -- true
await skein route ca
