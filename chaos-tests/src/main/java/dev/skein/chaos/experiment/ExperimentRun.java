package dev.skein.chaos.experiment;

import dev.skein.chaos.check.Verdict;
import dev.skein.chaos.experiment.ExperimentRecord.Judged;
import dev.skein.chaos.experiment.ExperimentRecord.Lane;
import dev.skein.chaos.experiment.ExperimentRecord.Outcome;
import dev.skein.chaos.history.OperationHistory;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.probe.LedgerClient;
import dev.skein.chaos.probe.LoadGenerator;
import dev.skein.chaos.workload.TaskChecks;
import dev.skein.chaos.workload.Workload;
import dev.skein.cli.framework.Interrupts;
import dev.skein.common.text.UserText;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.function.LongSupplier;

/// One run of an experiment: waits for the steady state, injects the method's faults on time while
/// watching the abort conditions, then undoes everything and checks the result.
///
/// Owned by the thread that runs it.
public final class ExperimentRun {

  private static final Duration STEADY_WITHIN = Duration.ofSeconds(60);
  private static final Duration LOOK = Duration.ofSeconds(3);
  private static final Duration CONTINUOUS_WINDOW = Duration.ofSeconds(5);

  private static final Duration JUDGE_WITHIN = Duration.ofSeconds(40);
  private static final long TICK_NANOS = Duration.ofMillis(200).toNanos();

  private final ChaosCluster cluster;
  private final Experiment experiment;
  private final ExperimentPlan plan;
  private final Path directory;
  private final RunDisplay screen;
  private final Interrupts interrupts;
  private final LongSupplier nanoTime;
  private final List<FaultInjector> injectors = new ArrayList<>();
  private final List<Judged> verdicts = new ArrayList<>();
  private final CountDownLatch stop = new CountDownLatch(1);
  private long recoveredMillis = -1;
  private long gapMillis;
  private long faultsNanos;
  private String unrecovered = "";
  private List<Lane> lanes = List.of();
  private Optional<LedgerClient> ledger = Optional.empty();

  /// @param directory an existing directory for the record
  public ExperimentRun(
      ChaosCluster cluster,
      Experiment experiment,
      ExperimentPlan plan,
      Path directory,
      RunDisplay screen,
      Interrupts interrupts,
      LongSupplier nanoTime) {
    this.cluster = cluster;
    this.experiment = experiment;
    this.plan = plan;
    this.directory = directory;
    this.screen = screen;
    this.interrupts = interrupts;
    this.nanoTime = nanoTime;
  }

  /// How a run ended.
  private record End(Outcome outcome, String why) {}

  /// Runs the experiment, and returns when every fault is undone.
  ///
  /// @param startedMillis Unix time of the start, for the record
  public ExperimentRecord execute(String id, long startedMillis)
      throws IOException, InterruptedException {
    try (var journal =
            new ExperimentJournal(directory.resolve("timeline.jsonl"), screen, nanoTime);
        var history = OperationHistory.to(directory.resolve("history.jsonl"))) {
      var own = ExperimentLoad.services(cluster);
      var watching =
          ExperimentMonitor.start(cluster, experiment.method(), it -> it.startsWith(own), journal);
      End end;
      long acknowledged;
      try (watching) {
        journal.say("%s (seed %d)".formatted(experiment.title(), experiment.seed()));
        var load = ExperimentLoad.start(cluster, experiment, history, nanoTime);
        try (load;
            var traffic =
                new LoadGenerator(cluster, experiment.workload().visitorsPerSecond(), nanoTime);
            var steady =
                new SteadyState(
                    cluster, experiment.steadyState(), load, watching, traffic, nanoTime)) {
          var stage = Stage.of(cluster, journal, traffic, experiment.guard(), experiment.seed());
          end = run(stage, watching, load, steady);
          if (!injectors.isEmpty()) {
            lanes = ApplicationWatch.lanes(traffic, journal, faultsNanos);
          }
          end = judge(end, journal, watching, load);
        }
        acknowledged = load.acknowledged();
        ExperimentLoad.removeAll(cluster);
      }
      screen.erase();
      journal.say("%s: %s".formatted(end.outcome(), end.why()));
      return new ExperimentRecord(
          id,
          experiment.title(),
          experiment.seed(),
          startedMillis,
          journal.nowMillis(),
          end.outcome(),
          end.why(),
          acknowledged,
          gapMillis,
          recoveredMillis,
          injectors.stream().map(FaultInjector::bar).toList(),
          watching.leads(),
          WorkloadWriteStats.of(history.operations(), journal.beginNanos()),
          watching.unconverged(),
          verdicts,
          journal.lines(),
          lanes,
          List.of());
    }
  }

