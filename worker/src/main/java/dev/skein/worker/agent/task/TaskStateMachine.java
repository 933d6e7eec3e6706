package dev.skein.worker.agent.task;

import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.model.code.ReleasedSentences;
import dev.skein.model.task.TaskImages;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.ContainerStatus;
import dev.skein.proto.v1.ImageFetch;
import dev.skein.proto.v1.RouteProbe;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskCode;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.worker.agent.health.TaskHealth;
import dev.skein.worker.agent.task.WorkerTask.Operation;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Moves one task a step at a time: turns `(task, event, now)` into the next task and its
/// operations. Pure.
///
/// Level-triggered: an event changes the known state, then [#settle] does everything that this
/// state needs, so repeated, late and reordered events do no harm. One operation runs at a time;
/// later needs wait for it.
///
/// A terminal state means that no process of the task runs any more. Stop-first updates and fixed
/// ports depend on that.
public final class TaskStateMachine {

  /// The pause before a failed stop or removal is tried again.
  public static final Duration RETRY_DELAY = Duration.ofSeconds(1);

  /// Longer status texts are cut.
  static final int TEXT_LENGTH_MAX = 1024;

  private static final String ENDED_WHILE_DOWN = "the task ended while the node was down";

  private TaskStateMachine() {}

  /// The task after an event, and the operations to start now.
  public record Step(WorkerTask task, List<TaskEffect> effects) {}

  /// Takes a task that this node did not know.
  public static Step assigned(AssignedTask assigned, Instant now) {
    var observed = assigned.getTask().getStatus();
    var fresh =
        WorkerTask.idle(assigned, observed, assigned.getTask().getDesiredState()).withHeld(false);
    if (TaskStates.isTerminal(observed.getState())) {
      return new Step(fresh, List.of());
    }
    if (hasMigrated(fresh)) {
      return takeOver(fresh);
    }
    if (fresh.isUnwanted()) {
      return new Step(move(fresh, TaskState.TASK_STATE_SHUTDOWN, "shutdown", "", now), List.of());
    }
    if (TaskStates.isBefore(TaskState.TASK_STATE_READY, observed.getState())) {
      // The task was started here before, and the node has no record of it.
      return new Step(
          move(fresh, TaskState.TASK_STATE_FAILED, "lost", "the node no longer has the task", now),
          List.of());
    }
    if (!assigned.hasSpec()) {
      return new Step(
          move(
              fresh,
              TaskState.TASK_STATE_REJECTED,
              "rejected",
              "the task came without a spec",
              now),
          List.of());
    }
    return settle(moveIfLater(fresh, TaskState.TASK_STATE_ACCEPTED, "accepted", now), now);
  }

  /// Takes over a task that an earlier agent of this node saved.
  ///
  /// @param known the saved task
  /// @param running the runtime's record of the started task, running or ended; null when there is
  ///   none
  public static Step recovered(WorkerTask known, TaskEvent.@Nullable Started running, Instant now) {
    var assignment =
        known.state() == TaskState.TASK_STATE_RUNNING && !known.isUnwanted()
            ? known.assignment().toBuilder().setInterrupted(true).build()
            : known.assignment();
    var saved = WorkerTask.idle(assignment, known.status(), known.desired());
    var idle = known.gone() ? saved.withGone() : saved;
    if (TaskStates.isTerminal(idle.state())) {
      return settle(idle, now);
    }
    if (running != null) {
      // The agent may have died after the start, before saving it.
      return settle(
          idle.state() == TaskState.TASK_STATE_RUNNING
              ? idle.withHealthcheck(running.healthcheck())
              : started(idle, running, now),
          now);
    }
    if (hasMigrated(idle) && !idle.gone()) {
      return takeOver(idle);
    }
    if (TaskStates.isBefore(TaskState.TASK_STATE_STARTING, idle.state())) {
      return settle(move(idle, TaskState.TASK_STATE_FAILED, "lost", ENDED_WHILE_DOWN, now), now);
    }
    // The earlier agent's preparation is gone, so the task begins again. The managers ignore steps
    // that they know, so they only see it move forward.
    var again =
        idle.withStatus(idle.status().toBuilder().setState(TaskState.TASK_STATE_ACCEPTED).build());
    // The managers may have withdrawn or replaced the task while this node was away.
    return settle(again.isUnwanted() ? again : again.withOperation(Operation.CONFIRM), now);
  }

