package dev.skein.overlay.tunnel;

import com.google.protobuf.ByteString;
import dev.skein.host.net.Namespace;
import dev.skein.overlay.NodeNetworks;
import dev.skein.overlay.wiring.WireGuardKey;
import dev.skein.proto.v1.NodeTunnel;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// This node's key and its successor. Not thread-safe.
final class TunnelKeys {

  /// How much later than this node the others may learn of its next key.
  static final Duration NOTICE = Duration.ofSeconds(3);

  private @Nullable WireGuardKey present;
  private @Nullable WireGuardKey next;
  private long renewAtNanos;
  private long switchAtNanos;

  /// Returns the private key to use now.
  ///
  /// @param inherited the link's private key, which an earlier daemon may have left; or empty
  /// @param announced this node's next key, as all nodes have it
  String step(Namespace host, String inherited, ByteString announced, long nowNanos)
      throws IOException {
    if (present == null) {
      present = WireGuardKey.of(host, inherited);
      renewAtNanos = nowNanos + NodeNetworks.KEY_PERIOD.toNanos();
    }
    if (next == null && nowNanos - renewAtNanos >= 0) {
      next = WireGuardKey.of(host, "");
    }
    if (next == null || !next.publicKey().equals(announced)) {
      switchAtNanos = nowNanos + NOTICE.plus(Tunnel.TICK).toNanos();
    } else if (nowNanos - switchAtNanos >= 0) {
      present = next;
      next = null;
      renewAtNanos = nowNanos + NodeNetworks.KEY_PERIOD.toNanos();
    }
    return present.privateKey();
  }

  /// Null before the first [#step].
  @Nullable WireGuardKey present() {
    return present;
  }

  /// Goes back to an earlier key, which is replaced as soon as a leader can announce its successor.
  void resume(WireGuardKey earlier, long nowNanos) {
    present = earlier;
    renewAtNanos = nowNanos;
  }

  boolean isRotating() {
    return next != null;
  }

  void describe(NodeTunnel.Builder report) {
    report.setKey(present == null ? ByteString.EMPTY : present.publicKey());
    report.setNextKey(next == null ? ByteString.EMPTY : next.publicKey());
  }
}
