package dev.skein.manager.capacity.rearrange;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.node.state.Autopilot;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.model.replica.ReplicaTraits.MoveKind;
import dev.skein.model.replica.ReplicaTraits.Trait;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Move;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Finds the services whose replicas all run on one node, although another node could take one.
/// Pure.
public final class SpreadProblems {
  private SpreadProblems() {}

  public static List<Problem> of(Observation seen) {
    var state = seen.state();
    if (state.nodes().size() < 2 || Rearrangements.isMoving(state.clusterOrEmpty())) {
      return List.of();
    }
    var problems = new ArrayList<Problem>();
    for (var service : state.services().values()) {
      var node = onlyNode(state, service);
      if (node != null
          && RebalancePlan.of(state, service, false).stream()
              .filter(move -> move.getForTaskId().isEmpty())
              .anyMatch(move -> isOverdue(state, move, seen.now()))) {
        problems.add(problem(state, service, node));
      }
    }
    return problems;
  }

  /// Null unless the service has several replicas, and all run on one node.
  private static @Nullable String onlyNode(ClusterState state, Service service) {
    if (!MovableTasks.isMovable(service) || Defaults.replicas(service.getSpec()) < 2) {
      return null;
    }
    String node = null;
    for (var task : state.tasksOfService(service.getId())) {
      if (TaskStates.wantsToRun(task)) {
        if (!TaskStates.isRunning(task) || (node != null && !node.equals(task.getNodeId()))) {
          return null;
        }
        node = task.getNodeId();
      }
    }
    return node;
  }

  /// The automatic rebalance gets time to begin.
  private static boolean isOverdue(ClusterState state, Move move, Instant now) {
    var target = Objects.requireNonNull(state.node(move.getToNodeId()));
    var changed = new RecordedWait(Times.instant(target.getUpdatedAt()), Duration.ZERO).end(now);
    var isAutomatic =
        Autopilot.isOn(state)
            || state.clusterOrEmpty().getSpec().getOrchestration().getAutoRebalance();
    var settled = RearrangePlanner.settledAt(state, target, now);
    return isAutomatic
        ? now.isAfter(changed.plus(RearrangePlanner.SETTLED_AFTER.multipliedBy(2)))
        : !now.isBefore(settled);
  }

  private static Problem problem(ClusterState state, Service service, String nodeId) {
    var name = service.getSpec().getName();
    var cause =
        "All %d replicas of %s run on node %s, so that node's failure would stop the service."
            .formatted(Defaults.replicas(service.getSpec()), name, NodeNames.ofId(state, nodeId));
    var traits = Replicas.traits(state, service);
    var repair =
        "Run \"skein service rebalance %s\".".formatted(name)
            + (traits.has(Trait.LOCAL_DATA) ? " The replicas move without their local data." : "")
            + (Autopilot.isOn(state) || !traits.mayMove(MoveKind.AUTOMATIC_REBALANCE)
                ? ""
                : " After \"skein swarm update --autopilot\", the cluster does so by itself.");
    return Problems.degraded(ProblemType.PROBLEM_TYPE_SPREAD_LOST, "service", name, cause, repair)
        .setService(name)
        .build();
  }
}
