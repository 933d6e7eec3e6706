package dev.skein.manager.upgrade.state;

import static dev.skein.proto.v1.UpgradeState.UPGRADE_STATE_PREPARING;
import static dev.skein.proto.v1.UpgradeState.UPGRADE_STATE_ROLLING;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_INSTALLING;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_KEEPING;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_REVERTING;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Upgrade;
import dev.skein.proto.v1.UpgradeStep;
import dev.skein.state.ClusterState;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Reads the upgrade's status from the replicated state.
public final class Upgrades {
  private Upgrades() {}

  /// Returns the running or last upgrade, or an empty upgrade if there was none.
  public static Upgrade of(ClusterState state) {
    return state.clusterOrEmpty().getUpgrade();
  }

  public static boolean isRunning(Upgrade upgrade) {
    return upgrade.getState() == UPGRADE_STATE_PREPARING
        || upgrade.getState() == UPGRADE_STATE_ROLLING;
  }

  /// Returns the id of the node whose daemon is being replaced, or "". That node must not count as
  /// down.
  public static String restarting(ClusterState state) {
    var step = isRunning(of(state)) ? unsettled(of(state)) : null;
    return step == null ? "" : step.getNodeId();
  }

  /// Whether a manager may still return to an older release. The feature level must wait meanwhile.
  public static boolean mayGoBack(ClusterState state) {
    var step = unsettled(of(state));
    var node = step == null ? null : state.node(step.getNodeId());
    return isRunning(of(state)) || (node != null && node.hasManagerStatus());
  }

  /// The step that has begun and has no known outcome; there is at most one.
  public static @Nullable UpgradeStep unsettled(Upgrade upgrade) {
    for (var step : upgrade.getStepsList()) {
      if (step.getState() == UPGRADE_STEP_STATE_INSTALLING
          || step.getState() == UPGRADE_STEP_STATE_KEEPING
          || step.getState() == UPGRADE_STEP_STATE_REVERTING) {
        return step;
      }
    }
    return null;
  }

  /// How long a node waits for the verdict on its new daemon.
  public static Duration trial(Upgrade upgrade) {
    return Times.duration(upgrade.getTimeout()).plus(Times.duration(upgrade.getMonitor()));
  }

  /// The version that a node last reported.
  public static String version(Node node) {
    return node.getDescription().getEngine().getEngineVersion();
  }
}
