package dev.skein.host.file;

import dev.skein.host.libc.Libc;
import dev.skein.host.libc.SystemCallException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// Reads a file that a running container may replace at any moment: by a link into the node's
/// files, a FIFO, a device or something huge. It pins the file without opening it, and checks and
/// reads the pinned one.
public final class UntrustedFile {
  /// `O_PATH | O_CLOEXEC`.
  private static final int PIN = 0x200000 | 0x80000;

  private UntrustedFile() {}

  /// Empty unless it is a regular file of at most `bytesMax`, and no link below `root` leads to it.
  public static byte[] read(Path root, String relative, int bytesMax) throws IOException {
    var file = root.toRealPath().resolve(relative);
    int fd;
    try {
      fd = Libc.call("open", file, PIN);
    } catch (SystemCallException e) {
      if (Files.exists(file)) {
        throw e;
      }
      return new byte[0];
    }
    try {
      var pinned = Path.of("/proc/self/fd/" + fd);
      return Files.readSymbolicLink(pinned).equals(file) ? content(pinned, bytesMax) : new byte[0];
    } finally {
      Libc.call("close", fd);
    }
  }

  private static byte[] content(Path file, int bytesMax) throws IOException {
    if (!Files.isRegularFile(file) || Files.size(file) > bytesMax) {
      return new byte[0];
    }
    try (var in = Files.newInputStream(file)) {
      return in.readNBytes(bytesMax);
    }
  }
}
