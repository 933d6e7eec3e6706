package dev.skein.testing;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// The part of `./verify --release` that runs this test, if the variable `SKEIN_PART` names its
/// directory. `tools/sweep` removes what a part has recorded, also after the part was killed.
public final class Part {
  private static final String DIRECTORY = System.getenv().getOrDefault("SKEIN_PART", "");

  private Part() {}

  /// Whether this process belongs to a part.
  public static boolean isRunning() {
    return !DIRECTORY.isEmpty();
  }

  /// Makes and records a directory for nodes, servers or mounts. The caller removes it. It is in
  /// `/tmp`, because the paths of the sockets below it must be short.
  public static Path createTempDirectory(String prefix) throws IOException {
    var directory = Files.createTempDirectory(Path.of("/tmp"), prefix);
    record(directory.toRealPath());
    DaemonLogs.watch(directory);
    return directory;
  }

  /// Records a network namespace before `ip netns add` makes it. Its name must be random.
  public static void recordNamespace(String name) throws IOException {
    record(Path.of("/run/netns", name));
  }

  /// Records an absolute path with a random name, which no other run will use.
  public static void record(Path path) throws IOException {
    if (isRunning()) {
      Files.writeString(Path.of(DIRECTORY, "made"), path + "\n", CREATE, APPEND);
    }
  }

  /// The directory for the logs and screenshots of failed stories. It may not exist yet.
  public static Path failed() {
    return Path.of(isRunning() ? DIRECTORY : "target", "failed").toAbsolutePath();
  }
}
