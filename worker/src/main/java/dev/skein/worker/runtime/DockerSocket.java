package dev.skein.worker.runtime;

import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.ContainerSpec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Gives containers the daemon's own socket where they bind Docker's.
///
/// @param socket completes with the daemon's socket when it listens
public record DockerSocket(Mode mode, CompletableFuture<Path> socket) {
  /// Leaves all mounts as they are.
  public static final DockerSocket OFF = new DockerSocket(Mode.NEVER, new CompletableFuture<>());

  /// When to stand in for Docker.
  public enum Mode {
    /// Unless another program's socket is at the path.
    AUTO,
    ALWAYS,
    NEVER
  }

  /// Whether this is the path of Docker's socket.
  public static boolean isAt(String path) {
    return Mounts.DOCKER_SOCKETS.contains(path);
  }

  /// cAdvisor binds `/var/run` read-only, and the socket within it. That needs a file on the node
  /// to mount onto, which runc can't make there. Docker replaces the file if it is installed later.
  public void makeMountPoint(ContainerSpec spec) throws IOException {
    for (var bind : binds(spec)) {
      for (var outer : spec.getMountsList()) {
        var within = Path.of(outer.getTarget()).relativize(Path.of(bind.target()));
        var onNode = Path.of(outer.getSource()).resolve(within);
        if (!isAt(outer.getSource())
            && isAt(onNode.toString())
            && !Files.exists(onNode, LinkOption.NOFOLLOW_LINKS)) {
          Files.write(onNode, new byte[0]);
        }
      }
    }
  }

  /// The mounts that replace those of Docker's socket. If there are any, waits until the daemon
  /// listens.
  public List<StartResources.Bind> binds(ContainerSpec spec) {
    return spec.getMountsList().stream()
        .filter(mount -> isAt(mount.getSource()) && standsInFor(Path.of(mount.getSource())))
        .map(
            mount -> new StartResources.Bind(socket.join(), mount.getTarget(), mount.getReadOnly()))
        .toList();
  }

  /// Whether a container that binds Docker's socket gets another program's. Does not wait.
  public boolean isAnothers() {
    return Mounts.DOCKER_SOCKETS.stream().map(Path::of).anyMatch(this::isAnothers);
  }

  boolean isAnothers(Path path) {
    try {
      return mode != Mode.ALWAYS
          && Files.readAttributes(path, BasicFileAttributes.class).isOther()
          && !(socket.isDone() && Files.isSameFile(path, socket.join()));
    } catch (IOException e) {
      return false;
    }
  }

  /// Also for a link to the daemon's own socket, so that a restarted daemon renews the mount.
  boolean standsInFor(Path path) {
    if (mode != Mode.AUTO) {
      return mode == Mode.ALWAYS;
    }
    try {
      return Files.isDirectory(path)
          || Files.isRegularFile(path)
          || Files.isSameFile(path, socket.join());
    } catch (IOException e) {
      return !Files.exists(path);
    }
  }
}
