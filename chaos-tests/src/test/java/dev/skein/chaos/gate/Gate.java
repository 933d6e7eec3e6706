package dev.skein.chaos.gate;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.chaos.check.Verdict;
import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.fault.Injection;
import dev.skein.chaos.fault.NoTargetException;
import dev.skein.chaos.gate.GatePlan.Step;
import dev.skein.chaos.history.OperationHistory;
import dev.skein.chaos.history.RecordedOperation;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.MeshProbe;
import dev.skein.chaos.lab.MeshProbe.Call;
import dev.skein.chaos.lab.PostMortem;
import dev.skein.chaos.lab.TestLab;
import dev.skein.chaos.workload.TaskMonitor;
import dev.skein.chaos.workload.Workload;
import dev.skein.chaos.workload.WorkloadSettings;
import dev.skein.cli.dev.FakeClocks;
import dev.skein.cli.dev.NodeIsolation;
import dev.skein.cli.format.Json;
import dev.skein.common.time.Wait;
import dev.skein.testcluster.HttpConnection;
import dev.skein.worker.sandbox.Sandbox;
import dev.skein.worker.stats.OutlookSampler;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/// One run of the gate: a lab under load, one fault after another, and the verdicts at the end.
final class Gate {

  private static final Duration SOON = Duration.ofMinutes(2);

  /// Longer than a fault's preparation and its longest hold.
  private static final Duration DEADMAN = Duration.ofMinutes(5);

  /// Replaces [#SOON] in the final checks after an exception, which may have left a node dead.
  private static final Duration AFTER_EXCEPTION = Duration.ofSeconds(20);

  /// Maximum time without an acknowledged change while there is a quorum.
  private static final Duration GAP_MAX = Duration.ofSeconds(30);

  /// Begins the names of the clients' services, whose replicas no node can run.
  static final String WORKLOAD_PREFIX = "wl-";

  private static final Set<String> LEADERS_DEATHS =
      Set.of("kill", "power.cut", SlowFollowerFaults.KILL.name());
  private static final String CLIENT_GAVE_UP = "did not answer within";

  private static final int KEYS = 50;
  private static final int ANSWER_SECONDS = 3;

  /// Pause of each client, to leave processor time to daemons that start.
  private static final Duration PAUSE = Duration.ofMillis(30);

  /// Time between two calls through one node.
  private static final Duration CALL_PAUSE = Duration.ofMillis(100);

  /// A light load has pauses that are this many times as long.
  private static final int LIGHT = 10;

  private static final int LOST_CALLS_TOLD_MAX = 10;

  private final Path launcher;
  private final Path directory;
  private final long seed;
  private final boolean crowd;
  private final Consumer<String> says;
  private final Findings findings;
  private final Matrix matrix;
  private long acknowledged;
  private boolean aborted;
  private int slowness = 1;

  /// @param launcher the `skein` script of the build under test
  /// @param directory for the remains of a failing run
  /// @param crowd whether many replicas come and go after the last fault
  /// @param says receives the log, line by line
  Gate(Path launcher, Path directory, long seed, boolean crowd, Consumer<String> says) {
    this.launcher = launcher;
    this.directory = directory;
    this.seed = seed;
    this.crowd = crowd;
    this.says = says;
    findings = new Findings(says);
    matrix = findings.matrix();
  }

  /// Lets the clients rest longer, for a run that only checks the problems.
  void lighten() {
    slowness = LIGHT;
  }

  /// The result of a run.
  ///
  /// @param acknowledged number of acknowledged operations
  record Result(Matrix matrix, List<Verdict> verdicts, long acknowledged) {

    /// Whether everything held. An undecided check has not held.
    boolean passed() {
      return matrix.isClean()
          && verdicts.stream().allMatch(verdict -> verdict instanceof Verdict.Held);
    }

    /// The number of violations found by these checks.
    long broken(String... checks) {
      return verdicts.stream()
          .filter(verdict -> List.of(checks).contains(verdict.check()))
          .mapToLong(verdict -> verdict instanceof Verdict.Violated violated ? violated.count() : 0)
          .sum();
    }
  }

  /// Runs a plan. An exception fails the result, which keeps all verdicts until then.
  ///
  /// @param workers number of nodes besides the three managers
  /// @param steps run one after the other while there is a next one
  Result run(int workers, Iterator<Step> steps) throws InterruptedException {
    findings.run("lab", () -> runInNewLab(workers, steps));
    return findings.result(acknowledged);
  }

