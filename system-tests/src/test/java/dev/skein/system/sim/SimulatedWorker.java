package dev.skein.system.sim;

import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Heartbeat;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.NetworksApplied;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.worker.agent.AgentCore;
import dev.skein.worker.agent.AgentEffect;
import dev.skein.worker.agent.AgentEvent;
import dev.skein.worker.agent.task.TaskEffect;
import dev.skein.worker.agent.task.TaskEvent;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.volume.job.HandOverWait;
import dev.skein.worker.volume.lease.OwnerLease;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// A node: a real agent core, with a disk that survives its agent, processes that survive the agent
/// but not the machine, and a mesh that releases tasks after a delay.
final class SimulatedWorker {
  /// The argument that makes a task's process fail soon after its start.
  static final String FAILING = "failing";

  /// The argument that makes a task's process succeed after a while.
  static final String COMPLETING = "completing";

  /// Begins the environment variable that names a node on which a task's process always fails.
  static final String FAILS_ON = "FAILS_ON=";

  private static final int MISSED_HEARTBEATS_MAX = 3;
  private static final Duration ANSWER_WAIT_MAX = Duration.ofSeconds(3);

  private final String id;
  private final String address;
  private NodeDescription description;
  private final SimulatedCluster cluster;
  private final SimulatedTime time;
  private final Chance chance;

  // The disk and the processes survive the agent.
  private final TreeMap<String, WorkerTask> disk = new TreeMap<>();
  private final TreeMap<String, SimulatedProcess> processes = new TreeMap<>();
  private final SimulatedDisk volumes;
  private final SimulatedMigrator migrator;
  private final SimulatedHost host;
  private final SimulatedWriters writers;
  private final SimulatedRounds rounds;
  private final SimulatedLeases leases;
  private final Ailments ailments;
  private final TableInvariant tables;
  private final Map<String, List<String>> volumesOfTasks = new HashMap<>();
  private List<MeshService> meshOnDisk = List.of();
  private List<MeshService> meshInUse = List.of();
  // For the checks only: tasks whose process was ever healthy.
  private final Set<String> healthy = new HashSet<>();
  private int portsUsed;

  private @Nullable AgentCore agent;
  private @Nullable SimulatedJobExecutor site;
  private long agentLife;
  private @Nullable SimulatedSession session;
  private @Nullable Duration heartbeat;
  private Instant heard = Instant.MIN;
  private Instant alarm = Instant.MAX;
  private boolean cutOff;
  private boolean stalled;
  private boolean diskFull;
  private boolean slowRegistry;
  private boolean left;
  private boolean keptOff;
  private boolean powered = true;
  private boolean awaited;
  private Instant inActionSince = Instant.MIN;
  private Instant connectedSince = Instant.MIN;

  /// @param address the node's IP address
  SimulatedWorker(
      String id,
      String address,
      NodeDescription description,
      SimulatedCluster cluster,
      SimulatedTime time,
      Chance chance) {
    this.id = id;
    this.address = address;
    this.description = description;
    this.cluster = cluster;
    this.time = time;
    this.chance = chance;
    this.volumes = new SimulatedDisk(id, time);
    this.host = new SimulatedHost(time);
    this.ailments = new Ailments(chance);
    this.tables = new TableInvariant(cluster);
    this.writers = new SimulatedWriters(this, cluster, chance);
    this.rounds = new SimulatedRounds(this, cluster, chance);
    this.leases = new SimulatedLeases(this, cluster, chance);
    this.migrator = new SimulatedMigrator(this, cluster, time, chance);
  }

  String id() {
    return id;
  }

  boolean isUp() {
    return agent != null;
  }

  /// Whether the managers can't reach the node.
  boolean isCutOff() {
    return cutOff || host.isPaused();
  }

  boolean hostAnswers() {
    return powered && !isCutOff();
  }

