package dev.skein.system.sim;

import static dev.skein.proto.v1.NodeAvailability.NODE_AVAILABILITY_ACTIVE;
import static dev.skein.proto.v1.NodeAvailability.NODE_AVAILABILITY_DRAIN;

import dev.skein.chaos.month.EventKind;
import dev.skein.chaos.month.MonthPlan.Day;
import dev.skein.chaos.month.MonthPlan.Event;
import dev.skein.chaos.month.Victim;
import dev.skein.proto.v1.NodeRole;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/// Does one day's fault and chore to the simulated nodes, for as long as the live month does.
///
/// Some half-failures hardly reach the planners, because no node reports them. Loss and pressure
/// only delay messages and operations, and both kinds of pressure are the same. A cut between two
/// nodes matters only if it parts a node from the leader, or a volume from its standby. What these
/// faults cost in the data path is not simulated.
final class SimulatedDay {
  private static final Duration HICCUP = Duration.ofSeconds(EventKind.HICCUP_SECONDS);
  private static final Duration HOLD_MIN = Duration.ofSeconds(12);
  private static final Duration BEYOND_BUDGET = Duration.ofSeconds(4);
  private static final Duration CHORE_MAX = Duration.ofSeconds(45);
  private static final Duration RESTART = Duration.ofSeconds(10);
  private static final Duration STEP_MAX = Duration.ofMinutes(2);

  private final SimulatedCluster cluster;
  private final MonthClock clock;
  private final MonthOperator operator;
  private final MonthWatch watch;
  private final Day day;
  private final Victim victim;
  private final Instant begin;

  /// What ends a lasting fault; empty if the fault ends by itself.
  private Optional<Runnable> repair = Optional.empty();

  private Instant endsAt;

  SimulatedDay(
      SimulatedCluster cluster,
      MonthClock clock,
      MonthOperator operator,
      MonthWatch watch,
      Day day,
      Victim victim) {
    this.cluster = cluster;
    this.clock = clock;
    this.operator = operator;
    this.watch = watch;
    this.day = day;
    this.victim = victim;
    begin = cluster.now();
    endsAt = begin;
  }

  /// Returns when the fault and the chore have ended.
  ///
  /// @param budget the longest outage that the day may cost. A fault that hurts lasts beyond it.
  /// @return why the chore failed, if it did
  Optional<String> play(Duration budget) {
    day.events().forEach(this::begin);
    var chore = day.events().getLast();
    var failure = Optional.<String>empty();
    if (chore.kind().isChore()) {
      var isDone = until(begin.plus(CHORE_MAX), () -> operator.hasDone(chore));
      failure =
          isDone && !cluster.now().isAfter(begin.plus(CHORE_MAX))
              ? operator.failureOf(chore)
              : Optional.of("the chore has not ended within " + CHORE_MAX.toSeconds() + " s");
    }
    var _ = until(endsAt, () -> false);
    if (repair.isPresent()) {
      var _ = until(begin.plus(budget).plus(BEYOND_BUDGET), watch::servesAll);
      repair.get().run();
    }
    return failure;
  }

  private void begin(Event event) {
    cluster.trace("%s %s", event, victim.node());
    Runnable action =
        switch (event.kind()) {
          case TASK_CRASH -> () -> node().failProcess(option("task"), 137);
          case DAEMON_CRASH -> () -> brief(daemonStart(), node()::killAgent, node()::start);
          case STALL -> () -> brief(HICCUP, node()::pause);
          case SHORT_CUT -> () -> brief(HICCUP, cut(Set.of(victim.node())));
          case NODE_DEATH -> () -> lasting(node()::powerOffSilently, this::boot);
          case LONG_CUT -> () -> lasting(cut(Set.of(victim.node())));
          case PAIR_CUT -> () -> lasting(cut(Set.of(victim.node(), option("peers"))));
          case PACKET_LOSS -> () -> lasting(ailment(Ailments.Kind.LOSS));
          case CPU_PRESSURE, MEMORY_PRESSURE -> () -> lasting(ailment(Ailments.Kind.PRESSURE));
          case DISK_HANG -> () -> lasting(ailment(Ailments.Kind.HUNG_DISK));
          case DISK_FULL -> () -> lasting(ailment(Ailments.Kind.UNWRITABLE_DISK));
          case DISK_READONLY -> this::turnReadOnly;
          case CONTAINERD_HANG -> () -> lasting(ailment(Ailments.Kind.HUNG_RUNTIME));
          case SHUTDOWN -> () -> lasting(node()::shutDown, this::boot);
          case POWER_CUT -> this::cutPower;
          case DEPLOY -> operator::deploy;
          case ROLLBACK -> operator::rollBack;
          case EDIT -> () -> operator.edit(Victim.service(event.subject()));
          case SCALE -> operator::scale;
          case DRAIN -> () -> drain(() -> {});
          case REBOOT -> () -> drain(this::reboot);
          case DAEMON_RESTART -> this::restartDaemon;
          case CHECKPOINT -> operator::checkpoint;
          case ADD_NODE -> this::addNode;
        };
    action.run();
  }

