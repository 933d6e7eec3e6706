package dev.skein.manager.node.plan;

import dev.skein.common.time.Times;
import dev.skein.manager.node.state.Autopilot;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ManagerReplacement;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;

/// Lets the autopilot replace a manager that has failed for long. It promotes a worker first, and
/// demotes the dead manager only when that worker votes, so a failed promotion leaves the managers
/// as they were. It changes only the nodes' specs, as an admin would, and removes no node.
public final class ManagerReplacementPlanner implements Planner {
  /// How long a worker may take to become a manager.
  static final Duration PROMOTION_PATIENCE = Duration.ofMinutes(5);

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    var cluster = state.cluster();
    if (cluster == null || (dirty.nodes().isEmpty() && !dirty.cluster())) {
      return plan.build();
    }
    if (Autopilot.isReplacing(state)) {
      goOn(state, cluster, now, plan);
    } else if (Autopilot.isAtWork(state)
        && state.nodes().values().stream().noneMatch(ManagerReplacementPlanner::changesRole)) {
      begin(state, cluster, now, plan);
    }
    return plan.build();
  }

  private static boolean changesRole(Node node) {
    return (node.getSpec().getRole() == NodeRole.NODE_ROLE_MANAGER) != node.hasManagerStatus();
  }

  private static void begin(ClusterState state, Cluster cluster, Instant now, Plan.Builder plan) {
    var last = cluster.getManagerReplacement();
    var hasFailed = !last.getError().isEmpty();
    var dead =
        state.managers().stream()
            .filter(node -> Autopilot.failedSince(node).isPresent())
            .min(Comparator.comparing(node -> Autopilot.failedSince(node).orElseThrow()));
    var successor =
        Autopilot.candidates(state).stream()
            .min(
                Comparator.comparing(
                        (Node node) -> hasFailed && node.getId().equals(last.getSuccessorNodeId()))
                    .thenComparing(node -> Times.instant(node.getStatus().getSince())));
    if (dead.isEmpty() || successor.isEmpty()) {
      return;
    }
    var from = Autopilot.failedSince(dead.get()).orElseThrow();
    if (hasFailed && Times.instant(last.getEndedAt()).isAfter(from)) {
      from = Times.instant(last.getEndedAt());
    }
    var due =
        new RecordedWait(WatchedTime.since(cluster, from), Autopilot.replaceAfter(state)).end(now);
    if (now.isBefore(due)) {
      plan.wake(new DirtyKey.OfNode(dead.get().getId()), due);
      return;
    }
    plan.update(withRole(successor.get(), NodeRole.NODE_ROLE_MANAGER));
    var replacement =
        ManagerReplacement.newBuilder()
            .setFormerNodeId(dead.get().getId())
            .setSuccessorNodeId(successor.get().getId())
            .setStartedAt(Times.timestamp(now));
    plan.update(cluster.toBuilder().setManagerReplacement(replacement).build());
  }

  private static void goOn(ClusterState state, Cluster cluster, Instant now, Plan.Builder plan) {
    var replacement = cluster.getManagerReplacement().toBuilder();
    var former = state.node(replacement.getFormerNodeId());
    var successor = state.node(replacement.getSuccessorNodeId());
    var begun = WatchedTime.since(cluster, Times.instant(replacement.getStartedAt()));
    var deadline = new RecordedWait(begun, PROMOTION_PATIENCE).end(now);
    if (successor == null || successor.getSpec().getRole() != NodeRole.NODE_ROLE_MANAGER) {
      replacement.setError("an admin has demoted or removed it");
    } else if (successor.hasManagerStatus()) {
      // Also if it has returned meanwhile, so that the number of managers stays.
      if (former != null && former.getSpec().getRole() == NodeRole.NODE_ROLE_MANAGER) {
        plan.update(withRole(former, NodeRole.NODE_ROLE_WORKER));
      }
    } else if (now.isBefore(deadline)) {
      plan.wake(new DirtyKey.OfNode(successor.getId()), deadline);
      return;
    } else {
      var problem = successor.getManagerProblem();
      replacement.setError(
          problem.isEmpty()
              ? "it was no manager after %d minutes".formatted(PROMOTION_PATIENCE.toMinutes())
              : problem);
      plan.update(withRole(successor, NodeRole.NODE_ROLE_WORKER));
    }
    replacement.setEndedAt(Times.timestamp(now));
    plan.update(cluster.toBuilder().setManagerReplacement(replacement).build());
  }

  private static Node withRole(Node node, NodeRole role) {
    var changed = node.toBuilder().clearManagerProblem();
    changed.getSpecBuilder().setRole(role);
    return changed.build();
  }
}
