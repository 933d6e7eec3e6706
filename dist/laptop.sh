# shellcheck shell=sh disable=SC2154 # machines.sh and the test set work, base and began.
# The test as a user's laptop, which reaches the machines of machines.sh with ssh.
need_programs ssh ssh-keygen

step() { echo "== $1 ($(($(date +%s) - began)) s)"; }

# says TEXT...: the last command has printed all texts.
says() { for text; do grep -qF -- "$text" said || fail "it did not say: $text"; done; }

works() {
  { "$@" </dev/null 2>&1 || echo "exit code $?"; } | tee said
  ! grep -q '^exit code' said || fail "$*"
}

refused() {
  ! "$@" >said 2>&1 </dev/null || fail "$* succeeded"
  cat said
}

# laptop PACKAGES: unpacks the client's archive, and makes its directory the home and the working directory.
laptop() {
  mkdir "$work/laptop" "$work/laptop/bin"
  cd "$work/laptop" || exit
  tar -xf "$1"/skein-*-client.tar.gz
  ssh-keygen -q -t ed25519 -N '' -f key
  cat >config <<CONFIG
Host third
  HostName 10.213.0.3
  User root
  ProxyJump root@10.213.0.2
Host *
  IdentityFile $PWD/key
  UserKnownHostsFile $PWD/known_hosts
  StrictHostKeyChecking accept-new
CONFIG
  # ssh ignores HOME.
  printf '#!/bin/sh\nexec %s -F %s "$@"\n' "$(command -v ssh)" "$PWD/config" >bin/ssh
  chmod +x bin/ssh
  mkdir -m 700 "$work/run"
  export HOME="$PWD" XDG_RUNTIME_DIR="$work/run" PATH="$PWD/bin:$PWD/skein/bin:$PATH"
  unset SKEIN_HOST SKEIN_CONTEXT XDG_CONFIG_HOME SSH_AUTH_SOCK
}

# server N [BRIDGE ADDRESS]: `boot_option` may have an option of systemd-nspawn.
server() {
  machine "$1" "$base" "${2:-lan}" "${3:-10.213.0.$1}"
  router=${3:-10.213.0.$1}
  ip -n "n$1" route add default via "${router%.*}.254"
  install -Dm600 key.pub "$work/n$1/root/.ssh/authorized_keys"
  boot "$1" ${boot_option:+"$boot_option"}
  on "$1" '! command -v java && ! command -v skein'
}
