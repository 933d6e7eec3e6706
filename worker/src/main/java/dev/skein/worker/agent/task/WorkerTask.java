package dev.skein.worker.agent.task;

import dev.skein.common.time.Times;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.HealthState;
import dev.skein.proto.v1.Healthcheck;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.worker.agent.health.HealthCheck;
import dev.skein.worker.agent.health.TaskHealth;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// One task as this node knows it.
///
/// @param assignment the managers' latest assignment, with the latest spec that they sent
/// @param status the agent's latest observation; its state only moves forward
/// @param desired the latest state that the managers wanted; only moves forward
/// @param operation the current operation
/// @param held whether the node may hold files, ports or processes for the task that must be
///   removed
/// @param drained whether the task may be signalled: no mesh has a connection to it
/// @param due when to act without a further event: the end of the wait for the mesh, or the next
///   try of a failed operation
/// @param gone whether the managers no longer have the task
/// @param health the health check's state; null while the task is not watched
public record WorkerTask(
    AssignedTask assignment,
    TaskStatus status,
    TaskState desired,
    Operation operation,
    boolean held,
    boolean drained,
    @Nullable Instant due,
    boolean gone,
    @Nullable TaskHealth health) {

  /// The current operation on a task; one at a time.
  public enum Operation {
    NONE,
    /// An earlier agent received the task and never started it; it waits for the managers to
    /// confirm that they still want it.
    CONFIRM,
    PREPARE,
    START,
    STOP,
    REMOVE
  }

  /// A task without a current operation; the node may hold resources for it.
  public static WorkerTask idle(AssignedTask assignment, TaskStatus status, TaskState desired) {
    return new WorkerTask(
        assignment, status, desired, Operation.NONE, true, false, null, false, null);
  }

  public String id() {
    return assignment.getTask().getId();
  }

  public TaskState state() {
    return status.getState();
  }

  public TaskSpec spec() {
    return assignment.getSpec();
  }

  /// The time from the stop signal to the kill; also bounds the wait for the mesh.
  public Duration stopGrace() {
    return Defaults.stopGracePeriod(spec());
  }

  /// The health check that decides when the task is RUNNING and whether it may go on; null when it
  /// has none.
  public @Nullable HealthCheck healthCheck() {
    return HealthCheck.of(spec().getContainerSpec());
  }

  /// Whether its process was started, even if it is not RUNNING yet.
  public boolean isStarted() {
    return state() == TaskState.TASK_STATE_RUNNING
        || (state() == TaskState.TASK_STATE_STARTING && status.hasContainerStatus());
  }

  /// Whether its health check has found it unhealthy.
  boolean isUnhealthy() {
    return status.getHealth().getStatus() == HealthState.HEALTH_STATE_UNHEALTHY;
  }

  /// When to act without a further event; null for never.
  public @Nullable Instant wakeAt() {
    var probeAt =
        health == null
                || health.probing()
                || operation != Operation.NONE
                || !isStarted()
                || isUnwanted()
                || isUnhealthy()
            ? null
            : health.probeAt();
    return Times.earlier(due, probeAt);
  }

  /// Whether the mesh or a virtual IP may send connections to this task.
  public boolean isPublished() {
    return assignment.getTask().getAttachmentsCount() > 0
        || assignment.getPortsList().stream()
            .anyMatch(port -> port.getPublishMode() != PublishMode.PUBLISH_MODE_HOST);
  }

  /// Whether the task may run, and has ports or overlay networks at the node's address.
  public boolean needsAddress() {
    return !TaskStates.isTerminal(state()) && (isPublished() || assignment.getPortsCount() > 0);
  }

  /// See `AssignedTask.interrupted`.
  public boolean isInterrupted() {
    return assignment.getInterrupted();
  }

  /// Whether it has ended and begins again, because the node finds no leader.
  public boolean isRestarting() {
    return isInterrupted() && TaskStates.isBefore(state(), TaskState.TASK_STATE_RUNNING);
  }

  /// Whether the node can forget the task.
  public boolean isForgotten() {
    return gone && !held && TaskStates.isTerminal(state());
  }

  /// Whether the managers no longer want the task to run.
  public boolean isUnwanted() {
    return gone || TaskStates.isBefore(TaskState.TASK_STATE_RUNNING, desired);
  }

  WorkerTask withAssignment(AssignedTask newer) {
    return new WorkerTask(newer, status, desired, operation, held, drained, due, gone, health);
  }

  /// This task with the health check that its image completed; null changes nothing.
  WorkerTask withHealthcheck(@Nullable Healthcheck check) {
    if (check == null || check.equals(spec().getContainerSpec().getHealthcheck())) {
      return this;
    }
    var newer = assignment.toBuilder();
    newer.getSpecBuilder().getContainerSpecBuilder().setHealthcheck(check);
    return withAssignment(newer.build());
  }

  WorkerTask withStatus(TaskStatus newer) {
    return new WorkerTask(assignment, newer, desired, operation, held, drained, due, gone, health);
  }

  public WorkerTask withDesired(TaskState newer) {
    return new WorkerTask(assignment, status, newer, operation, held, drained, due, gone, health);
  }

  WorkerTask withOperation(Operation newer) {
    return new WorkerTask(assignment, status, desired, newer, held, drained, null, gone, health);
  }

  WorkerTask withHeld(boolean newer) {
    return new WorkerTask(
        assignment, status, desired, operation, newer, drained, due, gone, health);
  }

  WorkerTask withDrained() {
    return new WorkerTask(assignment, status, desired, operation, held, true, null, gone, health);
  }

  WorkerTask withDue(Instant newer) {
    return new WorkerTask(
        assignment, status, desired, operation, held, drained, newer, gone, health);
  }

  WorkerTask withHealth(@Nullable TaskHealth newer) {
    return new WorkerTask(assignment, status, desired, operation, held, drained, due, gone, newer);
  }

  public WorkerTask withGone() {
    return new WorkerTask(assignment, status, desired, operation, held, drained, due, true, health);
  }
}
