# shellcheck shell=sh disable=SC2016,SC2154 # The machines expand their scripts, and dist/ssh-test sets the variables.
# Moves into a server that has Docker, a Swarm, data and ufw, as docs/start/from-swarm.md says, and leaves it again.
old=ssh://root@10.213.0.5

page() { curl -sf -m 5 --noproxy '*' "http://10.213.0.$1"; }
shows() { [ "$(page "$1")" = "$2" ]; }
docker_runs() { [ "$(on 5 "docker ps -q --filter name=$1" | wc -l)" = "$2" ]; }
has_rows() { [ "$(on 5 'wc -l </srv/shop/log/acknowledged')" -ge "$1" ]; }

step 'a server with Docker, a Swarm and ufw, and a new one'
docker_server 5
server 1
on 5 'ufw allow 22/tcp; ufw --force enable' >/dev/null
on 5 'mkdir -p /srv/shop/log /srv/wiki /srv/pages /srv/blog; cat >/srv/shop/compose.yaml' <<'COMPOSE'
services:
  db:
    image: postgres:17
    user: postgres
    restart: always
    volumes: [db:/data]
    ports: ["5433:5432"]
    healthcheck: {test: [CMD, pg_isready], interval: 1s}
  writer:
    image: postgres:17
    init: true
    restart: unless-stopped
    stop_signal: SIGTERM
    command: [sh, /write.sh]
    environment: {PGHOST: db, NOTE: "${NOTE} costs $$5"}
    secrets: [token]
    volumes: [./log:/log, ./write.sh:/write.sh:ro]
    depends_on: {db: {condition: service_healthy}}
volumes: {db: {}}
secrets: {token: {file: ./token}}
COMPOSE
on 5 'cat >/srv/shop/write.sh' <<'SCRIPT'
psql -qc 'create table if not exists orders (id serial)'
while sleep 0.1; do psql -Atqc 'insert into orders default values returning id' >>/log/acknowledged; done
SCRIPT
on 5 'cat >/srv/wiki/compose.yaml' <<'COMPOSE'
services:
  web:
    image: postgres:17
    command: [httpd, -f, -h, /www]
    stop_signal: SIGKILL
    restart: always
    ports: ["8070:80"]
    volumes: [/srv/pages:/www, /www/uploads, ./visits:/visits]
    configs: [{source: motto, target: /etc/motto}]
configs: {motto: {content: "be bold"}}
COMPOSE
on 5 'cat >/srv/blog/stack.yaml' <<'COMPOSE'
version: "3.8"
services:
  web:
    image: postgres:17
    command: [sh, -c, "cat /run/secrets/key /title /posts/* /drafts/* >/tmp/index.html; exec httpd -f -h /tmp"]
    stop_signal: SIGKILL
    ports: [{target: 80, published: 8080, mode: host}]
    secrets: [key]
    configs: [title]
    volumes: [posts:/posts, /drafts]
    deploy: {placement: {constraints: [node.role == manager]}}
volumes: {posts: {}}
secrets: {key: {external: true}}
configs: {title: {file: ./title}}
COMPOSE
on 5 'docker run -d --name bystander -p 8090:80 --stop-signal SIGKILL postgres:17 httpd -f -h /etc
  cd /srv/shop; echo s3cret-token >token; NOTE="it'\''s" docker compose --progress quiet up -d
  cd /srv/wiki; echo home >/srv/pages/index.html; echo 1 >visits; chown 33 visits; docker compose --progress quiet up -d
  docker compose exec -T web sh -c "echo picture >/www/uploads/a; ln /www/uploads/a /www/uploads/b; chown 33 /www/uploads/a"
  docker swarm init --advertise-addr 10.213.0.5; printf s3cret-key | docker secret create key -
  cd /srv/blog; printf +title >title; docker stack deploy -c stack.yaml blog' >/dev/null 2>&1 || fail 'Docker has refused a project'
await docker_runs blog_web 1
on 5 'docker exec $(docker ps -q --filter name=blog_web) sh -c "printf +post >/posts/1; printf +draft >/drafts/1"'
await has_rows 20
works skein cluster create new root@10.213.0.1

