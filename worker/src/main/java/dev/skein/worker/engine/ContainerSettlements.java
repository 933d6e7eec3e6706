package dev.skein.worker.engine;

import dev.skein.proto.v1.ContainerSettlement;
import dev.skein.proto.v1.UnconfirmedContainer;
import dev.skein.worker.runtime.RuntimeRejection;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Applies the admins' decisions about standalone containers from before an upgrade. Thread-safe,
/// and never blocks: each container has its own thread, because its lock can be held for long.
final class ContainerSettlements {
  private static final Logger LOG = LoggerFactory.getLogger(ContainerSettlements.class);

  private final NodeContainers containers;
  private final Runnable describe;
  private final Set<String> inProgress = ConcurrentHashMap.newKeySet();
  private volatile List<ContainerSettlement> decisions = List.of();

  /// @param describe sends the node's description to the managers
  ContainerSettlements(NodeContainers containers, Runnable describe) {
    this.containers = containers;
    this.describe = describe;
  }

  void follow(List<ContainerSettlement> newDecisions) {
    decisions = newDecisions;
    applyPending();
  }

  /// Also retries the decisions that have failed, for example on a full disk.
  void applyPending() {
    var open = containers.unconfirmed().stream().map(UnconfirmedContainer::getId).toList();
    for (var decision : decisions) {
      if (open.contains(decision.getId()) && inProgress.add(decision.getId())) {
        Thread.startVirtualThread(() -> apply(decision));
      }
    }
  }

  private void apply(ContainerSettlement decision) {
    try {
      containers.oneOffs().settle(decision);
      describe.run();
    } catch (IOException | RuntimeRejection e) {
      LOG.warn("cannot store the exceptions of {}: {}", decision.getId(), e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      inProgress.remove(decision.getId());
    }
  }
}