  private void runInNewLab(int workers, Iterator<Step> steps)
      throws IOException, InterruptedException {
    Files.createDirectories(directory);
    var isolated = NodeIsolation.missing();
    isolated.ifPresent(why -> says.accept("nodes share this machine's network: " + why));
    var plan = TestLab.Plan.of(3, workers).withIsolation(isolated.isEmpty());
    if (FakeClocks.library().isPresent()) {
      plan = plan.withClocks();
    }
    if (isolated.isEmpty() && Sandbox.isAvailable()) {
      plan = plan.withContainers();
    }
    var swarm = new JsonObject();
    swarm.add("Raft", JsonParser.parseString("{\"SnapshotInterval\": 2000}"));
    // On a busy machine a killed daemon takes over 3 s to come back. With the default of 1 s its
    // tasks would be replaced by then.
    swarm.add("Dispatcher", JsonParser.parseString("{\"HeartbeatPeriod\": 2000000000}"));
    // Ports that need no root.
    Json.set(swarm, "Routing.HTTPPort", FrontDoor.HTTP_PORT);
    Json.set(swarm, "Routing.HTTPSPort", FrontDoor.HTTPS_PORT);
    try (var lab = TestLab.create(launcher, plan.withSwarm(swarm))) {
      findings.run("load", () -> runUnderLoad(lab, steps));
      if (!findings.result(acknowledged).passed()) {
        keep(lab);
      }
    }
  }

  private void runUnderLoad(TestLab lab, Iterator<Step> steps)
      throws IOException, InterruptedException {
    var begin = System.nanoTime();
    lab.onNote(note -> says.accept("%8.2f  %s".formatted((System.nanoTime() - begin) / 1e9, note)));
    Services.create(lab, SOON);
    var managers = lab.entries();
    var settings =
        new WorkloadSettings(
            seed,
            WorkloadSettings.CLIENTS_PER_KEY_MAX,
            KEYS,
            WORKLOAD_PREFIX,
            ANSWER_SECONDS,
            PAUSE.multipliedBy(slowness));
    var pause = CALL_PAUSE.multipliedBy(slowness).dividedBy(lab.nodes().size());
    try (var history = OperationHistory.to(directory.resolve("history.jsonl"));
        var workload = Workload.start(settings, managers, history, System::nanoTime);
        var monitor =
            TaskMonitor.start(
                managers,
                Services.WATCHED::contains,
                SlotOverlaps.MAX,
                settings.answerSeconds(),
                System::nanoTime);
        var mesh =
            MeshProbe.start(lab, Services.PORT, pause, System::nanoTime)
                .call(
                    true,
                    address ->
                        new HttpCaller(
                            () -> new HttpConnection(address, Services.PORT, MeshProbe.TIMEOUT_MS),
                            true,
                            lab::note))) {
      awaitAnswers(lab, mesh);
      if (!workload.awaitChanges(100, SOON)) {
        throw new IOException("the workload does not get going");
      }
      var load = new Load(workload, history, monitor, new SlotOverlaps(lab, monitor, begin));
      try (var door = new FrontDoor(lab, pause)) {
        injectAll(lab, steps, load, mesh, door);
      }
      if (crowd && !aborted) {
        runRow(ManyReplicas.ROW, load, new ManyReplicas(lab, workload, mesh, matrix)::comeAndGo);
      }
      audit(lab, load);
    }
  }

  /// The clients and observers that run during all rows.
  private record Load(
      Workload workload, OperationHistory history, TaskMonitor monitor, SlotOverlaps overlaps) {}

  private void injectAll(
      TestLab lab, Iterator<Step> steps, Load load, MeshProbe mesh, FrontDoor door)
      throws InterruptedException {
    var random = new Random(seed);
    var clocksSampledAt = System.nanoTime();
    while (!aborted && steps.hasNext()) {
      var step = steps.next();
      if (step.row().expects() instanceof Expectation.Raises) {
        // A node that dies before its next sample would keep the one of a wrong clock.
        Wait.pauseUninterruptibly(Duration.ofNanos(clocksSampledAt - System.nanoTime()));
      }
      runRow(
          step.row(),
          load,
          () -> {
            var calls = step.row().https() ? door.probe(SOON) : mesh;
            try (var alerts = new AlertCheck(lab, step.row(), matrix)) {
              inject(lab, step, load, calls, alerts, random);
            }
          });
      if (step.row().fault().startsWith("clock.")) {
        clocksSampledAt = System.nanoTime() + OutlookSampler.PERIOD.plusSeconds(5).toNanos();
      }
    }
  }

