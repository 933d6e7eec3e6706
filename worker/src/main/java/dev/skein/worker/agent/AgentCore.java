package dev.skein.worker.agent;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.Assignments;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Leaving;
import dev.skein.proto.v1.MeshDrained;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.MeshWaiting;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.worker.agent.mesh.MeshView;
import dev.skein.worker.agent.task.TaskEvent;
import dev.skein.worker.agent.task.WorkerTask;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Makes all decisions of a worker's agent: turns `(events, now)` into effects. It has no thread or
/// clock and does no I/O, so it runs in a simulator as on a node. It passes each event to the parts
/// that it concerns: [TaskTable], [SessionState] and [MeshView].
///
/// Without a manager it keeps its tasks and its mesh in the last known state. Not thread-safe: one
/// thread owns it.
public final class AgentCore {

  /// The most tasks on one node, including ended ones that the managers still list. Further tasks
  /// are rejected.
  public static final int TASKS_MAX = 10_000;

  /// How long a shutdown waits for the managers to take the tasks out of every mesh. Then the tasks
  /// get their stop signals anyway.
  public static final Duration SHUTDOWN_DRAIN = Duration.ofSeconds(5);

  private final List<AgentEffect> effects = new ArrayList<>();
  private final SessionState session = new SessionState(effects);
  private final StatusReports reports = new StatusReports();
  private final LeaderlessRestarts restarts = new LeaderlessRestarts();
  private final MeshView mesh;
  private final TaskTable tasks;
  private @Nullable Instant drainedAt;

  /// @param knownMesh the mesh table from the journal
  public AgentCore(List<MeshService> knownMesh) {
    mesh = new MeshView(knownMesh);
    tasks = new TaskTable(reports, mesh, effects);
  }

  /// Takes over an earlier agent's tasks; call it before any event.
  ///
  /// @param known tasks from the journal, or from the metadata that the runtime keeps
  /// @param running the runtimes' started tasks by id
  /// @param networks the table from the journal
  public List<AgentEffect> recover(
      Collection<WorkerTask> known,
      Map<String, TaskEvent.Started> running,
      NetworkUpdate networks,
      Instant now) {
    restarts.begin(networks, now);
    known.forEach(task -> tasks.recover(task, running.get(task.id()), now));
    return finish(now);
  }

  /// The first message of a new session.
  ///
  /// @param description this node's description
  /// @param addr host without port where others reach this node
  public AgentHello hello(NodeDescription description, String addr) {
    var hello = session.hello(description).setAddr(addr);
    if (mesh.isEdited()) {
      hello.getTablesBuilder().clearMesh();
    }
    for (var task : tasks.all().values()) {
      if (!task.gone()) {
        hello.addTasks(StatusReports.update(task.id(), task.status()));
      }
    }
    return hello.build();
  }

  /// Handles one event.
  public List<AgentEffect> on(AgentEvent event, Instant now) {
    return on(List.of(event), now);
  }

  /// Handles events in order, and reports the changed statuses together.
  public List<AgentEffect> on(List<AgentEvent> events, Instant now) {
    for (var event : events) {
      absorb(event, now);
    }
    return finish(now);
  }

  /// The latest time for the next [AgentEvent.Tick]; null when only another event can change
  /// anything.
  public @Nullable Instant wakeAt() {
    return Times.earlier(
        Times.earlier(session.isAccepted() ? reports.dueAt() : null, drainedAt),
        Times.earlier(restarts.dueAt(), tasks.wakeAt()));
  }

  /// The node's tasks by id; for display and tests.
  public Map<String, WorkerTask> tasks() {
    return tasks.all();
  }

  /// Whether no task runs here and the managers know it, or refuse this node.
  public boolean isQuiet() {
    return (session.isRefused() || reports.isEmpty()) && isIdle();
  }

  /// Whether the managers have noted the daemon's restart, or never will.
  public boolean mayRestart() {
    return session.mayRestart();
  }

  /// Whether no task runs here.
  public boolean isIdle() {
    return tasks.isIdle();
  }

