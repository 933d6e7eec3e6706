package dev.skein.cli.client;

import dev.skein.common.text.UserText;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The address of a daemon's API.
public sealed interface DaemonAddress {
  /// The default port of a `tcp://` endpoint.
  int DEFAULT_TCP_PORT = 2376;

  /// For a user without a daemon or a context.
  String CLUSTER_ADVICE =
      "To make a cluster of your servers, run 'skein cluster create'. To use one that exists, run"
          + " 'skein context create'.";

  /// A Unix socket on this host.
  ///
  /// @param path the socket's path
  record Unix(String path) implements DaemonAddress {
    @Override
    public String toString() {
      return "unix://" + path;
    }
  }

  /// A TCP address.
  ///
  /// @param host name or address, without brackets
  /// @param port 1-65535
  record Tcp(String host, int port) implements DaemonAddress {
    @Override
    public String toString() {
      return "tcp://" + (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + port;
    }
  }

  /// The socket of a daemon on another machine, through the user's `ssh`.
  ///
  /// @param user empty for ssh's default
  /// @param host name or address, without brackets
  /// @param port 0 for ssh's default
  /// @param socket empty for the default on that machine
  /// @param program `skein` or `docker`, which runs there
  /// @param prompts whether ssh may ask the user
  record Ssh(String user, String host, int port, String socket, String program, boolean prompts)
      implements DaemonAddress {

    /// Names can't pass for options, or command the shell of a `ProxyCommand`.
    private static final Pattern FORM =
        Pattern.compile(
            "ssh://(?:(\\w[\\w.@+-]*)@)?(?:(\\w[\\w.-]*)|\\[([0-9a-fA-F]*:[0-9a-fA-F:.]+)])(?::(\\d{1,5}))?"
                + "(/[^'\\\\\\p{Cntrl}?#]*)?");

    private static Ssh parse(String text) {
      if (text.matches("(?s)ssh://[^@/]*:.*@.*")) {
        // Not quoted, because it is a secret.
        throw new IllegalArgumentException(
            "invalid host: ssh:// takes no password; ssh asks for it");
      }
      Matcher parts = FORM.matcher(text);
      if (!parts.matches()) {
        throw new IllegalArgumentException(
            "invalid host \"" + text + "\": use ssh://[USER@]HOST[:PORT][/SOCKET]");
      }
      int port = parts.group(4) == null ? 0 : Integer.parseInt(parts.group(4));
      if (parts.group(4) != null && (port < 1 || port > 65535)) {
        throw new IllegalArgumentException(
            "invalid host \"" + text + "\": the port must be a number from 1 to 65535");
      }
      String socket = Objects.toString(parts.group(5), "");
      return new Ssh(
          Objects.toString(parts.group(1), ""),
          Objects.toString(parts.group(2), parts.group(3)),
          port,
          socket.equals("/") ? "" : socket,
          "skein",
          true);
    }

    /// The same, for a command that must not ask or wait.
    public Ssh withoutPrompts() {
      return new Ssh(user, host, port, socket, program, false);
    }

    /// The same machine as Docker's client reaches it.
    public Ssh toDocker() {
      return new Ssh(user, host, port, socket, "docker", prompts);
    }

    @Override
    public String toString() {
      return "ssh://"
          + (user.isEmpty() ? "" : user + "@")
          + (host.indexOf(':') >= 0 ? "[" + host + "]" : host)
          + (port == 0 ? "" : ":" + port)
          + socket;
    }
  }

  /// The endpoint of a Unix socket.
  static DaemonAddress unix(Path socket) {
    return new Unix(socket.toString());
  }

  /// The endpoint for a command: as [#ofDaemon], or the local cluster's (`skein dev up`) if one
  /// runs and this user's own daemon neither runs nor belongs to a swarm.
  ///
  /// @param flag value of `--host`, or null
  /// @param environment the process's environment
  /// @param root whether the user is root, who owns the host's daemon
  /// @throws IllegalArgumentException if the endpoint is malformed; the message names it
  static DaemonAddress of(@Nullable String flag, Map<String, String> environment, boolean root) {
    if (given(flag, environment) == null && !DevClusterFinder.hasNode(environment, root)) {
      Path own = socket(environment, root);
      if (own == null || !Files.exists(own) || DevClusterFinder.isAbandoned(own)) {
        Unix local = DevClusterFinder.manager(environment);
        if (local != null) {
          return local;
        }
      }
      if (own == null) {
        throw new IllegalArgumentException(
            "no context is chosen, and neither SKEIN_HOST nor XDG_RUNTIME_DIR is set. "
                + CLUSTER_ADVICE
                + DevClusterFinder.sudoAdvice());
      }
    }
    return ofDaemon(flag, environment, root);
  }

