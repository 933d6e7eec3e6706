package dev.skein.manager.upgrade.state;

import static dev.skein.proto.v1.NodeAvailability.NODE_AVAILABILITY_ACTIVE;
import static dev.skein.proto.v1.NodeAvailability.NODE_AVAILABILITY_DRAIN;
import static dev.skein.proto.v1.NodeAvailability.NODE_AVAILABILITY_PAUSE;

import com.google.protobuf.Timestamp;
import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Reboot;
import dev.skein.proto.v1.RebootState;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/// Reads the reboot's status from the replicated state.
public final class Reboots {
  /// A drain ignores the budgets after its deadline, so the reboot's timeout must come first.
  private static final Duration DRAIN_DEADLINE = Duration.ofDays(1);

  /// A route's errors are a problem for this long after the last one.
  private static final Duration AFTERMATH = Duration.ofMinutes(5);

  private Reboots() {}

  /// Returns the running or last reboot, or an empty reboot if there was none.
  public static Reboot of(ClusterState state) {
    return state.clusterOrEmpty().getReboot();
  }

  public static boolean isRunning(Reboot reboot) {
    return reboot.getStateValue() > 0
        && reboot.getStateValue() < RebootState.REBOOT_STATE_COMPLETED_VALUE;
  }

  /// Whether it is the node's turn in a running reboot.
  public static boolean isAtWork(ClusterState state, String nodeId) {
    return isRunning(of(state)) && of(state).getNodeId().equals(nodeId);
  }

  /// Returns the change that drains a node for its reboot.
  public static Change drain(Node node, Instant now) {
    var drained = node.toBuilder().setDrainStartedAt(Times.timestamp(now));
    drained
        .getSpecBuilder()
        .setAvailability(NODE_AVAILABILITY_DRAIN)
        .setDrainDeadline(Times.proto(DRAIN_DEADLINE));
    return ChangeSets.update(drained.build());
  }

  /// Returns the node with its settings from before the reboot's drain, except for those that a
  /// user has changed meanwhile. Other nodes are returned as they are.
  public static Node undrained(Node node, Reboot reboot) {
    if (!reboot.getDrained() || !reboot.getNodeId().equals(node.getId())) {
      return node;
    }
    var restored = node.toBuilder();
    var spec = restored.getSpecBuilder();
    if (spec.getAvailability() == NODE_AVAILABILITY_DRAIN) {
      restored.clearDrainStartedAt();
      spec.setAvailability(reboot.getPaused() ? NODE_AVAILABILITY_PAUSE : NODE_AVAILABILITY_ACTIVE);
      spec.clearMoveVolumes();
    }
    if (spec.getDrainDeadline().equals(Times.proto(DRAIN_DEADLINE))) {
      spec.clearDrainDeadline();
      if (reboot.hasDrainDeadline()) {
        spec.setDrainDeadline(reboot.getDrainDeadline());
      }
    }
    return restored.build();
  }

  /// When the time of the present step is over.
  public static Instant deadline(Reboot reboot) {
    return Times.instant(reboot.getSince()).plus(Times.duration(reboot.getTimeout()));
  }

  /// Whether the quorum needs each of the managers.
  public static boolean hasNoSpareManager(ClusterState state) {
    return state.managers().size() <= 2;
  }

  /// Returns the end of the mute of a problem that the reboot causes on purpose. It ends with the
  /// time of the present step, also without a leader.
  public static Optional<Timestamp> mutedUntil(ClusterState state, Problem problem, Instant now) {
    var reboot = of(state);
    var until =
        isRunning(reboot) ? deadline(reboot) : Times.instant(reboot.getSince()).plus(AFTERMATH);
    var isMuted =
        until.isAfter(now)
            && reboot.getState() != RebootState.REBOOT_STATE_FAILED
            && explains(state, reboot, problem);
    return isMuted ? Optional.of(Times.timestamp(until)) : Optional.empty();
  }

  private static boolean explains(ClusterState state, Reboot reboot, Problem problem) {
    var node = state.node(reboot.getNodeId());
    var away = reboot.getState() == RebootState.REBOOT_STATE_DRAINING ? null : node;
    return switch (problem.getType()) {
      case PROBLEM_TYPE_NODE_DOWN,
          PROBLEM_TYPE_MANAGER_UNREACHABLE,
          PROBLEM_TYPE_RUNTIME_DOWN,
          PROBLEM_TYPE_PROXY_DOWN ->
          away != null && NodeNames.of(away).equals(problem.getName());
      case PROBLEM_TYPE_QUORUM_LOST ->
          away != null && away.hasManagerStatus() && hasNoSpareManager(state);
      case PROBLEM_TYPE_REPLICAS_FAILING,
          PROBLEM_TYPE_ROUTE_UNANSWERED,
          PROBLEM_TYPE_PORT_REFUSES ->
          node != null && reboot.getStrandedList().contains(problem.getService());
      case PROBLEM_TYPE_ROUTE_ERRORS -> reboot.getInterruptedList().contains(problem.getService());
      default -> false;
    };
  }
}