  /// Whether a leader has confirmed the daemon's restart, and nothing else has happened to the
  /// node.
  boolean isAwaited() {
    return awaited;
  }

  boolean isDiskFull() {
    return diskFull || ailments.has(Ailments.Kind.UNWRITABLE_DISK);
  }

  boolean isPowered() {
    return powered;
  }

  /// Begins or ends an ailment, which the node reports when it has noticed that.
  void ail(Ailments.Kind kind, boolean on) {
    ailments.set(kind, on);
    time.after(
        on ? Ailments.noticedAfter(kind) : Duration.ofSeconds(2),
        () -> {
          var checks = description.getChecks().toBuilder().clearConditions();
          describe(description.toBuilder().setChecks(checks.mergeFrom(ailments.checks())));
        });
  }

  /// Begins or ends the report that a peer responds to only some probes, or to none.
  void missPeer(SimulatedWorker peer, boolean isLossy, boolean on) {
    var changed = description.toBuilder();
    var checks = changed.getChecksBuilder();
    var peers = new TreeSet<>(isLossy ? checks.getLossyPeersList() : checks.getSilentPeersList());
    var _ = on ? peers.add(peer.address) : peers.remove(peer.address);
    if (isLossy) {
      checks.clearLossyPeers().addAllLossyPeers(peers);
    } else {
      checks.clearSilentPeers().addAllSilentPeers(peers);
    }
    describe(changed);
  }

  void failProxy(boolean on) {
    var changed = description.toBuilder().clearProxyOutage();
    if (on) {
      changed.getProxyOutageBuilder().setReason("it does not respond").setOverdue(true);
    }
    describe(changed);
  }

  void reportVolumes() {
    reportVolumes(NodeVolumeNames.newBuilder().addAllWithData(volumes.volumes.keySet()).build());
  }

  void reportVolumes(NodeVolumeNames names) {
    if (!names.equals(description.getVolumes())) {
      describe(description.toBuilder().setVolumes(names));
    }
  }

  private void describe(NodeDescription.Builder changed) {
    description = changed.build();
    on(new AgentEvent.Described(description));
  }

  static boolean failsOn(TaskSpec spec, String nodeId) {
    return spec.getContainerSpec().getEnvList().contains(FAILS_ON + nodeId);
  }

  Ailments ailments() {
    return ailments;
  }

  /// The table by which the node's mesh and routes forward, also while its daemon is away.
  List<MeshService> mesh() {
    return meshInUse;
  }

  /// How the tables of a connected node differ from the cluster's state; null if they don't.
  @Nullable String whyTablesDiffer() {
    var hello = AgentHello.newBuilder().setDescription(description).setAddr(address);
    return isConnected() ? tables.whyNot(id, hello.build(), time.now()) : null;
  }

  /// Whether the task would answer a request that reached it. A database must write for that.
  boolean serves(String task) {
    return has(task)
        && processes.get(task).isHealthy(time.now())
        && !host.isPaused()
        && (volumesOf(task).isEmpty() || ailments.canWrite())
        && !leases.isFenced(task);
  }

  SimulatedDisk volumes() {
    return volumes;
  }

  /// Returns the site of the agent that has started last.
  SimulatedJobExecutor site() {
    return Objects.requireNonNull(site);
  }

  SimulatedMigrator migrator() {
    return migrator;
  }

  SimulatedHost host() {
    return host;
  }

  SimulatedWriters writers() {
    return writers;
  }

  SimulatedRounds rounds() {
    return rounds;
  }

  SimulatedLeases leases() {
    return leases;
  }

  /// Whether the daemon has been dead or paused at some later time.
  boolean wasOutOfActionAfter(Instant since) {
    return agent == null || host.isPaused() || inActionSince.isAfter(since);
  }

  /// The manager of the node's session, or else the leader.
  @Nullable SimulatedManager knownLeader() {
    return session == null ? cluster.leader() : session.manager;
  }

  boolean isConnected() {
    return heartbeat != null;
  }