  /// Starts a task again that has ended while the node had no leader. Its status keeps the ports.
  public static Step restarted(WorkerTask ended, Instant now) {
    var assignment = ended.assignment().toBuilder();
    assignment.getTaskBuilder().setDesiredState(TaskState.TASK_STATE_RUNNING);
    var status =
        TaskStatus.newBuilder()
            .setState(TaskState.TASK_STATE_ACCEPTED)
            .addAllPorts(ended.status().getPortsList());
    return settle(
        WorkerTask.idle(assignment.build(), status.build(), TaskState.TASK_STATE_RUNNING), now);
  }

  private static boolean hasMigrated(WorkerTask task) {
    return !task.assignment().getTask().getMigrationId().isEmpty();
  }

  /// Takes over a migrated task, even an unwanted one, whose guest then gets a regular stop.
  private static Step takeOver(WorkerTask task) {
    return new Step(
        task.withOperation(Operation.START).withHeld(true), List.of(TaskEffect.TAKE_OVER));
  }

  /// Applies an event to a known task.
  public static Step on(WorkerTask task, TaskEvent event, Instant now) {
    var step = settle(absorb(task, event, now), now);
    // Each session begins with all assignments, so a fetch that a restart has ended begins again.
    return event instanceof TaskEvent.Assigned && lacksNextImages(step.task())
        ? new Step(
            step.task(),
            Stream.concat(step.effects().stream(), Stream.of(TaskEffect.FETCH_NEXT_IMAGES))
                .toList())
        : step;
  }

  private static boolean lacksNextImages(WorkerTask task) {
    return task.state() == TaskState.TASK_STATE_RUNNING
        && !task.isUnwanted()
        && !TaskImages.awaited(task.assignment().getTask(), task.status()).isEmpty();
  }

  private static WorkerTask fetched(WorkerTask task, ImageFetch request, String error) {
    var status = task.status().toBuilder();
    status
        .getNextImagesBuilder()
        .setUpdateStartedAt(request.getUpdateStartedAt())
        .setErr(cut(error));
    return task.withStatus(status.build());
  }

  private static WorkerTask absorb(WorkerTask task, TaskEvent event, Instant now) {
    return switch (event) {
      case TaskEvent.Assigned(var newer) ->
          reassign(confirmed(unlessStartedBefore(task, newer.getTask(), now)), newer);
      case TaskEvent.Unassigned() -> confirmed(task).withGone();
      case TaskEvent.Drained() -> task.withDrained();
      case TaskEvent.Skipped() ->
          task.operation() == Operation.PREPARE || task.operation() == Operation.START
              ? task.withOperation(Operation.NONE)
              : task;
      case TaskEvent.Preparing(var progress) ->
          task.operation() == Operation.PREPARE
              ? task.withStatus(task.status().toBuilder().setMessage(cut(progress)).build())
              : task;
      case TaskEvent.Prepared() ->
          task.operation() == Operation.PREPARE
              ? moveIfLater(
                  task.withOperation(Operation.NONE), TaskState.TASK_STATE_READY, "prepared", now)
              : task;
      case TaskEvent.FailedOnBadDisk(var failure) -> onBadDisk(task, absorb(task, failure, now));
      case TaskEvent.PrepareFailed(var reason) ->
          task.operation() == Operation.PREPARE
              ? refuse(task.withOperation(Operation.NONE), reason, now)
              : task;
      case TaskEvent.Started started ->
          task.operation() == Operation.START
              ? started(task.withOperation(Operation.NONE), started, now)
              : task;
      case TaskEvent.StartFailed(var reason) ->
          task.operation() == Operation.START
              ? move(
                  task.withOperation(Operation.NONE),
                  TaskState.TASK_STATE_FAILED,
                  "starting",
                  reason,
                  now)
              : task;
      case TaskEvent.Exited exited ->
          TaskStates.isBefore(task.state(), TaskState.TASK_STATE_STARTING)
                  || TaskStates.isTerminal(task.state())
              ? task
              : ended(task.withOperation(Operation.NONE), exited, now);
      case TaskEvent.Probed result -> probed(task, result, now);
      case TaskEvent.RouteProbed(var result) ->
          task.state() == TaskState.TASK_STATE_RUNNING ? routeProbed(task, result) : task;
      case TaskEvent.NextImagesFetched(var request, var error) ->
          lacksNextImages(task) && request.equals(task.assignment().getTask().getNextImages())
              ? fetched(task, request, error)
              : task;
      case TaskEvent.GuestSeen(var report) ->
          TaskStates.isTerminal(task.state())
              ? task
              : task.withStatus(task.status().toBuilder().setGuest(report).build());
      case TaskEvent.StopFailed(var reason) ->
          task.operation() == Operation.STOP ? retryLater(task, reason, now) : task;
      case TaskEvent.Removed() ->
          task.operation() == Operation.REMOVE
              ? task.withOperation(Operation.NONE).withHeld(false)
              : task;
      case TaskEvent.RemoveFailed(var reason) ->
          task.operation() == Operation.REMOVE ? retryLater(task, reason, now) : task;
      case TaskEvent.Tick() -> task;
    };
  }

