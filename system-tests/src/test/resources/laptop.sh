#!/bin/sh
# The root file system of the class BareLaptop, beside this script and the files of SshLogin. JDK names the runtime.
# Usage: laptop.sh install CHECKOUT CLASS_PATH SSH_PORT | run LINES | type LINES
set -eu
here=${0%/*}
root=$here/root
# The builder's machine sees the home directory at the same path, as Podman's machine does.
home=$here/home
program="/Applications/Skein client"

# script PATH: writes a script of the laptop from the input.
script() {
  { echo '#!/bin/sh' && cat; } | install -D /dev/stdin "$root$1"
}

system() {
  mkdir -p "$root/bin" "$root/dev" "$root/etc" "$root/jdk" "$root/tmp" "$root$home" "$home/.ssh" "$home/tmp"
  chmod 1777 "$root/tmp"
  cp "$(command -v busybox)" /usr/bin/ssh "$root/bin"
  for tool in sh cat chmod cmp find grep ln ls mkdir mkfifo mv readlink rm sed stty tr uname; do
    ln -s busybox "$root/bin/$tool"
  done
  ldd /usr/bin/ssh "$JDK/bin/java" "$JDK/lib/server/libjvm.so" "$JDK"/lib/lib[jn]*.so |
    grep -o '[[:space:]]/[^ ]*' | grep -vF "$JDK" | sort -u | xargs cp --parents -t "$root"
  # On a Mac, Java's file names are always UTF-8.
  cp -r --parents /usr/lib/locale/C.utf8 "$root"
  echo "ann:x:501:20::$home:/bin/sh" >"$root/etc/passwd"
  echo '127.0.0.1 localhost' >"$root/etc/hosts"
  cp "$here/key" "$home/.ssh/id_ed25519"
  printf 'HostName 127.0.0.1\nPort %s\nUser root\nStrictHostKeyChecking no\nLogLevel error\nConnectionAttempts 30\n' \
    "$1" >"$home/.ssh/config"
}

# The archive's layout, from the classes under test.
client() {
  mkdir -p "$root$program/bin" "$root$program/lib" "$root$program/packages"
  cp "$1/dist/client-launcher" "$root$program/bin/skein"
  for each in find-jdk jvm-flags run; do cp "$1/cli/src/main/launch/$each.sh" "$root$program"; done
  cp "$1/cli/target/release" "$root$program"
  "$JDK/bin/jar" -c0f "$root$program/skein-cli.jar" -C "$1/cli/target/classes" .
  for module in proto template host docker-api manager raft-state; do
    "$JDK/bin/jar" -c0f "$root$program/lib/skein-$module-0.jar" -C "$1/$module/target/classes" .
  done
  echo "$2" | tr : '\n' | grep '\.jar$' | grep -v '/\(skein\|ratis\|netty\)-[^/]*$' | xargs cp -t "$root$program/lib"
  ln -s "..$program/bin/skein" "$root/bin/link"
  ln -s /bin/link "$root/bin/skein"
  # Without /proc, Linux's loader does not find the runtime's libraries.
  script "$program/runtime/linux-$(dpkg --print-architecture)/bin/java" <<'END'
for word; do
  shift
  case $word in --enable-native-access*) ;; *) set -- "$@" "$word" ;; esac
done
LD_LIBRARY_PATH=/jdk/lib exec /jdk/bin/java --illegal-native-access=deny '-Dos.name=Mac OS X' "$@"
END
}

programs() {
  printf '[storage]\ndriver = "vfs"\ngraphroot = "%s/graph"\nrunroot = "%s/run"\n' "$here" "$here" >"$here/storage.conf"
  script /bin/buildah <<END
ssh server "CONTAINERS_STORAGE_CONF=$here/storage.conf buildah \$(printf "'%s' " "\$@") && chown -R 501 $home"
END
  script /bin/open <<'END'
cat "$1" >"$HOME/browser"
END
  script /bin/docker-credential-osxkeychain <<'END'
echo "$1 $(cat)" >"$HOME/keychain"
echo '{"Username": "ann", "Secret": "sesame"}'
END
}

case $1 in
  install)
    system "$4"
    client "$2" "$3"
    programs
    chown -R 501:20 "$home"
    ;;
  # The pipe keeps the terminal's input open.
  type) { [ -p "$here/keys" ] || mkfifo "$here/keys"; } && LINES_TYPED=$2 /usr/bin/script -qec "sh $0 run \"\$LINES_TYPED\"" /dev/null <>"$here/keys" ;;
  run) exec unshare --mount sh "$0" enter "$2" ;;
  enter)
    mount --rbind /dev "$root/dev"
    mount --bind -o ro "$JDK" "$root/jdk"
    mount --bind "$home" "$root$home"
    exec env -i PATH=/bin HOME="$home" TMPDIR="$home/tmp/" TERM=xterm CI=true \
      "$(command -v chroot)" --userspec=501:20 "$root" /bin/sh -ec "cd; $2"
    ;;
esac