  /// Whether the node has been able to reach a leader at all times since then.
  boolean isConnectedSince(Instant since) {
    return isConnected() && !isCutOff() && !connectedSince.isAfter(since);
  }

  /// Whether the agent has the task.
  boolean isAssigned(String task) {
    return agent != null && agent.tasks().containsKey(task);
  }

  /// Whether the runtime has the task's process, running or ended.
  boolean has(String task) {
    return processes.containsKey(task);
  }

  /// Whether a running process has the volume, other than that of the task `except`.
  boolean runsWith(String volume, String except) {
    return !runningWith(volume).stream().allMatch(except::equals);
  }

  /// Returns the ids of the tasks whose running processes have the volume.
  List<String> runningWith(String volume) {
    return running().stream().filter(task -> volumesOf(task).contains(volume)).toList();
  }

  Set<String> runningWithAny(List<String> names) {
    return running().stream()
        .filter(task -> !Collections.disjoint(volumesOf(task), names))
        .collect(Collectors.toCollection(TreeSet::new));
  }

  List<String> volumesOf(String task) {
    return volumesOfTasks.getOrDefault(task, List.of());
  }

  boolean isRunning(String task) {
    return has(task) && processes.get(task).isRunning();
  }

  /// Ids of the tasks with a running process here.
  Set<String> running() {
    var running = new TreeSet<String>();
    processes.forEach((task, process) -> {
      if (process.isRunning()) {
        running.add(task);
      }
    });
    return running;
  }

  /// Whether a probe has ever found the task's process healthy, even if the machine has died since:
  /// its report may be committed later.
  boolean wasHealthy(String task) {
    return healthy.contains(task);
  }

  // ---- Faults

  void start() {
    if (agent != null || left || keptOff) {
      return;
    } else if (host.isPaused()) {
      host.after(Duration.ZERO, this::start);
      return;
    }
    if (cluster.hasStandbys() && (!powered || site == null)) {
      // The clock is up to a thousandth fast or slow.
      host.boot(chance.between(9_990, 10_010) / 10_000.0);
    }
    var starting = new AgentCore(meshOnDisk);
    agent = starting;
    inActionSince = time.now();
    powered = true;
    site = new SimulatedJobExecutor(this, cluster, chance);
    agentLife++;
    heartbeat = null;
    alarm = Instant.MAX;
    migrator.recover();
    leases.recover();
    var started = new TreeMap<String, TaskEvent.Started>();
    processes.forEach((task, process) -> started.put(task, process.started()));
    perform(
        starting.recover(
            List.copyOf(disk.values()), started, NetworkUpdate.getDefaultInstance(), time.now()));
    processes.forEach((task, process) -> {
      var code = process.exitCode();
      if (code != null) {
        tell(task, new TaskEvent.Exited(code, ""), Duration.ofMillis(10));
      }
    });
    connectAfter(chance.millis(10, 300));
  }

  /// Stops the agent as SIGTERM does, and starts the next one after a pause.
  void restart(Duration pause) {
    if (agent != null) {
      leases.prepareStop();
    }
    on(new AgentEvent.Restart());
    stopOnceNoted(time.now().plusSeconds(5), pause);
  }

  private void stopOnceNoted(Instant latest, Duration pause) {
    later(
        Duration.ofMillis(50),
        () -> {
          if (agent != null
              && !(agent.mayRestart() && leases.mayStop())
              && time.now().isBefore(latest)) {
            stopOnceNoted(latest, pause);
          } else if (agent != null) {
            killAgent();
            time.after(pause, this::start);
          }
        });
  }

  /// Shuts the machine down in order: the agent stops its tasks and tells the managers.
  void shutDown() {
    if (agent != null) {
      leases.prepareStop();
    }
    if (!isConnected() || isCutOff() || knownLeader() != cluster.leader()) {
      cluster.restarts().shutDown(running());
    }
    on(new AgentEvent.ShutDown());
    powerOffOnceQuiet(time.now().plus(AgentCore.SHUTDOWN_DRAIN.multipliedBy(2)));
  }

