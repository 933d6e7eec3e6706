package dev.skein.chaos.drill;

import dev.skein.chaos.experiment.Experiment;
import dev.skein.chaos.experiment.ExperimentPlan;
import dev.skein.chaos.experiment.FaultInjector;
import dev.skein.chaos.experiment.Stage;
import dev.skein.chaos.experiment.Targets.Place;
import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.probe.LedgerClient;
import dev.skein.chaos.workload.ManagerEndpoint;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.function.Supplier;

/// One fault of a drill: injects it, holds it, awaits the recovery, and measures. Owned by the
/// thread that runs it.
final class DrillStep {

  /// How long a stack may take to recover after a fault's end.
  static final Duration RECOVERS_WITHIN = Duration.ofSeconds(60);

  /// The same while a task starts or a volume moves.
  static final Duration UNDER_WAY_MAX = Duration.ofMinutes(3);

  private static final Duration ALERTS_EVERY = Duration.ofSeconds(1);

  private final Stage stage;
  private final Recovery recovery;
  private final Progress progress;
  private final DrillPlan.Step step;
  private final Place place;
  private final CountDownLatch stop = new CountDownLatch(1);
  private final FaultInjector injector;
  private final AlertWatch alerts = new AlertWatch();
  private long alertsNanos;
  private NodeAbsence absence = NodeAbsence.UNNOTICED;

  /// Shows what a drill waits for.
  interface Progress {

    /// Shows it, and pauses for a moment.
    ///
    /// @throws InterruptedException if the user has ended the drill
    void await(String what) throws InterruptedException;
  }

  DrillStep(Stage stage, Recovery recovery, Progress progress, DrillPlan.Step step, Place place) {
    this.stage = stage;
    this.recovery = recovery;
    this.progress = progress;
    this.step = step;
    this.place = place;
    var fault = step.fault().fault();
    var options = FaultCatalogue.options(fault, Map.of());
    var planned =
        new Experiment.Step(Duration.ZERO, fault, step.target(), step.fault().lasts(), options);
    var entry = new ExperimentPlan.Entry(step.number(), planned, Optional.empty());
    this.injector = new FaultInjector(stage, entry, stop).aimedAt(place);
  }

  FaultInjector injector() {
    return injector;
  }

  /// Runs the step. The fault is undone when this returns or throws.
  ///
  /// @param hit the stack's tasks that the fault hits
  /// @return empty if nothing was injected; the injector's state says why
  Optional<Measurement> run(List<Place> hit, Optional<LedgerClient> ledger)
      throws IOException, InterruptedException {
    var stack = recovery.stack();
    var weakPoints = WeakPoint.of(stage.cluster(), stack.name());
    var before = stack.running(stage.cluster());
    var begin = now();
    alerts.look(observers(), begin);
    alertsNanos = begin;
    injector.start();
    try {
      hold(before);
    } finally {
      stop.countDown();
      injector.join();
    }
    var state = injector.bar().state();
    if (injector.bar().beginMillis() < 0 || state.startsWith("skipped")) {
      return Optional.empty();
    }
    var unrecovered = awaitRecovery();
    var end = now();
    alerts.look(observers(), end);
    var undecided = state.equals("done") ? "" : "the fault " + state;
    var lost = -1L;
    try {
      if (ledger.isPresent() && unrecovered.isEmpty()) {
        lost = ledger.get().takeLost().size();
      }
    } catch (IOException e) {
      undecided = String.valueOf(e.getMessage());
    }
    return Optional.of(
        new Measurement(
            step,
            place.node().name(),
            hit,
            before,
            Duration.ofNanos(end - begin),
            stage.traffic().between(begin, end),
            lost,
            absence,
            unrecovered,
            undecided,
            alerts.told(),
            alerts.listed(),
            weakPoints));
  }

  /// Waits for the fault's end. Ends a held fault once the stack does without the node, or can't.
  private void hold(List<Place> before) throws InterruptedException {
    var name = place.node().name();
    while (!injector.wasInjected() && !injector.isOver()) {
      await("the fault to begin");
    }
    var begin = now();
    var hold = new NodeHold(before.stream().anyMatch(task -> task.node().equals(place.node())));
    while (step.fault().isHeld() && injector.bar().state().equals("in force")) {
      await("the stack to do without " + name);
      absence = recovery.without(place.node(), before, step.fault() == DrillFault.DRAIN);
      var held = Duration.ofNanos(now() - begin);
      if (hold.isEnough(absence, held, recovery.quiet(), recovery::isUnderWay)) {
        stop.countDown();
        break;
      }
    }
    while (!injector.isOver()) {
      await("the fault to end");
    }
  }

  /// Returns what the stack lacks when its time is over; empty if it has recovered.
  private String awaitRecovery() throws InterruptedException {
    var begin = now();
    Supplier<Duration> waited = () -> Duration.ofNanos(now() - begin);
    var missing = "the visitors' answers";
    while (!missing.isEmpty()) {
      if (waited.get().compareTo(RECOVERS_WITHIN) > 0
          && (waited.get().compareTo(UNDER_WAY_MAX) > 0 || !recovery.isUnderWay())) {
        return missing;
      }
      await("the recovery: " + missing);
      if (waited.get().compareTo(recovery.quiet()) >= 0) {
        missing = isStillListed() ? "the task's end is not reported" : recovery.missing();
      }
    }
    return "";
  }

  private boolean isStillListed() {
    try {
      return step.fault() == DrillFault.TASK_KILL
          && injector.wasInjected()
          && recovery.stack().running(stage.cluster()).contains(place);
    } catch (IOException e) {
      return true;
    }
  }

  private void await(String what) throws InterruptedException {
    progress.await(what);
    if (now() - alertsNanos >= ALERTS_EVERY.toNanos()) {
      alertsNanos = now();
      alerts.look(observers(), alertsNanos);
    }
  }

  /// The managers to ask, the fault's own node last.
  private List<ManagerEndpoint> observers() {
    return stage.cluster().entries().stream()
        .sorted(Comparator.comparing(entry -> entry.name().equals(place.node().name())))
        .toList();
  }

  private long now() {
    return stage.journal().nanoTime();
  }
}
