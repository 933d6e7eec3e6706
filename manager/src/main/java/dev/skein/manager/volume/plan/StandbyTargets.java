package dev.skein.manager.volume.plan;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.node.NodeStates;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.StandbyConfig;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobCode;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Decides which nodes may hold the standby of a group: those that could run its replicas now. A
/// standby reserves nothing there. Made for one state; owned by one thread.
public final class StandbyTargets {
  static final VolumeJobType TYPE = VolumeJobType.VOLUME_JOB_TYPE_STANDBY;

  private final ClusterState state;
  private final MoveTargets targets;
  private final Map<String, Integer> standbysOn = new HashMap<>();
  private int room;

  public StandbyTargets(ClusterState state) {
    this.state = state;
    this.targets = new MoveTargets(state);
    this.room = VolumeBackupPlanner.room(state);
    VolumeStandbys.all(state)
        .forEach(it -> standbysOn.merge(it.getTargetNodeId(), 1, Integer::sum));
  }

  /// Counts a new standby on the node.
  void count(String nodeId) {
    standbysOn.merge(nodeId, 1, Integer::sum);
    room--;
  }

  /// Returns a new standby of the group.
  static VolumeJob.Builder standby(
      ClusterState state,
      String id,
      VolumeGroup group,
      String nodeId,
      StandbyConfig settings,
      Instant now) {
    var standby =
        VolumeJob.newBuilder()
            .setId(id)
            .setType(TYPE)
            .setSourceNodeId(group.nodeId())
            .setTargetNodeId(nodeId)
            .addAllVolumes(group.volumes())
            .addAllClaims(group.claims())
            .setDisk(group.disk(state))
            .setStandby(settings);
    return VolumeJobs.entering(standby.build(), VolumeJobPhase.VOLUME_JOB_PHASE_COPYING, now);
  }

  /// Returns why the node should hold no standby of the group, or null if it may.
  @Nullable String refusal(VolumeGroup group, Node node) {
    return NodeStates.isActive(node)
        ? refusalOfFailover(group, node)
        : "the node is paused or drained";
  }

  /// Returns why the node could not take over the group now, or null if it could.
  public @Nullable String refusalOfFailover(VolumeGroup group, Node node) {
    return NodeConditions.failsStarts(node)
        ? NodeConditions.text(NodeConditions.acute(node))
        : targets.refusal(group, NodeStates.asActive(node), TYPE);
  }

  /// Whether the standby's rounds fail or will soon fail for lack of room.
  static boolean isCramped(VolumeJob standby, Node node) {
    return standby.getMessageCode() == VolumeJobCode.VOLUME_JOB_CODE_NO_ROOM
        || (room(node) == 0 && standby.getDisk().isEmpty());
  }

  /// A node that doesn't report its free space counts as having little.
  static long room(Node node) {
    var description = node.getDescription();
    return description.hasVolumeRoom() ? description.getVolumeRoom() : 1;
  }

  /// Returns the node for a new standby, or null if there is none. The owner needs its standby or
  /// the leader, so a manager that the quorum can't spare comes last.
  ///
  /// @param roomBeyond the node must have more room than this
  @Nullable Node best(VolumeGroup group, long roomBeyond) {
    if (obstacle(group) != null) {
      return null;
    }
    var hasNoSpare = Reboots.hasNoSpareManager(state);
    var holders = formerHolders(group);
    return state.nodes().values().stream()
        .filter(node -> room(node) > roomBeyond)
        .sorted(
            Comparator.comparing((Node node) -> room(node) == 0)
                .thenComparing(node -> node.getSpec().getEphemeral())
                .thenComparing(node -> hasNamesake(group, node))
                .thenComparing(node -> hasNoSpare && node.hasManagerStatus())
                .thenComparingInt(node -> targets.copies(group, node))
                .thenComparing(node -> !holders.contains(node.getId()))
                .thenComparingInt(node -> standbysOn.getOrDefault(node.getId(), 0))
                .thenComparingLong(node -> -room(node)))
        .filter(node -> refusalOfNew(group, node) == null)
        .findFirst()
        .orElse(null);
  }

  /// Returns the nodes that recent jobs have left old copies of the group's volumes on. Only the
  /// difference has to travel to them.
  private Set<String> formerHolders(VolumeGroup group) {
    return state.objects(Kinds.VOLUME_JOB).values().stream()
        .filter(job -> job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_DONE)
        .filter(job -> !Collections.disjoint(job.getVolumesList(), group.volumes()))
        .filter(job -> StandbySettings.isStandby(job) ? job.hasRound() : job.hasStoppedAt())
        .map(job -> StandbySettings.isStandby(job) ? job.getTargetNodeId() : job.getSourceNodeId())
        .collect(Collectors.toSet());
  }

  /// Whether the node has data that a failover would have to set aside.
  private static boolean hasNamesake(VolumeGroup group, Node node) {
    var names = node.getDescription().getVolumes().getWithDataList();
    return !Collections.disjoint(names, group.volumes());
  }

  /// Returns why no new standby of the group can begin, or null if one can.
  public @Nullable String whyNone(VolumeGroup group) {
    var obstacle = obstacle(group);
    if (obstacle != null || best(group, -1) != null) {
      return obstacle;
    }
    var refusals =
        state.nodes().values().stream()
            .filter(node -> !node.getId().equals(group.nodeId()))
            .limit(DrainMovePlanner.REFUSALS_MAX)
            .map(node -> NodeNames.of(node) + ": " + refusalOfNew(group, node))
            .collect(Collectors.joining("; "));
    return refusals.isEmpty()
        ? "the cluster has no other node"
        : "no node can hold it (%s)".formatted(refusals);
  }

  private @Nullable String obstacle(VolumeGroup group) {
    var owner = state.node(group.nodeId());
    if (owner == null || NodeStates.isDown(owner)) {
      return "node %s has the volume, but it is down"
          .formatted(VolumeJobs.nodeName(state, group.nodeId()));
    }
    return room > 0
        ? group.obstacle(VolumeGroup.Need.MOVE)
        : "the cluster has its limit of jobs on volumes";
  }

  private @Nullable String refusalOfNew(VolumeGroup group, Node node) {
    if (VolumeStandbys.of(state, group.nodeId(), group.volumes()).stream()
        .anyMatch(standby -> standby.getTargetNodeId().equals(node.getId()))) {
      return "it has the former standby";
    }
    var refusal = refusal(group, node);
    return refusal != null
        ? refusal
        : VolumeJobRules.unretired(state, List.of(node.getId()), group.volumes());
  }
}