  private void powerOffOnceQuiet(Instant latest) {
    later(
        Duration.ofMillis(50),
        () -> {
          if (agent != null && !agent.isQuiet() && time.now().isBefore(latest)) {
            powerOffOnceQuiet(latest);
          } else {
            powerOffOnceHandedOver(new HandOverWait(id, time.now()), rounds.watch());
          }
        });
  }

  private void powerOffOnceHandedOver(HandOverWait wait, Supplier<HandOverWait.Rounds> sent) {
    if (wait.isOver(site().orders(), sent.get(), isConnected(), time.now())) {
      powerOff();
    } else {
      later(Duration.ofMillis(50), () -> powerOffOnceHandedOver(wait, sent));
    }
  }

  /// Kills the machine, and no end of its session reaches the leader.
  void powerOffSilently() {
    if (session != null) {
      session.breakOff();
    }
    powerOff();
  }

  /// Kills the agent; the processes continue.
  void killAgent() {
    agent = null;
    if (site != null) {
      site.die();
    }
    migrator.die();
    leases.die();
    agentLife++;
    dropSession();
  }

  /// Kills the machine.
  void powerOff() {
    killAgent();
    processes.clear();
    powered = false;
    awaited = false;
    migrator.powerOff();
    volumes.powerOff();
    rounds.powerOff();
    leases.powerOff();
  }

  /// Kills the machine so that no other fault's end starts it, or starts it again.
  void keepOff(boolean off) {
    keptOff = off;
    if (off) {
      powerOffSilently();
    } else {
      start();
    }
  }

  /// Makes the node leave for good, and wipes its machine.
  void leave() {
    powerOff();
    disk.clear();
    left = true;
  }

  boolean hasLeft() {
    return left;
  }

  void cutOff(boolean cut) {
    connectedSince = cutOff ? time.now() : connectedSince;
    cutOff = cut;
    awaited &= !cut;
  }

  /// Suspends the whole host, or lets it go on.
  void pause(boolean pause) {
    inActionSince = host.isPaused() ? time.now() : inActionSince;
    host.pause(pause);
    awaited &= !pause;
  }

  /// The agent lives but gets no processor time, as on a machine that swaps.
  void stall(boolean stall) {
    stalled = stall;
  }

  /// While the disk is full, the machine can't prepare tasks.
  void fillDisk(boolean full) {
    diskFull = full;
  }

  /// While the registry is slow, a pull takes up to 40 s, and about every third breaks off.
  void slowRegistry(boolean slow) {
    slowRegistry = slow;
  }

  /// Ends a process, as if by itself.
  void failProcess(String task, int exitCode) {
    var process = processes.get(task);
    if (process != null && process.isRunning()) {
      process.end(exitCode);
      tell(
          task,
          new TaskEvent.Exited(exitCode, exitCode == 0 ? "" : "exit code " + exitCode),
          Duration.ofMillis(1));
    }
  }

  // ---- Session

  private void connectAfter(Duration delay) {
    var life = agentLife;
    time.after(
        delay,
        () -> {
          if (life == agentLife && session == null) {
            connect();
          }
        });
  }

  private void connect() {
    var manager = cluster.leader();
    if (agent == null) {
      return;
    }
    if (manager == null || isCutOff() || stalled) {
      connectAfter(chance.millis(100, 1_000));
      return;
    }
    var opened = cluster.open(this, manager);
    session = opened;
    tables.opened();
    awaited = false;
    heard = time.now();
    var hello = agent.hello(description, address);
    opened.up(() -> manager.opened(opened, hello));
    // Give up a connection that is never answered.
    time.after(ANSWER_WAIT_MAX, () -> checkHeard(opened));
  }

