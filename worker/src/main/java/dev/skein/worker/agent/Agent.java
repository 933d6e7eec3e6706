package dev.skein.worker.agent;

import dev.skein.common.time.Times;
import dev.skein.model.network.TaskFirewallMode;
import dev.skein.model.task.TaskStates;
import dev.skein.overlay.TaskNetwork;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.GuestReport;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.NetworksApplied;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.RouteProbe;
import dev.skein.worker.agent.effect.HealthProber;
import dev.skein.worker.agent.effect.MigrationTracker;
import dev.skein.worker.agent.effect.TaskEffectExecutor;
import dev.skein.worker.agent.log.LogPublisher;
import dev.skein.worker.agent.session.ManagerConnector;
import dev.skein.worker.agent.session.ManagerSession;
import dev.skein.worker.agent.task.TaskEvent;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.secret.TaskSecrets;
import dev.skein.worker.secret.TmpfsDirectories;
import io.grpc.Channel;
import io.grpc.Status;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A node's agent: gives the core its events and carries out its decisions.
///
/// One thread owns the core and handles all events in turn. Task operations, log reading and file
/// writing run on virtual threads. A [SessionKeeper] keeps the session with the leader. Closing the
/// agent leaves its tasks running.
public final class Agent implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(Agent.class);
  private static final int BATCH = 256;
  private static final Duration CLOSE_PATIENCE = Duration.ofSeconds(5);
  private static final Duration ELECTION_PATIENCE = Duration.ofSeconds(2);
  // Time to signal all tasks in turn, and to kill what is left of them.
  private static final Duration STOP_MARGIN = Duration.ofMinutes(1);

  private final AgentConfig config;
  private final AgentJournal journal;
  private final TaskNetwork network;
  private final Consumer<List<MeshService>> mesh;
  private final AgentListener listener;
  private final ExecutorService blocking = Executors.newVirtualThreadPerTaskExecutor();
  private final LinkedBlockingQueue<Runnable> queue = new LinkedBlockingQueue<>();
  private final List<AgentEvent> events = new ArrayList<>();
  // The core's tasks, for other threads.
  private final Map<String, WorkerTask> tasks = new ConcurrentHashMap<>();
  private final AgentMetrics metrics = new AgentMetrics();
  private final AgentHooks hooks = new AgentHooks();
  private final TaskEffectExecutor runner;
  private final TaskSecrets files;
  private final LogPublisher logs;
  private final SessionKeeper link;
  private final AgentCore core;
  private final Thread loop;
  private final CompletableFuture<Void> quiet = new CompletableFuture<>();
  private final CompletableFuture<Void> recovered = new CompletableFuture<>();
  private final CompletableFuture<Void> idle = new CompletableFuture<>();
  private final CompletableFuture<Void> mayRestart = new CompletableFuture<>();
  private NodeDescription description;
  // From the journal, until a leader has answered or the node goes on without one.
  private @Nullable NetworkUpdate savedNetworks;
  private volatile Map<String, String> waiting = Map.of();
  private boolean stopping;
  private volatile boolean closed;
  private volatile long turnedAtNanos;

  /// Reads the journal and takes over running tasks; sends nothing yet.
  ///
  /// @param runtimes the node's runtimes by name
  /// @param mesh applies a table to the routing mesh; called on the agent's thread, so must not
  ///   block
  /// @throws IOException if a runtime can't list its tasks
  public Agent(
      AgentConfig config,
      ManagerConnector connector,
      Map<String, TaskRuntime> runtimes,
      TaskNetwork network,
      MigrationTracker migrations,
      Consumer<List<MeshService>> mesh,
      AgentJournal journal,
      NodeDescription description,
      AgentListener listener)
      throws IOException {
    this.config = config;
    this.journal = journal;
    this.network = network;
    var prober = new HealthProber(config.addr(), network::ownNetwork, config.nanoTime());
    this.mesh = mesh.andThen(prober::tableChanged);
    this.listener = listener;
    hooks.onNode(listener::nodeChanged);
    this.description = description;
    files = new TaskSecrets(new TmpfsDirectories(config.nodeId()));
    runner =
        new TaskEffectExecutor(
            tasks::get,
            runtimes,
            network,
            description.getHostname(),
            blocking,
            prober,
            files,
            migrations,
            TaskEffectExecutor.Timeouts.DEFAULT,
            this::happened);
    runner.beforeRemoval(task -> hooks.removal.accept(task));
    logs =
        new LogPublisher(
            tasks::get,
            runner::runtimeOf,
            () -> hooks.storedLogs.get(),
            () -> hooks.requestLog,
            blocking);
    var memory = journal.read();
    link =
        new SessionKeeper(
            config, connector, memory.managers().getAddrsList(), this::post, new SessionListener());
    core = new AgentCore(memory.mesh());
    recover(memory);
    turnedAtNanos = config.nanoTime().getAsLong();
    loop = config.threads().newThread(this::run);
  }

  private void recover(AgentJournal.Memory memory) throws IOException {
    var known = new HashMap<String, WorkerTask>();
    var running = new HashMap<String, TaskEvent.Started>();
    for (var adopted : runner.adopt().values()) {
      known.put(adopted.task().id(), adopted.task());
      running.put(adopted.task().id(), adopted.started());
    }
    // The journal is newer than the runtime's record, which dates from the task's start.
    memory.tasks().forEach(task -> known.put(task.id(), task));
    savedNetworks = memory.networks();
    // The network replaces the earlier daemon's firewall rules before this agent starts.
    known.values().forEach(this::setFirewallPolicy);
    network.setFirewallMode(TaskFirewallMode.of(memory.managers()));
    network.restorePeers(memory.networks().getPeersList());
    var effects =
        core.recover(known.values(), running, memory.networks(), config.clock().instant());
    // Queued until start(): the owner may not be ready for these effects yet.
    post(() -> {
      perform(effects);
      runner.watchAdopted();
      if (memory.managers().getAddrsCount() > 0) {
        hooks.logSettings.accept(memory.managers().getLogs());
      }
      recovered.complete(null);
    });
  }

  /// Set the hooks before [#start].
  public AgentHooks hooks() {
    return hooks;
  }

  /// One of the node's current tasks.
  public @Nullable WorkerTask task(String id) {
    return tasks.get(id);
  }

  /// Starts to look for a manager and to run tasks.
  public void start() {
    loop.start();
    link.start();
  }

  /// Sends the node's new description to the managers.
  public void describe(NodeDescription changed) {
    post(() -> {
      if (!changed.equals(description)) {
        description = changed;
        events.add(new AgentEvent.Described(changed));
      }
    });
  }

  /// Reports that this node's mesh has no connection left to a draining endpoint.
  public void meshLetGo(String taskId) {
    post(new AgentEvent.EndpointDrained(taskId));
  }

  /// Reports that a client waits at this node's mesh for a service without a replica.
  public void meshWaits(String serviceId) {
    post(new AgentEvent.MeshWaits(serviceId));
  }

  /// Puts the result of a probe of a route's port into a task's status.
  public void routeProbed(String taskId, RouteProbe result) {
    post(new AgentEvent.OfTask(taskId, new TaskEvent.RouteProbed(result)));
  }

  /// Puts what the node has seen of a guest into its task's status.
  public void guestSeen(String taskId, GuestReport report) {
    post(new AgentEvent.OfTask(taskId, new TaskEvent.GuestSeen(report)));
  }

  /// Sends the node's current usage to the managers; dropped without a session.
  public void measured(NodeStats stats) {
    post(new AgentEvent.Measured(stats));
  }

  /// Sends a message that does not concern the core; dropped without an accepted session.
  public void send(AgentMessage message) {
    link.send(message);
  }

  /// Stops every task because the node leaves the cluster. New tasks are refused from now on.
  ///
  /// @return completes when no task runs and the managers know it, or refuse this node; bound the
  ///   wait, because the managers may be unreachable
  public CompletableFuture<Void> stopAllTasks() {
    stop(new AgentEvent.StopAll());
    return quiet;
  }

  /// Stops every task because the machine shuts down, and waits until none runs. Then waits a
  /// moment for the managers to know it, so that replacements can start.
  ///
  /// @return false if tasks have outlived their grace period and SIGKILL
  public boolean shutDown() throws InterruptedException {
    stop(new AgentEvent.ShutDown());
    if (!await(recovered, STOP_MARGIN)) {
      return false;
    }
    var grace =
        tasks.values().stream()
            .map(WorkerTask::stopGrace)
            .max(Duration::compareTo)
            .orElse(Duration.ZERO);
    if (!await(idle, AgentCore.SHUTDOWN_DRAIN.plus(grace).plus(STOP_MARGIN))) {
      return false;
    }
    if (isConnected() && !await(quiet, CLOSE_PATIENCE)) {
      LOG.info("the managers have not confirmed that the tasks have ended");
    }
    return true;
  }

  /// Tells the managers that the daemon stops while its tasks go on, and waits a moment for them to
  /// note it.
  public void announceRestart() throws InterruptedException {
    post(new AgentEvent.Restart());
    if (!await(mayRestart, isConnected() ? CLOSE_PATIENCE : ELECTION_PATIENCE)) {
      LOG.info("no leader has confirmed that it waits for this daemon's restart");
    }
  }

  /// Begins to stop the tasks that others reach through the node's address. The managers replace
  /// them.
  ///
  /// @return whether none is left
  public boolean stopAddressedTasks() {
    if (!recovered.isDone()) {
      return false;
    }
    var any = tasks.values().stream().anyMatch(WorkerTask::needsAddress);
    if (any) {
      post(new AgentEvent.AddressLost());
    }
    return !any;
  }

  private void stop(AgentEvent how) {
    post(() -> {
      stopping = true;
      events.add(how);
    });
  }

  private static boolean await(CompletableFuture<Void> done, Duration limit)
      throws InterruptedException {
    try {
      done.get(limit.toMillis(), TimeUnit.MILLISECONDS);
      return true;
    } catch (ExecutionException | TimeoutException e) {
      return false;
    }
  }

  /// The way to the manager that has this node's session, if one has.
  public Optional<Channel> leader() {
    return link.session().map(ManagerSession::channel);
  }

  /// The ways to all known managers, the likeliest leader first. They need no session.
  public List<Channel> managers() {
    return link.managers();
  }

  /// Whether this node has a session with a manager now.
  public boolean isConnected() {
    return link.isConnected();
  }

  /// The time since the agent's thread last looked for work, which it does every second.
  public Duration busyFor() {
    return Duration.ofNanos(config.nanoTime().getAsLong() - turnedAtNanos);
  }

  public AgentMetrics metrics() {
    return metrics;
  }

  /// The node's current tasks by id, for display and tests.
  public Map<String, WorkerTask> tasks() {
    return Map.copyOf(tasks);
  }

  /// Why tasks that a reboot has ended wait for a leader, by id.
  public Map<String, String> waitingForLeader() {
    return waiting;
  }

  // ---- Events

  /// A failed start waits for a check of the disk, so that the leader does not blame the task. An
  /// exit waits for a look at the task's anonymous volumes, so that the leader places the successor
  /// with its data.
  private void happened(String taskId, TaskEvent event) {
    if (event instanceof TaskEvent.PrepareFailed || event instanceof TaskEvent.StartFailed) {
      Thread.ofVirtual().name("failed-start").start(() -> postFailure(taskId, event));
    } else if (event instanceof TaskEvent.Exited exit && isOfReplica(taskId)) {
      Thread.ofVirtual().name("ended-task").start(() -> postExit(taskId, exit));
    } else {
      post(new AgentEvent.OfTask(taskId, event));
    }
  }

  private boolean isOfReplica(String taskId) {
    var task = tasks.get(taskId);
    return task != null
        && !(task.assignment().getReplica().isEmpty()
            && task.assignment().getDiscardingReplica().isEmpty()
            && task.assignment().getAdoptingVolume().isEmpty());
  }

  private void postExit(String taskId, TaskEvent.Exited exit) {
    var event = exit;
    try {
      event = exit.withWrittenVolumes(hooks.writtenVolumes.apply(taskId));
    } finally {
      post(new AgentEvent.OfTask(taskId, event));
    }
  }

  private void postFailure(String taskId, TaskEvent failure) {
    var event = hooks.diskFails.getAsBoolean() ? new TaskEvent.FailedOnBadDisk(failure) : failure;
    post(new AgentEvent.OfTask(taskId, event));
  }

  private void post(AgentEvent event) {
    post(() -> events.add(event));
  }

  private void post(Runnable job) {
    queue.add(job);
  }

  private void run() {
    var batch = new ArrayList<Runnable>(BATCH);
    try {
      while (!closed) {
        turnedAtNanos = config.nanoTime().getAsLong();
        var job = queue.poll(idleNanos(), TimeUnit.NANOSECONDS);
        if (job != null) {
          batch.add(job);
          queue.drainTo(batch, BATCH - 1);
          batch.forEach(Runnable::run);
          batch.clear();
        }
        var now = config.clock().instant();
        var wakeAt = core.wakeAt();
        if (wakeAt != null && !now.isBefore(wakeAt)) {
          events.add(new AgentEvent.Tick());
        }
        if (!events.isEmpty()) {
          var taken = List.copyOf(events);
          events.clear();
          perform(core.on(taken, now));
        }
        var connectAt = link.connectAt();
        if (connectAt != null && !now.isBefore(connectAt)) {
          link.connect(
              AgentMessage.newBuilder().setHello(core.hello(description, config.addr())).build());
        }
        if (core.mayRestart()) {
          mayRestart.complete(null);
        }
        if (stopping && core.isIdle()) {
          idle.complete(null);
          if (core.isQuiet()) {
            quiet.complete(null);
          }
        }
      }
    } catch (InterruptedException e) {
      // An interrupt only ever ends this thread.
      Thread.currentThread().interrupt();
    }
  }

  private long idleNanos() {
    var now = config.clock().instant();
    var next = Times.earlier(now.plusSeconds(1), Times.earlier(core.wakeAt(), link.connectAt()));
    return next != null && next.isAfter(now) ? Duration.between(now, next).toNanos() : 0;
  }

  private void perform(List<AgentEffect> effects) {
    for (var effect : effects) {
      switch (effect) {
        case AgentEffect.Send(var message) -> link.session().ifPresent(open -> open.send(message));
        case AgentEffect.SessionReady(var id, var period) -> {
          if (!link.isConnected()) {
            metrics.sessionBegan();
          }
          link.accepted(id, period);
          savedNetworks = null;
          waiting = Map.of();
        }
        case AgentEffect.EndSession(var reason) ->
            link.session().ifPresent(open -> open.abort(reason));
        case AgentEffect.Run(var task, var what) -> {
          setFirewallPolicy(task);
          runner.run(task, what);
        }
        case AgentEffect.ApplyMesh(var services) -> mesh.accept(services);
        case AgentEffect.SaveMesh(var services) -> journal.saveMesh(services);
        case AgentEffect.GoOnAlone(var obstacles) -> goOnAlone(obstacles);
        case AgentEffect.ConfirmRouting(var answer) ->
            link.session().ifPresent(open -> open.sendAfter(hooks.routingServed.get(), answer));
        case AgentEffect.SaveTask(var task) -> journal.saveTask(task);
        case AgentEffect.ForgetTask(var id) -> journal.forgetTask(id);
        case AgentEffect.TaskMoved(var id, var task) -> {
          if (task == null) {
            forgotten(id);
          } else {
            moved(task);
          }
        }
        case AgentEffect.ManagersChanged(var managers) -> {
          link.managersChanged(managers.getAddrsList());
          journal.saveManagers(managers);
          network.setFirewallMode(TaskFirewallMode.of(managers));
          hooks.logSettings.accept(managers.getLogs());
          listener.managersChanged(managers);
        }
        case AgentEffect.UpgradeOrdered(var order) -> listener.upgradeOrdered(order);
        case AgentEffect.NodeChanged(var node) -> hooks.node.accept(node);
        case AgentEffect.Subscribe(var subscription) ->
            leader().ifPresent(leader -> logs.subscribe(subscription, config.nodeId(), leader));
        case AgentEffect.Unsubscribe(var id) -> logs.unsubscribe(id);
        case AgentEffect.ServeExec(var invitation) ->
            leader().ifPresent(leader -> hooks.exec.accept(invitation, leader));
      }
    }
  }

  private void goOnAlone(Map<String, String> obstacles) {
    waiting = obstacles;
    var saved = savedNetworks;
    if (saved == null) {
      return;
    }
    savedNetworks = null;
    LOG.warn(
        "no leader has answered for {} s: this node goes by its last assignments",
        LeaderlessRestarts.PATIENCE.toSeconds());
    obstacles.forEach((id, why) -> LOG.warn("task {} waits for a leader: {}", id, why));
    // A table that has survived in memory is at least as new.
    if (network.table().port() == 0 && saved.getComplete()) {
      network.update(saved, () -> {});
    }
    hooks.alone.run();
  }

  private void setFirewallPolicy(WorkerTask task) {
    network.setFirewallPolicy(task.id(), task.assignment().getFirewall());
  }

  private void forgotten(String id) {
    network.forgetFirewallPolicy(id);
    metrics.forgotten(id);
    var last = tasks.remove(id);
    if (last != null) {
      files.release(last.assignment());
    }
  }

  private void moved(WorkerTask task) {
    setFirewallPolicy(task);
    var before = tasks.put(task.id(), task);
    metrics.moved(before, task, config.nanoTime().getAsLong());
    var health = task.status().getHealth().getStatus();
    if (before != null && before.status().getHealth().getStatus() != health) {
      hooks.health.accept(task.id(), health);
    }
    if (task.status().hasVm() && !TaskStates.isTerminal(task.state())) {
      hooks.guest.accept(task.id(), task.status().getGuest());
    }
    runner.stopUnwantedFetch(task.id());
    if (TaskStates.isTerminal(task.state())) {
      // Also frees the ports of a task that was prepared but never started.
      runner.detach(task.id());
      files.release(task.assignment());
    }
  }

  private final class SessionListener implements SessionKeeper.Listener {
    private final LeaderReleaseCheck release =
        new LeaderReleaseCheck(() -> listener.leaderIsTooOld());

    @Override
    public void received(DispatcherMessage message, ManagerSession session) {
      release.pass(message, each -> follow(each, session));
    }

    private void follow(DispatcherMessage message, ManagerSession session) {
      files.received(message);
      if (message.hasNetworks()) {
        var applied = NetworksApplied.newBuilder().setSequence(message.getNetworks().getSequence());
        var answer = AgentMessage.newBuilder().setNetworksApplied(applied).build();
        network.update(message.getNetworks(), () -> session.send(answer));
        journal.saveNetworks(network.table());
      }
      hooks.message.accept(message);
      if (message.hasReportRequest()) {
        listener.reportWanted(message.getReportRequest(), session.channel());
      }
      events.add(new AgentEvent.FromManager(message));
    }

    @Override
    public void ended(Status status) {
      events.add(new AgentEvent.Disconnected());
      logs.disconnected();
      if (status.getCode() == Status.Code.PERMISSION_DENIED
          || status.getCode() == Status.Code.UNAUTHENTICATED
          || status.getCode() == Status.Code.ALREADY_EXISTS) {
        events.add(new AgentEvent.Refused());
        listener.refused(status);
      }
    }
  }

  /// Ends the session in order, then the agent's threads. Tasks and their journal entries stay.
  @Override
  public void close() {
    post(() -> {
      closed = true;
      link.session().ifPresent(ManagerSession::close);
    });
    try {
      loop.join();
      link.stop();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    logs.disconnected();
    runner.close();
    blocking.shutdown();
    try {
      // Lets starts and removals finish.
      if (!blocking.awaitTermination(CLOSE_PATIENCE.toMillis(), TimeUnit.MILLISECONDS)) {
        LOG.warn("operations of tasks still run after {}; leaving them", CLOSE_PATIENCE);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    journal.close();
  }
}
