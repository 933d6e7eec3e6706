package dev.skein.manager.admission;

import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.manager.access.admission.ApiPortRules;
import dev.skein.manager.access.admission.SignOnRules;
import dev.skein.manager.floating.admission.FloatingRules;
import dev.skein.manager.member.ca.JoinToken;
import dev.skein.manager.member.ca.RootAuthority;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.DurationRules;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.route.admission.ClusterRoutingRules;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.admission.ExtensionFields;
import dev.skein.manager.tunnel.admission.TunnelRules;
import dev.skein.model.container.ContainerSettingRules;
import dev.skein.model.log.LogSettingRules;
import dev.skein.model.network.TaskFirewallMode;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.PlacementStrategy;
import dev.skein.proto.v1.UpdateClusterRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.seal.UnlockKey;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;

/// Validates changes to the cluster's spec, join tokens, unlock key and root.
record ClusterAdmission(SecureRandom random) {
  /// With shorter periods, managers of a full cluster would mostly handle heartbeats.
  private static final Duration HEARTBEAT_MIN = Duration.ofMillis(100);

  /// A shorter time would replace a manager for a hiccup.
  private static final Duration REPLACE_AFTER_MIN = Duration.ofSeconds(10);

  AdmissionResult update(ClusterState state, UpdateClusterRequest request, Instant now)
      throws Rejection {
    var cluster = ObjectLookup.cluster(state);
    Mutation.requireVersion(
        request.hasVersion(),
        request.getVersion(),
        cluster.getVersion().getIndex(),
        cluster.getVersion());
    var updated = cluster.toBuilder();
    if (request.hasSpec()) {
      var spec =
          request.getKeepBeyondDocker()
              ? ExtensionFields.kept(cluster.getSpec(), request.getSpec())
              : request.getSpec();
      if (!spec.hasTunnel() && cluster.getSpec().hasTunnel()) {
        // No client switches encryption off by dropping a field that it does not know.
        spec = spec.toBuilder().setTunnel(cluster.getSpec().getTunnel()).build();
      }
      spec = TaskFirewallMode.storedSpec(cluster, spec);
      if (spec.getImageRetention() == 0) {
        // "Off" is stored as an absent field.
        spec = spec.toBuilder().clearImageRetention().build();
      }
      check(spec);
      TunnelRules.checkChange(state, spec.getTunnel());
      ClusterRoutingRules.checkChange(state, spec.getRouting());
      ApiPortRules.checkChange(state, spec);
      FloatingRules.checkChange(state, spec.getFloating());
      var _ = SignOnRules.clientSecret(state, spec.getOidc());
      updated.setSpec(spec);
      schedule(state, cluster.getSpec(), updated);
      if (request.getSpec().getName().isEmpty()) {
        updated.getSpecBuilder().setName(cluster.getSpec().getName());
      }
    }
    var digest = cluster.getRootCa().getDigest();
    if (request.getRotateWorkerToken()) {
      updated.getJoinTokensBuilder().setWorker(JoinToken.create(digest, random).toString());
    }
    if (request.getRotateManagerToken()) {
      updated.getJoinTokensBuilder().setManager(JoinToken.create(digest, random).toString());
    }
    if (request.getEndCopy() && cluster.hasRestoration()) {
      updated.getRestorationBuilder().clearCopy();
    }
    lock(updated, request.getRotateUnlockKey());
    rotateRoot(state, updated, now);
    return AdmissionResult.of(cluster.getId(), ChangeSets.update(updated.build()));
  }

  /// New settings make a backup due at once, so that a mistake shows while its author still looks.
  private static void schedule(ClusterState state, ClusterSpec before, Cluster.Builder cluster)
      throws Rejection {
    var spec = cluster.getSpec();
    if (!spec.hasBackup()) {
      cluster.clearBackupStatus();
    } else if (!before.hasBackup() || !spec.getBackup().equals(before.getBackup())) {
      ClusterBackupRules.check(state, spec.getBackup());
      if (cluster.hasBackupStatus()) {
        cluster.getBackupStatusBuilder().clearNextAt();
      }
    }
  }

  private void lock(Cluster.Builder cluster, boolean rotate) throws Rejection {
    if (!cluster.getSpec().getEncryptionConfig().getAutoLockManagers()) {
      if (rotate) {
        throw precondition("cannot rotate because autolock is not turned on");
      }
      cluster.clearUnlockKey();
    } else if (rotate || cluster.getUnlockKey().isEmpty()) {
      cluster.setUnlockKey(UnlockKey.generate(random).text());
    }
  }

  /// Begins a rotation if the spec counts one more. The count never falls: clients may omit it.
  private void rotateRoot(ClusterState state, Cluster.Builder cluster, Instant now)
      throws Rejection {
    var before = ObjectLookup.cluster(state).getSpec().getCaConfig().getForceRotate();
    var asked = cluster.getSpec().getCaConfig().getForceRotate();
    if (asked < before) {
      cluster.getSpecBuilder().getCaConfigBuilder().setForceRotate(before);
    }
    if (asked <= before) {
      return;
    }
    if (cluster.hasRootRotation()) {
      throw precondition(
          "the root is being rotated already: \"skein swarm ca --wait\" shows the nodes that it"
              + " waits for");
    }
    cluster.setRootRotation(RootAuthority.of(cluster.getRootCa(), random).rotation(now));
  }

  static void check(ClusterSpec spec) throws Rejection {
    SpecLimits.checkSize("cluster", spec);
    SpecLimits.checkLabels("cluster", spec.getLabelsMap());
    ClusterRoutingRules.check(spec.getRouting());
    ApiPortRules.check(spec);
    if (spec.hasOidc()) {
      SignOnRules.check(spec.getOidc());
    }
    FloatingRules.check(spec.getFloating());
    var dispatcher = spec.getDispatcher();
    DurationRules.checkAtLeast(
        "heartbeat period",
        dispatcher.hasHeartbeatPeriod(),
        dispatcher.getHeartbeatPeriod(),
        HEARTBEAT_MIN);
    DurationRules.check("restart timeout", dispatcher.getRestartTimeout());
    DurationRules.checkAtLeast(
        "autopilot-replace-after",
        spec.getOrchestration().hasAutopilotReplaceAfter(),
        spec.getOrchestration().getAutopilotReplaceAfter(),
        REPLACE_AFTER_MIN);
    if (spec.getOrchestration().getPlacementStrategy() == PlacementStrategy.UNRECOGNIZED) {
      throw invalid(
          "unknown placement strategy %d: use spread or binpack",
          spec.getOrchestration().getPlacementStrategyValue());
    }
    var logDriver = spec.getTaskDefaults().getLogDriver();
    Rejection.validate(
        "TaskDefaults",
        () -> ContainerSettingRules.check(ContainerSpec.getDefaultInstance(), logDriver));
    DurationRules.check("time to keep logs", spec.getLogs().getKeepFor());
    Rejection.validate("Logs", () -> LogSettingRules.check(spec.getLogs()));
    var ca = spec.getCaConfig();
    DurationRules.checkAtLeast(
        "certificate expiry",
        ca.hasNodeCertExpiry(),
        ca.getNodeCertExpiry(),
        Defaults.NODE_CERTIFICATE_EXPIRY_MIN);
  }
}
