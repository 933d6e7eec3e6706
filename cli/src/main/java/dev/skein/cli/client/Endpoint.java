package dev.skein.cli.client;

import dev.skein.model.UserText;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The address of a daemon's API.
public sealed interface Endpoint {
  /// The default port of a `tcp://` endpoint.
  int DEFAULT_TCP_PORT = 2376;

  /// A Unix socket on this host.
  ///
  /// @param path the socket's path
  record Unix(String path) implements Endpoint {
    @Override
    public String toString() {
      return "unix://" + path;
    }
  }

  /// A TCP address.
  ///
  /// @param host name or address, without brackets
  /// @param port 1-65535
  record Tcp(String host, int port) implements Endpoint {
    @Override
    public String toString() {
      return "tcp://" + (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + port;
    }
  }

  /// The endpoint of a Unix socket.
  static Endpoint unix(Path socket) {
    return new Unix(socket.toString());
  }

  /// The endpoint for a command: as [#ofDaemon], or the local cluster's (`skein dev up`) if one
  /// runs and this user's own daemon neither runs nor belongs to a swarm.
  ///
  /// @param flag value of `--host`, or null
  /// @param environment the process's environment
  /// @param root whether the user is root, who owns the host's daemon
  /// @throws IllegalArgumentException if the endpoint is malformed; the message names it
  static Endpoint of(@Nullable String flag, Map<String, String> environment, boolean root) {
    if (given(flag, environment) == null && !DevClusterFinder.hasNode(environment, root)) {
      Path own = socket(environment, root);
      if (own == null || !Files.exists(own) || DevClusterFinder.isAbandoned(own)) {
        Unix local = DevClusterFinder.manager(environment);
        if (local != null) {
          return local;
        }
      }
    }
    return ofDaemon(flag, environment, root);
  }

  /// The endpoint of this user's own daemon: the flag, else `SKEIN_HOST`, else the default socket.
  ///
  /// @param flag value of `--host`, or null
  /// @param environment the process's environment
  /// @param root whether the user is root, who owns the host's daemon
  /// @throws IllegalArgumentException if the endpoint is malformed; the message names it
  static Endpoint ofDaemon(@Nullable String flag, Map<String, String> environment, boolean root) {
    String text = given(flag, environment);
    if (text != null) {
      return parse(text);
    }
    Path own = socket(environment, root);
    if (own == null) {
      throw new IllegalArgumentException(
          "XDG_RUNTIME_DIR is not set, so there is no default socket: set SKEIN_HOST or give"
              + " --host");
    }
    return unix(own);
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

  /// Reads `unix:///PATH`, `tcp://HOST[:PORT]` or an absolute path.
  ///
  /// @throws IllegalArgumentException if the text is none of these
  static Endpoint parse(String text) {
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
    throw new IllegalArgumentException(
        "invalid host \"" + text + "\": use unix:///PATH or tcp://HOST:PORT");
  }

  private static Endpoint tcp(String text, String authority) {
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
