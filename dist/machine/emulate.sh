# shellcheck shell=sh
# Emulated machines with sshd on a private network without outbound access. Needs root and QEMU.
# A script gets its images from dist/machine/image, and then sets `top` to the checkout and sources this file:
#
#   private "$@"                       # runs the script again from its start, in a network of its own
#   repository "$image"                # only for a bare image
#   boot 1 "$image"; boot 2 "$image"
#   await_ssh 1; await_ssh 2
#   on 1 'apt-get update'
#
# Machine N is called mN and has the address 10.213.0.N, and the script has 10.213.0.254. `ssh -F $work/ssh_config`
# knows the machines by name and address. The machines and the directory `work` go when the script ends.
# shellcheck source=tools/part.sh
. "${top:?}/tools/part.sh"

private() {
  [ -n "${SKEIN_PRIVATE:-}" ] || SKEIN_PRIVATE=1 exec unshare --net "$0" "$@"
  work=$(part_directory)
  trap clean_up EXIT
  trap 'exit 1' HUP INT TERM
  ip link set lo up
  ip link add lan up type bridge
  ip address add 10.213.0.254/24 dev lan
}

clean_up() {
  for each in "$work"/*.pid; do halt "$(basename "$each" .pid)"; done
  rm -rf "$work"
}

# repository IMAGE: serves the machines' apt.
repository() {
  busybox httpd -f -p 10.213.0.254:80 -h "$1/apt" &
  echo $! >"$work/repository.pid"
}

# boot N IMAGE [QEMU'S OPTIONS]: starts a machine with one core, 3 GB and a fresh disk. Its console is in $work/N.log.
boot() {
  case $(cat "$2/architecture") in
    # Debian 13's systemd can't mount anything on the processor "max" of QEMU 7.2.
    amd64) qemu='qemu-system-x86_64 -M q35 -cpu Westmere' console=ttyS0 ;;
    arm64) qemu='qemu-system-aarch64 -M virt -cpu neoverse-n1' console=ttyAMA0 ;;
  esac
  qemu-img create -q -f qcow2 -F raw -b "$2/disk" "$work/$1.disk"
  ip tuntap add "m$1" mode tap
  ip link set "m$1" up master lan
  cat >>"$work/ssh_config" <<END
Host m$1 10.213.0.$1
  HostName 10.213.0.$1
  User root
  IdentityFile $2/key
  UserKnownHostsFile $2/known_hosts
  UpdateHostKeys no
  KexAlgorithms curve25519-sha256
  BatchMode yes
  ConnectTimeout 120
  ServerAliveInterval 60
END
  options="rw console=$console mitigations=off net.ifnames=0 systemd.show_status=error systemd.default_timeout_start_sec=10min"
  # shellcheck disable=SC2086 # Command and options are words.
  $qemu -accel tcg -m 3072 -nodefaults -display none -serial "file:$work/$1.log" \
    -kernel "$2/kernel" -initrd "$2/initrd" \
    -append "$options systemd.hostname=m$1 ip=10.213.0.$1::10.213.0.254:24::eth0:off" \
    -drive "file=$work/$1.disk,id=disk,if=virtio,cache=unsafe" -device virtio-rng-pci \
    -netdev "tap,id=lan,ifname=m$1,script=no" -device "virtio-net-pci,netdev=lan,romfile=,mac=$(printf 52:54:00:00:00:%02x "$1")" \
    ${3:-} &
  echo $! >"$work/$1.pid"
}

# halt N: cuts the machine's power.
halt() {
  [ -f "$work/$1.pid" ] || return 0
  pid=$(cat "$work/$1.pid")
  kill "$pid" || true
  wait "$pid" 2>/dev/null || true
  rm "$work/$1.pid"
}

# on N COMMAND...: runs a shell command on a machine.
on() {
  host=m$1
  shift
  ssh -F "$work/ssh_config" "$host" "$@"
}

# await_ssh N [COMMAND]: waits for ten minutes at most, until the machine has booted and the command succeeds there.
await_ssh() {
  deadline=$(($(date +%s) + 600))
  until on "$1" "systemctl -q is-active multi-user.target && ${2:-true}" </dev/null 2>"$work/$1.said"; do
    if [ "$(date +%s)" -ge "$deadline" ] || ! kill -0 "$(cat "$work/$1.pid")"; then
      tail -n 30 "$work/$1.log" "$work/$1.said" >&2
      echo "machine m$1 has not booted" >&2
      return 1
    fi
    sleep 2
  done
}
