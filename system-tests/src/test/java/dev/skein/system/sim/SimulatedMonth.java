package dev.skein.system.sim;

import dev.skein.chaos.month.Budgets;
import dev.skein.chaos.month.Check;
import dev.skein.chaos.month.CrashLoops;
import dev.skein.chaos.month.DayRecord;
import dev.skein.chaos.month.Finding;
import dev.skein.chaos.month.KnownFailures;
import dev.skein.chaos.month.MonthChecks;
import dev.skein.chaos.month.MonthPlan;
import dev.skein.chaos.month.MonthPlan.Day;
import dev.skein.chaos.month.MonthRecord;
import dev.skein.chaos.month.Victim;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.NodePart;
import dev.skein.proto.v1.NodeRole;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The days of a [MonthPlan] on a simulated cluster, judged like the live month's. A day ends as
/// soon as the cluster has converged, and nobody repairs anything. Used by one thread; each run
/// needs a new object.
final class SimulatedMonth {
  /// The other checks need the data path, Raft, alert channels or real processes.
  static final Set<Check> CHECKS =
      Collections.unmodifiableSet(
          EnumSet.of(
              Check.WEB,
              Check.SLOW,
              Check.DATABASE,
              Check.ROWS,
              Check.CHORE,
              Check.PERSON,
              Check.SPREAD,
              Check.STANDBY,
              Check.JOB,
              Check.BACKUP));

  private static final List<String> MANAGERS = List.of("m1", "m2", "m3");
  private static final List<String> WORKERS = List.of("w1", "w2");

  /// After this time the live month calls a person.
  private static final Duration RECOVERY_MAX = Duration.ofSeconds(75);

  private static final Duration REDUNDANCY_MAX = Duration.ofMinutes(2);
  private static final Duration CATCH_UP_MAX = Duration.ofSeconds(20);
  private static final Duration NOTICE_MAX = Duration.ofSeconds(5);
  private static final Duration FLAPPING_MAX = Duration.ofMinutes(3);
  private static final Duration LOOK_AGAIN = Duration.ofSeconds(1);

  private final MonthPlan plan;
  private final Budgets budgets;
  private final KnownFailures known;
  private final SimulatedCluster cluster;
  private final SimulatedQuorum quorum;
  private final MonthWatch watch;
  private final MonthClock clock;
  private final MonthOperator operator;
  private final CrashLoops crashLoops = new CrashLoops();
  private final List<DayRecord> days = new ArrayList<>();

  /// @param known redundancy whose loss is a known failure is not waited for
  SimulatedMonth(
      MonthPlan plan,
      Budgets budgets,
      KnownFailures known,
      Function<IdSource, List<Planner>> planners) {
    this.plan = plan;
    this.budgets = budgets;
    this.known = known;
    cluster = new SimulatedCluster(plan.seed(), planners, SimulatedCluster.Script.WITH_STANDBYS);
    cluster.found(true);
    MANAGERS.forEach(name -> cluster.join(name, NodeRole.NODE_ROLE_MANAGER));
    WORKERS.forEach(name -> cluster.join(name, NodeRole.NODE_ROLE_WORKER));
    quorum = new SimulatedQuorum(cluster, MANAGERS.stream().map(cluster::worker).toList());
    watch = new MonthWatch(cluster);
    clock = new MonthClock(cluster, List.of(quorum::review, watch::sample));
    operator = new MonthOperator(cluster, clock);
  }

  /// Reports every event and every change of the state, one line each.
  void trace(Consumer<String> lines) {
    cluster.trace(lines);
  }

  /// Runs the month, and returns its failed checks, known or not.
  ///
  /// @throws Violation if an invariant is broken
  List<Finding> run() {
    clock.pass(Duration.ofSeconds(2));
    operator.addRepository();
    operator.deploy();
    require(this::whyNotConverged);
    var beginMs = nowMs();
    for (var day : plan.days()) {
      try {
        days.add(live(day));
      } catch (Violation broken) {
        throw new Violation("day %d, %s: %s".formatted(day.number(), day, broken.getMessage()));
      }
    }
    ProblemInvariant.check(cluster.state(), cluster.now());
    var month =
        new MonthRecord(
            beginMs, nowMs(), days, List.of(), List.of(), watch.jobRunsMs(), watch.backupsMs());
    return MonthChecks.judge(month, budgets).stream()
        .filter(finding -> CHECKS.contains(finding.check()))
        .toList();
  }