  private End run(Stage stage, ExperimentMonitor watching, Workload load, SteadyState steady)
      throws InterruptedException {
    var journal = stage.journal();
    try {
      if (experiment.ledger().isPresent()) {
        ledger = Optional.of(new LedgerClient(stage.traffic(), experiment.ledger().get()));
      }
    } catch (IOException e) {
      return new End(Outcome.NOT_STEADY, String.valueOf(e.getMessage()));
    }
    var gate = awaitSteady(steady, journal, watching, STEADY_WITHIN);
    if (gate.isPresent()) {
      return gate.get();
    }
    journal.say("the cluster is in its steady state");
    load.changes().takeLongestGap();
    watching.beginFaults();
    faultsNanos = nanoTime.getAsLong();
    for (var entry : plan.entries()) {
      var injector = new FaultInjector(stage, entry, stop);
      injectors.add(injector);
      injector.start();
    }
    var end = watch(journal, watching, load, steady);
    stop.countDown();
    for (var injector : injectors) {
      injector.join();
    }
    gapMillis = Math.max(gapMillis, load.changes().takeLongestGap().toMillis());
    if (end.isPresent()) {
      return end.get();
    }
    return recover(journal, steady, watching);
  }

  private End recover(ExperimentJournal journal, SteadyState steady, ExperimentMonitor watching) {
    var begin = journal.nowMillis();
    journal.say("all faults have ended; waiting until the cluster is well");
    try {
      cluster.await(ClusterCondition.ready(), experiment.convergeWithin());
    } catch (IOException e) {
      return unwell(String.valueOf(e.getMessage()));
    }
    var left = experiment.convergeWithin().minusMillis(journal.nowMillis() - begin).plus(LOOK);
    var after = awaitSteady(steady, journal, watching, left);
    if (after.isPresent()) {
      return after.get().outcome() == Outcome.NOT_STEADY ? unwell(after.get().why()) : after.get();
    }
    recoveredMillis = Math.max(0, journal.nowMillis() - begin - LOOK.toMillis());
    journal.say("the cluster is well again");
    return new End(Outcome.PASSED, "all checks held");
  }

  private End unwell(String why) {
    unrecovered = ": " + why;
    return new End(Outcome.FAILED, "not well again: " + why);
  }

  /// Waits until all hypotheses hold for a while and all services have converged.
  private Optional<End> awaitSteady(
      SteadyState steady, ExperimentJournal journal, ExperimentMonitor watching, Duration within) {
    var begin = nanoTime.getAsLong();
    var limit = begin + within.toNanos();
    List<String> broken;
    do {
      do {
        picture(journal, watching);
        if (interrupts.await(TICK_NANOS)) {
          return Optional.of(new End(Outcome.INTERRUPTED, "ended by hand"));
        }
      } while (nanoTime.getAsLong() - begin < LOOK.toNanos());
      var since = nanoTime.getAsLong() - LOOK.toNanos();
      var writes = ledger.map(it -> it.writes().trouble(since)).orElse("");
      // The run's own services begin without tasks, and never crash.
      var missing = injectors.isEmpty() ? watching.missing() : watching.missingSince(since);
      broken = SteadyState.combine(steady.broken(since, false), writes, missing);
      if (broken.isEmpty()) {
        return Optional.empty();
      }
    } while (nanoTime.getAsLong() - limit < 0);
    return Optional.of(new End(Outcome.NOT_STEADY, String.join("; ", broken)));
  }

