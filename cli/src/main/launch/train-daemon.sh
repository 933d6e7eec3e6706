# Trains the daemon's start-up cache with the life of a small cluster: founded, joined by a second manager,
# given a service, and left. prepare.sh sources this.
work=$(mktemp -d)
trained=
second=
finish() {
  for pid in $trained $second; do kill -9 "$pid" 2>/dev/null || true; done
  rm -rf "$work"
}
trap finish EXIT
network=127.89.$(($$ / 200 % 200))

# daemon NAME [FLAG]: runs a daemon of the training cluster.
daemon() {
  name=$1
  shift
  # shellcheck disable=SC2086
  exec "$java" "$@" $daemon_flags -cp "$all_jars" dev.skein.cli.Main daemon \
    --socket "$work/$name.sock" --data-root "$work/$name" --hostname "$name" >"$work/$name.log" 2>&1
}

# client NAME WORD...: a command at one of the daemons.
client() {
  socket=$work/$1.sock
  shift
  # shellcheck disable=SC2086
  "$java" "-XX:AOTCache=$client_cache" $client_flags -cp "$client_jars" dev.skein.cli.Main \
    -H "unix://$socket" "$@"
}

# until_ok COMMAND...: tries for half a minute.
until_ok() {
  tries=0
  until "$@" >/dev/null 2>&1; do
    tries=$((tries + 1))
    [ "$tries" -lt 100 ] || return 1
    sleep 0.3
  done
}

train() {
  until_ok client a info && until_ok client b info || return 1
  client a swarm init --advertise-addr "$network.1" --listen-addr "$network.1" || return 1
  token=$(client a swarm join-token -q manager) || return 1
  client b swarm join --token "$token" --advertise-addr "$network.2" --listen-addr "$network.2" "$network.1:2377" || return 1
  client a service create --name train --replicas 2 --publish 8000:80 --detach --process -- sleep 1000
  until_ok running
  for words in 'service ps train' 'service ls' 'node ls' 'service inspect train' 'service logs train' \
    'service scale --detach train=3' 'service update --detach --env-add A=B train' 'events --since 1 --until 1' \
    'service rm train' 'node demote b'; do
    # shellcheck disable=SC2086
    client a $words
  done
  until_ok demoted
}

# Ends the tasks, too, however far it came.
leave() {
  client b swarm leave --force
  client a swarm leave --force
} >>"$work/train.log" 2>&1

running() {
  [ "$(client a service ps train --format '{{.CurrentState}}' | grep -c '^Running')" = 2 ]
}

demoted() {
  client b node ls 2>&1 | grep -q 'not a swarm manager'
}

daemon a "-XX:AOTCacheOutput=$daemon_cache.tmp" &
trained=$!
daemon b &
second=$!
if train >"$work/train.log" 2>&1; then
  leave || true
  # The cache is written at its end.
  kill "$trained" && wait "$trained" || true
  trained=
else
  leave || true
  cat "$work/train.log" "$work"/?.log >&2
fi
