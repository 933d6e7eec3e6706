package dev.skein.manager.volume.state;

import dev.skein.common.time.Times;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.StandbyConfig;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.UniqueClaims;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.function.BinaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Queries about the standbys of volumes. [VolumeJobs#unfinished] does not list them. The queries
/// that need the scheduler's rules are in `StandbyTargets` and `FailoverRules`. Pure.
public final class VolumeStandbys {
  private VolumeStandbys() {}

  /// A group that should have a standby.
  ///
  /// @param settings with their defaults
  public record Wanted(VolumeGroup group, StandbyConfig settings) {}

  /// Returns the groups of a member or a removed node that should have a standby. A group whose
  /// replicas were scaled away keeps a standby, but gets no first one.
  public static List<Wanted> wantedOn(ClusterState state, Node node) {
    if (node.getVolumeClaimsList().stream().allMatch(claim -> setting(state, claim) == null)) {
      return List.of();
    }
    var wanted = new ArrayList<Wanted>();
    for (var group : VolumeGroup.allOn(state, node.getId())) {
      var settings = settings(state, group);
      if (settings != null
          && (!of(state, node.getId(), group.volumes()).isEmpty()
              || (isClaimed(state, group) && !VolumeBackupStates.users(state, group).isEmpty()))) {
        wanted.add(new Wanted(group, settings));
      }
    }
    return wanted;
  }

  /// Whether a replica has started with each of the group's volumes, so that they all exist.
  public static boolean isClaimed(ClusterState state, VolumeGroup group) {
    var node = VolumeClaimHolders.find(state, group.nodeId());
    var stored = node == null ? List.<VolumeClaim>of() : node.getVolumeClaimsList();
    return group.volumes().stream()
        .allMatch(volume ->
            VolumeBackupStates.claimsOf(state, group, volume).stream()
                .anyMatch(claim -> stored.stream().anyMatch(it -> overlap(it, claim))));
  }

  private static boolean overlap(VolumeClaim first, VolumeClaim second) {
    return first.getService().equals(second.getService())
        && first.getVolume().equals(second.getVolume())
        && !Collections.disjoint(first.getSlotsList(), second.getSlotsList());
  }

  /// Returns the strictest settings of the group's services, or null if none wants a standby.
  public static @Nullable StandbyConfig settings(ClusterState state, VolumeGroup group) {
    return group.claims().stream()
        .map(claim -> setting(state, claim))
        .filter(Objects::nonNull)
        .reduce(VolumeStandbys::strictest)
        .orElse(null);
  }

  private static @Nullable StandbyConfig setting(ClusterState state, VolumeClaim claim) {
    var service = state.serviceByName(claim.getService());
    return service != null
            && service.getSpec().hasStandby()
            && !service.getPendingDelete()
            && VolumeLocator.mounts(service, claim.getVolume())
        ? StandbySettings.withDefaults(service.getSpec().getStandby())
        : null;
  }

  /// The delay of a failover counts only from a service that asks for one.
  private static StandbyConfig strictest(StandbyConfig first, StandbyConfig second) {
    var shorter = BinaryOperator.minBy(Comparator.comparing(Times::duration));
    var merged = (second.getFailover() ? second : first).toBuilder();
    if (first.getFailover() == second.getFailover()) {
      merged.setFailoverAfter(shorter.apply(first.getFailoverAfter(), second.getFailoverAfter()));
    }
    return merged
        .setEvery(shorter.apply(first.getEvery(), second.getEvery()))
        .setMaxAge(shorter.apply(first.getMaxAge(), second.getMaxAge()))
        .setFreezeLimit(shorter.apply(first.getFreezeLimit(), second.getFreezeLimit()))
        .build();
  }

  /// Returns the unfinished standbys, oldest first.
  public static List<VolumeJob> all(ClusterState state) {
    return withPrefix(state, UniqueClaims.STANDBYS);
  }

  /// Returns the unfinished standbys of a node's volume, oldest first. There are two while a new
  /// standby replaces another.
  public static List<VolumeJob> of(ClusterState state, String nodeId, String volume) {
    return of(state, nodeId, List.of(volume));
  }

  /// Returns the unfinished standbys that have any of these volumes of a node, oldest first.
  public static List<VolumeJob> of(ClusterState state, String nodeId, List<String> volumes) {
    return volumes.stream()
        .flatMap(volume -> withPrefix(state, UniqueClaims.standbys(nodeId, volume)).stream())
        .distinct()
        .sorted(VolumeJobs.BY_AGE)
        .toList();
  }

  /// Returns the services whose replicas a failover would start on the standby's node.
  public static Stream<Service> services(ClusterState state, VolumeJob standby) {
    return standby.getClaimsList().stream()
        .map(VolumeClaim::getService)
        .distinct()
        .flatMap(name -> Stream.ofNullable(state.serviceByName(name)));
  }

  /// Returns the services whose standbys a node holds. The node may get their images.
  public static Stream<Service> servicesOn(ClusterState state, String nodeId) {
    return all(state).stream()
        .filter(standby -> standby.getTargetNodeId().equals(nodeId) && state.node(nodeId) != null)
        .flatMap(standby -> services(state, standby));
  }

  /// Returns the standby that a failover of a node's volume would take, or null if it has none.
  /// That is a complete one if possible, then one on a node that is up, and then the newest copy.
  public static @Nullable VolumeJob best(ClusterState state, String nodeId, String volume) {
    return of(state, nodeId, volume).stream()
        .max(
            Comparator.comparing(VolumeJob::hasRound)
                .thenComparing(job -> !VolumeJobs.isLost(state, job.getTargetNodeId()))
                .thenComparing(job -> job.getRound().getInstant(), Times::compare))
        .orElse(null);
  }

  /// Returns the complete standby to whose node any drain moves these volumes, or null. Only
  /// replicas with automatic failover leave their node without being asked to.
  public static @Nullable VolumeJob refuge(
      ClusterState state, String nodeId, List<String> volumes) {
    return of(state, nodeId, volumes).stream()
        .filter(standby -> standby.hasRound() && standby.getStandby().getFailover())
        .filter(standby -> {
          var node = state.node(standby.getTargetNodeId());
          return node != null
              && !NodeStates.isDown(node)
              && NodeStates.isActive(node)
              && !NodeConditions.failsStarts(node);
        })
        .findFirst()
        .orElse(null);
  }

  /// Returns the standby as ended. While the owner is lost, its copy may be the only one, and does
  /// not expire.
  public static VolumeJob ended(ClusterState state, VolumeJob standby, String reason, Instant now) {
    var ended = VolumeJobs.entering(standby, VolumeJobPhase.VOLUME_JOB_PHASE_DONE, now);
    if (!VolumeJobs.isLost(state, standby.getSourceNodeId())
        && takeovers(state, standby).findAny().isEmpty()) {
      ended.setKeepOld(Times.proto(VolumeJobs.KEEP_OLD));
    }
    return ended.setMessage(reason).clearMessageCode().build();
  }

  /// Returns the jobs that take the standby's volumes from their owner without its help.
  public static Stream<VolumeJob> takeovers(ClusterState state, VolumeJob standby) {
    return VolumeJobs.takingFrom(state, standby.getSourceNodeId())
        .filter(job -> !Collections.disjoint(job.getVolumesList(), standby.getVolumesList()));
  }

  /// Whether a task that counts as running is frozen for want of its lease.
  public static boolean isFenced(ClusterState state, Task task) {
    if (!TaskStates.isRunning(task)) {
      return false;
    }
    var service = state.service(task.getServiceId());
    var hasMounts =
        service != null
            && service.getSpec().getTaskTemplate().getContainerSpec().getMountsCount() > 0;
    return hasMounts
        && (task.getVolumesMoved()
            || withPrefix(state, UniqueClaims.STANDBYS + task.getNodeId()).stream()
                .anyMatch(it -> it.getFenced() && VolumeJobs.concerns(state, it, task)));
  }

  private static List<VolumeJob> withPrefix(ClusterState state, String prefix) {
    return state.claims().valuesWithPrefix(prefix).stream()
        .distinct()
        .map(id -> Objects.requireNonNull(state.objects(Kinds.VOLUME_JOB).get(id)))
        .sorted(VolumeJobs.BY_AGE)
        .toList();
  }
}
