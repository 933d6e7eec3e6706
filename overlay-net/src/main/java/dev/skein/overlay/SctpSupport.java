package dev.skein.overlay;

import dev.skein.model.network.Ports;
import dev.skein.proto.v1.NodeDescription;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// What the kernel tells of SCTP. It opens no socket: that would load the module, which is the
/// administrator's decision.
final class SctpSupport {

  private static final Path SOCKETS = Path.of("/proc/net/sctp/eps");
  private static final int PORT_COLUMN = 5;

  private SctpSupport() {}

  static boolean isAvailable() {
    return Files.exists(SOCKETS);
  }

  /// Adds the capability if the kernel has it. Most lack it, which is worth no warning.
  static void describe(NodeDescription.Builder node) {
    if (isAvailable()) {
      node.addCapabilitiesBuilder().setName(Ports.SCTP_CAPABILITY).setAvailable(true);
    }
  }

  /// @throws IOException if a socket listens on the port, at any address
  static void requireFree(int port) throws IOException {
    for (var line : Files.readAllLines(SOCKETS)) {
      if (line.strip().split(" +", -1)[PORT_COLUMN].equals(Integer.toString(port))) {
        throw new IOException("Address already in use");
      }
    }
  }
}