  /// Watches until all faults have ended. Returns why the run ended early; empty if it did not.
  private Optional<End> watch(
      ExperimentJournal journal, ExperimentMonitor watching, Workload load, SteadyState steady) {
    while (!injectors.stream().allMatch(FaultInjector::isOver)) {
      picture(journal, watching);
      if (interrupts.await(TICK_NANOS)) {
        journal.say("ended by hand: all faults are being undone");
        return Optional.of(new End(Outcome.INTERRUPTED, "ended by hand"));
      }
      var gap = load.changes().takeLongestGap();
      gapMillis = Math.max(gapMillis, gap.toMillis());
      var reached = abort(watching, gap);
      if (reached.isPresent()) {
        journal.say("abort: %s; all faults are being undone".formatted(reached.get()));
        return Optional.of(new End(Outcome.ABORTED, reached.get()));
      }
      var since = nanoTime.getAsLong() - CONTINUOUS_WINDOW.toNanos();
      var broken = steady.broken(Math.max(since, faultsNanos - LOOK.toNanos()), true);
      if (!broken.isEmpty()) {
        journal.say("broken: %s; all faults are being undone".formatted(broken.getFirst()));
        return Optional.of(new End(Outcome.FAILED, String.join("; ", broken)));
      }
    }
    return Optional.empty();
  }

  private Optional<String> abort(ExperimentMonitor watching, Duration gap) {
    for (var condition : experiment.abort()) {
      var value =
          switch (condition.measure()) {
            case WRITE_GAP -> gap;
            case QUORUM_LOST -> watching.withoutLeader();
            case UNCONVERGED -> watching.unconvergedFor();
          };
      if (value.compareTo(condition.limit()) > 0) {
        return Optional.of("%s (it is %d ms)".formatted(condition, value.toMillis()));
      }
    }
    return Optional.empty();
  }

  private End judge(End end, ExperimentJournal journal, ExperimentMonitor watching, Workload load) {
    if (end.outcome() == Outcome.NOT_STEADY || end.outcome() == Outcome.INTERRUPTED) {
      return end;
    }
    journal.say("judging what was recorded");
    load.stopClients();
    // The check reports watchers that still lack events.
    load.awaitWatchers(LOOK.plus(LOOK));
    var found = new ArrayList<>(load.check(watching.reigns(), JUDGE_WITHIN));
    found.addAll(watching.tasks().verdicts());
    for (var check : experiment.verify()) {
      var unseen = unseen(check, watching);
      if (unseen.isPresent()) {
        verdicts.add(new Judged(check.verdict(), "skipped", unseen.get()));
        continue;
      }
      found.stream()
          .filter(verdict -> verdict.check().equals(check.verdict()))
          .findFirst()
          .map(ExperimentRun::judged)
          .map(judged ->
              check == FinalCheck.SLOTS_UNIQUE ? limited(judged, watching.tasks()) : judged)
          .or(() -> converged(check))
          .ifPresent(verdicts::add);
    }
    experiment.outageMax().ifPresent(limit -> verdicts.add(ApplicationWatch.outage(lanes, limit)));
    ledger.map(ApplicationWatch::ledger).ifPresent(verdicts::add);
    lanes.forEach(lane -> journal.say(lane.summary()));
    for (var verdict : verdicts) {
      journal.say("%s: %s %s".formatted(verdict.check(), verdict.verdict(), verdict.text()));
    }
    return conclude(end);
  }

