package dev.skein.manager.upgrade.admission;

import static dev.skein.proto.v1.UpgradeState.UPGRADE_STATE_PREPARING;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_WAITING;

import dev.skein.common.time.Times;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.upgrade.state.Upgrades;
import dev.skein.proto.v1.Upgrade;
import dev.skein.proto.v1.UpgradeRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.util.HashSet;

/// Rules for starting and stopping an upgrade. The nodes themselves check the package afterwards.
public final class UpgradeAdmission {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final Duration MONITOR = Duration.ofSeconds(10);
  private static final int TIMEOUT_SECONDS_MIN = 10;
  private static final int SECONDS_MAX = 3_600;

  private UpgradeAdmission() {}

  /// Starts or stops an upgrade.
  ///
  /// @param id id of a new upgrade
  public record ChangeUpgrade(UpgradeRequest request, String id) implements Mutation.WithRules {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var cluster = ObjectLookup.cluster(state);
      if (request.getStop() && !Upgrades.isRunning(cluster.getUpgrade())) {
        throw Rejection.precondition("no upgrade is running");
      }
      var next =
          request.getStop()
              ? cluster.getUpgrade().toBuilder().setStopping(true)
              : start(state, request).setId(id);
      return AdmissionResult.of(
          cluster.getId(), ChangeSets.update(cluster.toBuilder().setUpgrade(next).build()));
    }
  }

  private static Upgrade.Builder start(ClusterState state, UpgradeRequest request)
      throws Rejection {
    if (request.getDigest().isEmpty() && !request.getRollback()) {
      throw Rejection.invalid("give one of Digest, Rollback and Stop");
    }
    requireIdle(state);
    var version = Upgrades.of(state).getVersion();
    var upgrade =
        Upgrade.newBuilder()
            .setState(UPGRADE_STATE_PREPARING)
            .setMessage("The nodes are preparing.")
            .setDigest(request.getDigest())
            .setVersion(version)
            .setTimeout(request.hasTimeout() ? request.getTimeout() : Times.proto(TIMEOUT))
            .setMonitor(request.hasMonitor() ? request.getMonitor() : Times.proto(MONITOR));
    requireWithin("timeout", upgrade.getTimeout().getSeconds(), TIMEOUT_SECONDS_MIN);
    requireWithin("monitor", upgrade.getMonitor().getSeconds(), 1);
    var named = new HashSet<String>();
    for (var ref : request.getNodesList()) {
      named.add(ObjectLookup.node(state, ref).getId());
    }
    for (var node : state.nodes().values()) {
      if ((named.isEmpty() || named.contains(node.getId()))
          && (!request.getRollback() || Upgrades.version(node).equals(version))) {
        upgrade.addStepsBuilder().setNodeId(node.getId()).setState(UPGRADE_STEP_STATE_WAITING);
      }
    }
    if (upgrade.getStepsCount() == 0) {
      throw Rejection.precondition(
          "nothing to roll back: %s; --package installs older versions, too",
          version.isEmpty() ? "there was no upgrade" : "none of the nodes runs " + version);
    }
    return upgrade;
  }

  /// Refuses a time that is shorter than `min` seconds, or longer than an hour.
  static void requireWithin(String name, long seconds, int min) throws Rejection {
    if (seconds < min || seconds > SECONDS_MAX) {
      throw Rejection.invalid("invalid %s of %ds: give %ds to 1h", name, seconds, min);
    }
  }

  /// Refuses a request while an upgrade or a reboot is running.
  public static void requireIdle(ClusterState state) throws Rejection {
    if (Reboots.isRunning(Reboots.of(state))) {
      throw Rejection.precondition(
          "a reboot is running already: follow it with 'skein node reboot', or end it with --stop");
    }
    if (Upgrades.isRunning(Upgrades.of(state))) {
      throw Rejection.precondition(
          "an upgrade is running already: follow it with 'skein swarm upgrade', or end it with"
              + " --stop");
    }
  }
}
