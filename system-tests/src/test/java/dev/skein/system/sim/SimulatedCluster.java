package dev.skein.system.sim;

import com.google.errorprone.annotations.FormatMethod;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.loop.Planners;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.session.dispatch.Takeover;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.Platform;
import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import dev.skein.worker.volume.job.JobStep;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// A cluster and everything that happens to it, decided by one seed: user actions, leader changes,
/// machines and agents that die and return, partitions, failing processes. Faults happen for a
/// while. Then they stop, and the cluster must settle as its users want it.
///
/// [#run] throws a [Violation] if something happens that must not. Used by one thread; each run
/// needs a new object.
public final class SimulatedCluster {
  /// How long faults happen; twice as long with standbys, whose failovers wait for a lease.
  static final Duration CHAOS = Duration.ofSeconds(90);

  /// Time limit for the cluster to settle afterwards. Longer than any remaining delay: a restart's,
  /// an update's monitor and progress deadline, and the wait for a task that does not stop.
  static final Duration CONVERGENCE_MAX = Duration.ofMinutes(25);

  /// Not a whole second, so that repairs don't lose every race with a schedule.
  private static final Duration REPAIR_PAUSE = Duration.ofMillis(9_700);

  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");

  private final Function<IdSource, List<Planner>> planners;
  private final Chance chance;
  private final Chance singletonChance;
  private final IdSource ids;
  private final boolean hasNetworks;
  private final SimulatedTime time = new SimulatedTime(START);
  private final SimulatedLog log;
  private final SimulatedUser user;
  private final @Nullable SimulatedStacks stacks;
  private final StackInvariant deployments = new StackInvariant();
  private final SimulatedLoad load = new SimulatedLoad(this);
  private final Admission admission = new Admission(List::of, new SecureRandom());
  private final MoveInvariant moves = new MoveInvariant();
  private final Convergence convergence = new Convergence(this);
  private final RestartInvariant restarts = new RestartInvariant();
  private final UpdateInvariant updates = new UpdateInvariant();
  private final BudgetInvariant budgets = new BudgetInvariant();
  private final AddressInvariant addresses = new AddressInvariant();
  private final VolumeInvariant volumes = new VolumeInvariant();
  private final WriterInvariant writers = new WriterInvariant();
  private final SingletonInvariant singletons = new SingletonInvariant();
  private final SuccessorInvariant successors = new SuccessorInvariant();
  private final TimerInvariant timers = new TimerInvariant();
  private final @Nullable SmallCluster small;
  private final SimulatedVolumeJobs volumeJobs;
  private final SimulatedVms machines;
  private final SimulatedStandbys standbys;
  private final boolean hasStandbys;
  private final boolean hasVolumes;
  private final boolean hasMachines;
  private final boolean hasRoutes;
  private final boolean isScripted;
  private final @Nullable SimulatedStorage storage;
  private final IdleInvariants whenIdle = new IdleInvariants();
  private final TreeMap<String, SimulatedWorker> workers = new TreeMap<>();
  private @Nullable Consumer<String> trace;
  private @Nullable SimulatedManager leader;
  private final Set<String> reached = new TreeSet<>();
  private @Nullable StandbyMutation mutation;
  private Duration leaderSkew = Duration.ZERO;
  private Instant leaderLostAt = START;
  private boolean calm;
  private long sessions;
  private int nodes;
  private long commits;

  /// A cluster with the real planners.
  public SimulatedCluster(long seed) {
    this(seed, Planners::create);
  }

  /// A cluster with other planners, to test that their bugs are noticed.
  public SimulatedCluster(long seed, Function<IdSource, List<Planner>> planners) {
    this(seed, planners, Script.NONE);
  }

  /// Whether the caller decides what happens, instead of [#run]. Such a cluster has volumes and
  /// networks, whatever its seed.
  enum Script {
    NONE,
    WITH_STANDBYS,
    /// Tasks then write to their volumes only when they start.
    WITHOUT_STANDBYS,
    /// A [CarelessRun], which has its own checks and no networks.
    CARELESS
  }

