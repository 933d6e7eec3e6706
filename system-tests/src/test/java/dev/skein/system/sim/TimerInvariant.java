package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.common.time.Times;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodeCondition;
import dev.skein.proto.v1.NodePart;
import dev.skein.state.Commit;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;

/// No automatic remedy begins before its cause has lasted for the whole delay while a leader was
/// watching. The remedies are the replacement of a manager, and a move off an unhealthy node.
final class TimerInvariant {
  /// A longer time without a leader is an outage, and a shorter one is an election.
  static final Duration ELECTION_MAX = Duration.ofSeconds(5);

  private static final Duration MOVE_AFTER = Duration.ofSeconds(10);
  private static final Duration REPLACE_AFTER = Duration.ofMinutes(10);

  /// The clocks of two leaders differ by up to two seconds, and a commit takes a moment.
  private static final Duration TOLERANCE = Duration.ofMillis(2_100);

  // When each cause began, by node, on a clock that stops during outages.
  private final Map<String, Instant> failsAsManager = new HashMap<>();
  private final Map<String, Instant> failsReplicas = new HashMap<>();
  private Duration outages = Duration.ZERO;

  void elected(Duration withoutLeader) {
    if (withoutLeader.compareTo(ELECTION_MAX) > 0) {
      outages = outages.plus(withoutLeader);
    }
  }

  void committed(Commit commit, Instant now) {
    for (var change : commit.changes()) {
      if (change.after() instanceof Node node) {
        var hasBadDisk = has(node, each -> each.getType() == NodePart.NODE_PART_DISK);
        track(failsAsManager, node, NodeStates.isDown(node) || hasBadDisk, now);
        track(failsReplicas, node, has(node, TimerInvariant::failsReplicas), now);
      }
    }
  }

  /// A condition outlasts its cause for a while, so an intermittent fault counts as one.
  private static boolean has(Node node, Predicate<NodeCondition> cause) {
    return node.getConditionsList().stream().anyMatch(cause);
  }

  private static boolean failsReplicas(NodeCondition condition) {
    var reason = condition.getReason();
    return (condition.getType() == NodePart.NODE_PART_DISK
            || condition.getType() == NodePart.NODE_PART_REACH)
        && (reason == NodeAilment.NODE_AILMENT_FAILS || reason == NodeAilment.NODE_AILMENT_HANGS);
  }

  private void track(Map<String, Instant> since, Node node, boolean fails, Instant now) {
    if (fails) {
      since.putIfAbsent(node.getId(), now.minus(outages));
    } else {
      since.remove(node.getId());
    }
  }

  void check(PlannedStep step, Instant now) {
    var cluster = step.after().clusterOrEmpty();
    var replacement = cluster.getManagerReplacement();
    var earlier = step.before().clusterOrEmpty().getManagerReplacement();
    if (!replacement.getStartedAt().equals(earlier.getStartedAt())) {
      var settings = cluster.getSpec().getOrchestration();
      var delay =
          settings.hasAutopilotReplaceAfter()
              ? Times.duration(settings.getAutopilotReplaceAfter())
              : REPLACE_AFTER;
      isDue("replaces manager", replacement.getFormerNodeId(), failsAsManager, delay, now);
    }
    for (var task : step.tasks()) {
      var origin = step.startsMove(task) ? step.before().task(task.getMovedFrom()) : null;
      if (origin != null && !step.isRearranged(origin)) {
        isDue("moves a replica off", origin.getNodeId(), failsReplicas, MOVE_AFTER, now);
      }
    }
  }

  private void isDue(
      String remedy, String nodeId, Map<String, Instant> since, Duration delay, Instant now) {
    var clock = now.minus(outages);
    var watched = Duration.between(since.getOrDefault(nodeId, clock), clock);
    require(
        watched.plus(TOLERANCE).compareTo(delay) >= 0,
        "the leader %s %s too early: it has watched the fault for %s of %s",
        remedy,
        nodeId,
        watched,
        delay);
  }
}