  private void runRow(Row row, Load load, Findings.Stage injection) throws InterruptedException {
    Findings.Stage judged =
        () -> {
          try {
            injection.run();
          } finally {
            load.overlaps().judge(row, matrix);
          }
        };
    aborted = !findings.runRow(row, judged);
  }

  private void audit(TestLab lab, Load load) throws InterruptedException {
    var within = aborted ? AFTER_EXCEPTION : SOON;
    var workload = load.workload();
    findings.run(
        "clients",
        () -> {
          workload.stopClients();
          if (!workload.awaitWatchers(within)) {
            lab.note("not every watcher was told of everything in time");
          }
        });
    acknowledged = workload.acknowledged();
    lab.note("auditing " + acknowledged + " acknowledged operations");
    findings.run("history", () -> workload.check(lab.reigns(), within).forEach(findings::add));
    findings.add(load.monitor().awaitConvergence(within));
    load.monitor().checks().verdicts().forEach(findings::add);
  }

  /// Waits until every node's mesh answers a further call.
  static void awaitAnswers(TestLab lab, MeshProbe mesh) throws IOException {
    var from = System.nanoTime();
    lab.await(
        new ClusterCondition(
            "every node's mesh answers",
            cluster -> {
              var silent = new TreeSet<String>();
              cluster.nodes().forEach(node -> silent.add(node.name()));
              mesh.since(from).stream()
                  .filter(Call::answered)
                  .forEach(call -> silent.remove(call.node()));
              return silent.isEmpty()
                  ? Optional.empty()
                  : Optional.of("no answer yet through " + silent);
            }),
        SOON);
  }

  private void inject(
      TestLab lab, Step step, Load load, MeshProbe mesh, AlertCheck alerts, Random random)
      throws IOException {
    var workload = load.workload();
    var row = step.row();
    var fault = row.findFault().orElseThrow();
    var unsupported = ContainerFaults.unsupported(fault, lab).or(() -> fault.unsupported(lab));
    if (unsupported.isPresent()) {
      matrix.skip(row, unsupported.get());
      return;
    }
    lab.note("== " + row.name() + (step.checked() ? ", which raises " + row.expects().text() : ""));
    var targets = targets(lab, row, random);
    if (row.fault().equals("snapshot.flip")) {
      awaitSnapshot(lab, targets.getFirst());
    }
    if (step.checked()) {
      alerts.prepare(targets.getFirst());
    }
    workload.changes().takeLongestGap();
    load.overlaps().excuse(step, targets);
    var began = System.nanoTime();
    var injections = new ArrayList<Injection>();
    // The probe remembers too few calls for a long hold and the time after it.
    var calls = new LinkedHashSet<Call>();
    Duration held;
    try {
      for (var target : targets) {
        injections.add(
            fault.inject(
                new FaultTarget(
                    lab,
                    target,
                    FaultCatalogue.options(fault, step.optionsAt(target.name())),
                    DEADMAN,
                    random)));
      }
      var injected = System.nanoTime();
      alerts.hold(targets.getFirst());
      Wait.pauseUninterruptibly(
          Duration.ofNanos(injected + step.hold().toNanos() - System.nanoTime()));
      held = Duration.ofNanos(System.nanoTime() - injected);
      calls.addAll(mesh.since(began));
    } catch (NoTargetException e) {
      lab.note("   " + e.why());
      matrix.skip(row, e.why());
      return;
    } finally {
      // A row for standbys goes on to cut nodes off while its fault ends.
      if (!StandbyRows.includes(row)) {
        load.overlaps().excuseNone();
      }
      lab.note("   the hold is over");
      endAll(row, injections);
      load.overlaps().excuseNone();
    }
    lab.note("   the fault has ended");
    var ended = System.nanoTime();
    try {
      lab.await(ClusterCondition.ready(), SOON);
      if (row.https()) {
        awaitAnswers(lab, mesh);
      }
      if (!workload.awaitChanges(20, SOON)) {
        matrix.problem(row, "no change is acknowledged");
      }
    } catch (IOException e) {
      matrix.problem(row, String.valueOf(e.getMessage()));
    }
    if (!(load.monitor().awaitConvergence(SOON) instanceof Verdict.Held)) {
      matrix.problem(row, "what runs is not what is wanted, two minutes after the fault's end");
    }
    var whole = System.nanoTime();
    var convergence = Duration.ofNanos(whole - ended);
    var gap = workload.changes().takeLongestGap();
    // When all managers have died, there is no quorum until their daemons have started again.
    var outage =
        row.target() == Row.Target.MANAGERS ? Duration.ofNanos(ended - began) : step.hold();
    if (gap.compareTo(GAP_MAX.plus(outage)) > 0) {
      matrix.problem(row, "%d ms without an acknowledged change".formatted(gap.toMillis()));
    }
    if (row.target() == Row.Target.LEADER && LEADERS_DEATHS.contains(row.fault())) {
      requireOutcomes(row, load.history(), targets.getFirst(), began);
    }
    var hurt = targets.stream().map(LabNode::name).collect(Collectors.toCollection(TreeSet::new));
    if (StandbyRows.includes(row)) {
      // The fault chooses further workers itself.
      lab.workers().forEach(worker -> hurt.add(worker.name()));
    }
    calls.addAll(mesh.between(began, whole));
    var requests = Requests.of(List.copyOf(calls), row.https() ? Set.of() : hurt);
    if (row.https() && !requests.lost().stream().map(Call::node).allMatch(hurt::contains)) {
      matrix.problem(row, "calls were lost through other nodes than " + hurt);
    }
    matrix.add(row, step.checked() ? held : step.hold(), gap, convergence, requests);
    requests.lost().stream()
        .limit(LOST_CALLS_TOLD_MAX)
        .forEach(call -> lab.note("   lost: " + told(call, began)));
    lab.note(
        "   gap %d ms, converged in %d ms, %d acknowledged, %d of %d calls lost"
            .formatted(
                gap.toMillis(),
                convergence.toMillis(),
                workload.acknowledged(),
                requests.lost().size(),
                requests.calls()));
    alerts.awaitRecovery(targets.getFirst());
  }

