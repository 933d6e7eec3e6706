package dev.skein.worker.volume.store;

import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// File systems that the node mounts until runc has bound them into a container. If runc mounted
/// them itself, NFS and CIFS would use the container's network, which may not reach the server. For
/// one thread.
public final class StagedMounts implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(StagedMounts.class);

  /// This lies outside the data root, so that deleting the data root can't reach a server's files.
  private static final Path BASE = Path.of("/run");

  /// A bind mount loses these when runc sets other flags.
  private static final Set<String> KEPT_FLAGS = Set.of("ro", "nosuid", "nodev", "noexec");

  private final String prefix;
  private final List<Path> stages = new ArrayList<>();

  /// @param daemonId separates the daemons of one machine
  public StagedMounts(String daemonId) {
    prefix = "skein-mount-" + daemonId + "+";
  }

  /// Returns the source that runc is to mount for a volume. It is valid until [#close].
  public FileSystemSource stage(FileSystemSource source) throws IOException {
    if (source.isBind() || source.type().equals("tmpfs")) {
      return source;
    }
    // Only root can open the directory.
    stages.add(Files.createTempDirectory(BASE, prefix));
    var point = Files.createDirectory(point(stages.getLast()));
    Programs.runToEnd("cannot mount " + source, source.mounting(point));
    var options = new ArrayList<>(List.of("bind", "private"));
    source.options().stream().filter(KEPT_FLAGS::contains).forEach(options::add);
    return new FileSystemSource("bind", point.toString(), options);
  }

  /// Unmounts the mounts that a killed daemon left. Call this before containers start.
  public void sweep() throws IOException {
    try (var left = Files.newDirectoryStream(BASE, prefix + "*")) {
      left.forEach(StagedMounts::remove);
    }
  }

  private static Path point(Path stage) {
    return stage.resolve("volume");
  }

  private static void remove(Path stage) {
    var point = point(stage);
    try {
      Programs.runToEnd("cannot unmount", List.of("umount", "-ncil", point.toString()));
    } catch (IOException e) {
      LOG.debug("{} was probably never mounted", point, e);
    }
    try {
      // Only an empty mount point is deleted, never its content.
      Files.deleteIfExists(point);
      Files.deleteIfExists(stage);
    } catch (IOException e) {
      LOG.warn("{} stays until the daemon starts again: {}", point, e.getMessage());
    }
  }

  @Override
  public void close() {
    stages.forEach(StagedMounts::remove);
  }
}