  SimulatedCluster(long seed, Function<IdSource, List<Planner>> planners, Script script) {
    isScripted = script != Script.NONE;
    calm = isScripted;
    hasVolumes = isScripted || seed / 100 % 10 == 1;
    hasMachines = !isScripted && SimulatedVms.areIn(seed);
    hasStandbys = isScripted ? script == Script.WITH_STANDBYS : SimulatedStandbys.areIn(seed);
    var isSmall = !isScripted && SmallCluster.areIn(seed);
    hasRoutes = seed % 1_000 >= 200;
    var random = new SplittableRandom(seed);
    this.planners = planners;
    var isCareless = script == Script.CARELESS;
    this.hasNetworks = !isCareless && (isScripted || isSmall || SimulatedNetworks.areIn(seed));
    this.chance = new Chance(random.split());
    this.ids = new IdSource(random.split());
    this.singletonChance = new Chance(random.split());
    this.log = new SimulatedLog(time, chance, seed);
    this.user = new SimulatedUser(this, chance, ids);
    this.volumeJobs = new SimulatedVolumeJobs(this, chance, ids, seed);
    this.machines = new SimulatedVms(this, chance, ids);
    this.standbys = new SimulatedStandbys(this, time, chance, ids);
    this.stacks =
        !isScripted && SimulatedStacks.areIn(seed) ? new SimulatedStacks(this, chance, ids) : null;
    this.storage = isCareless ? new SimulatedStorage(this) : null;
    log.read(this::committed);
    this.small = isSmall ? new SmallCluster(this) : null;
  }

  /// A cluster whose nodes have a bug, to test that it is noticed.
  SimulatedCluster(long seed, StandbyMutation mutation) {
    this(seed);
    this.mutation = mutation;
  }

  /// Reports every change of the state, one line each.
  public void trace(Consumer<String> lines) {
    this.trace = lines;
  }

  @FormatMethod
  void trace(String format, Object... values) {
    if (trace != null) {
      trace.accept(time.now() + " " + format.formatted(values));
    }
  }

  /// Runs the simulation.
  ///
  /// @return number of commits
  /// @throws Violation if something happens that must not
  public long run() {
    if (small != null) {
      small.run();
      return commits;
    }
    found();
    var initial = chance.between(3, 5);
    for (var node = 0; node < initial; node++) {
      join();
    }
    passUntil(START.plusSeconds(2));
    time.after(chance.millis(10, 500), this::userActs);
    time.after(chance.millis(500, 5_000), this::somethingBreaks);
    passUntil(START.plus(hasStandbys ? CHAOS.multipliedBy(2) : CHAOS));
    calmDown();
    awaitConvergence();
    ProblemInvariant.check(state(), time.now());
    return commits;
  }

  /// Elects the first leader, which creates the cluster.
  void found() {
    found(false);
  }

  void found(boolean autopilot) {
    elect();
    var spec = ClusterSpec.newBuilder();
    var orchestration = spec.getOrchestrationBuilder();
    orchestration.setTaskHistoryRetentionLimit(chance.below(6)).setAutopilot(autopilot);
    create(spec.build());
  }

  void found(ClusterSpec spec) {
    elect();
    create(spec);
  }

  private void create(ClusterSpec spec) {
    var founded = Cluster.newBuilder().setId("cluster").setFeatureLevel(FeatureLevels.PROGRAM);
    propose(ChangeSets.create(founded.setSpec(spec).build()));
  }

  void passUntil(Instant end) {
    var running = true;
    while (running) {
      running = time.step(end);
    }
  }

  private void calmDown() {
    calm = true;
    if (leader == null) {
      elect();
    }
    standbys.faults().mendLinks();
    workers.values().forEach(SimulatedWorker::start);
    for (var worker : workers.values()) {
      worker.cutOff(false);
      worker.pause(false);
      worker.host().setWallError(Duration.ZERO);
      worker.stall(false);
      worker.fillDisk(false);
      worker.slowRegistry(false);
    }
    user.repair();
  }

  private void awaitConvergence() {
    var end = time.now().plus(CONVERGENCE_MAX);
    passUntil(time.now().plusSeconds(20));
    while (true) {
      var reason = whyNotConverged();
      if (reason == null) {
        return;
      }
      if (!time.now().isBefore(end)) {
        throw new Violation("no convergence within " + CONVERGENCE_MAX + ": " + reason);
      }
      user.repair();
      user.resumePaused();
      standbys.repair();
      if (stacks != null) {
        stacks.repair();
      }
      passUntil(time.now().plus(REPAIR_PAUSE));
    }
  }