  /// The surviving managers repeat each change at the next leader, and learn its outcome. The check
  /// of the history finds a change that has happened twice. Whether a client has waited for long
  /// enough is judged by the gap.
  private void requireOutcomes(Row row, OperationHistory history, LabNode leader, long began) {
    var since = began - TimeUnit.SECONDS.toNanos(1);
    history.operations().stream()
        .filter(RecordedOperation::isPossibleChange)
        .filter(change -> change.invokedNanos() - since >= 0)
        .filter(change -> !change.manager().equals(leader.name()))
        .filter(change -> !change.reason().contains(CLIENT_GAVE_UP))
        .findFirst()
        .ifPresent(change -> matrix.problem(row, "a change is in doubt: " + change.line(began)));
  }

  private static String told(Call call, long began) {
    return "the call through %s%s at %d ms, after %d ms"
        .formatted(
            call.node(),
            call.kept() ? " over a kept connection" : "",
            Duration.ofNanos(call.nanos() - began).toMillis(),
            Duration.ofNanos(call.tookNanos()).toMillis());
  }

  /// A young cluster has no snapshot, and the row would be skipped if it came early in its part.
  private void awaitSnapshot(TestLab lab, LabNode manager) throws IOException {
    lab.await(
        manager + " has a snapshot",
        SOON.multipliedBy(2L * slowness),
        () -> {
          try (var files = Files.walk(manager.data().resolve("raft"))) {
            return files.anyMatch(
                file -> file.getFileName().toString().matches("snapshot\\.[0-9_]+"));
          } catch (UncheckedIOException e) {
            // The manager has removed a file meanwhile.
            return false;
          }
        });
  }

  private static List<LabNode> targets(TestLab lab, Row row, Random random) throws IOException {
    return switch (row.target()) {
      case LEADER -> List.of(lab.leader(SOON));
      case FOLLOWER -> List.of(any(lab.followers(SOON), random));
      case WORKER -> List.of(any(lab.workers(), random));
      case MANAGERS -> lab.managers();
    };
  }

  private static LabNode any(List<LabNode> nodes, Random random) {
    return nodes.get(random.nextInt(nodes.size()));
  }

  /// Ends all faults at the same time: managers may need each other to come back.
  private void endAll(Row row, List<Injection> injections) throws IOException {
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var ends =
          injections.stream()
              .map(injection -> CompletableFuture.runAsync(() -> end(injection), threads))
              .toList();
      for (var end : ends) {
        end.join();
      }
    } catch (CompletionException e) {
      if (!(e.getCause() instanceof UncheckedIOException failure
          && failure.getCause() instanceof BrokenRow broken)) {
        throw new IOException("a fault does not end: " + e.getMessage(), e);
      }
      matrix.problem(row, String.valueOf(broken.getMessage()));
    }
  }

  private static void end(Injection injection) {
    try {
      injection.end();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void keep(TestLab lab) {
    try {
      PostMortem.keepLogs(lab, directory);
      PostMortem.keepStates(lab, directory);
    } catch (IOException | RuntimeException e) {
      says.accept("not all could be kept: " + e);
    }
  }
}
