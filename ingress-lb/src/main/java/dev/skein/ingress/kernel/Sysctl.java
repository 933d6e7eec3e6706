package dev.skein.ingress.kernel;

import dev.skein.host.net.Namespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// Reads the kernel's network settings.
final class Sysctl {
  private Sysctl() {}

  /// The number in a file below `/proc/sys/net`.
  static int read(Namespace host, String file) throws IOException {
    return host.call(
        () -> Integer.parseInt(Files.readAllLines(Path.of("/proc/sys/net", file)).getFirst()));
  }
}