  /// The first thing that is not yet as it should be; null if there is none.
  @Nullable String whyNotConverged() {
    var reason = stacks == null ? null : stacks.whyNot();
    reason = reason != null ? reason : volumeJobs.whyNot();
    reason = reason != null ? reason : machines.whyNot();
    reason = reason != null || !hasStandbys ? reason : standbys.whyNot();
    return reason != null ? reason : convergence.whyNot();
  }

  // ---- Faults and user actions

  private void userActs() {
    if (!calm) {
      if (hasNetworks) {
        SimulatedNetworks.act(this, chance, ids);
      }
      if (stacks != null) {
        stacks.act();
      }
      if (hasStandbys) {
        standbys.act();
      }
      // Other actions are rarer with standbys, or few of those would last until their failovers.
      if (hasVolumes && (!hasStandbys || chance.in(6))) {
        volumeJobs.act();
      }
      if (hasMachines) {
        machines.act();
      }
      if (!hasStandbys || chance.in(4)) {
        user.act();
      }
      time.after(chance.millis(50, 4_000), this::userActs);
    }
  }

  private void somethingBreaks() {
    if (calm) {
      return;
    } else if (hasStandbys && !chance.in(3)) {
      standbys.faults().strike();
      time.after(chance.millis(2_000, 25_000), this::somethingBreaks);
      return;
    }
    breakSomething();
    time.after(chance.millis(200, 6_000), this::somethingBreaks);
  }

  /// Injects a fault that ends within a minute.
  void breakSomething() {
    switch (chance.below(12)) {
      case 0, 1 -> changeLeader();
      case 2 -> powerFailure(someWorker());
      case 3 -> agentCrash(someWorker());
      case 4 -> partition(someWorker());
      case 5 -> stall(someWorker());
      case 6 -> fillDisk(someWorker());
      case 7 -> slowRegistry(someWorker());
      case 8 -> daemonRestart(someWorker());
      default -> processFailure(someWorker());
    }
  }

  /// Sometimes lets a fault hit a migration that has taken a step, around the time of its next one.
  void aimAt(VolumeJob job, JobStep step, Duration next) {
    if (!calm && chance.in(step == JobStep.AWAIT_GUEST ? 3 : step == JobStep.HAND_OVER ? 14 : 40)) {
      time.after(next.plus(chance.millis(-20, 20)), () -> hit(job));
    }
  }

  /// Sometimes cuts the power of a migration's target at the switch, which random faults rarely
  /// hit.
  void aimAtSwitch(VolumeJob job) {
    if (!calm && chance.in(10)) {
      time.after(Duration.ZERO, () -> powerFailure(worker(job.getTargetNodeId())));
    }
  }

  private void hit(VolumeJob job) {
    var worker = worker(chance.in(2) ? job.getSourceNodeId() : job.getTargetNodeId());
    if (calm) {
      return;
    }
    switch (chance.below(12)) {
      case 0, 1 -> changeLeader();
      case 2 -> powerFailure(worker);
      case 3, 4, 5 -> agentCrash(worker);
      case 6, 7 -> partition(worker);
      case 8 -> worker.migrator().breakStreams();
      case 9 -> worker.migrator().crash(job.getTaskId());
      case 10 -> machines.cancel(job.getId());
      default -> user.disturb(job.getTaskId());
    }
  }

  private SimulatedWorker someWorker() {
    return chance.of(List.copyOf(workers.values()));
  }

  private void changeLeader() {
    if (leader != null) {
      leader.die();
      electAfter(chance.millis(50, 2_000));
    }
  }

  /// Takes all managers away for a while.
  void loseLeader(Duration length) {
    if (leader != null) {
      trace("there is no leader for %s", length);
      leader.die();
      electAfter(length);
    }
  }