  /// As [#of] without a flag, but the system's daemon if this user has none.
  static DaemonAddress ofThisMachine(Map<String, String> environment, boolean root) {
    Path own = socket(environment, root);
    boolean found =
        given(null, environment) != null
            || (own != null && Files.exists(own))
            || DevClusterFinder.hasNode(environment, root)
            || DevClusterFinder.manager(environment) != null;
    return found ? of(null, environment, root) : ofDaemon(null, Map.of(), true);
  }

  /// The endpoint of this user's own daemon: the flag, else `SKEIN_HOST`, else the default socket.
  ///
  /// @param flag value of `--host`, or null
  /// @param environment the process's environment
  /// @param root whether the user is root, who owns the host's daemon
  /// @throws IllegalArgumentException if the endpoint is malformed; the message names it
  static DaemonAddress ofDaemon(
      @Nullable String flag, Map<String, String> environment, boolean root) {
    String text = given(flag, environment);
    if (text != null) {
      return parse(text);
    }
    Path own = socket(environment, root);
    if (own == null) {
      throw new IllegalArgumentException(
          "XDG_RUNTIME_DIR is not set, so there is no default socket: set SKEIN_HOST or give"
              + " --host"
              + DevClusterFinder.sudoAdvice().replaceFirst("^ ", ". "));
    }
    return unix(own);
  }

  /// Whether the flag or `SKEIN_HOST` names an endpoint.
  static boolean isGiven(@Nullable String flag, Map<String, String> environment) {
    return given(flag, environment) != null;
  }

  private static @Nullable String given(@Nullable String flag, Map<String, String> environment) {
    String text = flag == null || flag.isEmpty() ? environment.get("SKEIN_HOST") : flag;
    String host = text == null ? "" : UserText.pasted(text);
    return host.isEmpty() ? null : host;
  }

  private static @Nullable Path socket(Map<String, String> environment, boolean root) {
    String runtime = root ? "/run" : environment.get("XDG_RUNTIME_DIR");
    return runtime == null || runtime.isEmpty() ? null : Path.of(runtime, "skein", "skein.sock");
  }

  /// Reads `unix:///PATH`, `tcp://HOST[:PORT]`, `ssh://[USER@]HOST[:PORT][/SOCKET]` or an absolute
  /// path.
  ///
  /// @throws IllegalArgumentException if the text is none of these
  static DaemonAddress parse(String text) {
    if (text.startsWith("unix://")) {
      String path = text.substring("unix://".length());
      if (path.isEmpty()) {
        throw new IllegalArgumentException("invalid host \"" + text + "\": the path is missing");
      }
      return new Unix(path);
    }
    if (text.startsWith("/")) {
      return new Unix(text);
    }
    if (text.startsWith("tcp://")) {
      return tcp(text, text.substring("tcp://".length()));
    }
    if (text.startsWith("ssh://")) {
      return Ssh.parse(text);
    }
    throw new IllegalArgumentException(
        "invalid host \"" + text + "\": use unix:///PATH, ssh://USER@HOST or tcp://HOST:PORT");
  }

  private static DaemonAddress tcp(String text, String authority) {
    String host = authority;
    int port = DEFAULT_TCP_PORT;
    int colon = authority.lastIndexOf(':');
    int bracket = authority.lastIndexOf(']');
    // Colons inside brackets, or several without brackets, belong to an IPv6 address.
    boolean hasPort =
        bracket >= 0 ? colon == bracket + 1 : colon >= 0 && authority.indexOf(':') == colon;
    if (hasPort) {
      host = authority.substring(0, colon);
      try {
        port = Integer.parseInt(authority.substring(colon + 1));
      } catch (NumberFormatException e) {
        port = -1;
      }
    }
    if (host.startsWith("[") && host.endsWith("]")) {
      host = host.substring(1, host.length() - 1);
    }
    if (host.isEmpty()) {
      throw new IllegalArgumentException("invalid host \"" + text + "\": the host name is missing");
    }
    if (port < 1 || port > 65535) {
      throw new IllegalArgumentException(
          "invalid host \"" + text + "\": the port must be a number from 1 to 65535");
    }
    return new Tcp(host, port);
  }
}
