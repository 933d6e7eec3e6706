package dev.skein.manager.plan.cluster;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.tunnel.state.AutomaticEncryption;
import dev.skein.manager.upgrade.state.Upgrades;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Raises the cluster's feature level once all managers support a higher one. Never lowers it,
/// because the features may be in use.
///
/// @param program the leader's own feature level
public record FeatureLevelPlanner(int program) implements Planner {

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    var cluster = state.cluster();
    if (cluster != null
        && FeatureLevels.level(cluster) < program
        && !Upgrades.mayGoBack(state)
        && (dirty.cluster() || !dirty.nodes().isEmpty())) {
      var common =
          Math.min(program, managers(state).mapToInt(FeatureLevels::level).min().orElse(0));
      if (common > FeatureLevels.level(cluster)) {
        var undecided = AutomaticEncryption.isUndecidedAt(common, cluster);
        plan.update(FeatureLevels.raise(cluster, common).setEncryptionUndecided(undecided).build());
      }
    }
    return plan.build();
  }

  /// Names of the managers, including future ones, whose feature level is below `level`.
  public static List<String> below(int level, ClusterState state) {
    return managers(state)
        .filter(node -> FeatureLevels.level(node) < level)
        .map(NodeNames::of)
        .sorted()
        .toList();
  }

  /// Why a node with this feature level can't be a manager of this cluster; null if it can.
  public static @Nullable String tooOld(ClusterState state, int featureLevel) {
    var level = FeatureLevels.level(state.cluster());
    return FeatureLevels.known(featureLevel) >= level
        ? null
        : "its program is older than the managers': the cluster has feature level %d, the program %d; update skein on this node"
            .formatted(level, FeatureLevels.known(featureLevel));
  }

  private static Stream<Node> managers(ClusterState state) {
    return state.nodes().values().stream()
        .filter(node ->
            node.hasManagerStatus() || node.getSpec().getRole() == NodeRole.NODE_ROLE_MANAGER);
  }
}