  /// Cuts the leader and one node off from the other managers, which elect a new leader. The old
  /// leader does not notice for a while.
  void deposeLeader(SimulatedWorker follower, Duration length) {
    var old = leader;
    if (old != null) {
      trace("%s stays with an old leader for %s", follower.id(), length);
      elect();
      old.lose(worker -> worker != follower);
      time.after(length, old::die);
    }
  }

  private void electAfter(Duration delay) {
    leader = null;
    leaderLostAt = time.now();
    time.after(
        delay,
        () -> {
          if (leader == null) {
            elect();
          }
        });
  }

  /// Takes the leader away until the next [#elect].
  void unseatLeader() {
    if (leader != null) {
      leader.die();
      leader = null;
      leaderLostAt = time.now();
    }
  }

  /// How long the cluster has had no leader.
  Duration withoutLeader() {
    return leader == null ? Duration.between(leaderLostAt, time.now()) : Duration.ZERO;
  }

  /// Replaces the state, as a restore of the cluster does. There must be no leader.
  void restore(ClusterState restored) {
    log.restore(restored);
  }

  private void elect() {
    elect(new Takeover(false, ""));
  }

  void elect(Takeover takeover) {
    timers.elected(withoutLeader());
    log.elect();
    // Simulated nodes don't measure their clocks against the leader's, so a leader that is behind
    // would date a round too late whenever an ailment delays its report.
    leaderSkew = isScripted ? Duration.ZERO : chance.millis(-1_000, 1_000);
    leader =
        new SimulatedManager(
            time,
            log,
            planners.apply(ids),
            ids,
            leaderSkew,
            takeover,
            admission,
            id -> worker(id).hostAnswers(),
            this::planned,
            this::idle);
    // No script has a service that autoscales, and some span years.
    if (!isScripted) {
      leader.startAutoscaling();
    }
  }

  private void powerFailure(SimulatedWorker worker) {
    trace("%s loses its power", worker.id());
    worker.powerOff();
    time.after(chance.millis(500, 20_000), worker::start);
  }

  private void agentCrash(SimulatedWorker worker) {
    trace("%s loses its daemon", worker.id());
    worker.killAgent();
    time.after(chance.millis(100, 8_000), worker::start);
  }

  private void daemonRestart(SimulatedWorker worker) {
    trace("%s restarts its daemon", worker.id());
    worker.restart(chance.millis(1_000, 20_000));
    if (chance.in(5)) {
      time.after(
          chance.millis(0, 4_000),
          () -> {
            if (!calm) {
              powerFailure(worker);
            }
          });
    }
  }

  private void partition(SimulatedWorker worker) {
    trace("%s is cut off", worker.id());
    worker.cutOff(true);
    if (hasMachines && chance.in(2)) {
      // Otherwise only the managers are out of its reach.
      worker.migrator().breakStreams();
    }
    time.after(chance.millis(100, 15_000), () -> worker.cutOff(false));
  }

  private void stall(SimulatedWorker worker) {
    worker.stall(true);
    time.after(chance.millis(100, 6_000), () -> worker.stall(false));
  }

  private void fillDisk(SimulatedWorker worker) {
    worker.fillDisk(true);
    time.after(chance.millis(5_000, 40_000), () -> worker.fillDisk(false));
  }

  private void slowRegistry(SimulatedWorker worker) {
    worker.slowRegistry(true);
    time.after(chance.millis(5_000, 40_000), () -> worker.slowRegistry(false));
  }

  private void processFailure(SimulatedWorker worker) {
    var running = worker.running();
    if (!running.isEmpty()) {
      worker.failProcess(chance.of(List.copyOf(running)), chance.in(4) ? 0 : 1);
    }
  }

  // ---- For users and workers

  Instant now() {
    return time.now();
  }

  SimulatedTime time() {
    return time;
  }

  Chance chance() {
    return chance;
  }

  /// Random numbers for singletons, which leave the seeds without one as they are.
  Chance singletonChance() {
    return singletonChance;
  }

  SingletonInvariant singletons() {
    return singletons;
  }

  IdSource ids() {
    return ids;
  }

  /// Passes every commit to a reader, after the invariants have seen it.
  void read(Consumer<Commit> reader) {
    log.read(reader);
  }

