package dev.skein.manager.volume.plan;

import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.plan.schedule.TrialPlacement;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.vm.plan.MigrationRules;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.state.ClaimSizes;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.node.NodeStates;
import dev.skein.model.replica.Singletons;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Decides with the scheduler's rules which nodes may take a whole [VolumeGroup]. It counts the
/// replicas that unfinished jobs will bring, and those that were [reserved][#reserve] here. Made
/// for one state; owned by one thread.
public final class MoveTargets {
  private final ClusterState state;
  private final TrialPlacement board;
  // The groups that will come, by the id of their target.
  private final Map<String, List<VolumeGroup>> coming = new HashMap<>();

  // The groups of the nodes that were asked about, by node id.
  private final Map<String, List<VolumeGroup>> present = new HashMap<>();

  public MoveTargets(ClusterState state) {
    this(state, "");
  }

  /// @param ownJobId a job that is not counted
  MoveTargets(ClusterState state, String ownJobId) {
    this.state = state;
    this.board = new TrialPlacement(state);
    for (var job : VolumeJobs.unfinished(state)) {
      var target = job.getTargetNodeId();
      if (!job.getId().equals(ownJobId)
          && !target.isEmpty()
          && !target.equals(job.getSourceNodeId())) {
        var group = VolumeGroup.of(state, job.getSourceNodeId(), job.getVolumesList());
        if (Migrations.is(job)) {
          // The trial placement already counts the VM itself.
          coming.computeIfAbsent(target, _ -> new ArrayList<>()).add(group);
        } else {
          reserve(group, target);
        }
      }
    }
    Migrations.arriving(state).stream()
        .filter(task -> task.getMigrationId().equals(ownJobId))
        .forEach(task -> board.remove(task, task.getNodeId()));
  }

  /// Returns why the node can't do its part in a job of this type, or null if it can.
  public static @Nullable String lack(Node node, VolumeJobType type) {
    if (type != VolumeJobType.VOLUME_JOB_TYPE_BACKUP
        && type != VolumeJobType.VOLUME_JOB_TYPE_RESTORE) {
      return null;
    }
    var reason = "install the package restic";
    for (var capability : node.getDescription().getCapabilitiesList()) {
      if (capability.getName().equals("restic")) {
        if (capability.getAvailable()) {
          return null;
        }
        reason = capability.getReason();
      }
    }
    return "it can't run restic: " + reason;
  }

  /// Returns why a job can't bring the group to another node, or null if it can. The managers know
  /// neither the node's free space, nor its volumes that no replica uses.
  public @Nullable String refusal(VolumeGroup group, Node node, VolumeJobType type) {
    if (node.getId().equals(group.nodeId())) {
      return group.volumes().isEmpty() ? "it is there already" : "the volume is there already";
    }
    if (!NodeStates.isReady(node)) {
      return "the node is not ready";
    }
    var refusal = group.volumes().isEmpty() ? null : lack(node, type);
    if (type == Migrations.TYPE) {
      refusal = misfit(group.tasks().getFirst(), node);
    } else if (refusal == null) {
      refusal = MigrationRules.pinned(state, group.tasks(), node);
    }
    if (refusal == null) {
      refusal = collision(group, node);
    }
    if (refusal == null && type == VolumeJobType.VOLUME_JOB_TYPE_STANDBY) {
      refusal = displacement(group, node);
    }
    if (refusal == null) {
      refusal = exclusion(group, node);
    }
    return refusal == null ? shortage(group, node) : refusal;
  }

  private @Nullable String misfit(Task task, Node node) {
    var misfit = MigrationRules.misfit(state, task, node);
    if (misfit != null
        || task.getGenericResourcesCount() == 0
        || board.whyNot(node, task) != null) {
      return misfit;
    }
    var assigned = board.assign(task, node);
    board.remove(assigned, node.getId());
    return assigned.equals(task) ? null : "it offers the generic resources under names";
  }

  private @Nullable String collision(VolumeGroup group, Node node) {
    var others = new ArrayList<>(coming.getOrDefault(node.getId(), List.of()));
    if (others.stream()
        .anyMatch(other -> !Collections.disjoint(other.volumes(), group.volumes()))) {
      return "another volume of the same name is on its way there";
    }
    var user = namesakes(group, node).flatMap(there -> there.tasks().stream()).findFirst();
    if (user.isPresent()) {
      return "%s uses another volume of the same name there".formatted(name(user.get()));
    }
    others.add(group);
    var claims =
        Stream.concat(
            node.getVolumeClaimsList().stream(),
            others.stream().flatMap(other -> other.claims().stream()));
    return claims.mapToInt(VolumeClaim::getSerializedSize).sum() > ClaimSizes.BYTES_PER_NODE
        ? "the node has no room for more volume claims"
        : null;
  }

