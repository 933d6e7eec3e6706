package dev.skein.manager.plan.cluster;

import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.model.cluster.RootCertificates;
import dev.skein.state.ClusterState;
import java.time.Instant;

/// Moves a rotation of the root on once every node has taken its present step. Any two nodes are
/// then at most one step apart, and accept each other's certificates:
///
/// 1. Nodes trust both roots; the old one issues.
/// 2. Nodes trust both roots; the new one issues.
/// 3. Nodes trust only the new root.
///
/// A node that is away holds the rotation up until it returns or is removed.
public final class CaRotationPlanner implements Planner {
  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    var cluster = state.cluster();
    if (cluster != null
        && cluster.hasRootRotation()
        && (dirty.cluster() || !dirty.nodes().isEmpty())
        && allTrust(state, RootCertificates.trusted(cluster))) {
      var rotation = cluster.getRootRotation();
      var next = cluster.toBuilder();
      if (rotation.getIssuing()) {
        next.setRootCa(rotation.getNext())
            .setJoinTokens(rotation.getJoinTokens())
            .clearRootRotation();
      } else {
        next.getRootRotationBuilder().setIssuing(true);
      }
      plan.update(next.build());
    }
    return plan.build();
  }

  private static boolean allTrust(ClusterState state, String roots) {
    return state.nodes().values().stream()
        .allMatch(node -> node.getDescription().getTlsInfo().getTrustRoot().equals(roots));
  }
}