  private void absorb(AgentEvent event, Instant now) {
    switch (event) {
      case AgentEvent.FromManager(var message) -> fromManager(message, now);
      case AgentEvent.Disconnected() -> {
        session.disconnected();
        reports.disconnected();
      }
      case AgentEvent.Refused() -> {
        session.refused();
        restarts.end();
      }
      case AgentEvent.OfTask(var id, var taskEvent) -> tasks.on(id, taskEvent, now);
      case AgentEvent.EndpointDrained(var id) -> {
        if (mesh.letGo(id)) {
          sendLetGo(List.of(id));
        }
      }
      // Dropped without a session: every measurement includes the waiting clients too.
      case AgentEvent.MeshWaits(var id) ->
          session.send(
              AgentMessage.newBuilder().setMeshWaiting(MeshWaiting.newBuilder().addServiceIds(id)));
      case AgentEvent.Measured(var stats) ->
          session.send(AgentMessage.newBuilder().setStats(stats));
      case AgentEvent.Described(var description) -> session.describe(description);
      case AgentEvent.StopAll() -> {
        leave(Leaving.getDefaultInstance());
        tasks.stopNow(_ -> true, now);
      }
      case AgentEvent.Restart() -> session.announceRestart();
      case AgentEvent.AddressLost() -> tasks.stopNow(WorkerTask::needsAddress, now);
      case AgentEvent.ShutDown() -> {
        leave(Leaving.newBuilder().setShutdown(true).build());
        drainedAt = now.plus(SHUTDOWN_DRAIN);
        tasks.stopUnstarted(now);
      }
      case AgentEvent.Tick() -> {
        if (drainedAt != null && !now.isBefore(drainedAt)) {
          drainedAt = null;
          tasks.stopNow(_ -> true, now);
        }
        if (restarts.takeRound(now)) {
          tasks.restartWithoutLeader(restarts, now);
        }
        tasks.tick(now);
      }
    }
  }

  private void fromManager(DispatcherMessage message, Instant now) {
    switch (message.getMessageCase()) {
      case ACCEPTED -> {
        restarts.end();
        // The managers take such a task for running, and would send it clients.
        tasks.stopNow(WorkerTask::isRestarting, now);
      }
      case ASSIGNMENTS -> assign(message.getAssignments(), now);
      case MESH -> updateMesh(message.getMesh());
      case STATUS_ACK -> reports.acknowledged(message.getStatusAck().getSequence());
      case MANAGERS -> effects.add(new AgentEffect.ManagersChanged(message.getManagers()));
      case DRAINED ->
          message
              .getDrained()
              .getTaskIdsList()
              .forEach(id -> tasks.on(id, new TaskEvent.Drained(), now));
      case LOG_SUBSCRIPTION -> effects.add(new AgentEffect.Subscribe(message.getLogSubscription()));
      case EXEC_INVITATION -> effects.add(new AgentEffect.ServeExec(message.getExecInvitation()));
      case LOG_UNSUBSCRIPTION ->
          effects.add(
              new AgentEffect.Unsubscribe(message.getLogUnsubscription().getSubscriptionId()));
      case NODE -> effects.add(new AgentEffect.NodeChanged(message.getNode()));
      // Only the session's state changes.
      case RESTARTING -> {}
      case UPGRADE -> effects.add(new AgentEffect.UpgradeOrdered(message.getUpgrade()));
      // The agent keeps them apart from what the core saves.
      case FILES, ROUTING -> {}
      // The agent's owner answers.
      case REPORT_REQUEST,
          REBOOT,
          TUNNEL,
          FLOATING,
          HOLDINGS_CHANGED,
          VOLUME_ORDERS,
          VOLUME_QUESTION -> {}
      // The agent itself passes networks on.
      // Heartbeats carry no data, and message types of newer managers are ignored.
      case NETWORKS, HEARTBEAT, MESSAGE_NOT_SET -> {}
    }
    session.received(message);
  }

  private void leave(Leaving how) {
    tasks.refuseNew(how.getShutdown());
    restarts.end();
    session.announceLeaving(how);
  }

  private void assign(Assignments assignments, Instant now) {
    if (session.advance(assignments)) {
      tasks.assign(assignments, now);
    }
  }

  private void updateMesh(MeshUpdate part) {
    var isApplied = mesh.update(part);
    // The leader waits for each new session's mesh again.
    if (isApplied && session.meshUpdated() && !mesh.letGo().isEmpty()) {
      sendLetGo(mesh.letGo());
    }
  }

  private void sendLetGo(List<String> taskIds) {
    session.send(
        AgentMessage.newBuilder().setMeshDrained(MeshDrained.newBuilder().addAllTaskIds(taskIds)));
  }

  private List<AgentEffect> finish(Instant now) {
    tasks.flush(now);
    if (mesh.takeChanged()) {
      effects.add(new AgentEffect.ApplyMesh(mesh.table(tasks::isStale)));
      // With the ended tasks, because the next agent may start them again.
      effects.add(new AgentEffect.SaveMesh(mesh.table(_ -> false)));
    }
    session.flush();
    var report = session.isAccepted() ? reports.next(now) : null;
    if (report != null) {
      session.send(AgentMessage.newBuilder().setTaskStatuses(report));
    }
    var done = List.copyOf(effects);
    effects.clear();
    return done;
  }
}