  /// Why a check can't be made from here; empty if it can.
  private Optional<String> unseen(FinalCheck check, ExperimentMonitor watching) {
    if (check == FinalCheck.ONE_LEADER_PER_TERM && !watching.seesTerms()) {
      return Optional.of("terms are in the managers' logs, which can't be read from here");
    }
    if (check == FinalCheck.EQUAL_STATES && cluster.entries().size() < cluster.managers().size()) {
      return Optional.of(
          "only %d of %d managers are asked; name the others too: --via HOST"
              .formatted(cluster.entries().size(), cluster.managers().size()));
    }
    return Optional.empty();
  }

  /// Adds to a held check what could not be observed.
  private static Judged limited(Judged judged, TaskChecks tasks) {
    return tasks
        .unseen()
        .filter(unseen -> judged.verdict().equals("held"))
        .map(unseen -> new Judged(judged.check(), judged.verdict(), judged.text() + " " + unseen))
        .orElse(judged);
  }

  private Optional<Judged> converged(FinalCheck check) {
    if (check != FinalCheck.CONVERGED) {
      return Optional.empty();
    }
    return Optional.of(
        recoveredMillis >= 0
            ? new Judged(check.verdict(), "held", "after " + recoveredMillis + " ms")
            : new Judged(
                check.verdict(),
                "violated",
                "not within " + TimeFormat.of(experiment.convergeWithin()) + unrecovered));
  }

  private static Judged judged(Verdict verdict) {
    return switch (verdict) {
      case Verdict.Held held -> new Judged(held.check(), "held", held.counts().toString());
      case Verdict.Violated violated ->
          new Judged(
              violated.check(),
              "violated",
              violated.what() + "\n" + String.join("\n", violated.witness()));
      case Verdict.Undecided undecided ->
          new Judged(undecided.check(), "undecided", undecided.why());
    };
  }

  /// The run's end, or a worse result of the checks and faults.
  private End conclude(End end) {
    var violated = of("violated");
    if (!violated.isEmpty() && end.outcome() != Outcome.ABORTED) {
      return new End(Outcome.FAILED, String.join(", ", violated) + " does not hold" + unrecovered);
    }
    if (end.outcome() != Outcome.PASSED) {
      return end;
    }
    // Any state other than done or skipped is a failure, even an unforeseen one.
    var failed =
        injectors.stream()
            .map(each -> each.bar().state())
            .filter(state -> !state.equals("done") && !state.startsWith("skipped"))
            .count();
    if (failed > 0) {
      return new End(
          Outcome.UNDECIDED, UserText.count(failed, "fault") + " could not be injected or undone");
    }
    var undecided = of("undecided");
    if (!undecided.isEmpty()) {
      return new End(Outcome.UNDECIDED, String.join(", ", undecided) + " could not be found out");
    }
    var skipped =
        injectors.stream().filter(each -> each.bar().state().startsWith("skipped")).count();
    if (skipped == injectors.size()) {
      return new End(Outcome.UNDECIDED, "no step of the method can be done here");
    }
    var why = new StringBuilder(end.why());
    if (skipped > 0) {
      why.append("; %s skipped".formatted(UserText.count(skipped, "step was", "steps were")));
    }
    var unseen = of("skipped");
    if (!unseen.isEmpty()) {
      why.append("; %s can't be seen from here".formatted(String.join(", ", unseen)));
    }
    return new End(Outcome.PASSED, why.toString());
  }

  private List<String> of(String verdict) {
    return verdicts.stream()
        .filter(judged -> judged.verdict().equals(verdict))
        .map(Judged::check)
        .toList();
  }

  private void picture(ExperimentJournal journal, ExperimentMonitor watching) {
    var bars = injectors.stream().map(FaultInjector::bar).toList();
    var leader = watching.leader().orElse("?");
    screen.draw(
        columns -> LiveTimeline.of(journal.nowMillis(), bars, leader, watching.missing(), columns));
  }
}