  void received(SimulatedSession from, DispatcherMessage message) {
    if (session != from) {
      return;
    }
    if (stalled) {
      // The agent does not read the stream, so it breaks.
      from.breakOff();
    } else {
      heard = time.now();
      awaited |= message.hasRestarting();
      tables.received(message);
      if (site != null && message.hasVolumeOrders()) {
        site.follow(message.getVolumeOrders());
      }
      if ((cluster.isScripted() || cluster.small() != null) && message.hasNetworks()) {
        // Without this answer, each task of a network is stopped only after its grace period.
        var applied = NetworksApplied.newBuilder().setSequence(message.getNetworks().getSequence());
        send(AgentMessage.newBuilder().setNetworksApplied(applied).build());
      }
      on(new AgentEvent.FromManager(message));
    }
  }

  void send(AgentMessage message) {
    if (session != null) {
      session.up(message);
    }
  }

  void ended(SimulatedSession ended) {
    if (session == ended) {
      session = null;
      heartbeat = null;
      on(new AgentEvent.Disconnected());
      connectAfter(chance.millis(100, 500));
    }
  }

  private void dropSession() {
    var dropped = session;
    if (dropped != null) {
      session = null;
      heartbeat = null;
      dropped.endFromWorker();
    }
  }

  private void giveUpSession() {
    if (session != null) {
      dropSession();
      on(new AgentEvent.Disconnected());
      connectAfter(chance.millis(100, 500));
    }
  }

  private void beat(SimulatedSession of) {
    if (session != of || heartbeat == null) {
      return;
    }
    if (!stalled) {
      of.up(AgentMessage.newBuilder().setHeartbeat(Heartbeat.getDefaultInstance()).build());
      on(new AgentEvent.Measured(cluster.load().measuredBy(this)));
      checkHeard(of);
    }
    var period = heartbeat;
    if (period != null) {
      time.after(period, () -> beat(of));
    }
  }

  private void checkHeard(SimulatedSession of) {
    var patience =
        heartbeat == null ? ANSWER_WAIT_MAX : heartbeat.multipliedBy(MISSED_HEARTBEATS_MAX);
    if (session == of && !heard.plus(patience).isAfter(time.now())) {
      giveUpSession();
    }
  }

  // ---- The agent

  private void on(AgentEvent given) {
    var event = given;
    var storage = cluster.storage();
    if (agent == null) {
      return;
    } else if (storage != null
        && event instanceof AgentEvent.OfTask(var task, TaskEvent.Exited exit)) {
      var written = storage.findWrittenAnonymous(this, task);
      event = new AgentEvent.OfTask(task, exit.withWrittenVolumes(written));
    }
    perform(agent.on(event, time.now()));
  }

  private void tell(String task, TaskEvent event, Duration delay) {
    later(delay, () -> on(new AgentEvent.OfTask(task, event)));
  }

  /// Does nothing if the agent dies before.
  private void later(Duration delay, Runnable action) {
    var life = agentLife;
    host.after(
        ailments.slowed(delay),
        () -> {
          if (life == agentLife) {
            action.run();
          }
        });
  }

  private void perform(List<AgentEffect> effects) {
    for (var effect : effects) {
      switch (effect) {
        case AgentEffect.Send(var message) -> send(message);
        case AgentEffect.SessionReady(var ignored, var period) -> {
          var first = heartbeat == null;
          heartbeat = period;
          var of = session;
          if (first && of != null) {
            connectedSince = time.now();
            time.after(period, () -> beat(of));
          }
        }
        case AgentEffect.EndSession ignored -> giveUpSession();
        case AgentEffect.Run(var task, var what) -> run(task, what);
        case AgentEffect.ApplyMesh(var services) -> applyMesh(services);
        case AgentEffect.SaveMesh(var services) -> meshOnDisk = services;
        case AgentEffect.GoOnAlone _ -> {}
        case AgentEffect.ConfirmRouting(var answer) -> {
          if (session != null) {
            session.up(answer);
          }
        }
        case AgentEffect.SaveTask(var task) -> disk.put(task.id(), task);
        case AgentEffect.ForgetTask(var task) -> disk.remove(task);
        case AgentEffect.TaskMoved ignored -> {}
        case AgentEffect.ManagersChanged ignored -> {}
        case AgentEffect.NodeChanged _, AgentEffect.UpgradeOrdered _ -> {}
        case AgentEffect.Subscribe ignored -> {}
        case AgentEffect.Unsubscribe _, AgentEffect.ServeExec _ -> {}
      }
    }
    setAlarm();
  }