  /// Fails a job's task whose start the managers have seen, but the journal has not recorded. Only
  /// its restart policy may repeat it.
  private static WorkerTask unlessStartedBefore(WorkerTask task, Task known, Instant now) {
    if (task.operation() != Operation.CONFIRM
        || !known.hasJobIteration()
        || !known.getStatus().hasContainerStatus()) {
      return task;
    }
    var started = moveIfLater(task, TaskState.TASK_STATE_STARTING, "starting", now);
    return move(started, TaskState.TASK_STATE_FAILED, "lost", ENDED_WHILE_DOWN, now);
  }

  private static WorkerTask confirmed(WorkerTask task) {
    return task.operation() == Operation.CONFIRM ? task.withOperation(Operation.NONE) : task;
  }

  private static WorkerTask reassign(WorkerTask task, AssignedTask newer) {
    var merged =
        task.assignment().toBuilder()
            .setTask(newer.getTask())
            .setInterrupted(newer.getInterrupted());
    if (!newer.getReplica().isEmpty() || !newer.getDiscardingReplica().isEmpty()) {
      merged.setReplica(newer.getReplica());
    }
    if (newer.hasStack()) {
      merged.setDiscardingReplica(newer.getDiscardingReplica());
      merged.setAdoptingVolume(newer.getAdoptingVolume());
      merged.setStack(newer.getStack()).setWorkloadValue(newer.getWorkloadValue());
      merged.clearShareTargets().addAllShareTargets(newer.getShareTargetsList());
    }
    if (newer.hasFirewall()) {
      merged.setFirewall(newer.getFirewall());
    }
    if (newer.hasSpec()) {
      merged
          .setSpec(newer.getSpec())
          .setServiceName(newer.getServiceName())
          .clearPorts()
          .addAllPorts(newer.getPortsList());
    }
    var desired = TaskStates.later(task.desired(), newer.getTask().getDesiredState());
    if (TaskStates.isTerminal(newer.getTask().getStatus().getState())) {
      // The managers gave the task up (its node was away too long) and may have replaced it.
      desired = TaskStates.later(desired, TaskState.TASK_STATE_SHUTDOWN);
    }
    // The managers do not know the image's health check.
    var container = task.spec().getContainerSpec();
    var check = task.isStarted() && container.hasHealthcheck() ? container.getHealthcheck() : null;
    return task.withAssignment(merged.build()).withHealthcheck(check).withDesired(desired);
  }

  private static WorkerTask refuse(WorkerTask task, String reason, Instant now) {
    return TaskStates.isBefore(task.state(), TaskState.TASK_STATE_STARTING)
        ? move(task, TaskState.TASK_STATE_REJECTED, "preparing", reason, now)
        : move(task, TaskState.TASK_STATE_FAILED, "preparing", reason, now);
  }

  private static WorkerTask started(WorkerTask before, TaskEvent.Started started, Instant now) {
    var task = before.withHealthcheck(started.healthcheck());
    // A task with a health check is RUNNING only after a probe has passed, maybe on another node.
    var check = task.state() == TaskState.TASK_STATE_RUNNING ? null : task.healthCheck();
    var moved =
        check == null
            ? moveIfLater(task, TaskState.TASK_STATE_RUNNING, "started", now)
            : moveIfLater(task, TaskState.TASK_STATE_STARTING, "starting", now);
    var status =
        moved.status().toBuilder()
            .setContainerStatus(
                ContainerStatus.newBuilder().setContainerId(task.id()).setPid(started.pid()))
            .clearPorts()
            .addAllPorts(started.ports());
    if (started.vm() != null) {
      status.setVm(started.vm());
    }
    if (check != null) {
      status.setHealth(TaskHealth.starting(check, now).status(check));
    }
    return moved.withStatus(status.build());
  }

