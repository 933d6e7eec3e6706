package dev.skein.worker.agent;

import dev.skein.common.time.Times;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.Assignments;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.TaskState;
import dev.skein.worker.agent.mesh.MeshView;
import dev.skein.worker.agent.task.TaskEffect;
import dev.skein.worker.agent.task.TaskEvent;
import dev.skein.worker.agent.task.TaskStateMachine;
import dev.skein.worker.agent.task.WorkerTask;
import java.time.Instant;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// A node's tasks: passes events to their [state machine][TaskStateMachine], and derives from each
/// transition what to run, report, save and tell the mesh.
///
/// Not thread-safe: owned by the agent's core.
final class TaskTable {
  private final TreeMap<String, WorkerTask> tasks = new TreeMap<>();
  private final SharedNamespaceStops joined = new SharedNamespaceStops(tasks);
  private final DroppedWriters writers = new DroppedWriters();
  private final Set<String> timed = new HashSet<>();
  private final StatusReports reports;
  private final MeshView mesh;
  private final List<AgentEffect> effects;
  private boolean stopping;
  private boolean shuttingDown;

  /// @param effects collects the effects of the current events
  TaskTable(StatusReports reports, MeshView mesh, List<AgentEffect> effects) {
    this.reports = reports;
    this.mesh = mesh;
    this.effects = effects;
  }

  /// Takes over an earlier agent's task.
  ///
  /// @param running null unless a runtime has started the task
  void recover(WorkerTask task, TaskEvent.@Nullable Started running, Instant now) {
    var step = TaskStateMachine.recovered(task, running, now);
    keep(null, step, now);
    if (!task.gone()) {
      // Acknowledgements are not saved, so every status is reported again.
      reports.changed(task.id(), step.task().status());
    }
  }

  Map<String, WorkerTask> all() {
    return Collections.unmodifiableMap(tasks);
  }

  boolean isIdle() {
    return tasks.values().stream().allMatch(TaskTable::isDead);
  }

  /// The earliest timer of any task, or null.
  @Nullable Instant wakeAt() {
    Instant earliest = null;
    for (var id : timed) {
      var task = tasks.get(id);
      earliest = Times.earlier(earliest, task == null ? null : task.wakeAt());
    }
    return earliest;
  }

  void tick(Instant now) {
    for (var id : List.copyOf(timed)) {
      var task = tasks.get(id);
      var due = task == null ? null : task.wakeAt();
      if (due != null && !now.isBefore(due)) {
        on(id, new TaskEvent.Tick(), now);
      }
    }
  }

  /// Starts no task that is assigned from now on.
  ///
  /// @param shutdown whether the machine shuts down, so that stopped tasks count as interrupted
  void refuseNew(boolean shutdown) {
    stopping = true;
    shuttingDown = shutdown;
  }

  void stopUnstarted(Instant now) {
    for (var task : List.copyOf(tasks.values())) {
      if (!task.isStarted()) {
        stop(task, now);
      }
    }
  }

  /// Signals tasks without waiting for other nodes' meshes.
  void stopNow(Predicate<WorkerTask> which, Instant now) {
    var ids = new HashSet<String>();
    for (var task : tasks.values().stream().filter(which).toList()) {
      ids.add(task.id());
      stop(task, now);
      on(task.id(), new TaskEvent.Drained(), now);
    }
    mesh.drain(ids);
  }

  /// Stops the tasks that share namespaces, in their order, and continues those that wait for a
  /// writer. Call it after each batch of events.
  void flush(Instant now) {
    for (var orphan = joined.orphan(); orphan != null; orphan = joined.orphan()) {
      stop(orphan, now);
    }
    joined.released().forEach(owner -> effects.add(new AgentEffect.Run(owner, TaskEffect.STOP)));
    writers.held().forEach(id -> continueHeld(id, now));
  }

  private void continueHeld(String id, Instant now) {
    var task = tasks.get(id);
    var writer = task == null ? null : writers.findWriter(task);
    if (task == null || task.isUnwanted()) {
      writers.release(id);
      on(id, new TaskEvent.Skipped(), now);
    } else if (writer == null) {
      writers.release(id);
      effects.add(new AgentEffect.Run(task, TaskEffect.PREPARE));
    } else {
      var reason =
          "waiting for task %s of %s to stop, because it still writes to the same data"
              .formatted(writer.id(), writer.assignment().getServiceName());
      if (!reason.equals(task.status().getMessage())) {
        on(id, new TaskEvent.Preparing(reason), now);
      }
    }
  }

  void assign(Assignments assignments, Instant now) {
    var listed = new HashSet<String>();
    assignments.getUpdatedList().forEach(assigned -> listed.add(assigned.getTask().getId()));
    for (var id : assignments.getRemovedList()) {
      on(id, new TaskEvent.Unassigned(), now);
    }
    if (assignments.getType() == Assignments.Type.TYPE_COMPLETE) {
      for (var id : List.copyOf(tasks.keySet())) {
        if (!listed.contains(id)) {
          on(id, new TaskEvent.Unassigned(), now);
        }
      }
    }
    // New tasks come last, because they may have to wait for those that have just been dropped.
    var isNew =
        assignments.getUpdatedList().stream()
            .collect(Collectors.partitioningBy(each -> !tasks.containsKey(each.getTask().getId())));
    isNew.getOrDefault(false, List.of()).forEach(assigned -> assign(assigned, now));
    isNew.getOrDefault(true, List.of()).forEach(assigned -> assign(assigned, now));
  }

