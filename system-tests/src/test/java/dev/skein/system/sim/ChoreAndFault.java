package dev.skein.system.sim;

import static dev.skein.proto.v1.NodeAvailability.NODE_AVAILABILITY_ACTIVE;
import static dev.skein.proto.v1.NodeAvailability.NODE_AVAILABILITY_DRAIN;

import dev.skein.chaos.month.Check;
import dev.skein.manager.plan.loop.Planners;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.CheckpointRules;
import dev.skein.manager.volume.plan.DrainMovePlanner;
import dev.skein.manager.volume.plan.FailoverRules;
import dev.skein.manager.volume.plan.StandbySuccession;
import dev.skein.manager.volume.plan.VolumeJobRules;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.VolumeCheckpoint;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/// One chore on a database with a standby, and one fault during or right after it. Nobody repairs
/// the fault until the database serves again.
final class ChoreAndFault {
  private static final List<String> MANAGERS = List.of("m1", "m2", "m3");
  private static final List<String> WORKERS = List.of("w1", "w2");
  private static final Duration BOUND = Duration.ofMinutes(12);
  private static final Duration AWAY = Duration.ofSeconds(40);

  enum Chore {
    MOVE_TO_THE_STANDBY,
    MOVE_ELSEWHERE,
    DRAIN,
    SHUTDOWN,
    RESTART_OF_THE_OWNER,
    RESTART_OF_THE_STANDBY,
    RETURN_TO_A_CHECKPOINT,
    RESTORE,
    UPDATE
  }

  enum Fault {
    NONE(false),
    OWNER_DIES(true),
    OWNER_IS_CUT_OFF(true),
    DISK_TURNS_READ_ONLY(true),
    DISK_HANGS(true),
    DISK_FILLS(false),
    DAEMON_CRASHES(false),
    STANDBY_DIES(false),
    ALL_LOSE_POWER(false);

    /// Whether the owner or its disk is lost without notice.
    final boolean mayLoseWrites;

    Fault(boolean mayLoseWrites) {
      this.mayLoseWrites = mayLoseWrites;
    }
  }

  private final SimulatedCluster cluster;
  private final MonthWatch watch;
  private final MonthClock clock;
  private final MonthOperator operator;
  private final Set<SimulatedWorker> struck = new HashSet<>();
  private Runnable repair = () -> {};

  ChoreAndFault(long seed) {
    cluster = new SimulatedCluster(seed, Planners::create, SimulatedCluster.Script.WITH_STANDBYS);
    cluster.found(true);
    MANAGERS.forEach(name -> cluster.join(name, NodeRole.NODE_ROLE_MANAGER));
    WORKERS.forEach(name -> cluster.join(name, NodeRole.NODE_ROLE_WORKER));
    var quorum = new SimulatedQuorum(cluster, MANAGERS.stream().map(cluster::worker).toList());
    watch = new MonthWatch(cluster);
    clock = new MonthClock(cluster, List.of(quorum::review, watch::sample));
    operator = new MonthOperator(cluster, clock);
    var _ = new ProtectionInvariant(cluster);
  }

  void trace(Consumer<String> lines) {
    cluster.trace(lines);
  }

  /// @throws Violation if an invariant is broken, a write is lost without need, or the database
  ///   waits for a person
  void run(Chore chore, Fault fault, boolean isDuring) {
    clock.pass(Duration.ofSeconds(2));
    operator.addRepository();
    operator.deploy();
    await("a standby", () -> serves() && MonthShop.hasLatestRound(cluster));
    watch.beginDay();
    var isDone = begin(chore);
    if (isDuring) {
      clock.pass(cluster.chance().millis(0, 6_000));
    } else {
      await("the chore's end", () -> isDone.getAsBoolean() && serves());
    }
    cluster.trace("the fault %s strikes", fault);
    strike(fault);
    clock.pass(Duration.ofSeconds(30));
    await("an answer of the database", () -> serves() || isLeftToAPerson());
    CommitInvariants.require(
        fault.mayLoseWrites || watch.lostWrites() == 0, "%d writes are lost", watch.lostWrites());
    if (fault == Fault.NONE && chore.name().startsWith("RESTART")) {
      CommitInvariants.require(
          !cluster.reached().contains("a task is fenced without its daemon")
              && !cluster.reached().contains("a task is fenced"),
          "a restart has frozen the database");
    }
    repair.run();
    cluster.workers().values().forEach(SimulatedWorker::start);
    cluster
        .workers()
        .keySet()
        .forEach(id -> operator.setAvailability(id, NODE_AVAILABILITY_ACTIVE));
    await("a new standby", () -> serves() && MonthShop.hasLatestRound(cluster));
  }

  /// Only a person may undo a restore, by taking the standby that still has the replaced data.
  private boolean isLeftToAPerson() {
    return StandbySuccession.OUTDATED.equals(
        FailoverRules.whyNotAutomatic(
            cluster.state(), owner().id(), MonthShop.VOLUME, cluster.now()));
  }

  private boolean serves() {
    return watch.isServed(Check.DATABASE);
  }

  private void await(String what, BooleanSupplier condition) {
    CommitInvariants.require(clock.await(BOUND, condition), "not within %s: %s", BOUND, what);
  }

