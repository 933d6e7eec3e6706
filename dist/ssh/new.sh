# shellcheck shell=sh disable=SC2154 # dist/ssh-test sets the variables.
# Follows the three commands of docs/start/install.md on machines that have sshd but neither Skein nor Java.
# The test is also the router of a home network.

# firewall N UDP_PORT: the provider lets in only ssh, HTTPS, the managers' port and one UDP port.
firewall() {
  ip netns exec "n$1" nft -f - <<RULES
table inet provider
flush table inet provider
table inet provider {
  chain outside {
    type filter hook prerouting priority mangle
    iifname != eth0 accept
    ct state established,related accept
    tcp dport { 22, 443, 2377 } accept
    udp dport $2 accept
    drop
  }
}
RULES
}

untouched() { for n; do on "$n" '! ls -d /usr/lib/skein /var/log/skein-setup.log 2>/dev/null' || fail "n$n was changed"; done; }
nodes() { skein node ls --format '{{.Hostname}}:{{.Status}}:{{.ManagerStatus}}' | sed 's/Leader/Reachable/' | paste -sd' '; }
nodes_are() { [ "$(nodes)" = "$1" ]; }

# Several requests, so that the node asks replicas on other nodes too.
serves() {
  curl -sf -m 20 --noproxy '*' --cacert root.pem --resolve "shop.internal:443:$1" 'https://shop.internal/?[1-12]' >answers &&
    [ "$(sort -u answers | paste -sd' ')" = "$2" ]
}

# Types a wrong password for sudo, and then the right one.
typist() {
  await grep -q 'Password for sudo' typescript
  echo wrong
  await sh -c "[ \$(grep -c 'Password for sudo' typescript) = 2 ]"
  echo 'open sesame'
  for _ in $(seq 900); do [ -e typed ] || sleep 1; done
}

ip link add home up type bridge
ip address add 192.168.7.254/24 dev home
sysctl -qw net.ipv4.ip_forward=1
nft -f - <<'RULES'
table ip router {
  chain out { type nat hook postrouting priority srcnat; ip saddr 192.168.7.0/24 oifname lan masquerade; }
  chain in { type filter hook forward priority filter; oifname home ct state new drop; }
}
RULES

step 'a laptop and three servers'
for n in 1 2 3; do
  server $n
  on $n '! command -v containerd'
  firewall $n 2377
done
on 1 'sed -i "1i printf \"Welcome, without the end of a line\"" /root/.bashrc'
set -- cluster create --autopilot --witness third prod root@10.213.0.1 ssh://root@10.213.0.2:22

step 'a client that is unpacked over another version says so'
cp skein/lib/skein-host-*.jar older.jar
mv older.jar skein/lib/skein-host-0.1.0.jar
refused skein version
says 'the files of two versions' 'an empty directory'
rm skein/lib/skein-host-0.1.0.jar

step 'the checks change nothing'
refused skein "$@" root@10.213.0.3
says 'root@10.213.0.3: it is the same machine as third'
firewall 2 9
refused skein "$@"
says 'root@10.213.0.2:22: 2377/udp at 10.213.0.2 is closed to root@10.213.0.1, third' "the provider's firewall"
firewall 2 2377
untouched 1 2 3

step "apt's lock, an unfinished installation, and Docker's containerd"
on 2 'cat >/root/lock.pl' <<'PERL'
use Fcntl;
open(LOCK, ">", "/var/lib/dpkg/lock-frontend") && fcntl(LOCK, F_SETLK, $all = pack("sx31", F_WRLCK)) or die;
sleep 1 until `cat /var/cache/skein-setup/said 2>&1` =~ /Could not get lock/;
sleep 3;
PERL
on 2 'systemd-run -q perl /root/lock.pl'
on 3 'cd /tmp; dpkg-deb -R /srv/repository/containerd_*.deb docker
  sed -i "/^Conflicts:/d; s/^Package: .*/Package: containerd.io\nConflicts: containerd/" docker/DEBIAN/control
  dpkg-deb -Znone -b docker docker.deb; dpkg --unpack docker.deb /srv/repository/runc_*.deb' >/dev/null

step 'an interruption during the installation, and another after the founding'
for moment in 'installing Skein' 'joining as'; do
  : >said
  # A shell starts its background jobs deaf to ^C.
  env --default-signal=INT skein "$@" >said 2>&1 </dev/null &
  client=$!
  timeout 600 sh -c "until grep -q '$moment' said || ! kill -0 $client; do sleep 0.1; done" || true
  kill -INT $client || true
  wait $client || true
  cat said
  says "$moment"
  ! grep failed said || fail 'it took ^C for a failure'
