package dev.skein.manager.upgrade.state;

import dev.skein.manager.node.NodeNames;
import dev.skein.model.Times;
import dev.skein.proto.v1.AlertMute;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.Reboot;
import dev.skein.proto.v1.RebootState;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/// Reads the reboot's status from the replicated state.
public final class Reboots {
  /// A drain ignores the budgets after its deadline, so the reboot's timeout must come first.
  public static final Duration DRAIN_DEADLINE = Duration.ofDays(1);

  /// A route's errors are a problem for this long after the last one.
  private static final Duration AFTERMATH = Duration.ofMinutes(5);

  private Reboots() {}

  /// Returns the running or last reboot, or an empty reboot if there was none.
  public static Reboot of(ClusterState state) {
    var cluster = state.cluster();
    return cluster == null ? Reboot.getDefaultInstance() : cluster.getReboot();
  }

  public static boolean isRunning(Reboot reboot) {
    return reboot.getStateValue() > 0
        && reboot.getStateValue() < RebootState.REBOOT_STATE_COMPLETED_VALUE;
  }

  /// Returns the change that drains a node for its reboot.
  public static Change drain(Node node, Instant now) {
    var drained = node.toBuilder().setDrainStartedAt(Times.timestamp(now));
    drained
        .getSpecBuilder()
        .setAvailability(NodeAvailability.NODE_AVAILABILITY_DRAIN)
        .setDrainDeadline(Times.proto(DRAIN_DEADLINE));
    return ChangeSets.update(drained.build());
  }

  /// Whether the quorum needs each of the managers.
  public static boolean hasNoSpareManager(ClusterState state) {
    return state.nodes().values().stream().filter(Node::hasManagerStatus).count() <= 2;
  }

  /// Returns mutes for the problems that the reboot causes on purpose. They end with the time of
  /// the present step, also without a leader.
  public static List<AlertMute> mutes(ClusterState state, Instant now) {
    var reboot = of(state);
    var length = isRunning(reboot) ? Times.duration(reboot.getTimeout()) : AFTERMATH;
    var until = Times.instant(reboot.getSince()).plus(length);
    if (!until.isAfter(now) || reboot.getState() == RebootState.REBOOT_STATE_FAILED) {
      return List.of();
    }
    var subjects = new ArrayList<>(reboot.getInterruptedList());
    var node = state.node(reboot.getNodeId());
    if (node != null) {
      subjects.add(NodeNames.of(node));
      if (node.hasManagerStatus() && hasNoSpareManager(state)) {
        subjects.add("quorum-lost");
      }
    }
    var mute = AlertMute.newBuilder().setUntil(Times.timestamp(until));
    return subjects.stream().map(subject -> mute.setSubject(subject).build()).toList();
  }
}
