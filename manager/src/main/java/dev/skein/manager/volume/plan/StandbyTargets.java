package dev.skein.manager.volume.plan;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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

  /// Returns why the node could not take over the group now, or null if it could.
  public @Nullable String refusal(VolumeGroup group, Node node) {
    return NodeStates.isActive(node)
        ? targets.refusal(group, node, TYPE)
        : "the node is paused or drained";
  }

  /// Returns the node for a new standby, or null if there is none. The owner needs its standby or
  /// the leader, so a manager that the quorum can't spare comes last.
  @Nullable Node best(VolumeGroup group) {
    if (obstacle(group) != null) {
      return null;
    }
    var hasNoSpare = Reboots.hasNoSpareManager(state);
    return state.nodes().values().stream()
        .sorted(
            Comparator.comparing((Node node) -> hasNamesake(group, node))
                .thenComparing(node -> hasNoSpare && node.hasManagerStatus())
                .thenComparingInt(node -> targets.copies(group, node))
                .thenComparingInt(node -> standbysOn.getOrDefault(node.getId(), 0)))
        .filter(node -> refusalOfNew(group, node) == null)
        .findFirst()
        .orElse(null);
  }

  /// Whether the node has data that a failover would have to set aside.
  private static boolean hasNamesake(VolumeGroup group, Node node) {
    var names = node.getDescription().getVolumes().getWithDataList();
    return !Collections.disjoint(names, group.volumes());
  }

  /// Returns why no new standby of the group can begin, or null if one can.
  public @Nullable String whyNone(VolumeGroup group) {
    var obstacle = obstacle(group);
    if (obstacle != null || best(group) != null) {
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
    var lack =
        owner == null || NodeStates.isDown(owner) ? "it is down" : MoveTargets.lack(owner, TYPE);
    if (lack != null) {
      return "node %s has the volume, but %s"
          .formatted(VolumeJobs.nodeName(state, group.nodeId()), lack);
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
