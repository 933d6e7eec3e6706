package dev.skein.worker.runtime.container;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.common.file.DurableFile;
import dev.skein.host.file.Quarantine;
import dev.skein.host.jvm.ClassResources;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;

/// Installs `runc.sh`, which containerd runs in place of runc for a container with secret variables
/// or a umask. containerd stores whatever spec it is given on disk, so the script adds the
/// variables to a copy in memory. Thread-safe.
final class RuncWrapper {
  private static final String NAME = "runc.sh";

  private final Path script;

  /// @param tasksDirectory the script finds it next to itself
  RuncWrapper(Path tasksDirectory) {
    script = tasksDirectory.toAbsolutePath().resolveSibling(NAME);
  }

  /// Returns the script's path. A current script stays, so that this works on a full disk.
  synchronized Path install() throws IOException {
    var current = ClassResources.text(RuncWrapper.class, NAME).getBytes(UTF_8);
    Quarantine.unlessFile(script);
    if (!Files.exists(script) || !Arrays.equals(Files.readAllBytes(script), current)) {
      DurableFile.write(script, current);
    }
    if (!Files.isExecutable(script)) {
      Files.setAttribute(script, "unix:mode", 0700);
    }
    if (!Files.isExecutable(script)) {
      throw new IOException(
          "secret variables and umask need to execute %s: mount its file system without noexec"
              .formatted(script));
    }
    return script;
  }

  /// Call this when no container is left.
  synchronized void remove() throws IOException {
    Files.deleteIfExists(script);
  }
}