  /// Returns the node's own groups that have a volume with a name of the group's.
  private Stream<VolumeGroup> namesakes(VolumeGroup group, Node node) {
    return present.computeIfAbsent(node.getId(), id -> VolumeGroup.allOn(state, id)).stream()
        .filter(there -> !Collections.disjoint(there.volumes(), group.volumes()));
  }

  /// A standby's copy displaces a volume that no task uses, but a stopped replica still needs its
  /// own.
  private @Nullable String displacement(VolumeGroup group, Node node) {
    return namesakes(group, node)
        .flatMap(there -> there.claims().stream())
        .filter(claim -> state.serviceByName(claim.getService()) != null)
        .findFirst()
        .map(
            claim -> "service %s has a volume of the same name there".formatted(claim.getService()))
        .orElse(null);
  }

  /// A replica that does not run now would never start on a node that a constraint excludes, or
  /// that lacks its LAN or the fencing that it needs.
  private @Nullable String exclusion(VolumeGroup group, Node node) {
    for (var claim : group.claims()) {
      var service = state.serviceByName(claim.getService());
      if (service == null) {
        continue;
      }
      var needs = NodeRequirements.of(service);
      var violated = needs.violated(node);
      if (!violated.isEmpty()) {
        return "the constraint '%s' of service %s does not hold"
            .formatted(violated, claim.getService());
      }
      var lack = needs.lanLack(node);
      if (lack != null) {
        return "service %s can't run there: %s".formatted(claim.getService(), lack);
      }
      if (needs.singleton() && !Singletons.canFence(node)) {
        return "service %s is a singleton, and the node can't fence it: %s"
            .formatted(claim.getService(), Singletons.NEEDS);
      }
    }
    return null;
  }

  private @Nullable String shortage(VolumeGroup group, Node node) {
    var added = new ArrayList<Task>();
    String refusal = null;
    for (var replica : replicas(group)) {
      var task = asOnTarget(replica, group);
      var reason = board.whyNot(node, task);
      if (reason != null) {
        refusal = "%s can't run there: %s".formatted(name(task), reason);
        break;
      }
      added.add(board.assign(task, node));
    }
    added.forEach(task -> board.remove(task, node.getId()));
    return refusal;
  }

  /// If the current revision excludes the source, its update replaces the task after the move.
  private Task asOnTarget(Task task, VolumeGroup group) {
    var service = state.service(task.getServiceId());
    var source = state.node(group.nodeId());
    return service != null
            && source != null
            && !SpecRevisions.isCurrent(service, task)
            && !NodeRequirements.of(service).constraintsHold(source)
        ? task.toBuilder().setSpecVersion(service.getSpecVersion()).build()
        : task;
  }

  /// Returns one task for each replica that is to run.
  private static Collection<Task> replicas(VolumeGroup group) {
    var replicas = new TreeMap<Slot, Task>();
    group.tasks().stream()
        .filter(TaskStates::wantsToRun)
        .sorted(Comparator.comparingLong(Task::getSpecVersion))
        .forEach(task -> replicas.put(Slot.of(task), task));
    return replicas.values();
  }

  private String name(Task task) {
    var service = Objects.requireNonNull(state.service(task.getServiceId()));
    return service.getSpec().getName() + (task.getSlot() == 0 ? "" : "." + task.getSlot());
  }

  /// The active node for the group that has the fewest tasks of its services, and then the fewest
  /// tasks; null if none of the allowed nodes may take it. Ephemeral nodes come last.
  public @Nullable Node best(VolumeGroup group, VolumeJobType type, Predicate<Node> allowed) {
    ToIntFunction<Node> copies = node -> copies(group, node);
    return state.nodes().values().stream()
        .filter(allowed)
        .filter(NodeStates::isActive)
        .sorted(
            Comparator.comparing((Node node) -> node.getSpec().getEphemeral())
                .thenComparingInt(copies)
                .thenComparingInt(node -> board.tasks(node.getId())))
        .filter(node -> refusal(group, node, type) == null)
        .findFirst()
        .orElse(null);
  }

  /// Returns how many tasks of the group's services the node has.
  int copies(VolumeGroup group, Node node) {
    return replicas(group).stream()
        .mapToInt(task -> board.tasksOf(task.getServiceId(), node.getId()))
        .sum();
  }

  /// Counts the group on the node from now on.
  public void reserve(VolumeGroup group, String nodeId) {
    coming.computeIfAbsent(nodeId, _ -> new ArrayList<>()).add(group);
    var node = state.node(nodeId);
    if (node != null) {
      replicas(group).forEach(task -> board.assign(task, node));
    }
  }
}