step 'refusals change nothing'
refused skein node add root@10.213.0.5
says Swarm 'skein stack import'
refused skein stack import --from $old shpo
says 'has no Compose project or Swarm stack shpo. It has: blog, shop, wiki.'
refused skein stack import --force --from $old shop
says 'lacks the secret shop_token' 'Nothing was changed.'
refused skein stack import --force --from $old --create-cluster prod shop
says 'leaving the swarm would also end the stack blog'
refused skein stack import --from $old wiki
says 'Copy /srv/pages' 'Copy anonymous volume /www/uploads of web' 'Nothing was changed.'
on 5 '[ ! -e /usr/lib/skein ] && [ ! -e /var/lib/skein-import ]' || fail 'a refusal has changed the server'

step 'to another machine: a failed deployment starts the source again'
echo 'services: {web: {command: [sh, -c, "echo attempt | tee /visits >/www/attempt; exit 1"]}}' >wiki-imported/compose.override.yaml
refused skein stack import --force --timeout 8s --from $old wiki
says 'The source was started again.'
await shows 5:8070 home
on 5 'docker inspect wiki-web-1 --format "{{.HostConfig.RestartPolicy.Name}}" | grep -qx always' || fail 'the restart policy is lost'
rm wiki-imported/compose.override.yaml

step 'to another machine: an interruption while the source is stopped'
: >said
skein stack import --force --from $old wiki >said 2>&1 </dev/null &
client=$!
timeout 300 sh -c "until grep -q 'Copying the rest' said || ! kill -0 $client; do sleep 0.02; done"
kill -KILL $client
wait $client || true
cat said
docker_runs wiki 0 || fail 'the source runs'
works skein stack import --force --from $old wiki
says 'Going on with the interrupted import' 'The cluster now runs wiki'
await shows 1:8070 home
[ "$(skein exec wiki_web stat -c '%u %h %s' /www/uploads/b)" = '33 2 8' ] || fail 'the anonymous volume has not arrived'
[ "$(skein exec wiki_web sh -c 'stat -c %u /visits; cat /visits /etc/motto' | paste -sd' ')" = '33 1 be bold' ] || fail 'a file or a config has not arrived'
on 1 'cat /srv/pages.before-*/attempt && ! test -e /srv/pages/attempt' || fail 'what the failed attempt wrote is lost'

step 'to a worker whose daemon is away: the import waits for it'
server 2
works skein node add root@10.213.0.2
on 5 'mkdir /srv/notes; cd /srv/notes; cat >compose.yaml; docker compose --progress quiet up -d
  docker compose exec -T web sh -c "echo noted >/notes/index.html" </dev/null' <<'COMPOSE'
services:
  web: {image: "postgres:17", command: [httpd, -f, -h, /notes], stop_signal: SIGKILL, ports: ["8076:80"], volumes: ["notes:/notes"]}
volumes: {notes: {}}
COMPOSE
: >said
skein stack import --force --from $old --to ssh://root@10.213.0.2 notes >said 2>&1 </dev/null &
client=$!
timeout 300 sh -c "until grep -q 'Stopping notes' said || ! kill -0 $client; do sleep 0.02; done"
on 2 'systemctl kill --kill-who=main --signal=STOP skein'
await grep -q 'Waiting for n2 to answer' said
on 2 'systemctl kill --kill-who=main --signal=CONT skein'
wait $client || fail "$(cat said)"
await shows 1:8076 noted

step 'the volumes that a purge has set aside return to their replica'
works on 2 'dpkg -P skein'
says 'make it /var/lib/skein/volumes again'
works skein node rm --force n2
on 2 'mkdir -p /var/lib/skein; mv -T /var/lib/skein-volumes-* /var/lib/skein/volumes'
works skein node add root@10.213.0.2
await shows 1:8076 noted
halt 2

step 'in place: a failed deployment brings the swarm back'
mkdir -p blog-imported
echo 'services: {web: {command: ["false"]}}' >blog-imported/compose.override.yaml
refused skein stack import --force --with-secrets --timeout 8s --from $old --create-cluster prod blog
says 'The source was started again.'
await shows 5:8080 s3cret-key+title+post+draft
rm blog-imported/compose.override.yaml

