package dev.skein.manager.floating.plan;

import dev.skein.common.time.Times;
import dev.skein.manager.floating.state.ClusterFloating;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.route.state.RouteProxies;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.FloatingHolder;
import dev.skein.proto.v1.Node;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.Comparator;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Chooses the holder of the floating address. A move breaks the visitors' connections, so the
/// holder keeps the address for as long as it can, also while it is only disconnected.
public final class FloatingPlanner implements Planner {
  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    var cluster = state.cluster();
    if (cluster != null && !ClusterFloating.settings(state).getAddress().isEmpty()) {
      var holder = holder(state, now);
      if (!holder.equals(cluster.getFloatingHolder())) {
        plan.update(cluster.toBuilder().setFloatingHolder(holder).build());
      }
      var node = state.node(holder.getNodeId());
      if (node != null && NodeStates.isRestarting(node)) {
        plan.wake(new DirtyKey.OfNode(node.getId()), restartEnd(node));
      }
    } else if (cluster != null && cluster.hasFloatingHolder()) {
      plan.update(cluster.toBuilder().clearFloatingHolder().build());
    }
    return plan.build();
  }

  private static FloatingHolder holder(ClusterState state, Instant now) {
    var before = ClusterFloating.holder(state);
    var next = FloatingHolder.newBuilder().setAddress(ClusterFloating.settings(state).getAddress());
    var isSameAddress = next.getAddress().equals(before.getAddress());
    var node = choose(state, isSameAddress ? state.node(before.getNodeId()) : null, now);
    if (node != null) {
      next.setNodeId(node.getId()).setNodeName(NodeNames.of(node));
    }
    if (isSameAddress && next.getNodeId().equals(before.getNodeId())) {
      return next.setEpoch(before.getEpoch()).build();
    }
    // The time also exceeds the epochs that a removal of the setting has forgotten.
    var epoch = Math.max(Integer.toUnsignedLong(before.getEpoch()) + 1, now.getEpochSecond());
    return next.setEpoch((int) epoch).build();
  }

  /// A node whose proxy fails still serves the published ports, which is better than no holder.
  private static @Nullable Node choose(ClusterState state, @Nullable Node present, Instant now) {
    var job = ClusterFloating.job(state);
    var needs = job == null ? null : NodeRequirements.of(job);
    var able =
        state.nodes().values().stream()
            .filter(node -> mayKeep(state, node))
            .filter(node -> NodeStates.isReady(node) && NodeStates.isActive(node))
            .filter(node -> needs == null || needs.refusalOf(node) == null);
    Predicate<Node> works = node -> RouteProxies.of(state, node) == null;
    Comparator<Node> byName = Comparator.comparing(NodeNames::of);
    if (present == null
        || !mayKeep(state, present)
        || (NodeStates.isRestarting(present) && !now.isBefore(restartEnd(present)))
        || (needs != null && !needs.constraintsHold(present))) {
      return able.min(Comparator.comparing((Node node) -> !works.test(node)).thenComparing(byName))
          .orElse(null);
    }
    var fault = RouteProxies.of(state, present);
    var isBroken = fault != null && !fault.isStarting();
    return isBroken ? able.filter(works).min(byName).orElse(present) : present;
  }

  private static Instant restartEnd(Node node) {
    return Times.instant(node.getStatus().getSince()).plus(ClusterFloating.RESTART_TIME);
  }

  /// Only a node that knows floating addresses reports on one.
  private static boolean mayKeep(ClusterState state, Node node) {
    var report = ClusterFloating.report(state, node);
    return !report.getAddress().isEmpty()
        && report.getRefusal().isEmpty()
        && !NodeStates.isDown(node)
        && !NodeRequirements.isDrained(node)
        && ClusterRoutes.isChosen(state, node);
  }
}
