package dev.skein.ingress.kernel;

import dev.skein.ingress.PortKey;
import dev.skein.overlay.kernel.Namespace;
import java.io.IOException;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the mesh's table in the kernel as it should be. Not thread-safe.
final class NftTable implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(NftTable.class);

  private final Namespace host;
  private final NftSession session;
  private final Traffic traffic;

  /// Null while the kernel's table is missing or unknown.
  private @Nullable Tunnel writtenFor;

  private Map<PortKey, String> written = Map.of();

  NftTable(Namespace host, Traffic traffic) {
    this.host = host;
    this.session = new NftSession(host);
    this.traffic = traffic;
  }

  /// Whether the last [#write] succeeded.
  boolean isWritten() {
    return writtenFor != null;
  }

  /// Writes the ports that changed, or the whole table when that is not enough.
  void write(Tunnel tunnel, Map<PortKey, String> rules) throws IOException {
    if (tunnel.equals(writtenFor)) {
      try {
        session.apply(Ruleset.changes(written, rules));
        written = rules;
        return;
      } catch (IOException e) {
        log.warn("writing the mesh's table anew, because a change failed: {}", e.getMessage());
      }
    }
    replace(tunnel, rules);
  }

  /// Reads the counters, and restores the table if somebody has removed or added a part.
  void check() throws IOException {
    var tunnel = writtenFor;
    if (tunnel == null) {
      return;
    }
    try {
      var listing = host.run("nft", "--handle", "--numeric", "list table " + Ruleset.TABLE);
      traffic.read(listing);
      if (Ruleset.isComplete(listing, Ruleset.frame(tunnel), written.size())) {
        return;
      }
      log.warn("restoring the table {}: another program has changed it", Ruleset.TABLE);
    } catch (IOException e) {
      log.warn("restoring the table {}: {}", Ruleset.TABLE, e.getMessage());
    }
    replace(tunnel, written);
  }

  private void replace(Tunnel tunnel, Map<PortKey, String> rules) throws IOException {
    try {
      // Without this program no drain would know its end.
      host.run("conntrack", "--count");
      tunnel.ensure();
      host.nft(
          Ruleset.DELETE
              + Ruleset.frame(tunnel)
              + String.join("\n", Ruleset.changes(Map.of(), rules)));
    } catch (IOException e) {
      // Outdated rules would send clients to stopped tasks; without any, the proxy serves them.
      delete();
      throw e;
    }
    traffic.tableReplaced();
    writtenFor = tunnel;
    written = rules;
  }

  void delete() throws IOException {
    writtenFor = null;
    session.close();
    host.nft(Ruleset.DELETE);
  }

  /// Leaves the table in the kernel.
  @Override
  public void close() {
    session.close();
  }
}