step 'in place: the Swarm stack, with its secret, and a project with a written file'
on 5 'mkdir /srv/tally; cd /srv/tally; echo 7 >count; cat >compose.yaml; docker compose --progress quiet up -d' <<'COMPOSE'
services:
  web: {image: "postgres:17", command: [httpd, -f, -h, /www], stop_signal: SIGKILL, ports: ["8071:80"], volumes: [./count:/www/index.html]}
COMPOSE
works skein stack import --force --with-secrets --from $old --create-cluster prod blog tally
says 'Leave the swarm' 'The cluster now runs blog, tally'
says 'blog_web has the exception host-firewall:8080/tcp' 'tally_web has the exception host-firewall:8071/tcp'
await shows 5:8071 7
works skein service update --task-firewall-allow-rm host-firewall:8071/tcp tally_web
says 'keeps port 8071/tcp closed' 'ufw allow 8071/tcp'
hides() { ! page "$1"; }
await hides 5:8071
on 5 'ufw allow 8071/tcp' >/dev/null
await shows 5:8071 7
! grep s3cret said blog-imported/compose.yaml || fail 'it has shown a secret'
on 5 '! grep -rs s3cret /var/lib/skein-import/blog/plan' || fail 'the plan was left behind'
await shows 5:8080 s3cret-key+title+post+draft
page 5:8090/passwd >/dev/null || fail "Docker's other container does not serve"

step "a deployment beside Docker's volume names the import"
mkdir own
sed '/writer:/,$d' <"$work/n5/srv/shop/compose.yaml" >own/compose.yaml
echo 'volumes: {db: {}}' >>own/compose.yaml
refused skein stack deploy --strict --pull never -c own/compose.yaml shop
says 'volume shop_db starts empty' 'skein stack import'

