package dev.skein.worker.vm;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;

/// A process that continues a paused guest when its input ends, which it does when the daemon dies.
/// The daemon kills it after it has continued the guest itself.
final class PauseGuard {
  private PauseGuard() {}

  /// @param arguments the socket of QEMU's monitor
  static void main(String[] arguments) throws IOException {
    System.in.transferTo(OutputStream.nullOutputStream());
    try (var qmp = Qmp.connect(Path.of(arguments[0]))) {
      qmp.execute("cont");
    }
  }
}