  /// Lets code change the state at once, between two events.
  void withStore(SimulatedLog.StoreUser user) {
    log.withStore(user);
  }

  ClusterState state() {
    return log.state();
  }

  NavigableMap<String, SimulatedWorker> workers() {
    return workers;
  }

  SimulatedWorker worker(String id) {
    var worker = workers.get(id);
    if (worker == null) {
      throw new IllegalStateException("no worker " + id);
    }
    return worker;
  }

  @Nullable SimulatedManager leader() {
    return leader;
  }

  SimulatedUser user() {
    return user;
  }

  SimulatedVms machines() {
    return machines;
  }

  RestartInvariant restarts() {
    return restarts;
  }

  SimulatedStandbys standbys() {
    return standbys;
  }

  /// How far the clock of the latest leader is ahead.
  Duration leaderSkew() {
    return leaderSkew;
  }

  boolean isScripted() {
    return isScripted;
  }

  /// Null unless the seed is that of a small cluster.
  @Nullable SmallCluster small() {
    return small;
  }

  /// Null unless the cluster is that of a [CarelessRun].
  @Nullable SimulatedStorage storage() {
    return storage;
  }

  /// Whether the cluster has stopped drawing faults of its own.
  boolean isCalm() {
    return calm;
  }

  boolean has(StandbyMutation bug) {
    return mutation == bug;
  }

  /// Whether two nodes reach each other. With standbys, that is independent of the managers.
  boolean connects(SimulatedWorker one, SimulatedWorker other) {
    return hasStandbys
        ? standbys.faults().connects(one, other)
        : !one.isCutOff() && !other.isCutOff();
  }

  void reach(String what) {
    reached.add(what);
  }

  /// The cases that have occurred.
  Set<String> reached() {
    return reached;
  }

  /// The clients' load on the services.
  SimulatedLoad load() {
    return load;
  }

  /// Proposes a user's request if the control API's admission accepts it.
  void propose(Mutation mutation) {
    var to = leader;
    if (to != null) {
      try {
        to.propose(ChangeSets.of(to.clock(), admit(mutation)), outcome -> {});
      } catch (Rejection refused) {
        // A user whose request is rejected does something else.
      }
    }
  }

  /// Returns the changes that the control API's admission makes of a user's request.
  List<Change> admit(Mutation mutation) throws Rejection {
    var changes = admission.admit(state(), mutation).changes();
    if (mutation instanceof Mutation.UpdateService) {
      changes.forEach(change -> deployments.allowEdit(change.getUpdate().getService().getSpec()));
    }
    return changes;
  }

  SimulatedSession open(SimulatedWorker worker, SimulatedManager manager) {
    return new SimulatedSession(++sessions, worker, manager, time, chance, isScripted);
  }

  /// Proposes a change like the leader's API. Does nothing without a leader.
  void propose(Change change) {
    propose(List.of(change));
  }

  void propose(List<Change> changes) {
    var to = leader;
    if (to != null) {
      to.propose(ChangeSets.of(to.clock(), changes), outcome -> {});
    }
  }

  /// Adds a new machine.
  void join() {
    join("node-" + nodes, NodeRole.NODE_ROLE_WORKER);
  }

  void join(String id, NodeRole role) {
    join(id, role, (_, _) -> {});
  }