  private void setAlarm() {
    var at = agent == null ? null : agent.wakeAt();
    if (at != null && at.isBefore(alarm)) {
      alarm = at;
      var life = agentLife;
      time.at(
          at,
          () -> {
            if (life == agentLife && alarm.equals(at)) {
              alarm = Instant.MAX;
              on(new AgentEvent.Tick());
            }
          });
    }
  }

  private void applyMesh(List<MeshService> services) {
    meshInUse = services;
    for (var service : services) {
      for (var endpoint : service.getEndpointsList()) {
        if (endpoint.getDraining()) {
          later(
              chance.millis(1, 2_000),
              () -> on(new AgentEvent.EndpointDrained(endpoint.getTaskId())));
        }
      }
    }
  }

  // ---- The runtime

  private void run(WorkerTask task, TaskEffect what) {
    var taskId = task.id();
    if (ailments.blocks(what)) {
      later(Duration.ofMillis(500), () -> run(task, what));
      return;
    }
    var storage = cluster.storage();
    switch (what) {
      case PREPARE -> pull(taskId, slowRegistry ? chance.between(1, 20) : 0);
      case START -> {
        var names =
            storage == null
                ? VolumeLocator.volumesOf(task.spec())
                : SimulatedStorage.volumesOf(task);
        if (host.isPaused() || !leases.mayStart(task.assignment().getTask(), names)) {
          awaitLease(task, time.now().plus(StandbySettings.LEASE));
          return;
        }
        if (names.stream().anyMatch(volumes::refuses)) {
          tell(taskId, new TaskEvent.StartFailed("a job has its volume"), chance.millis(1, 100));
          return;
        }
        cluster.starts(task.assignment().getTask(), this);
        names.forEach(volumes::write);
        var isVm = Vms.isVm(task.spec());
        var started =
            task.isRestarting()
                ? new TaskEvent.Started(1, task.status().getPortsList())
                : started(task.assignment().getPortsList(), isVm);
        var process = new SimulatedProcess(started, task.spec(), time.now(), chance);
        admit(taskId, process, names);
        if (isVm) {
          migrator.boot(taskId, process, names);
        } else if (cluster.hasStandbys()) {
          leases.publish();
          writers.start(taskId, names);
        } else if (task.assignment().getTask().getSingleton()) {
          leases.publish();
        }
        if (storage != null) {
          storage.mount(this, task);
        }
        tell(taskId, started, chance.millis(1, 100));
        var arguments = task.spec().getContainerSpec().getArgsList();
        if (arguments.contains(FAILING) || failsOn(task.spec(), id)) {
          time.after(chance.millis(200, 2_000), () -> failProcess(taskId, 1));
        } else if (arguments.contains(COMPLETING)) {
          time.after(chance.millis(200, 8_000), () -> failProcess(taskId, 0));
        }
      }
      case TAKE_OVER -> later(chance.millis(1, 100), () -> takeOver(task));
      case PROBE -> {
        if (migrator.isSlowed(taskId) || (isRunning(taskId) && leases.isFenced(taskId))) {
          later(chance.millis(100, 500), () -> run(task, what));
          return;
        }
        var process = processes.get(taskId);
        var passed = process != null && process.probe(time.now(), chance);
        if (passed) {
          healthy.add(taskId);
        }
        tell(
            taskId,
            new TaskEvent.Probed(passed, passed ? "" : "exit code 1"),
            SimulatedProcess.probeTime(chance));
      }
      case FETCH_NEXT_IMAGES ->
          tell(
              taskId,
              new TaskEvent.NextImagesFetched(task.assignment().getTask().getNextImages(), ""),
              chance.millis(1, 2_000));
      case STOP -> stop(taskId, chance.millis(1, 2_000));
      case REMOVE -> {
        processes.remove(taskId);
        migrator.remove(taskId);
        tell(taskId, new TaskEvent.Removed(), chance.millis(1, 20));
      }
    }
  }