  /// Stores a probe's result in the task's status; [#proceed] acts on it.
  private static WorkerTask probed(WorkerTask task, TaskEvent.Probed result, Instant now) {
    var check = task.healthCheck();
    var health = task.health();
    if (check == null || health == null || !health.probing()) {
      return task;
    }
    var output = cut(result.output());
    var next =
        result.unchecked()
            ? health.unchecked(check, output, now)
            : health.probed(check, result.healthy(), output, now);
    if (!task.isStarted() || task.isUnwanted() || task.operation() != Operation.NONE) {
      // The task is being stopped, so its health no longer counts.
      return task.withHealth(next);
    }
    var runs =
        result.healthy() ? moveIfLater(task, TaskState.TASK_STATE_RUNNING, "started", now) : task;
    var status = runs.status().toBuilder().setHealth(next.status(check));
    if (result.unchecked()) {
      status.setErr(output).setErrCode(TaskCode.TASK_CODE_UNCHECKED);
    } else {
      status.setErr(cut(next.problem(check))).clearErrCode();
    }
    return runs.withStatus(status.build()).withHealth(next);
  }

  /// Replaces the port's earlier result. No result ever stops the task.
  private static WorkerTask routeProbed(WorkerTask task, RouteProbe result) {
    var status = task.status().toBuilder();
    for (var i = 0; i < status.getRouteProbesCount(); i++) {
      var earlier = status.getRouteProbes(i);
      if (earlier.getPort() == result.getPort() && earlier.getTls() == result.getTls()) {
        return task.withStatus(status.setRouteProbes(i, result).build());
      }
    }
    return task.withStatus(status.addRouteProbes(result).build());
  }

  private static WorkerTask onBadDisk(WorkerTask before, WorkerTask after) {
    return before.state() == after.state() || after.status().getErr().isEmpty()
        ? after
        : after.withStatus(
            after.status().toBuilder().setErrCode(TaskCode.TASK_CODE_BAD_DISK).build());
  }

  /// All processes of the task have ended.
  private static WorkerTask ended(WorkerTask task, TaskEvent.Exited exit, Instant now) {
    var over = moveToTerminalState(task, exit, now);
    return exit.oomKilled()
        ? over.withStatus(
            over.status().toBuilder().setErrCode(TaskCode.TASK_CODE_MEMORY_KILL).build())
        : over;
  }

  private static WorkerTask moveToTerminalState(
      WorkerTask task, TaskEvent.Exited exit, Instant now) {
    var status = task.status().toBuilder().clearGuest().addAllWrittenVolumes(exit.writtenVolumes());
    status.getContainerStatusBuilder().setExitCode(exit.code());
    var withCode = task.withStatus(status.build());
    var memory = exit.oomKilled() ? ReleasedSentences.MEMORY_KILL : "";
    if (task.isUnwanted()) {
      return move(withCode, TaskState.TASK_STATE_SHUTDOWN, "shutdown", memory, now);
    }
    if (task.isUnhealthy()) {
      var health = task.status().getHealth();
      var reason =
          "unhealthy: %sthe health check failed %s: %s"
              .formatted(
                  exit.oomKilled() ? memory + "; " : "",
                  UserText.count(health.getFailingStreak(), "time", "times in a row"),
                  health.getOutput());
      return move(withCode, TaskState.TASK_STATE_FAILED, "unhealthy", reason, now);
    }
    return exit.code() == 0
        ? move(withCode, TaskState.TASK_STATE_COMPLETE, "finished", memory, now)
        : move(withCode, TaskState.TASK_STATE_FAILED, "started", exit.reason(), now);
  }

  private static WorkerTask retryLater(WorkerTask task, String reason, Instant now) {
    var noted = task.status().toBuilder().setErr(cut(reason)).clearErrCode().build();
    return task.withOperation(Operation.NONE).withStatus(noted).withDue(now.plus(RETRY_DELAY));
  }

  /// Starts the next operation that the task needs, unless one is under way.
  static Step settle(WorkerTask task, Instant now) {
    var effects = new ArrayList<TaskEffect>(2);
    var settled = task;
    while (true) {
      var next = proceed(settled, effects, now);
      if (next == null) {
        return new Step(settled, List.copyOf(effects));
      }
      settled = next;
    }
  }