  private DayRecord live(Day day) {
    cluster.trace("day %d", day.number());
    var beginMs = nowMs();
    var before = MonthShop.placement(cluster);
    var victim = Victim.of(day.first(), before, quorum.leading().id());
    crashLoops.begin(day, victim, before, beginMs);
    var budget = Duration.ofSeconds(Collections.max(budgets.of(day).seconds().values()));
    var troubles = new EnumMap<Check, String>(Check.class);
    watch.beginDay();
    new SimulatedDay(cluster, clock, operator, watch, day, victim)
        .play(budget)
        .ifPresent(why -> troubles.put(Check.CHORE, why));
    var trouble = await(RECOVERY_MAX, this::whyNotRecovered);
    if (trouble != null) {
      troubles.put(Check.PERSON, "after %d s: %s".formatted(RECOVERY_MAX.toSeconds(), trouble));
      require(this::whyNotRecovered);
    }
    var troubleEndMs = nowMs();
    var lacking = awaitRedundancy(day);
    // Otherwise the next day's failover would lose the writes of the rounds that this day has cost.
    var _ = clock.await(CATCH_UP_MAX, () -> MonthShop.hasLatestRound(cluster));
    var _ = clock.await(NOTICE_MAX, this::haveAllNoticedTheEnd);
    require(this::whyNotConverged);
    return new DayRecord(
        day,
        victim.node(),
        victim.node().equals(before.owner()),
        beginMs,
        troubleEndMs,
        nowMs(),
        watch.costs(),
        watch.lostWrites(),
        0,
        troubles,
        lacking);
  }

  private Map<Check, String> awaitRedundancy(Day day) {
    Set<Check> inherited = days.isEmpty() ? Set.of() : days.getLast().lacking().keySet();
    BooleanSupplier isRedundant =
        () ->
            MonthShop.placement(cluster).lacking(crashLoops.nodes()).keySet().stream()
                .allMatch(it -> inherited.contains(it) || known.has(day.first().kind(), it));
    var _ = clock.await(FLAPPING_MAX, () -> !doesANodeFlap() || isRedundant.getAsBoolean());
    var _ = clock.await(REDUNDANCY_MAX, isRedundant);
    return MonthShop.placement(cluster).lacking(crashLoops.nodes());
  }

  private boolean doesANodeFlap() {
    return cluster.state().nodes().values().stream()
        .flatMap(node -> node.getConditionsList().stream())
        .anyMatch(condition -> condition.getType() == NodePart.NODE_PART_SESSION);
  }

  /// Whether no node reports an ailment any more, and no failover would wait for the long lease of
  /// a restart.
  private boolean haveAllNoticedTheEnd() {
    return cluster.workers().values().stream().noneMatch(node -> node.leases().knowsOfALongLease())
        && cluster.state().nodes().values().stream()
            .allMatch(node -> node.getDescription().getChecks().getConditionsCount() == 0);
  }

  private @Nullable String whyNotRecovered() {
    var now = MonthShop.placement(cluster);
    if (cluster.leader() == null) {
      return "there is no leader";
    } else if (now.ready().size() < cluster.workers().size()) {
      return "only " + now.ready() + " are ready";
    } else if (!now.unconverged().isEmpty()) {
      return now.unconverged() + " lack replicas";
    }
    return watch.servesAll() ? null : "a service has no replica that answers";
  }

  private @Nullable String whyNotConverged() {
    var stack = cluster.state().byName(Kinds.STACK, SimulatedStacks.NAME);
    if (stack == null || Stacks.isDeploying(stack)) {
      return "the stack is being deployed";
    }
    var reason = whyNotRecovered();
    return reason != null ? reason : cluster.whyNotConverged();
  }

  private void require(Supplier<@Nullable String> whyNot) {
    var reason = await(SimulatedCluster.CONVERGENCE_MAX, whyNot);
    CommitInvariants.require(
        reason == null, "no convergence within %s: %s", SimulatedCluster.CONVERGENCE_MAX, reason);
  }

  /// Lets time pass until nothing is wrong, and returns what is still wrong at the bound.
  private @Nullable String await(Duration bound, Supplier<@Nullable String> whyNot) {
    var end = cluster.now().plus(bound);
    while (true) {
      clock.pass(LOOK_AGAIN);
      var reason = whyNot.get();
      if (reason == null || !cluster.now().isBefore(end)) {
        return reason;
      }
    }
  }

  private long nowMs() {
    return cluster.now().toEpochMilli();
  }
}
