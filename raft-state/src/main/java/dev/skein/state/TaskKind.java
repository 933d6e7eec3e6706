package dev.skein.state;

import com.google.protobuf.Timestamp;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Object;
import dev.skein.proto.v1.RouteProbeResult;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskDesiredChange;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.TaskStatusChange;
import dev.skein.proto.v1.Version;
import dev.skein.proto.v1.VolumeJobPhase;
import org.jspecify.annotations.Nullable;

/// Task states only move forward. Tasks are the most numerous objects, up to a million, and change
/// most often: they share equal values, and their fields are accessed directly, not by name.
final class TaskKind extends Kind<Task> {
  private static final Interner TEXTS = new Interner();

  TaskKind() {
    super(Task.getDefaultInstance(), StateLimits.TASKS);
  }

  @Override
  public String id(Task task) {
    return task.getId();
  }

  @Override
  public Version version(Task task) {
    return task.getVersion();
  }

  @Override
  public Timestamp updatedAt(Task task) {
    return task.getUpdatedAt();
  }

  @Override
  public Task in(Object object) {
    return object.getTask();
  }

  @Override
  public Object wrap(Task task) {
    return Object.newBuilder().setTask(task).build();
  }

  @Override
  Task stamped(@Nullable Task before, Task after, StateEditor editor) {
    return after.toBuilder()
        .setId(before == null ? after.getId() : before.getId())
        .setServiceId(editor.idOf(Kinds.SERVICE, after.getServiceId()))
        .setNodeId(editor.idOf(Kinds.NODE, after.getNodeId()))
        .setVersion(editor.version())
        .setCreatedAt(before == null ? editor.now() : before.getCreatedAt())
        .setUpdatedAt(editor.now())
        .build();
  }

  @Override
  @Nullable String refusal(@Nullable Task before, @Nullable Task after, StateEditor editor) {
    if (after == null) {
      return null;
    }
    if (before != null) {
      return notForward(before, after, editor);
    }
    if (editor.get(Kinds.SERVICE, after.getServiceId()) == null) {
      return "task %s is of service %s, which does not exist"
          .formatted(after.getId(), after.getServiceId());
    }
    return TaskStates.isDesired(after.getDesiredState())
        ? null
        : "task %s cannot be desired to be %s".formatted(after.getId(), after.getDesiredState());
  }

  private static @Nullable String notForward(Task before, Task after, StateEditor editor) {
    var from = before.getStatus().getState();
    var to = after.getStatus().getState();
    if (from != to && !TaskStates.mayBecome(from, to)) {
      return "task %s cannot go from %s to %s".formatted(before.getId(), from, to);
    }
    var desired = before.getDesiredState();
    if (desired != after.getDesiredState()
        && TaskStates.toldDesired(before) != after.getDesiredState()
        && !TaskStates.mayBeDesired(desired, after.getDesiredState())) {
      return "task %s, desired %s, cannot be desired %s"
          .formatted(before.getId(), desired, after.getDesiredState());
    }
    if (!before.getServiceId().equals(after.getServiceId())
        || before.getSlot() != after.getSlot()) {
      return "task %s cannot change its service or slot".formatted(before.getId());
    }
    if (!before.getNodeId().isEmpty()
        && !before.getNodeId().equals(after.getNodeId())
        && !migrates(before, after, editor)) {
      return "task %s cannot leave node %s".formatted(before.getId(), before.getNodeId());
    }
    return null;
  }

  /// Whether the task follows its migration, which must have switched earlier in the change set.
  private static boolean migrates(Task before, Task after, StateEditor editor) {
    var job = editor.get(Kinds.VOLUME_JOB, after.getMigrationId());
    return job != null
        && job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING
        && job.getTaskId().equals(before.getId())
        && job.getSourceNodeId().equals(before.getNodeId())
        && job.getTargetNodeId().equals(after.getNodeId());
  }

  @Override
  Task loaded(Task task, StateEditor editor, Interner canonical) throws SnapshotException {
    if (editor.get(Kinds.SERVICE, task.getServiceId()) == null) {
      throw new SnapshotException(
          "the snapshot has task %s of service %s, but not the service"
              .formatted(task.getId(), task.getServiceId()));
    }
    var shared =
        task.toBuilder()
            .setServiceId(editor.idOf(Kinds.SERVICE, task.getServiceId()))
            .setNodeId(editor.idOf(Kinds.NODE, task.getNodeId()))
            .setVersion(canonical.of(task.getVersion()))
            .setCreatedAt(canonical.of(task.getCreatedAt()))
            .setUpdatedAt(canonical.of(task.getUpdatedAt()));
    if (task.hasStatus()) {
      shared.setStatus(compact(task.getStatus(), canonical));
    }
    return shared.build();
  }

  // ---- Changes that cannot conflict

  /// The task with its node's report; null if the report is ignored.
  static @Nullable Task merged(Task before, TaskStatusChange change, StateEditor editor) {
    if (!before.getNodeId().equals(change.getNodeId())) {
      return null;
    }
    var status = change.getStatus();
    var from = before.getStatus().getState();
    var to = status.getState();
    var refreshes = from == to && !TaskStates.isTerminal(to) && !status.equals(before.getStatus());
    if (!refreshes && !TaskStates.mayBecome(from, to)) {
      return null;
    }
    var after =
        before.toBuilder()
            .setStatus(compact(status, TEXTS))
            .setVersion(editor.version())
            .setUpdatedAt(editor.now());
    if (to == TaskState.TASK_STATE_RUNNING && from != to) {
      after.setRunningSince(editor.now());
    }
    if (answeringPorts(status) > answeringPorts(before.getStatus()) && storesAnswers(editor)) {
      after.setAnsweringSince(editor.now());
    }
    return after.build();
  }

  private static long answeringPorts(TaskStatus status) {
    return status.getRouteProbesList().stream()
        .filter(probe -> probe.getResult() == RouteProbeResult.ROUTE_PROBE_RESULT_ANSWERS)
        .count();
  }

  /// All managers must apply the log alike, and those of the previous release store no such time.
  private static boolean storesAnswers(StateEditor editor) {
    return editor.values(Kinds.CLUSTER).stream()
        .anyMatch(cluster -> FeatureLevels.level(cluster) >= Feature.FEATURE_SAFE_DEFAULTS_VALUE);
  }

  /// The task with its new desired state; null if the change is ignored.
  static @Nullable Task merged(Task before, TaskDesiredChange change, StateEditor editor) {
    return TaskStates.mayBeDesired(before.getDesiredState(), change.getDesiredState())
        ? before.toBuilder()
            .setDesiredState(change.getDesiredState())
            .setVersion(editor.version())
            .setUpdatedAt(editor.now())
            .build()
        : null;
  }

  /// Shares the texts of statuses, because most say one of a few things.
  private static TaskStatus compact(TaskStatus status, Interner canonical) {
    return status.toBuilder()
        .setMessage(canonical.of(status.getMessage()))
        .setErr(canonical.of(status.getErr()))
        .build();
  }
}
