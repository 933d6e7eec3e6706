package dev.skein.manager.node.state;

import dev.skein.common.time.Times;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.upgrade.state.Upgrades;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.node.NodeLabels;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodePart;
import dev.skein.proto.v1.NodeRole;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/// The autopilot's settings, and the workers that it may promote. Pure.
public final class Autopilot {
  private static final Duration REPLACE_AFTER = Duration.ofMinutes(10);

  private Autopilot() {}

  public static boolean isOn(ClusterState state) {
    return state.clusterOrEmpty().getSpec().getOrchestration().getAutopilot();
  }

  /// Whether the autopilot may act now. It rests while nodes are upgraded or rebooted.
  public static boolean isAtWork(ClusterState state) {
    return isOn(state)
        && !Upgrades.isRunning(Upgrades.of(state))
        && !Reboots.isRunning(Reboots.of(state));
  }

  /// Whether a promoted worker is on its way to replacing a dead manager.
  public static boolean isReplacing(ClusterState state) {
    var cluster = state.clusterOrEmpty();
    return cluster.hasManagerReplacement() && !cluster.getManagerReplacement().hasEndedAt();
  }

  /// How long a manager is down before it is replaced.
  public static Duration replaceAfter(ClusterState state) {
    var settings = state.clusterOrEmpty().getSpec().getOrchestration();
    return settings.hasAutopilotReplaceAfter()
        ? Times.duration(settings.getAutopilotReplaceAfter())
        : REPLACE_AFTER;
  }

  /// The workers that could become managers now.
  public static List<Node> candidates(ClusterState state) {
    return state.nodes().values().stream()
        .filter(node -> node.getSpec().getRole() == NodeRole.NODE_ROLE_WORKER)
        .filter(NodeLabels::isPromotable)
        .filter(node -> !node.hasManagerStatus() && !node.getSpec().getEphemeral())
        .filter(node -> NodeStates.isReady(node) && !NodeConditions.isSick(node))
        .filter(node -> FeatureLevels.level(node) >= FeatureLevels.level(state.cluster()))
        .toList();
  }

  /// Since when a node has been down, or has had a disk on which a manager can't work.
  public static Optional<Instant> failedSince(Node node) {
    if (NodeStates.isDown(node)) {
      return Optional.of(Times.instant(node.getStatus().getSince()));
    }
    return NodeConditions.acute(node).stream()
        .filter(condition -> condition.getType() == NodePart.NODE_PART_DISK)
        .map(condition -> Times.instant(condition.getSince()))
        .findFirst();
  }

  /// What a user must do so that the autopilot replaces dead managers; empty if nothing.
  public static String advice(ClusterState state) {
    if (isReplacing(state) || (isOn(state) && !candidates(state).isEmpty())) {
      return "";
    }
    return (isOn(state)
            ? " The autopilot needs a healthy worker with a label: \"skein node update --label-add"
                + " %s=true NODE\"."
            : " After \"skein swarm update --autopilot\", a worker with the label %s replaces a"
                + " dead manager.")
        .formatted(NodeLabels.PROMOTABLE);
  }
}