  private void assign(AssignedTask assigned, Instant now) {
    var id = assigned.getTask().getId();
    if (tasks.containsKey(id)) {
      on(id, new TaskEvent.Assigned(assigned), now);
    } else if (tasks.size() >= AgentCore.TASKS_MAX) {
      var status =
          assigned.getTask().getStatus().toBuilder()
              .setState(TaskState.TASK_STATE_REJECTED)
              .setErr("the node already has %d tasks, its limit".formatted(AgentCore.TASKS_MAX))
              .clearErrCode()
              .setTimestamp(Times.timestamp(now));
      reports.changed(id, status.build());
    } else {
      keep(null, TaskStateMachine.assigned(stopping ? unwanted(assigned) : assigned, now), now);
    }
  }

  private void stop(WorkerTask task, Instant now) {
    var wasWanted =
        task.isInterrupted()
            || (task.state() == TaskState.TASK_STATE_RUNNING && !task.isUnwanted());
    var stopped = unwanted(task.assignment()).toBuilder().setInterrupted(wasWanted && shuttingDown);
    keep(task, TaskStateMachine.on(task, new TaskEvent.Assigned(stopped.build()), now), now);
  }

  private static AssignedTask unwanted(AssignedTask assigned) {
    var desired =
        TaskStates.later(assigned.getTask().getDesiredState(), TaskState.TASK_STATE_SHUTDOWN);
    return assigned.toBuilder()
        .setTask(assigned.getTask().toBuilder().setDesiredState(desired))
        .build();
  }

  /// Starts the tasks that a reboot has ended and that need no leader.
  void restartWithoutLeader(LeaderlessRestarts restarts, Instant now) {
    var waiting = new TreeMap<String, String>();
    var missed = tasks.values().stream().filter(LeaderlessRestarts::isMissed).toList();
    for (var task : missed) {
      var obstacle = restarts.obstacle(task);
      if (obstacle != null) {
        waiting.put(task.id(), obstacle);
      }
    }
    effects.add(new AgentEffect.GoOnAlone(waiting));
    for (var task : missed) {
      if (!waiting.containsKey(task.id())) {
        mesh.resume(task.id());
        keep(task, TaskStateMachine.restarted(task, now), now);
      }
    }
  }

  void on(String id, TaskEvent event, Instant now) {
    var known = tasks.get(id);
    if (known != null) {
      keep(known, TaskStateMachine.on(known, event, now), now);
    }
  }

  private void keep(@Nullable WorkerTask before, TaskStateMachine.Step step, Instant now) {
    var after = step.task();
    var id = after.id();
    joined.keep(after);
    writers.keep(after);
    for (var effect : step.effects()) {
      var isHeld =
          effect == TaskEffect.STOP
              ? joined.holdsStop(id)
              : effect == TaskEffect.PREPARE && writers.holdsPreparation(after);
      if (!isHeld) {
        effects.add(new AgentEffect.Run(after, effect));
      }
    }
    if (after.isForgotten()) {
      tasks.remove(id);
      timed.remove(id);
      reports.forget(id);
      effects.add(new AgentEffect.ForgetTask(id));
      effects.add(new AgentEffect.TaskMoved(id, null));
      return;
    }
    tasks.put(id, after);
    effects.add(new AgentEffect.TaskMoved(id, after));
    if (after.wakeAt() != null) {
      timed.add(id);
    } else {
      timed.remove(id);
    }
    if (after.gone()) {
      reports.forget(id);
    } else if (before == null || !before.status().equals(after.status())) {
      if (!after.status().equals(after.assignment().getTask().getStatus())) {
        if (isStep(after)) {
          reports.stepped(id, after.status(), now);
        } else {
          reports.changed(id, after.status());
        }
      }
    }
    if (before == null || isWorthSaving(before, after)) {
      effects.add(new AgentEffect.SaveTask(after));
    }
    if (before != null && isAway(before) != isAway(after)) {
      mesh.taskChanged(id);
    }
  }

  /// Whether the task moves on from its state by itself, so that the report can wait.
  private static boolean isStep(WorkerTask task) {
    return TaskStates.isBefore(task.state(), TaskState.TASK_STATE_RUNNING)
        && TaskStates.isBefore(task.state(), task.desired());
  }

  /// States before RUNNING are not saved: the next agent repeats those steps.
  private static boolean isWorthSaving(WorkerTask before, WorkerTask after) {
    return before.desired() != after.desired()
        || before.gone() != after.gone()
        || before.isInterrupted() != after.isInterrupted()
        || !before.assignment().getFirewall().equals(after.assignment().getFirewall())
        // Or the next agent would take a running process for an ended task.
        || before.isRestarting() != after.isRestarting()
        || !before.status().getGuest().equals(after.status().getGuest())
        || !before.status().getRouteProbesList().equals(after.status().getRouteProbesList())
        || (before.state() != after.state()
            && !TaskStates.isBefore(after.state(), TaskState.TASK_STATE_RUNNING));
  }

  private static boolean isDead(WorkerTask task) {
    return TaskStates.isTerminal(task.state());
  }

  private static boolean isAway(WorkerTask task) {
    return isDead(task) || task.isRestarting();
  }

  /// Whether this node knows better than the managers' table that an endpoint can't serve.
  boolean isStale(MeshEndpoint endpoint) {
    var task = tasks.get(endpoint.getTaskId());
    // A machine that has left this node may run on another.
    if (task == null || (task.gone() && Vms.isVm(task.spec()))) {
      return false;
    }
    // A task that has started again may have another address inside the node.
    return isAway(task)
        || (task.isInterrupted()
            && !innerAddresses(task.status().getPortsList())
                .containsAll(innerAddresses(endpoint.getPortsList())));
  }

  private static List<String> innerAddresses(List<PortConfig> ports) {
    return ports.stream().map(PortConfig::getTaskAddr).filter(at -> !at.isEmpty()).toList();
  }
}
