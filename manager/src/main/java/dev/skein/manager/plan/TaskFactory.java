package dev.skein.manager.plan;

import dev.skein.common.time.Times;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.service.state.Slot;
import dev.skein.model.replica.Singletons;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.Version;
import dev.skein.state.IdSource;
import dev.skein.state.SpecRevisions;
import java.time.Instant;

/// Creates new tasks. Planners get theirs from `Successors`. As thread-safe as its id source.
public final class TaskFactory {
  private final IdSource ids;

  public TaskFactory(IdSource ids) {
    this.ids = ids;
  }

  /// Creates a task for a slot, at a revision of its service.
  ///
  /// @param desired READY to prepare and wait, or RUNNING. A singleton always waits, for its lease.
  public Task.Builder create(
      Service service, Slot slot, long specVersion, TaskState desired, Instant now) {
    var allocated =
        ServicePorts.isAllocated(service) && ServicePorts.overlays(service, specVersion).isEmpty();
    var task = Task.newBuilder();
    if (JobRuns.isJob(service)) {
      task.setJobIteration(Version.newBuilder().setIndex(slot.iteration()));
    }
    var revision = SpecRevisions.find(service, specVersion);
    var isSingleton =
        revision == null ? Singletons.isDeclared(service.getSpec()) : revision.getSingleton();
    return task.setId(ids.next())
        .setServiceId(service.getId())
        .setSlot(slot.number())
        .setNodeId(slot.nodeId())
        .setSpecVersion(specVersion)
        .setSingleton(isSingleton)
        .setDesiredState(isSingleton ? TaskState.TASK_STATE_READY : desired)
        .setStatus(allocated ? pending(now) : status(TaskState.TASK_STATE_NEW, "created", now));
  }

  /// A status that the managers give a task.
  public static TaskStatus.Builder status(TaskState state, String message, Instant now) {
    return TaskStatus.newBuilder()
        .setTimestamp(Times.timestamp(now))
        .setState(state)
        .setMessage(message);
  }

  /// The status of a task that waits for a node.
  public static TaskStatus.Builder pending(Instant now) {
    return status(TaskState.TASK_STATE_PENDING, "pending task scheduling", now);
  }
}
