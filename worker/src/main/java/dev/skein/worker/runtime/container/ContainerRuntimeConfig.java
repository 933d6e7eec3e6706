package dev.skein.worker.runtime.container;

import dev.skein.worker.runtime.log.LogPolicy;
import java.nio.file.Path;
import java.util.List;

/// How one daemon runs containers.
///
/// @param directory where the runtime keeps what belongs to its tasks, absolute; made when the
///   first one comes
/// @param volumes where the node's volumes are, absolute
/// @param daemonId separates the daemons of one machine: each has its own namespace in containerd
/// @param logs how much of the tasks' output is kept
/// @param sockets where containerd may listen; the first that exists is taken
/// @param dockerConfig the file with the logins for registries, as `docker login` writes it
public record ContainerRuntimeConfig(
    Path directory,
    Path volumes,
    String daemonId,
    LogPolicy logs,
    List<Path> sockets,
    Path dockerConfig) {

  /// The variable of the daemon's environment that names another socket.
  public static final String SOCKET_VARIABLE = "SKEIN_CONTAINERD";

  /// containerd's own place, then where Docker Engine has its containerd.
  private static final List<Path> SOCKETS =
      List.of(
          Path.of("/run/containerd/containerd.sock"),
          Path.of("/run/docker/containerd/containerd.sock"));

  public ContainerRuntimeConfig {
    sockets = List.copyOf(sockets);
  }

  static List<Path> usualSockets() {
    var socket = System.getenv(SOCKET_VARIABLE);
    return socket == null || socket.isEmpty() ? SOCKETS : List.of(Path.of(socket));
  }

  /// The usual configuration.
  public static ContainerRuntimeConfig of(Path directory, Path volumes, String daemonId) {
    return new ContainerRuntimeConfig(
        directory,
        volumes,
        daemonId,
        LogPolicy.DEFAULT,
        usualSockets(),
        Path.of(System.getProperty("user.home", "/root"), ".docker", "config.json"));
  }
}
