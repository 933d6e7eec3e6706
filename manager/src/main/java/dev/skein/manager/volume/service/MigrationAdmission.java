package dev.skein.manager.volume.service;

import dev.skein.manager.capacity.rearrange.MovableTasks;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.successor.Successors;
import dev.skein.manager.vm.plan.MigrationRules;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.plan.MoveTargets;
import dev.skein.manager.volume.plan.VolumeJobRules;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.MigrateTaskRequest;
import dev.skein.proto.v1.MoveVolumeRequest;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A user's request to bring a running task to another node: live, or else cold if that is allowed.
/// Pure.
///
/// @param request names the task and the target by their ids
/// @param id for the new job or task
/// @param bytes the size of the task's volumes
record MigrationAdmission(
    MigrateTaskRequest request, String id, long bytes, TaskFactory tasks, Instant now)
    implements Mutation.WithRules {
  @Override
  public AdmissionResult decide(ClusterState state) throws Rejection {
    var task = ObjectLookup.object(state, Kinds.TASK, request.getTask());
    var settings = MoveVolumeRequest.newBuilder().setBytesPerSecond(request.getBytesPerSecond());
    var draft = MoveRules.draft(settings.build()).setId(id).setBytes(bytes);
    draft.setSourceNodeId(task.getNodeId()).setTargetNodeId(request.getTo());
    var target = request.getTo().isEmpty() ? null : ObjectLookup.node(state, request.getTo());
    var lasting =
        target == null
            ? MigrationRules.whyNot(state, task)
            : MigrationRules.whyNot(state, task, target);
    // A lack of room or a busy node is no reason to stop a VM.
    if (lasting == null || !request.getCold()) {
      try {
        var job = new VolumeJobRules(state, now).migrate(draft, task, List.of());
        return AdmissionResult.of(id, ChangeSets.create(Kinds.VOLUME_JOB, job));
      } catch (Rejection refusal) {
        throw lasting == null
            ? refusal
            : Rejection.precondition("%s; --cold moves it with a restart", refusal.getMessage());
      }
    }
    var warning = MigrationRules.warning(state, task, lasting);
    return AdmissionResult.of(id, cold(state, task, draft, target)).with(List.of(warning));
  }

  private Change cold(ClusterState state, Task task, VolumeJob.Builder draft, @Nullable Node named)
      throws Rejection {
    var name = ServiceStates.replicaName(state, task.getId());
    var group = Migrations.group(state, task);

    var targets = new MoveTargets(state);
    var target = named == null ? targets.best(group, draft.getType(), _ -> true) : named;
    if (target == null) {
      throw Rejection.precondition(
          "no other node can take %s: name one with --to to learn why", name);
    }
    if (!group.volumes().isEmpty()) {
      var move = draft.setTargetNodeId(target.getId()).build();
      return ChangeSets.create(
          Kinds.VOLUME_JOB, MoveRules.job(state, move, group.volumes().getFirst(), now));
    }
    if (!MovableTasks.isMovable(task, state)) {
      throw Rejection.precondition(
          "%s can't be replaced: that needs a running task of a replicated service, which has no"
              + " generic resources and is not being moved already",
          name);
    }
    var refusal = targets.refusal(group, target, draft.getType());
    if (refusal != null) {
      throw Rejection.precondition(
          "node %s can't take %s: %s", NodeNames.of(target), name, refusal);
    }
    return ChangeSets.create(
        new Successors(state, tasks, now).move(task, target.getId()).setId(id).build());
  }
}
