package dev.skein.cli.client;

import java.io.File;
import java.io.IOException;
import java.nio.channels.SocketChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Finds the local cluster of `skein dev up`, so that commands reach it without `SKEIN_HOST` on a
/// machine without a daemon of its own.
public final class DevClusterFinder {
  /// How the loopback addresses of local clusters begin.
  public static final String LOOPBACK = "127.77.";

  private DevClusterFinder() {}

  /// The address for a daemon that enters a swarm, if the machine's own address would not do: the
  /// nodes of a local cluster share the machine, so each needs an address of its own.
  ///
  /// @param manager the address that the daemon joins; empty if it founds a swarm
  /// @return null unless the daemon is a node of the local cluster, or joins one
  public static @Nullable String address(
      DaemonAddress daemon, String manager, Map<String, String> environment) throws IOException {
    if (!(daemon instanceof DaemonAddress.Unix unix)) {
      return null;
    }
    Path socket = Path.of(unix.path()).toAbsolutePath().normalize();
    Path own = socket.resolveSibling("address");
    if (socket.startsWith(root(environment)) && Files.isRegularFile(own)) {
      return Files.readString(own).strip();
    }
    // The same daemon gets the same address again.
    int hash = socket.toString().hashCode();
    return manager.startsWith(LOOPBACK)
        ? "127.78." + Math.floorMod(hash >> 8, 256) + "." + (1 + Math.floorMod(hash, 254))
        : null;
  }

  /// The command that starts a local cluster for containers, with the program as the user calls it.
  public static String isolatedCommand(Map<String, String> environment) {
    Path launcher = Path.of(environment.getOrDefault("SKEIN_LAUNCHER", "skein"));
    // sudo finds only installed programs by their name.
    boolean inCheckout = launcher.isAbsolute() && Files.exists(launcher.resolveSibling("pom.xml"));
    boolean here = launcher.equals(Path.of("skein").toAbsolutePath());
    return "sudo %s dev up --isolated"
        .formatted(!inCheckout ? "skein" : here ? "./skein" : launcher);
  }

  /// What to do if containers don't run on a daemon: null unless it is a node of a local cluster
  /// that is not isolated.
  public static @Nullable String containerAdvice(
      DaemonAddress daemon, Map<String, String> environment) {
    if (!(daemon instanceof DaemonAddress.Unix unix)) {
      return null;
    }
    Path socket = Path.of(unix.path()).toAbsolutePath().normalize();
    return socket.startsWith(root(environment)) && !Files.exists(socket.resolveSibling("disk.img"))
        ? "This local cluster is not made for containers. Remove it with 'skein dev down', and"
            + " start one that is: "
            + isolatedCommand(environment)
        : null;
  }

  /// The file in which a cluster's gateway lists the published ports, a row for each: its place on
  /// the host, its service, and `open` or why it is closed, with tabs between them.
  public static Path portTable(Path root) {
    return root.resolve("gateway").resolve("ports");
  }

  /// The file with the port on which a cluster's gateway offers the page. Clusters of releases
  /// without a page have none.
  public static Path pagePort(Path root) {
    return root.resolve("gateway").resolve("page-port");
  }

  /// The URL of the page, which any of its managers serves; null unless the daemon is a node of a
  /// local cluster with such a port.
  public static @Nullable String page(DaemonAddress daemon, Map<String, String> environment)
      throws IOException {
    Path file = pagePort(root(environment));
    return daemon.toString().startsWith(DaemonAddress.unix(root(environment)) + "/")
            && Files.exists(file)
        ? "http://skein.localhost:" + Files.readString(file).strip()
        : null;
  }

  /// A warning for each port of these services that a daemon's local cluster can't have on
  /// localhost, where the user would reach another program instead.
  public static List<String> portWarnings(
      DaemonAddress daemon, Map<String, String> environment, List<String> services)
      throws IOException {
    Path table = portTable(root(environment));
    if (!daemon.toString().startsWith(DaemonAddress.unix(root(environment)) + "/")
        || !Files.exists(table)) {
      return List.of();
    }
    return Files.readAllLines(table).stream()
        .map(row -> row.split("\t", 3))
        .filter(row -> services.contains(row[1]) && !row[2].equals("open"))
        .map(row ->
            "%s does not lead to %s (%s); see: skein dev ps".formatted(row[0], row[1], row[2]))
        .toList();
  }

  /// A further sentence for a user who finds no daemon while root has an isolated cluster, or "".
  static String sudoAdvice() {
    String[] namespaces = new File("/run/netns").list();
    boolean found =
        namespaces != null
            && Stream.of(namespaces).anyMatch(name -> name.matches("skein-\\w{8}-m1"));
    return found && !"root".equals(System.getProperty("user.name"))
        ? " For the local cluster that root has started, use sudo."
        : "";
  }

  /// The directory of the user's local cluster; need not exist.
  public static Path root(Map<String, String> environment) {
    String own = environment.getOrDefault("SKEIN_DEV_ROOT", "");
    if (!own.isEmpty()) {
      return Path.of(own).toAbsolutePath();
    }
    String data = environment.getOrDefault("XDG_DATA_HOME", "");
    return data.isEmpty()
        ? Path.of(environment.getOrDefault("HOME", "/tmp"), ".local", "share", "skein", "dev")
        : Path.of(data, "skein", "dev");
  }

  /// Whether this user's own daemon belongs to a swarm, running or not. Its socket is missing
  /// during a restart, but commands are still meant for it.
  static boolean hasNode(Map<String, String> environment, boolean root) {
    return Files.exists(dataRoot(environment.getOrDefault("HOME", "/"), root).resolve("node.txt"));
  }

  /// The default state directory of this user's own daemon.
  public static Path dataRoot(String home, boolean root) {
    return root ? Path.of("/var/lib/skein") : Path.of(home, ".local", "share", "skein", "node");
  }

  /// The local cluster's first manager that accepts connections, or null.
  static DaemonAddress.@Nullable Unix manager(Map<String, String> environment) {
    Path root = root(environment);
    if (!Files.isDirectory(root)) {
      return null;
    }
    List<Path> sockets = new ArrayList<>();
    try (var managers = Files.newDirectoryStream(root, "m*")) {
      managers.forEach(manager -> sockets.add(manager.resolve("skein.sock")));
    } catch (IOException | DirectoryIteratorException unreadable) {
      return null;
    }
    sockets.sort(null);
    for (Path socket : sockets) {
      if (Files.exists(socket) && !isAbandoned(socket)) {
        return new DaemonAddress.Unix(socket.toString());
      }
    }
    return null;
  }

  /// Whether no daemon listens on a socket: the file outlives a killed daemon. A socket that this
  /// user may not open counts as in use.
  static boolean isAbandoned(Path socket) {
    try (var channel = SocketChannel.open(java.net.UnixDomainSocketAddress.of(socket))) {
      return !channel.isConnected();
    } catch (IOException e) {
      return String.valueOf(e.getMessage()).contains("refused");
    }
  }
}
