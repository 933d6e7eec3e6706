package dev.skein.manager.volume.state;

import dev.skein.common.time.Times;
import dev.skein.model.node.NodeConditions;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.Comparator;
import org.jspecify.annotations.Nullable;

/// A node's failure to serve its volumes, which only a failover can end. Pure.
///
/// @param since by the leader's clock
/// @param cause a clause about a node that is up; empty if the node is down
public record OwnerOutage(Instant since, String cause) {

  /// Returns the outage of a member or a removed node, or null if the node serves or is forgotten.
  public static @Nullable OwnerOutage of(ClusterState state, String nodeId) {
    var node = VolumeClaimHolders.find(state, nodeId);
    if (node == null) {
      return null;
    } else if (VolumeJobs.isLost(state, nodeId)) {
      return new OwnerOutage(Times.instant(node.getStatus().getSince()), "");
    }
    var causes = NodeConditions.acute(node).stream().filter(NodeConditions::failsReplicas).toList();
    return causes.stream()
        .map(each -> Times.instant(each.getSince()))
        .min(Comparator.naturalOrder())
        .map(since -> new OwnerOutage(since, NodeConditions.text(causes)))
        .orElse(null);
  }
}
