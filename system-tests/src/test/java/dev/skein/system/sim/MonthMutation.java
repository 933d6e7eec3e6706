package dev.skein.system.sim;

import static dev.skein.chaos.month.EventKind.CHECKPOINT;
import static dev.skein.chaos.month.EventKind.CPU_PRESSURE;
import static dev.skein.chaos.month.EventKind.NODE_DEATH;
import static dev.skein.chaos.month.EventKind.POWER_CUT;
import static dev.skein.chaos.month.EventKind.SCALE;
import static dev.skein.chaos.month.EventKind.TASK_CRASH;

import dev.skein.chaos.month.Check;
import dev.skein.chaos.month.EventKind;
import dev.skein.chaos.month.MonthPlan;
import dev.skein.chaos.month.MonthPlan.Day;
import dev.skein.chaos.month.MonthPlan.Event;
import dev.skein.chaos.month.Subject;
import dev.skein.common.time.Times;
import dev.skein.manager.capacity.rearrange.AutopilotSpreadPlanner;
import dev.skein.manager.capacity.rearrange.RearrangePlanner;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.loop.Planners;
import dev.skein.manager.plan.schedule.SchedulePlanner;
import dev.skein.manager.service.reconcile.CronJobPlanner;
import dev.skein.manager.service.restart.RestartPlanner;
import dev.skein.manager.volume.plan.VolumeBackupPlanner;
import dev.skein.manager.volume.plan.VolumeStandbyPlanner;
import dev.skein.proto.v1.PlacementStrategy;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.IdSource;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;

/// Bugs of the planners that break no invariant, but cost too much. Each has a short month in which
/// it must fail some checks.
enum MonthMutation {
  ALMOST_NOTHING_STARTS,
  RESTARTS_ARE_LATE,
  ROUNDS_ARE_RARE,
  A_FAILOVER_TAKES_AN_OLD_ROUND,
  REPLICAS_ARE_PACKED;

  List<Check> failing() {
    return switch (this) {
      case ALMOST_NOTHING_STARTS ->
          List.of(Check.WEB, Check.SLOW, Check.PERSON, Check.JOB, Check.BACKUP);
      case RESTARTS_ARE_LATE -> List.of(Check.CHORE, Check.DATABASE);
      case ROUNDS_ARE_RARE -> List.of(Check.STANDBY);
      case A_FAILOVER_TAKES_AN_OLD_ROUND -> List.of(Check.ROWS);
      case REPLICAS_ARE_PACKED -> List.of(Check.SPREAD);
    };
  }

  MonthPlan plan(long seed) {
    return new MonthPlan(
        seed,
        switch (this) {
          case ALMOST_NOTHING_STARTS -> List.of(day(1, Subject.WEB, POWER_CUT));
          case RESTARTS_ARE_LATE ->
              List.of(day(1, Subject.WEB, TASK_CRASH, SCALE), day(2, Subject.DATABASE, TASK_CRASH));
          case ROUNDS_ARE_RARE -> List.of(day(1, Subject.WEB, CPU_PRESSURE));
          case A_FAILOVER_TAKES_AN_OLD_ROUND -> List.of(day(1, Subject.DATABASE, NODE_DEATH));
          case REPLICAS_ARE_PACKED -> List.of(day(1, Subject.DATABASE, CHECKPOINT));
        });
  }

  private static Day day(int number, Subject subject, EventKind... kinds) {
    return new Day(number, Arrays.stream(kinds).map(it -> new Event(it, subject, 0)).toList());
  }

  List<Planner> planners(IdSource ids) {
    return Planners.create(ids).stream().map(this::mutated).toList();
  }

  private Planner mutated(Planner real) {
    return switch (this) {
      case ALMOST_NOTHING_STARTS ->
          real instanceof CronJobPlanner || real instanceof VolumeBackupPlanner
              ? (_, _, _) -> Plan.builder().build()
              : restartingAfter(Duration.ofMinutes(4), real);
      case RESTARTS_ARE_LATE -> restartingAfter(Duration.ofSeconds(50), real);
      case ROUNDS_ARE_RARE -> copyingEvery(Duration.ofSeconds(150), real);
      case A_FAILOVER_TAKES_AN_OLD_ROUND -> copyingEvery(Duration.ofSeconds(30), real);
      case REPLICAS_ARE_PACKED ->
          // The autopilot would mend the scheduler's error.
          real instanceof AutopilotSpreadPlanner || real instanceof RearrangePlanner
              ? (_, _, _) -> Plan.builder().build()
              : packing(real);
    };
  }

  private static Planner packing(Planner real) {
    return misreading(
        SchedulePlanner.class,
        real,
        spec ->
            spec.getTaskTemplateBuilder()
                .getPlacementBuilder()
                .setStrategy(PlacementStrategy.PLACEMENT_STRATEGY_BINPACK));
  }

  private static Planner restartingAfter(Duration delay, Planner real) {
    return misreading(
        RestartPlanner.class,
        real,
        spec ->
            spec.getTaskTemplateBuilder().getRestartPolicyBuilder().setDelay(Times.proto(delay)));
  }

  private static Planner copyingEvery(Duration interval, Planner real) {
    return misreading(
        VolumeStandbyPlanner.class,
        real,
        spec -> {
          if (spec.hasStandby()) {
            spec.getStandbyBuilder().setEvery(Times.proto(interval));
          }
        });
  }

  /// Shows one type of planner other specs than the services have.
  private static Planner misreading(
      Class<? extends Planner> type, Planner real, Consumer<ServiceSpec.Builder> error) {
    if (!type.isInstance(real)) {
      return real;
    }
    return (state, dirty, now) -> {
      var changes =
          state.services().values().stream()
              .map(service -> {
                var shown = service.toBuilder();
                error.accept(shown.getSpecBuilder());
                return ChangeSets.update(shown.build());
              })
              .toList();
      var seen = state.apply(state.index() + 1, List.of(ChangeSets.of(now, changes))).state();
      return real.plan(seen, dirty, now);
    };
  }
}
