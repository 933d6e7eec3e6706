package dev.skein.manager.control;

import java.util.concurrent.CompletableFuture;

/// Transfers leadership.
@FunctionalInterface
public interface LeaderTransfer {
  /// Makes a manager the leader; completes when it leads.
  CompletableFuture<Void> to(String nodeId);
}