  private SimulatedWorker node() {
    return cluster.worker(victim.node());
  }

  private String option(String name) {
    return Objects.requireNonNull(victim.options().get(name), name);
  }

  private boolean until(Instant latest, BooleanSupplier condition) {
    return clock.await(Duration.between(cluster.now(), latest), condition);
  }

  private void require(String what, BooleanSupplier condition) {
    CommitInvariants.require(
        clock.await(STEP_MAX, condition), "not within %s: %s %s", STEP_MAX, victim.node(), what);
  }

  // ---- Faults

  private void brief(Duration length, Consumer<Boolean> fault) {
    brief(length, () -> fault.accept(true), () -> fault.accept(false));
  }

  private void brief(Duration length, Runnable fault, Runnable end) {
    fault.run();
    endsAt = begin.plus(length);
    cluster.time().at(endsAt, end);
  }

  private void lasting(Consumer<Boolean> fault) {
    lasting(() -> fault.accept(true), () -> fault.accept(false));
  }

  private void lasting(Runnable fault, Runnable end) {
    fault.run();
    endsAt = begin.plus(HOLD_MIN);
    repair = Optional.of(end);
  }

  private Consumer<Boolean> ailment(Ailments.Kind kind) {
    return on -> node().ail(kind, on);
  }

  /// Cuts the link between two nodes, or all links of one.
  private Consumer<Boolean> cut(Set<String> ends) {
    return on -> cluster.standbys().faults().setCut(ends, on);
  }

  private Duration daemonStart() {
    return cluster.chance().millis(1_000, 4_000);
  }

  private void boot() {
    clock.pass(daemonStart());
    node().start();
  }

  private void turnReadOnly() {
    var readOnly =
        ailment(Ailments.Kind.UNWRITABLE_DISK).andThen(ailment(Ailments.Kind.READ_ONLY_DISK));
    lasting(
        () -> readOnly.accept(true),
        () -> {
          node().powerOffSilently();
          readOnly.accept(false);
          boot();
        });
  }

  private void cutPower() {
    for (var other : cluster.workers().values()) {
      if (other != node()) {
        other.powerOffSilently();
        cluster.time().after(daemonStart(), other::start);
      }
    }
    var late = Duration.ofSeconds(Long.parseLong(option("late")));
    brief(late.plus(daemonStart()), node()::powerOffSilently, node()::start);
  }

  // ---- Chores

  private void drain(Runnable whileEmpty) {
    operator.setAvailability(victim.node(), NODE_AVAILABILITY_DRAIN);
    require(
        "gives its replicas to other nodes",
        () -> {
          var now = MonthShop.placement(cluster);
          return now.unconverged().isEmpty()
              && now.replicas().stream().noneMatch(it -> it.node().equals(victim.node()));
        });
    whileEmpty.run();
    operator.setAvailability(victim.node(), NODE_AVAILABILITY_ACTIVE);
  }

  private void reboot() {
    node().shutDown();
    require("shuts down", () -> !node().isPowered());
    boot();
  }

  private void restartDaemon() {
    var former = node().site();
    node().restart(RESTART.plus(daemonStart()));
    require("starts its daemon again", () -> node().site() != former);
  }

  private void addNode() {
    cluster.join(victim.node(), NodeRole.NODE_ROLE_WORKER);
    require("joins", node()::isConnected);
  }
}
