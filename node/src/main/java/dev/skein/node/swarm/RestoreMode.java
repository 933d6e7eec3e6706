package dev.skein.node.swarm;

import dev.skein.api.http.ApiException;
import dev.skein.proto.v1.RestoreRequest;
import java.util.Optional;

/// Decides whether a restore makes a copy, and whether it drops the backup's nodes.
final class RestoreMode {
  /// Looks for a manager of the backup's cluster that still runs.
  @FunctionalInterface
  interface Probe {
    /// Returns its address.
    Optional<String> findManager() throws InterruptedException;
  }

  private RestoreMode() {}

  /// Returns the request with both decisions.
  ///
  /// @throws ApiException 409 if two clusters would compete for the nodes
  static RestoreRequest resolve(RestoreRequest asked, Probe probe) throws InterruptedException {
    var copy = asked.toBuilder().setCopy(true).setDropNodes(true).build();
    // A recovery from a repository drops the nodes anyway, so only a test asks for that.
    if (asked.getCopy() || (asked.hasSource() && asked.getDropNodes())) {
      return copy;
    }
    var running = probe.findManager();
    if (running.isEmpty()) {
      var dropsNodes = asked.getDropNodes() || (asked.hasSource() && !asked.hasRejoinWithin());
      return asked.toBuilder().setDropNodes(dropsNodes).build();
    }
    if (asked.getDropNodes()) {
      return copy;
    }
    throw new ApiException(
        409,
        "a manager of this swarm still runs at "
            + running.get()
            + ". If it has lost its quorum, \"skein swarm init --force-new-cluster\" there keeps"
            + " its newer state. To go back to the backup, stop all managers first; to test the"
            + " restore, use --copy");
  }
}
