# Sets java to the program of a JDK 25, or to nothing. Sourced by the launcher and by the build; it
# starts no process but one for each candidate whose version its path does not tell.
# A JRE counts only if jre_suffices is set.
find_jdk() {
  registered=
  [ ! -x /usr/libexec/java_home ] || registered=$(/usr/libexec/java_home -v 25 2>/dev/null) || true
  # Homebrew's JDKs are neither registered nor in the PATH.
  for home in "${SKEIN_JAVA_HOME:-}" "${JAVA_HOME:-}" /usr/lib/jvm/*25* /opt/*jdk*25* "${HOME:-}"/.sdkman/candidates/java/25* \
    "${HOME:-}"/.jdks/*25* "$registered" "${HOMEBREW_PREFIX:-/opt/homebrew}"/opt/openjdk*/libexec/openjdk.jdk/Contents/Home \
    /usr/local/opt/openjdk*/libexec/openjdk.jdk/Contents/Home /home/linuxbrew/.linuxbrew/opt/openjdk*/libexec; do
    java=$home/bin/java
    [ -n "$home" ] && [ -x "$java" ] && [ -f "$home/release" ] || continue
    [ -n "${jre_suffices:-}" ] || [ -x "${java}c" ] || continue
    while IFS= read -r line; do
      case $line in JAVA_VERSION=\"25[.\"]*) return 0 ;; esac
    done <"$home/release"
  done
  java=$(command -v java 2>/dev/null) || java=
  # A Mac's /usr/bin/java knows only the JDKs above. Without one it may open a dialog, and with JAVA_HOME=/usr it hangs.
  [ "$java" != /usr/bin/java ] || [ ! -x /usr/libexec/java_home ] || java=
  if [ -n "$java" ] && { [ -n "${jre_suffices:-}" ] || [ -x "$(readlink -f "$java")c" ]; }; then
    case $("$java" -version 2>&1) in *\"25[.\"]*) return 0 ;; esac
  fi
  java=
  return 1
}

# As find_jdk, but ends the script if there is none.
need_jdk() {
  find_jdk && return
  install='curl -s https://get.sdkman.io | bash && . ~/.sdkman/bin/sdkman-init.sh && sdk install java 25-tem'
  ! command -v brew >/dev/null 2>&1 || install='brew install openjdk@25'
  ! command -v dnf >/dev/null 2>&1 || install='sudo dnf install java-25-openjdk-devel'
  # Debian 12 has neither package.
  for package in temurin-25-jdk openjdk-25-jdk-headless; do
    ! apt-cache show "$package" >/dev/null 2>&1 || install="sudo apt-get install $package"
  done
  echo "skein: needs a JDK 25 and found none: install one, or set SKEIN_JAVA_HOME. To install one: $install" >&2
  exit 1
}