  /// @param vary changes the standard node's spec and description
  void join(String id, NodeRole role, BiConsumer<NodeSpec.Builder, NodeDescription.Builder> vary) {
    nodes++;
    var address = "10.0.%d.%d".formatted(nodes / 256, nodes % 256);
    var description =
        NodeDescription.newBuilder()
            .setHostname(id)
            .setPlatform(Platform.newBuilder().setOs("linux").setArchitecture("x86_64"))
            .setResources(
                Resources.newBuilder()
                    .setNanoCpus(4_000_000_000L)
                    .setMemoryBytes(4_000_000_000L)
                    .addAllGenericResources(SimulatedDemands.gpus()))
            .addCapabilities(Capability.newBuilder().setName("process").setAvailable(true))
            .addCapabilities(Capability.newBuilder().setName("container").setAvailable(true))
            .addCapabilities(Capability.newBuilder().setName("restic").setAvailable(true))
            .addCapabilities(
                Capability.newBuilder()
                    .setName(Networks.OVERLAY_CAPABILITY)
                    .setAvailable(hasNetworks))
            .setFeatureLevel(FeatureLevels.PROGRAM);
    if (hasMachines) {
      SimulatedVms.equip(description);
    }
    var node =
        Node.newBuilder()
            .setId(id)
            .setRole(role)
            .setSpec(
                NodeSpec.newBuilder()
                    .setRole(role)
                    .setAvailability(NodeAvailability.NODE_AVAILABILITY_ACTIVE)
                    .putLabels("zone", chance.in(2) ? "east" : "west"));
    if (role == NodeRole.NODE_ROLE_MANAGER) {
      node.getManagerStatusBuilder().setRaftId(id).setAddr(address + ":2377");
    }
    vary.accept(node.getSpecBuilder(), description);
    propose(ChangeSets.create(node.build()));
    var worker = new SimulatedWorker(id, address, description.build(), this, time, chance);
    workers.put(id, worker);
    time.after(Duration.ofMillis(20), worker::start);
  }

  // ---- Checks

  private void committed(Commit commit) {
    commits++;
    if (trace != null) {
      Trace.lines(commit, time.now()).forEach(trace);
    }
    if (storage != null) {
      volumeJobs.check(commit);
      commit.changes().forEach(this::leaveIfRemoved);
      return;
    }
    CommitInvariants.check(commit);
    HealthInvariants.check(commit, (node, task) -> worker(node).wasHealthy(task));
    restarts.check(commit, node -> worker(node).isAwaited());
    updates.check(commit, time.now());
    budgets.check(commit, time.now());
    StopInvariant.check(commit, time.now());
    addresses.check(commit, time.now());
    volumes.check(commit, time.now());
    machines.check(commit);
    volumeJobs.check(commit);
    standbys.check(commit);
    JobInvariants.check(commit);
    if (stacks != null || isScripted) {
      deployments.check(commit, time.now());
    }
    if (hasNetworks) {
      SimulatedNetworks.check(commit.after());
    }
    ScheduleInvariants.check(commit, time.now());
    commit.changes().forEach(this::leaveIfRemoved);
    moves.check(commit, time.now());
    writers.committed(commit);
    singletons.committed(commit);
    timers.committed(commit, time.now());
    whenIdle.committed(commit);
  }

  private void planned(List<ChangeSet> sets) {
    if (storage != null) {
      return;
    }
    var step = PlannedStep.of(state(), sets);
    writers.check(step);
    successors.check(step, task -> worker(task.getNodeId()).isRunning(task.getId()));
    timers.check(step, time.now());
    if (small != null) {
      small.planned(step);
    }
  }

  /// Checks a task whose process is about to start.
  void starts(Task task, SimulatedWorker worker) {
    singletons.starts(task, worker, this);
    writers.starts(task.getId(), worker, workers.values());
    if (small != null) {
      small.started(task, worker.id());
    }
  }

  /// Makes the machine of a removed node stop its tasks, even if the node was ephemeral.
  private void leaveIfRemoved(ObjectChange<?> change) {
    if (change.of(Kinds.NODE) instanceof ObjectChange<Node>(_, var before, var after)
        && after == null) {
      worker(change.id()).leave();
    }
  }

  private void idle() {
    var present = leader;
    if (present == null || storage != null) {
      return;
    }
    whenIdle.check(log.state());
    // Months take this costly look less often, because thousands of them run.
    if (chance.in(isScripted ? 16 : 4)) {
      IdleInvariants.checkAgainstFreshLook(
          log.state(),
          present.control(),
          planners.apply(new IdSource(new SplittableRandom(1))),
          present.clock());
    }
  }

  /// Whether services may have volumes: in the seeds 100 to 199 of each thousand. Their replicas
  /// seldom move, which would hide defects of drains and rebalancing in the other seeds.
  boolean hasVolumes() {
    return hasVolumes;
  }

  boolean hasMachines() {
    return hasMachines;
  }

  boolean hasStandbys() {
    return hasStandbys;
  }

  /// Whether services may have routes: from seed 200 on in each thousand.
  boolean hasRoutes() {
    return hasRoutes;
  }
}