step 'in place: the Compose project, under writes, with a port that the node has reserved for it'
on 5 'echo "reserved-port: [5433, 8090/tcp]" >>/etc/skein/daemon.yaml; systemctl restart skein'
await sh -c 'skein node inspect n5 | grep -q 5433'
refused skein stack import --force --with-secrets --from $old shop
says 'ufw allow from CLIENT_IP to any port 5433 proto tcp' '--accept-losses access' 'Nothing was changed.'
docker_runs shop 2 || fail 'a refusal has stopped the source'
works skein stack import --force --with-secrets --accept-losses access --from $old shop
says 'will no longer reserve 5433/tcp' 'keeps port 5433/tcp closed'
on 5 'grep -qxF "reserved-port: [5433/udp, 8090/tcp]" /etc/skein/daemon.yaml' || fail 'other reservations have changed'
last=$(on 5 'tail -n 1 /srv/shop/log/acknowledged')
found=$(skein exec shop_db psql -Atc "select count(*) from orders where id <= $last")
[ "$found" = "$last" ] || fail "the cluster has $found of $last rows"
skein exec shop_writer grep -qx "$last" /log/acknowledged || fail 'the relative bind lacks its last line'
[ "$(skein exec shop_writer sh -c 'echo "$NOTE"; cat /run/secrets/token' | paste -sd' ')" = 'it'\''s costs $5 s3cret-token' ] ||
  fail 'a variable or the secret has changed'
on 5 'systemctl restart docker; docker start bystander' >/dev/null
docker_runs shop 0 || fail 'the source has come back with Docker'
refused skein stack import --force --from $old shop
says 'was imported from n5 already'

step "the project's own file finds the imported data"
cp "$work"/n5/srv/shop/compose.yaml "$work"/n5/srv/shop/write.sh "$work"/n5/srv/shop/token own
image=$(grep -om1 'postgres:17-[0-9a-f]*' shop-imported/compose.yaml)
sed -i "s/postgres:17/$image/" own/compose.yaml
works env NOTE=new skein stack deploy --strict -c own/compose.yaml shop
skein exec shop_writer grep -qx "$last" /log/acknowledged || fail 'the own file has lost the relative bind'

step "ufw's input rules and explicit forward rules hold, and Docker's policy closes nothing"
database() { perl -MIO::Socket::INET -e 'exit !IO::Socket::INET->new(PeerAddr => "10.213.0.5:5433", Timeout => 2)'; }
closed() { ! database; }
closed || fail 'the database bypasses ufw'
works skein route public
says 'keeps port 5433/tcp closed'
on 5 'ufw route allow 5433' >/dev/null
await database
on 5 'ufw deny 5433' >/dev/null
await closed
on 5 'ufw route delete allow 5433; ufw delete deny 5433; ufw allow 5433' >/dev/null
await database
on 5 'ufw route deny 5433' >/dev/null
await closed
on 5 'ufw route delete deny 5433' >/dev/null
await database
on 5 'iptables -I DOCKER-USER -i eth0 -p tcp --dport 5432 -j DROP'
await closed
on 5 'iptables -D DOCKER-USER -i eth0 -p tcp --dport 5432 -j DROP'
await database

step "a rule that closes all of Docker's containers closes Skein's too"
on 5 'iptables -I DOCKER-USER -p tcp --syn -d 172.16.0.0/12 -j DROP'
await closed
! page 5:8090/passwd || fail "the rule does not close Docker's port"
on 5 'iptables -D DOCKER-USER -p tcp --syn -d 172.16.0.0/12 -j DROP'
await database

step "a port that needs the proxy is called closed, and the advice opens it"
works skein service create --name proxied --publish published=8082,target=80,app=http --stop-signal SIGKILL "$image" httpd -f -h /etc
says 'keeps port 8082/tcp closed' 'ufw allow 8082'
! page 5:8082/passwd || fail 'the port is open'
on 5 'ufw allow 8082' >/dev/null
await page 5:8082/passwd
works skein service rm proxied

step 'the doctor names the rule that stops tasks'
on 5 'iptables -I DOCKER-USER -j DROP'
refused skein doctor
says DOCKER-USER
on 5 'iptables -D DOCKER-USER -j DROP'

step "sshd and Docker's sites keep their ports through a restart"
on 5 'docker run -d --name unlisted -p 8091:80 --stop-signal SIGKILL postgres:17 httpd -f -h /etc' >/dev/null
works skein service create --detach --name greedy --publish 22:80 --publish 8090:80 --publish 8091:80 --stop-signal SIGKILL \
  --mount type=bind,source=/var/run/docker.sock,target=/sock "$image" httpd -f
says reserve "Docker's socket"
await sh -c 'skein service ps greedy | grep -q Running'
await sh -c 'skein alert ls --format json | grep -q "release-port 8091/tcp n5"'
on 5 'systemctl stop ssh; docker stop bystander unlisted; systemctl restart skein; timeout 60 sh -c "until skein service ps greedy | grep -q Running; do sleep 1; done"
  skein doctor || true; systemctl start ssh; docker start bystander unlisted' >/dev/null || fail 'Skein has taken a port'
refused skein node update --release-port 8091 n5
on 5 'docker rm -f unlisted' >/dev/null
works skein node update --release-port 8091 n5
await sh -c '! skein node inspect n5 | grep -q 8091'
await page 5:8090/passwd
ssh -oControlPath=none root@10.213.0.5 true || fail 'nobody can log in'
works skein service rm greedy

step 'Skein leaves, and the sources start again'
refused on 5 'sh /var/lib/skein-import/blog/back'
says 'Skein still has the ports of the swarm'
works skein node rm --uninstall --force root@10.213.0.5
says 'set aside'
on 5 'test -s /var/lib/skein-volumes-*/shop_db/_data/PG_VERSION' || fail 'the database was not set aside'
on 5 '! command -v skein && ! nft list ruleset | grep -i skein && ! ip -br link | grep ^sk' || fail 'Skein has left something behind'
! on 5 'find /run /var/lib/containerd -name "*skein*" ! -name skein-import' | grep . || fail 'Skein has left files behind'
page 5:8090/passwd >/dev/null || fail "Docker's other container has suffered"
works on 5 'for each in shop blog wiki; do sh /var/lib/skein-import/$each/back; done'
await shows 5:8080 s3cret-key+title+post+draft
await shows 5:8070 home
await page 5:8090/passwd
await has_rows $((last + 5))
[ "$(on 5 "docker exec shop-db-1 psql -Atc 'select count(*) from orders where id <= $last'")" = "$last" ] || fail 'the source has lost rows'
