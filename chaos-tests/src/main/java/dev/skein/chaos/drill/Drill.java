package dev.skein.chaos.drill;

import dev.skein.chaos.experiment.ApplicationWatch;
import dev.skein.chaos.experiment.Experiment.Guard;
import dev.skein.chaos.experiment.ExperimentJournal;
import dev.skein.chaos.experiment.ExperimentMonitor;
import dev.skein.chaos.experiment.ExperimentRecord;
import dev.skein.chaos.experiment.ExperimentRecord.Bar;
import dev.skein.chaos.experiment.ExperimentRecord.Outcome;
import dev.skein.chaos.experiment.FaultCost;
import dev.skein.chaos.experiment.FaultCost.Verdict;
import dev.skein.chaos.experiment.RunDisplay;
import dev.skein.chaos.experiment.Stage;
import dev.skein.chaos.experiment.Targets.Place;
import dev.skein.chaos.experiment.TimeFormat;
import dev.skein.chaos.fault.NoTargetException;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.probe.AppProbe;
import dev.skein.chaos.probe.LedgerClient;
import dev.skein.chaos.probe.LoadGenerator;
import dev.skein.cli.framework.Interrupts;
import dev.skein.common.text.UserText;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/// One run of a drill: awaits the steady state, and then runs one [DrillStep] after another, until
/// the stack fails to recover. Owned by the thread that runs it.
public final class Drill {

  private static final long TICK_NANOS = Duration.ofMillis(250).toNanos();

  /// Shorter waits are shown only on a terminal.
  private static final long UNTOLD_NANOS = Duration.ofSeconds(5).toNanos();

  private final ChaosCluster cluster;
  private final DrilledStack stack;
  private final DrillPlan plan;
  private final DrillSettings settings;
  private final RunDisplay screen;
  private final Interrupts interrupts;
  private final List<FaultCost> rows = new ArrayList<>();
  private final List<Bar> bars = new ArrayList<>();
  private Optional<LedgerClient> ledger = Optional.empty();
  private String current = "the drill";
  private long faultsNanos;

  /// A drill that has not begun.
  public Drill(
      ChaosCluster cluster,
      DrilledStack stack,
      DrillPlan plan,
      DrillSettings settings,
      RunDisplay screen,
      Interrupts interrupts) {
    this.cluster = cluster;
    this.stack = stack;
    this.plan = plan;
    this.settings = settings;
    this.screen = screen;
    this.interrupts = interrupts;
  }

  /// The title of a stack's drill.
  public static String title(String stack) {
    return "Drill of " + stack;
  }

  /// Runs the drill, and returns when every fault is undone.
  ///
  /// @param directory an existing directory for the record
  /// @param startedMillis Unix time of the start, for the record
  @SuppressWarnings("try") // Closing the monitor waits, and may be interrupted.
  public ExperimentRecord execute(
      String id, Path directory, long startedMillis, LongSupplier nanoTime)
      throws IOException, InterruptedException {
    try (var journal =
            new ExperimentJournal(directory.resolve("timeline.jsonl"), screen, nanoTime);
        var monitor = ExperimentMonitor.start(cluster, List.of(), stack::has, journal);
        var traffic = LoadGenerator.careful(cluster, settings.rate(), nanoTime)) {
      journal.say(
          "%s: %s".formatted(title(stack.name()), UserText.count(plan.steps().size(), "fault")));
      var stage = Stage.of(cluster, journal, traffic, Guard.DEFAULT, 1);
      faultsNanos = journal.nanoTime();
      DrillResult result;
      try {
        result = run(stage, monitor);
      } catch (InterruptedException e) {
        result = new DrillResult(Outcome.INTERRUPTED, "ended by hand; all faults are undone");
      } catch (IOException e) {
        result = new DrillResult(Outcome.UNDECIDED, String.valueOf(e.getMessage()));
      }
      screen.erase();
      for (var step : plan.steps().subList(rows.size(), plan.steps().size())) {
        var bar = bars.stream().filter(each -> each.number() == step.number()).findFirst();
        rows.add(
            bar.isPresent()
                ? unmeasured(
                    step,
                    bar.get().node(),
                    List.of(),
                    Verdict.UNDECIDED,
                    "the drill ended before the recovery")
                : unmeasured(step, "", List.of(), Verdict.SKIPPED, "the drill had ended"));
      }
      var lanes =
          bars.isEmpty()
              ? List.<ExperimentRecord.Lane>of()
              : ApplicationWatch.lanes(traffic, journal, faultsNanos);
      return new ExperimentRecord(
          id,
          title(stack.name()),
          stage.seed(),
          startedMillis,
          journal.nowMillis(),
          result.outcome(),
          result.why(),
          ledger.map(LedgerClient::acknowledged).orElse(0L),
          0,
          -1,
          List.copyOf(bars),
          monitor.leads(),
          List.of(),
          monitor.unconverged(),
          List.of(),
          journal.lines(),
          lanes,
          List.copyOf(rows));
    }
  }