  /// Returns the task one step further, or null when there is nothing to do now.
  private static @Nullable WorkerTask proceed(
      WorkerTask task, List<TaskEffect> effects, Instant now) {
    if (task.operation() != Operation.NONE) {
      return null;
    }
    if (TaskStates.isTerminal(task.state())) {
      return clean(task, effects, now);
    }
    if (task.isUnwanted()) {
      return shutDown(task, effects, now);
    }
    if (task.isUnhealthy()) {
      // The status has told the managers, so the mesh sends the task nothing more.
      return stop(task, effects, now);
    }
    return switch (task.state()) {
      case TASK_STATE_ACCEPTED -> move(task, TaskState.TASK_STATE_PREPARING, "preparing", "", now);
      case TASK_STATE_PREPARING -> {
        effects.add(TaskEffect.PREPARE);
        yield task.withOperation(Operation.PREPARE).withHeld(true);
      }
      case TASK_STATE_READY ->
          TaskStates.isBefore(task.desired(), TaskState.TASK_STATE_RUNNING)
              ? null
              : move(task, TaskState.TASK_STATE_STARTING, "starting", "", now);
      case TASK_STATE_STARTING -> {
        if (task.isStarted()) {
          yield watch(task, effects, now);
        }
        effects.add(TaskEffect.START);
        yield task.withOperation(Operation.START).withHeld(true);
      }
      case TASK_STATE_RUNNING -> watch(task, effects, now);
      default -> null;
    };
  }

  /// Starts a health probe when it is due.
  private static @Nullable WorkerTask watch(
      WorkerTask task, List<TaskEffect> effects, Instant now) {
    var check = task.healthCheck();
    var health = task.health();
    if (check == null) {
      return null;
    }
    if (health == null) {
      return task.withHealth(
          task.state() == TaskState.TASK_STATE_RUNNING
              ? TaskHealth.resumed(check, now)
              : TaskHealth.starting(check, now));
    }
    if (!health.isDue(now)) {
      return null;
    }
    effects.add(TaskEffect.PROBE);
    return task.withHealth(health.begun());
  }

  private static @Nullable WorkerTask shutDown(
      WorkerTask task, List<TaskEffect> effects, Instant now) {
    if (!task.isStarted()) {
      return move(task, TaskState.TASK_STATE_SHUTDOWN, "shutdown", "", now);
    }
    if (!task.drained()) {
      // The mesh does not have tasks that are still starting.
      if (task.gone() || !task.isPublished() || task.state() == TaskState.TASK_STATE_STARTING) {
        return task.withDrained();
      }
      if (task.due() == null) {
        return task.withDue(now.plus(task.stopGrace()));
      }
      return isDue(task, now) ? task.withDrained() : null;
    }
    return stop(task, effects, now);
  }

  private static @Nullable WorkerTask stop(WorkerTask task, List<TaskEffect> effects, Instant now) {
    if (!isDue(task, now)) {
      return null;
    }
    effects.add(TaskEffect.STOP);
    return task.withOperation(Operation.STOP);
  }

  private static @Nullable WorkerTask clean(
      WorkerTask task, List<TaskEffect> effects, Instant now) {
    var forget = task.gone() || task.desired() == TaskState.TASK_STATE_REMOVE;
    if (!task.held() || !forget || !isDue(task, now)) {
      return null;
    }
    effects.add(TaskEffect.REMOVE);
    return task.withOperation(Operation.REMOVE);
  }

  private static boolean isDue(WorkerTask task, Instant now) {
    var due = task.due();
    return due == null || !now.isBefore(due);
  }

  private static WorkerTask moveIfLater(
      WorkerTask task, TaskState to, String message, Instant now) {
    return TaskStates.isBefore(task.state(), to) ? move(task, to, message, "", now) : task;
  }

  private static WorkerTask move(
      WorkerTask task, TaskState to, String message, String err, Instant now) {
    if (!TaskStates.mayReport(task.state(), to)) {
      throw new IllegalStateException(
          "task %s can't move from %s to %s".formatted(task.id(), task.state(), to));
    }
    var status = task.status().toBuilder().setState(to).setTimestamp(Times.timestamp(now));
    return task.withStatus(status.setMessage(cut(message)).setErr(cut(err)).clearErrCode().build());
  }

  private static String cut(String text) {
    return text.length() <= TEXT_LENGTH_MAX ? text : text.substring(0, TEXT_LENGTH_MAX - 1) + "…";
  }
}
