package dev.skein.overlay;

import dev.skein.overlay.table.NetworkTable;
import dev.skein.overlay.wiring.NodeNetworkFabric;
import dev.skein.overlay.wiring.Underlay;
import java.io.IOException;
import java.nio.file.Files;
import org.jspecify.annotations.Nullable;

/// Answers the tasks of an earlier daemon from its last table while this daemon starts, reads its
/// log or waits to be unlocked. It changes nothing in the kernel. Close it just before
/// [NodeNetworks#serveNames]. Thread-safe.
public final class StartupDns implements AutoCloseable {

  private @Nullable NodeNetworkFabric left;
  private volatile NetworkTable table = NetworkTable.EMPTY;

  /// Starts to answer, if the node has tasks with namespaces. Does nothing if it answers already.
  public synchronized void serve(String nodeId) throws IOException {
    var node = Underlay.of(nodeId);
    if (left == null && Files.isReadable(node.directory())) {
      var found = new NodeNetworkFabric(node, "", () -> table);
      left = found;
      table = found.recover();
      found.serveNames();
    }
  }

  @Override
  public synchronized void close() {
    if (left != null) {
      left.stopServing();
      left = null;
    }
  }
}