  private DrillResult run(Stage stage, ExperimentMonitor monitor)
      throws IOException, InterruptedException {
    var journal = stage.journal();
    stage.traffic().ignoreSlowStarts();
    settings.probes().forEach(stage.traffic()::add);
    journal.say(
        "probes: " + UserText.some(settings.probes().stream().map(AppProbe::label).toList(), 20));
    try {
      if (settings.ledger().isPresent()) {
        ledger = Optional.of(new LedgerClient(stage.traffic(), settings.ledger().get()));
      }
    } catch (IOException e) {
      return new DrillResult(Outcome.NOT_STEADY, String.valueOf(e.getMessage()));
    }
    var recovery = Recovery.to(stage, monitor, new ProbeCoverage(stack, settings));
    var begin = journal.nanoTime();
    var unwell = await(journal, () -> unsteady(recovery, begin));
    if (!unwell.isEmpty()) {
      return new DrillResult(Outcome.NOT_STEADY, "nothing was injected, because " + unwell);
    }
    if (ledger.isPresent() && !ledger.get().takeLost().isEmpty()) {
      return new DrillResult(
          Outcome.NOT_STEADY,
          "the ledger's list lacks acknowledged writes before any fault; try its requests by hand");
    }
    for (var stream : stage.traffic().streams()) {
      var millis = stream.interval().toMillis();
      journal.say(
          String.format(
              Locale.ROOT,
              "rate of %s: %.1f/s, one request every %s",
              stream.label(),
              1000.0 / millis,
              TimeFormat.seconds(millis)));
      settings.rateWarning(stream.label(), stream.interval()).ifPresent(journal::say);
    }
    monitor.beginFaults();
    faultsNanos = journal.nanoTime();
    for (var step : plan.steps()) {
      current =
          "%d/%d %s".formatted(step.number(), plan.steps().size(), step.fault().fault().name());
      var row = run(stage, recovery, step);
      rows.add(row);
      journal.say("%d/%d %s".formatted(step.number(), plan.steps().size(), row.summary()));
      if (DrillCheck.endsDrill(row)) {
        break;
      }
      if (row.isMeasured() && step.number() < plan.steps().size()) {
        var unprotected = await(journal, recovery::unprotected);
        if (!unprotected.isEmpty()) {
          journal.say("the drill goes on, although " + unprotected);
        }
      }
    }
    return DrillResult.of(rows, plan.steps().size());
  }

  /// What keeps the first fault from beginning; empty if nothing.
  private static String unsteady(Recovery recovery, long beginNanos) {
    var stage = recovery.stage();
    if (stage.journal().nanoTime() - beginNanos < recovery.quiet().toNanos()) {
      return "the probes have only just started";
    }
    var missing = recovery.missing();
    return !missing.isEmpty()
        ? missing
        : stage.traffic().streams().stream()
            .filter(stream -> !stream.isCalibrated())
            .findFirst()
            .map(stream ->
                "the rate of %s is not calibrated yet (--rate sets one)".formatted(stream.label()))
            .orElse("");
  }

  private FaultCost run(Stage stage, Recovery recovery, DrillPlan.Step step)
      throws IOException, InterruptedException {
    var guard = new StepGuard(cluster, settings.mayLoseData());
    Place place;
    try {
      place = guard.find(step);
    } catch (NoTargetException e) {
      return unmeasured(step, "", List.of(), Verdict.SKIPPED, e.why());
    }
    var node = place.node().name();
    var hit =
        guard.hit(step.fault(), place).stream().filter(it -> stack.has(it.service())).toList();
    var refusal = guard.refusal(step.fault(), place);
    if (refusal.isPresent()) {
      return unmeasured(step, node, hit, Verdict.SKIPPED, refusal.get());
    }
    var running = new DrillStep(stage, recovery, what -> pause(stage.journal(), what), step, place);
    try {
      var seen = running.run(hit, ledger);
      if (seen.isPresent()) {
        return new DrillCheck(settings.outageMax(), recovery.coverage()).judge(seen.get());
      }
    } finally {
      bars.add(running.injector().bar());
    }
    var state = running.injector().bar().state();
    return state.startsWith("skipped: ")
        ? unmeasured(step, node, hit, Verdict.SKIPPED, state.substring("skipped: ".length()))
        : unmeasured(step, node, hit, Verdict.UNDECIDED, "the fault " + state);
  }

  private static FaultCost unmeasured(
      DrillPlan.Step step, String node, List<Place> hit, Verdict verdict, String why) {
    var replicas = hit.stream().map(Place::replica).toList();
    return FaultCost.unmeasured(
        step.number(),
        step.fault().fault().name(),
        step.target().word(),
        node,
        replicas,
        verdict,
        why);
  }

  /// Waits until nothing is missing; returns what is missing when the time is over.
  private String await(ExperimentJournal journal, Supplier<String> missing)
      throws InterruptedException {
    var limit = journal.nanoTime() + DrillStep.RECOVERS_WITHIN.toNanos();
    var tell = journal.nanoTime() + UNTOLD_NANOS;
    var what = missing.get();
    while (!what.isEmpty() && journal.nanoTime() < limit) {
      if (journal.nanoTime() > tell) {
        journal.say("waiting up to a minute, because " + what);
        tell = limit;
      }
      pause(journal, "a steady state: " + what);
      what = missing.get();
    }
    return what;
  }

  private void pause(ExperimentJournal journal, String awaited) throws InterruptedException {
    var line =
        "%8s  %s waits for %s".formatted(TimeFormat.since(journal.nowMillis()), current, awaited);
    screen.draw(_ -> List.of(UserText.oneLine(line)));
    if (interrupts.await(TICK_NANOS)) {
      journal.say("ended by hand: all faults are being undone");
      throw new InterruptedException();
    }
  }
}