done
on 2 '! pgrep -f "lock[.]pl"' || fail 'apt did not meet the lock'
on 3 'dpkg -l containerd.io | grep -q ^ii' || fail "Docker's containerd was removed"
# Four machines share this computer's processors.
skein -c prod swarm update --dispatcher-heartbeat 10s

step 'skein cluster create'
works skein "$@"
says 'The cluster has 3 nodes, with 3 managers.' 'acme-agree-terms'
! grep SWMTKN said || fail 'it printed a token'
three='n1:Ready:Reachable n2:Ready:Reachable n3:Ready:Reachable'
nodes_are "$three" || fail "the nodes are $(nodes)"
[ "$(skein node inspect --format '{{.Spec.Availability}} {{index .Spec.Labels "skein.witness"}}' n3)" = 'drain true' ] ||
  fail 'n3 is no witness'
[ "$(skein info --format '{{.Swarm.Cluster.Spec.Orchestration.Autopilot}}')" = true ] || fail 'the autopilot is off'
# From here on, it is a server like the others.
skein node update --availability active --label-rm skein.witness n3
refused skein cluster create prod third
says 'The context prod leads to another cluster'
refused skein cluster create other third
says 'it belongs to another cluster'

step 'skein stack deploy'
mkdir -p image/bin
cp "$(command -v busybox)" image/bin
tar -cf layer.tar -C image .
printf '{"architecture":"%s","os":"linux","rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
  "$(dpkg --print-architecture)" "$(sha256sum layer.tar | cut -d' ' -f1)" >config.json
echo '[{"Config":"config.json","RepoTags":["shop:1"],"Layers":["layer.tar"]}]' >manifest.json
tar -cf image.tar manifest.json config.json layer.tar
works skein image load -i image.tar
cat >compose.yaml <<'COMPOSE'
name: shop
services:
  web:
    image: shop:1
    command: [/bin/busybox, sh, -c, "echo $$NODE >/index.html; exec /bin/busybox httpd -f -p 80 -h /"]
    environment: {NODE: "{{.Node.Hostname}}"}
    deploy: {mode: global}
    x-skein: {routes: ["shop.internal:80"]}
COMPOSE
works skein stack deploy
skein route ca >root.pem
for n in 1 2 3; do await serves "10.213.0.$n" 'n1 n2 n3'; done

step 'skein node add: behind NAT, with sudo, and with the package from the cluster'
rm skein/packages/*.deb
server 4 home 192.168.7.4
on 4 'useradd -m -G sudo me; echo "me:open sesame" | chpasswd; cp -r /root/.ssh /home/me; chown -R me /home/me'
refused skein node add me@192.168.7.4
says 'sudo needs a password, and there is no terminal'
untouched 4
typist | { script -qefc 'TERM=xterm skein node add me@192.168.7.4' typescript >/dev/null || true && : >typed; }
tr -d '\r' <typescript | sed 's/.*\[K//' | awk '!/copying/ && !seen[$0]++' | tee said
says 'sudo has refused that' 'the package comes from root@10.213.0.1' 'worker behind NAT' 'The cluster has 4 nodes, with 3 managers.'
! grep -e sesame -e SWMTKN typescript || fail 'it printed a secret'
nodes_are "$three n4:Ready:" || fail "the nodes are $(nodes)"
for address in 10.213.0.1 10.213.0.2 10.213.0.3 192.168.7.4; do await serves $address 'n1 n2 n3 n4'; done
on 4 'systemctl restart skein'
await skein -H ssh://me@192.168.7.4 info

step 'a package for a newer glibc is refused, and apt still works'
mkdir -p newer/DEBIAN
printf 'Package: skein\nVersion: 97.0\nArchitecture: %s\nMaintainer: test\nDescription: test\nDepends: libc6 (>= 99.1), nftables\n' \
  "$(dpkg --print-architecture)" >newer/DEBIAN/control
dpkg-deb -b newer . >/dev/null
server 5
refused skein cluster create --package skein_97.0_*.deb old root@10.213.0.5
says 'the package needs glibc 99.1'
# The installation of the dependencies may still hold apt's lock.
on 5 'apt-get -qq -o DPkg::Lock::Timeout=300 check && ! dpkg -s skein 2>/dev/null' || fail 'the package was left unpacked'
halt 5

step 'the context goes to another manager while its own is down'
halt 1
await skein service ls
works skein service ls
says 'so this command uses'
refused skein volume create x
says 'no other manager stands in'
