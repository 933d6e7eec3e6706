package dev.skein.manager.node.plan;

import dev.skein.common.time.Times;
import dev.skein.manager.node.state.BadLinks;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.service.state.SlotFailures;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodeCondition;
import dev.skein.proto.v1.NodePart;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Derives each ready node's conditions from the nodes' descriptions. A condition comes at once,
/// and ends only after its cause has been gone for a while. A node that is not ready keeps its
/// conditions.
public final class NodeConditionPlanner implements Planner {
  /// How long a condition outlasts its cause.
  public static final Duration LINGERING = Duration.ofSeconds(30);

  /// A node flaps if its last [NodeStates#RETURNS_KEPT] returns lie within this time.
  static final Duration FLAPPING_WINDOW = Duration.ofMinutes(2);

  /// How long a fault can make tasks fail before it is detected. Flapping takes the longest.
  static final Duration UNDETECTED_MAX = FLAPPING_WINDOW;

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    if (dirty.nodes().isEmpty() && !dirty.cluster()) {
      return plan.build();
    }
    var hasReports = state.nodes().values().stream().anyMatch(NodeConditionPlanner::missesPeers);
    var links = hasReports ? new BadLinks(state, now) : null;
    var faultsBegan = new HashMap<String, Instant>();
    for (var node : state.nodes().values()) {
      if (!NodeStates.isReady(node)) {
        continue;
      }
      var key = new DirtyKey.OfNode(node.getId());
      if (hasReports && now.isBefore(BadLinks.settledAt(node, now))) {
        plan.wake(key, BadLinks.settledAt(node, now));
      }
      var steadyAt = steadyAt(node, now);
      if (now.isBefore(steadyAt)) {
        plan.wake(key, steadyAt);
      }
      var next = next(node, found(node, links, now.isBefore(steadyAt)), now);
      next.stream()
          .filter(NodeCondition::hasUntil)
          .forEach(each -> plan.wake(key, Times.instant(each.getUntil())));
      if (!next.equals(node.getConditionsList())) {
        plan.update(node.toBuilder().clearConditions().addAllConditions(next).build());
        beginOfEnded(node, next).ifPresent(began -> faultsBegan.put(node.getId(), began));
      }
    }
    // Failures during a fault that is over say nothing about the node now.
    SlotFailures.forgetting(state, faultsBegan).forEach(plan::update);
    return plan.build();
  }

  /// The earliest time at which a fault may have begun whose condition ends now.
  private static Optional<Instant> beginOfEnded(Node node, List<NodeCondition> next) {
    return node.getConditionsList().stream()
        .filter(NodeConditions::makesSick)
        .filter(former -> next.stream().noneMatch(each -> each.getType() == former.getType()))
        .map(former -> Times.instant(former.getSince()).minus(UNDETECTED_MAX))
        .min(Comparator.naturalOrder());
  }

  private static boolean missesPeers(Node node) {
    var told = node.getDescription();
    return told.getChecks().getSilentPeersCount()
            + told.getChecks().getLossyPeersCount()
            + told.getTunnel().getUnreachedNodeIdsCount()
        > 0;
  }

  private static Instant steadyAt(Node node, Instant now) {
    var returns = node.getStatus().getReturnsList();
    return returns.size() < NodeStates.RETURNS_KEPT
        ? now
        : new RecordedWait(Times.instant(returns.getFirst()), FLAPPING_WINDOW).end(now);
  }

  private static List<NodeCondition> found(Node node, @Nullable BadLinks links, boolean flaps) {
    var found = new ArrayList<>(node.getDescription().getChecks().getConditionsList());
    if (links != null && links.areItsFault(links.cutFrom(node))) {
      found.add(
          NodeConditions.of(
              NodePart.NODE_PART_REACH,
              NodeAilment.NODE_AILMENT_FAILS,
              "it does not reach the other nodes"));
    } else if (links != null && links.areItsFault(links.lossyTo(node))) {
      found.add(
          NodeConditions.of(
              NodePart.NODE_PART_REACH,
              NodeAilment.NODE_AILMENT_LOSES_PACKETS,
              "its network loses packets"));
    }
    var outage = node.getDescription().getProxyOutage();
    if (outage.getOverdue()) {
      found.add(
          NodeConditions.of(
              NodePart.NODE_PART_PROXY,
              NodeAilment.NODE_AILMENT_FAILS,
              "it serves no routes (%s)".formatted(outage.getReason())));
    }
    if (flaps) {
      found.add(
          NodeConditions.of(
              NodePart.NODE_PART_SESSION,
              NodeAilment.NODE_AILMENT_FLAPS,
              "it was down %d times within %d minutes"
                  .formatted(NodeStates.RETURNS_KEPT, FLAPPING_WINDOW.toMinutes())));
    }
    return found;
  }

  private static List<NodeCondition> next(Node node, List<NodeCondition> found, Instant now) {
    if (found.isEmpty() && node.getConditionsCount() == 0) {
      return List.of();
    }
    var next = new EnumMap<NodePart, NodeCondition>(NodePart.class);
    var latestEnd = now.plus(LINGERING);
    for (var former : node.getConditionsList()) {
      var end = former.hasUntil() ? Times.instant(former.getUntil()) : latestEnd;
      if (now.isBefore(end) && !RecordedWait.isImpossible(end, latestEnd)) {
        next.put(former.getType(), former.toBuilder().setUntil(Times.timestamp(end)).build());
      }
    }
    for (var each : found) {
      var former = next.get(each.getType());
      var since =
          former == null || isWorse(each, former) ? Times.timestamp(now) : former.getSince();
      next.put(each.getType(), each.toBuilder().setSince(since).build());
    }
    return List.copyOf(next.values());
  }

  /// Whether a condition now calls for a remedy that it did not call for before. The wait for that
  /// remedy starts now. Other changes keep the time, or alternating reasons would postpone it.
  private static boolean isWorse(NodeCondition condition, NodeCondition former) {
    return NodeConditions.failsReplicas(condition)
        && (!NodeConditions.failsReplicas(former)
            || (former.getSecondDisk() && !condition.getSecondDisk()));
  }
}
