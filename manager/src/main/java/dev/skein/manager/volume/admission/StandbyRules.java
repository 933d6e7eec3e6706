package dev.skein.manager.volume.admission;

import dev.skein.common.time.GoDuration;
import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.network.Networks;
import dev.skein.model.service.Mode;
import dev.skein.model.volume.Mounts;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Validates a service's setting for standbys.
public final class StandbyRules {
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final Duration DAY = Duration.ofDays(1);

  private StandbyRules() {}

  /// Checks the rules that need no cluster state.
  public static void check(ServiceSpec spec) throws Rejection {
    var obstacle = obstacle(spec);
    if (obstacle != null) {
      throw Rejection.invalid(
          "service %s can't have a standby, because %s: leave the setting out, or remove it with"
              + " \"skein service update --standby=false\"",
          spec.getName(), obstacle);
    }
    var given = spec.getStandby();
    if (given.hasEvery()) {
      checkRange("interval", given.getEvery(), SECOND, DAY);
    }
    var settings = StandbySettings.withDefaults(given);
    checkRange("delay of the failover", settings.getFailoverAfter(), Duration.ZERO, DAY);
    checkRange(
        "freeze limit", settings.getFreezeLimit(), Duration.ofMillis(1), Duration.ofMinutes(10));
    // A standby is one interval old just before each round.
    checkRange(
        "maximum age",
        settings.getMaxAge(),
        Times.duration(settings.getEvery()),
        Duration.ofDays(365));
  }

  private static void checkRange(
      String what, com.google.protobuf.Duration given, Duration min, Duration max)
      throws Rejection {
    var isAbsurd = given.getSeconds() < 0 || given.getSeconds() > max.toSeconds();
    if (isAbsurd
        || Times.duration(given).compareTo(min) < 0
        || Times.duration(given).compareTo(max) > 0) {
      throw Rejection.invalid(
          "the standby's %s must be from %s to %s",
          what, GoDuration.format(min.toNanos()), GoDuration.format(max.toNanos()));
    }
  }

  /// Says why the service can't have a standby, or returns null if it can.
  public static @Nullable String obstacle(ServiceSpec spec) {
    var mode = Mode.of(spec);
    var mounts = spec.getTaskTemplate().getContainerSpec().getMountsList();
    var volumes = VolumeLocator.volumesOf(spec.getTaskTemplate());
    if (mode.isJob()) {
      return "it is a job";
    } else if (mode.isPerNode()) {
      return "it is global, so each of its tasks belongs to its node";
    } else if (spec.getVolumeRoaming()) {
      return "a roaming replica starts on another node without its data";
    } else if (Networks.joins(spec.getTaskTemplate(), Networks.HOST)) {
      return "it uses the network host, where a former owner's traffic can't be stopped";
    } else if (volumes.isEmpty()) {
      return "it mounts no named volume of its node, and keeps no disk";
    }
    for (var mount : mounts) {
      var source = mount.getSource();
      if (!volumes.contains(source)) {
        continue;
      }
      if (mount.getVolumeOptions().getDriverConfig().getOptionsCount() > 0) {
        return "its volume %s has driver options, so its files are not Skein's to copy"
            .formatted(source);
      }
      if (mounts.stream()
          .filter(other -> volumes.contains(other.getSource()))
          .anyMatch(other -> !disk(other).equals(disk(mount)))) {
        return "its volumes are on different disks";
      }
      if (source.contains("{{") && source.contains(".Node")) {
        return "its volume %s would have another name on another node".formatted(source);
      }
    }
    return null;
  }

  private static String disk(MountSpec mount) {
    return Mounts.disk(mount.getVolumeOptions().getLabelsMap());
  }

  /// Names the volumes of lost nodes that can't fail over once this node is removed.
  static List<String> ofRemoval(ClusterState state, String nodeId) {
    return VolumeStandbys.all(state).stream()
        .filter(standby -> standby.getTargetNodeId().equals(nodeId) && standby.hasRound())
        .filter(standby -> VolumeJobs.isLost(state, standby.getSourceNodeId()))
        .map(standby ->
            "this ends %s, whose owner is lost; the copy stays on the node's disk"
                .formatted(VolumeJobs.describe(state, standby)))
        .toList();
  }

  /// Names what would keep a failover from happening, or its copy from being usable.
  public static List<String> warnings(ClusterState state, ServiceSpec spec) {
    var warnings = new ArrayList<String>();
    if (!spec.hasStandby()) {
      return warnings;
    }
    if (state.nodes().size() < 2) {
      warnings.add("%s gets no standby until another node joins".formatted(spec.getName()));
    } else if (Reboots.hasNoSpareManager(state)) {
      warnings.add(
          ("the cluster has fewer than three managers, so %s can't fail over while one of them is"
                  + " down, and its tasks are frozen if that manager holds their standby")
              .formatted(spec.getName()));
    }
    var cluster = state.cluster();
    if (cluster != null && cluster.getSpec().getEncryptionConfig().getAutoLockManagers()) {
      warnings.add(
          ("a locked manager renews no lease, so keep %s and its standby on workers with"
                  + " --constraint node.role==worker (--constraint-add in \"service update\")")
              .formatted(spec.getName()));
    }
    return warnings;
  }
}