  private void awaitLease(WorkerTask task, Instant end) {
    later(
        OwnerLease.TICK,
        () -> {
          if (leases.mayStart(task.assignment().getTask(), VolumeLocator.volumesOf(task.spec()))) {
            run(task, TaskEffect.START);
          } else if (time.now().isBefore(end)) {
            awaitLease(task, end);
          } else {
            on(new AgentEvent.OfTask(task.id(), new TaskEvent.StartFailed("it has no lease")));
          }
        });
  }

  void admit(String task, SimulatedProcess process, List<String> names) {
    processes.put(task, process);
    volumesOfTasks.put(task, names);
  }

  private void takeOver(WorkerTask task) {
    var event =
        migrator.takeOver(task.assignment().getTask(), VolumeLocator.volumesOf(task.spec()));
    if (event == null) {
      run(task, TaskEffect.TAKE_OVER);
      return;
    }
    on(new AgentEvent.OfTask(task.id(), event));
    if (has(task.id()) && !processes.get(task.id()).isRunning()) {
      tell(task.id(), new TaskEvent.Exited(1, "QEMU has ended"), Duration.ofMillis(1));
    }
  }

  /// Pulls layer by layer, as long as the agent lives and wants the task; then prepares it.
  private void pull(String taskId, int layersLeft) {
    if (layersLeft == 0) {
      TaskEvent failure = new TaskEvent.PrepareFailed("no space left on device");
      tell(
          taskId,
          isDiskFull() || (!cluster.isScripted() && chance.in(100))
              ? (ailments.canWrite() ? failure : new TaskEvent.FailedOnBadDisk(failure))
              : new TaskEvent.Prepared(),
          chance.millis(1, 300));
      return;
    }
    var life = agentLife;
    time.after(
        chance.millis(100, 2_000),
        () -> {
          var task = agent == null || life != agentLife ? null : agent.tasks().get(taskId);
          if (task == null) {
            return;
          }
          if (task.isUnwanted()) {
            on(new AgentEvent.OfTask(taskId, new TaskEvent.Skipped()));
          } else if (chance.in(25)) {
            on(new AgentEvent.OfTask(taskId, new TaskEvent.PrepareFailed("the registry is gone")));
          } else {
            on(new AgentEvent.OfTask(taskId, new TaskEvent.Preparing(layersLeft + " layers left")));
            pull(taskId, layersLeft - 1);
          }
        });
  }

  TaskEvent.Started started(List<PortConfig> wanted, boolean isVm) {
    var ports =
        wanted.stream()
            .map(port ->
                PortConfig.newBuilder(port).setPublishedPort(40_000 + portsUsed++ % 25_000).build())
            .toList();
    return new TaskEvent.Started(
        chance.between(100, 30_000), ports, null, isVm ? SimulatedVms.STATUS : null);
  }

  /// Stopping continues even if the agent dies. Only a power failure ends the process sooner.
  private void stop(String taskId, Duration grace) {
    time.after(
        grace,
        () -> {
          var process = processes.get(taskId);
          if (process != null) {
            process.end(143);
          }
          var ended = process == null ? null : process.exitCode();
          var code = ended == null ? 143 : ended;
          on(new AgentEvent.OfTask(taskId, new TaskEvent.Exited(code, "")));
        });
  }
}