  private SimulatedWorker owner() {
    return cluster.worker(ProtectionInvariant.owner(cluster.state()));
  }

  /// During a switch, the standby may be the owner already.
  private SimulatedWorker standby() {
    var standby = VolumeStandbys.best(cluster.state(), owner().id(), MonthShop.VOLUME);
    return standby == null ? third(owner()) : cluster.worker(standby.getTargetNodeId());
  }

  private SimulatedWorker third(SimulatedWorker other) {
    return cluster.workers().values().stream()
        .filter(it -> it != owner() && it != other)
        .findFirst()
        .orElseThrow();
  }

  /// Returns whether the chore is done.
  private BooleanSupplier begin(Chore chore) {
    var owner = owner();
    var standby = standby();
    BooleanSupplier hasNoJob = () -> VolumeJobs.unfinished(cluster.state()).isEmpty();
    switch (chore) {
      case MOVE_TO_THE_STANDBY -> move(standby);
      case MOVE_ELSEWHERE -> move(third(standby));
      case DRAIN -> {
        operator.setAvailability(owner.id(), NODE_AVAILABILITY_DRAIN);
        return () -> owner() != owner && hasNoJob.getAsBoolean();
      }
      case SHUTDOWN -> {
        owner.shutDown();
        cluster.time().after(AWAY.multipliedBy(2), () -> startUnlessStruck(owner));
        return () -> owner() != owner && hasNoJob.getAsBoolean();
      }
      case RESTART_OF_THE_OWNER, RESTART_OF_THE_STANDBY -> {
        var node = chore == Chore.RESTART_OF_THE_OWNER ? owner : standby;
        var former = node.site();
        node.restart(AWAY);
        return () -> node.site() != former && node.isConnected();
      }
      case RETURN_TO_A_CHECKPOINT -> revert(hasNoJob);
      case RESTORE -> operator.begin("a restore", this::restore);
      case UPDATE -> {
        var before = owner.runningWith(MonthShop.VOLUME);
        operator.edit(Check.DATABASE);
        return () -> !owner.runningWith(MonthShop.VOLUME).equals(before);
      }
    }
    return hasNoJob;
  }

  private void startUnlessStruck(SimulatedWorker node) {
    if (!struck.contains(node)) {
      node.start();
    }
  }

  private void move(SimulatedWorker to) {
    operator.begin(
        "a move",
        (id, group, now) ->
            new VolumeJobRules(cluster.state(), now)
                .begin(DrainMovePlanner.draft("", to.id()).setId(id), group));
  }

  private void revert(BooleanSupplier hasNoJob) {
    operator.checkpoint();
    await("the checkpoint", hasNoJob);
    var taken = owner().volumes().checkpoints.iterator().next();
    operator.begin(
        "a return",
        (id, group, now) -> {
          var checkpoint =
              VolumeCheckpoint.newBuilder()
                  .setId(taken)
                  .setNodeId(group.nodeId())
                  .addAllVolumes(group.volumes())
                  .addAllClaims(group.claims());
          return new CheckpointRules(cluster.state(), now).revert(id, checkpoint.build());
        });
  }

  private VolumeJob restore(String id, VolumeGroup group, Instant now) throws Rejection {
    var draft =
        VolumeJob.newBuilder()
            .setId(id)
            .setType(VolumeJobType.VOLUME_JOB_TYPE_RESTORE)
            .setTargetNodeId(group.nodeId());
    draft.addSnapshotsBuilder().setId("1");
    draft.getBackupBuilder().setRepository(MonthShop.REPOSITORY);
    return new VolumeJobRules(cluster.state(), now).begin(draft, group);
  }

  private void strike(Fault fault) {
    var owner = owner();
    switch (fault) {
      case NONE -> {}
      case OWNER_DIES -> kill(owner);
      case STANDBY_DIES -> kill(standby());
      case OWNER_IS_CUT_OFF ->
          lasting(on -> cluster.standbys().faults().setCut(Set.of(owner.id()), on));
      case DISK_HANGS -> lasting(on -> owner.ail(Ailments.Kind.HUNG_DISK, on));
      case DISK_FILLS -> lasting(on -> owner.ail(Ailments.Kind.UNWRITABLE_DISK, on));
      case DISK_TURNS_READ_ONLY ->
          lasting(on -> {
            owner.ail(Ailments.Kind.UNWRITABLE_DISK, on);
            owner.ail(Ailments.Kind.READ_ONLY_DISK, on);
          });
      case DAEMON_CRASHES -> {
        if (owner.isUp()) {
          owner.killAgent();
          cluster.time().after(cluster.chance().millis(1_000, 4_000), owner::start);
        }
      }
      case ALL_LOSE_POWER -> {
        for (var node : cluster.workers().values()) {
          node.powerOffSilently();
          cluster.time().after(node == owner ? AWAY : Duration.ofSeconds(3), node::start);
        }
      }
    }
  }

  private void kill(SimulatedWorker node) {
    struck.add(node);
    node.powerOffSilently();
  }

  private void lasting(Consumer<Boolean> fault) {
    fault.accept(true);
    repair = () -> fault.accept(false);
  }
}
