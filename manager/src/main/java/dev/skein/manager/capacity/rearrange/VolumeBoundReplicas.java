package dev.skein.manager.capacity.rearrange;

import dev.skein.manager.vm.plan.MigrationRules;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.plan.MoveTargets;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.model.replica.ReplicaTraits.MoveKind;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Move;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Decides whether a replica may take its volumes along in a plan that moves one replica at a time.
/// A VM that can migrate always may, and goes only to compatible nodes. Lives for one plan.
public final class VolumeBoundReplicas {
  private static final VolumeJobType MOVE = VolumeJobType.VOLUME_JOB_TYPE_MOVE;

  private final ClusterState state;
  private final MoveKind kind;
  private final MoveTargets targets;
  private final Map<String, Boolean> live = new HashMap<>();
  private final Map<String, VolumeGroup> groups = new HashMap<>();

  /// @param isAllowed whether the user has asked to move volumes
  public VolumeBoundReplicas(ClusterState state, boolean isAllowed) {
    this(state, isAllowed ? MoveKind.WITH_VOLUMES : MoveKind.REQUESTED);
  }

  private VolumeBoundReplicas(ClusterState state, MoveKind kind) {
    this.state = state;
    this.kind = kind;
    this.targets = new MoveTargets(state);
  }

  /// For a plan that no user has asked for.
  static VolumeBoundReplicas automatic(ClusterState state) {
    return new VolumeBoundReplicas(state, MoveKind.AUTOMATIC_REBALANCE);
  }

  private boolean isLive(Task task) {
    return task.getStatus().hasVm()
        && live.computeIfAbsent(task.getId(), _ -> MigrationRules.canMigrate(state, task));
  }

  /// Returns the task's volume group, or null if the task is not tied to its node.
  private @Nullable VolumeGroup groupOf(Task task) {
    var service = state.service(task.getServiceId());
    return service == null || !Replicas.traits(state, service).isPinned()
        ? null
        : groups.computeIfAbsent(task.getId(), _ -> VolumeGroup.of(state, task));
  }

  /// Returns why the task's traits or volumes keep it on its node, or null if they don't.
  public @Nullable String obstacle(Task task) {
    if (isLive(task)) {
      return null;
    }
    var name = MovableTasks.name(state, task.getServiceId(), task.getSlot());
    var service = state.service(task.getServiceId());
    var node = state.node(task.getNodeId());
    if (service == null || node == null) {
      return null;
    }
    var group = kind == MoveKind.WITH_VOLUMES ? groupOf(task) : null;
    if (group == null) {
      var traits = Replicas.traits(state, service, task);
      if (traits.isPinned()) {
        return name + " has its volume data on this node";
      }
      var why = traits.whyNotMove(kind);
      return why == null ? null : name + " " + why;
    }
    if (group.tasks().stream().filter(TaskStates::wantsToRun).count() > 1) {
      return name + " shares its volumes with other replicas";
    }
    return group.obstacle(VolumeGroup.Need.MOVE);
  }

  /// Whether the node may take the volumes of a task that has no [#obstacle].
  public boolean fits(Node node, Task task) {
    var group = groupOf(task);
    if (group == null) {
      return !isLive(task) || MigrationRules.misfit(state, task, node) == null;
    }
    return !node.getSpec().getEphemeral()
        && targets.refusal(group, node, isLive(task) ? Migrations.TYPE : MOVE) == null;
  }

  /// Returns the task's move. The task's volumes count as the target node's from now on.
  public Move move(Task task, String toNodeId) {
    var move = MovableTasks.move(state, task, toNodeId);
    var group = groupOf(task);
    if (group == null) {
      return move;
    }
    targets.reserve(group, toNodeId);
    return move.toBuilder().addAllVolumes(group.volumes()).build();
  }
}
