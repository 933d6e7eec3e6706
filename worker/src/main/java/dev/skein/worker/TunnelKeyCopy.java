package dev.skein.worker;

import dev.skein.overlay.tunnel.Tunnel;
import dev.skein.worker.route.EncryptedRecord;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps an encrypted copy of the key by which the other nodes know this node's end of the tunnel.
/// A node has a new key after a reboot, and only a leader can tell the others. The copy serves
/// while there is none. Thread-safe; methods block.
final class TunnelKeyCopy {
  private static final Logger LOG = LoggerFactory.getLogger(TunnelKeyCopy.class);

  private final Tunnel tunnel;
  private final EncryptedRecord store;
  // Empty for no copy; null until this daemon has written or deleted it.
  private @Nullable String saved;
  private boolean closed;

  TunnelKeyCopy(Tunnel tunnel, EncryptedRecord store) {
    this.tunnel = tunnel;
    this.store = store;
  }

  /// Follows a change of the tunnel's table or key.
  synchronized void update() {
    var key = tunnel.report().isEmpty() ? "" : tunnel.knownKey().orElse(null);
    if (closed || key == null || key.equals(saved)) {
      return;
    }
    try {
      if (key.isEmpty()) {
        store.delete();
      } else {
        store.write(key.getBytes(StandardCharsets.US_ASCII));
      }
      saved = key;
    } catch (IOException e) {
      LOG.warn("the copy of the tunnel's key can't be updated: {}", e.toString());
    }
  }

  /// Gives the tunnel the key of the copy.
  synchronized void restore() {
    try {
      var key = closed ? Optional.<byte[]>empty() : store.read();
      if (key.isPresent()) {
        tunnel.resume(new String(key.get(), StandardCharsets.US_ASCII));
      }
    } catch (IOException e) {
      LOG.warn("this node reaches its peers only once it has a leader: {}", e.toString());
    }
  }

  /// Waits for a write that is under way, and allows no further one.
  synchronized void close() {
    closed = true;
  }
}
