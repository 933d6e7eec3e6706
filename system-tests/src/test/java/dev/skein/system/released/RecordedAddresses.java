package dev.skein.system.released;

import dev.skein.cli.dev.DevNode;
import dev.skein.testcluster.Await;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/// Reserves a recording's loopback addresses for one test class. The recorded data fixes them, and
/// another class or another checkout may be using the same recording.
public final class RecordedAddresses implements BeforeAllCallback, AfterAllCallback {
  private final InetAddress lockAddress;
  private @Nullable ServerSocket lock;

  /// @param network the first three bytes of the addresses, like `127.98.0`
  public RecordedAddresses(String network) {
    lockAddress = InetAddress.ofLiteral(network + ".254");
  }

  @Override
  public void beforeAll(ExtensionContext context) throws Exception {
    lock =
        Await.value(
            "the recorded addresses are free",
            Duration.ofMinutes(10),
            () -> Optional.of(new ServerSocket(DevNode.PORT, 1, lockAddress)));
  }

  @Override
  public void afterAll(ExtensionContext context) throws IOException {
    if (lock != null) {
      lock.close();
    }
  }
}
