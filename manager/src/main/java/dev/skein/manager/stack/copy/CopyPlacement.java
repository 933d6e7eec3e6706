package dev.skein.manager.stack.copy;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.copy.TargetGroups.Group;
import dev.skein.manager.stack.copy.VolumeMatcher.Match;
import dev.skein.manager.volume.plan.MoveTargets;
import dev.skein.manager.volume.session.VolumeQueries.Inventories;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.StoredVolume;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Chooses the node for each group of a copy's volumes: the node with the group's present data, or
/// else one on which its replicas can run and that has the disk space.
final class CopyPlacement {
  private static final int REASONS_SHOWN = 5;

  private final ClusterState deployed;
  private final Inventories inventories;
  private final MoveTargets targets;

  /// The bytes that the copy will write, by node id.
  private final Map<String, Long> planned = new HashMap<>();

  /// The volumes that the copy will put on each node, by node id.
  private final Map<String, Set<String>> placed = new HashMap<>();

  /// @param deployed the state as it will be after the deployment
  CopyPlacement(ClusterState deployed, Inventories inventories) {
    this.deployed = deployed;
    this.inventories = inventories;
    this.targets = new MoveTargets(deployed);
  }

  /// Returns a live volume's size, or 0 if it is unknown.
  long bytes(SourceVolume volume) {
    var stored = find(volume.nodeId(), volume.name());
    return stored == null ? 0 : Math.max(0, stored.getBytes());
  }

  /// Returns a node's volume, or null if the node has none of that name.
  @Nullable StoredVolume find(String nodeId, String name) {
    return inventory(nodeId).getVolumesList().stream()
        .filter(each -> each.getName().equals(name))
        .findFirst()
        .orElse(null);
  }

  private VolumeInventory inventory(String nodeId) {
    return inventories.byNode().getOrDefault(nodeId, VolumeInventory.getDefaultInstance());
  }

  /// Returns the id of the node for the matched volumes of one group.
  String place(Group group, List<Match> matches) throws Rejection {
    var bytes = matches.stream().mapToLong(each -> bytes(each.source())).sum();
    var sourceNode = matches.getFirst().source().nodeId();
    var type =
        sourceNode.isEmpty()
            ? VolumeJobType.VOLUME_JOB_TYPE_RESTORE
            : VolumeJobType.VOLUME_JOB_TYPE_CHECKPOINT;
    var replicas = asVolumeGroup(group);
    var nodeId = group.home().isEmpty() ? holder(group) : group.home();
    if (nodeId == null) {
      nodeId = choose(replicas, type, sourceNode, bytes);
      targets.reserve(replicas, nodeId);
    } else {
      var node = deployed.node(nodeId);
      var refusal = node == null ? "it was removed" : unfit(node, replicas, bytes);
      refusal = refusal == null && node != null ? exclusion(group, node) : refusal;
      if (refusal != null) {
        throw Rejection.precondition(
            "node %s has the present volume %s, and can't take the copy: %s. Move the volume with"
                + " \"skein volume move\", or remove the stack with its volumes",
            VolumeJobs.nodeName(deployed, nodeId), String.join(", ", group.volumes()), refusal);
      }
    }
    planned.merge(nodeId, bytes, Long::sum);
    placed.computeIfAbsent(nodeId, _ -> new HashSet<>()).addAll(group.volumes());
    return nodeId;
  }

  /// A volume may exist although no replica has used it yet.
  private @Nullable String holder(Group group) {
    return inventories.byNode().keySet().stream()
        .filter(id -> group.volumes().stream().anyMatch(name -> find(id, name) != null))
        .filter(id -> Collections.disjoint(placed.getOrDefault(id, Set.of()), group.volumes()))
        .findFirst()
        .orElse(null);
  }

  private static @Nullable String exclusion(Group group, Node node) {
    for (var use : group.uses()) {
      var service = Service.newBuilder().setSpec(use.spec()).build();
      var violated = NodeRequirements.of(service).violated(node);
      if (!violated.isEmpty()) {
        return "the constraint '%s' of service %s does not hold"
            .formatted(violated, use.spec().getName());
      }
    }
    return null;
  }

  /// The source's node needs no transfer, but may need the space twice, for the checkpoint too.
  private String choose(VolumeGroup group, VolumeJobType type, String sourceNode, long bytes)
      throws Rejection {
    Predicate<Node> fits = node -> unfit(node, group, bytes) == null;
    Predicate<Node> isSource = node -> node.getId().equals(sourceNode);
    var preferences =
        List.of(
            isSource.and(
                node -> !node.getSpec().getEphemeral() && unfit(node, group, 2 * bytes) == null),
            fits.and(isSource.negate()),
            fits);
    for (var allowed : preferences) {
      var best = targets.best(group, type, allowed);
      if (best != null) {
        return best.getId();
      }
    }
    var reasons = new ArrayList<String>();
    for (var node : deployed.nodes().values()) {
      var reason = targets.refusal(group, node, type);
      reason = reason == null ? unfit(node, group, bytes) : reason;
      reasons.add(
          NodeNames.of(node) + ": " + (reason == null ? "it is paused or drained" : reason));
    }
    throw Rejection.precondition(
        "no node can take volume %s (%s)",
        String.join(", ", group.volumes()),
        reasons.stream().limit(REASONS_SHOWN).collect(Collectors.joining("; ")));
  }

  private @Nullable String unfit(Node node, VolumeGroup group, long bytes) {
    if (!inventories.byNode().containsKey(node.getId())) {
      return "it is down, or has not listed its volumes";
    } else if (FeatureLevels.level(node) < Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
      return "it runs an earlier release";
    } else if (!Collections.disjoint(
        placed.getOrDefault(node.getId(), Set.of()), group.volumes())) {
      return "it gets another replica's volume of the same name";
    }
    // A node reports only its main disk, and checks a second one during the copy.
    var free = inventory(node.getId()).getFreeBytes() - planned.getOrDefault(node.getId(), 0L);
    return bytes == 0 || bytes <= free || !group.disk(deployed).isEmpty()
        ? null
        : "the copy needs %d MiB, and it has %d MiB free"
            .formatted(Math.ceilDiv(bytes, 1 << 20), Math.max(0, free) >> 20);
  }

  /// Returns the group with a task for each replica that will run, for the scheduler's rules.
  private VolumeGroup asVolumeGroup(Group group) {
    var tasks = new TreeMap<String, Task>();
    for (var use : group.uses()) {
      var service = deployed.serviceByName(use.spec().getName());
      var id = use.spec().getName() + "." + use.slot();
      if (service != null && !use.spec().hasSchedule()) {
        tasks.put(
            id,
            Task.newBuilder()
                .setId(id)
                .setServiceId(service.getId())
                .setSpecVersion(service.getSpecVersion())
                .setSlot(use.slot())
                .setDesiredState(TaskState.TASK_STATE_RUNNING)
                .build());
      }
    }
    var claims = group.uses().stream().map(TargetGroups.Use::claim).toList();
    return new VolumeGroup("", group.volumes(), claims, List.copyOf(tasks.values()), Map.of());
  }
}
