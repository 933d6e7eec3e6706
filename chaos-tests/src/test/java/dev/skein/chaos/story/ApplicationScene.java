package dev.skein.chaos.story;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.check.LostWrites;
import dev.skein.chaos.drill.WeakPoint;
import dev.skein.chaos.experiment.FaultCost;
import dev.skein.chaos.experiment.Targets;
import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.lab.TestLab;
import dev.skein.chaos.story.Application.Redundancy;
import dev.skein.testcluster.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Executors;
import org.assertj.core.api.SoftAssertions;

/// The steps of [ApplicationStoryTest] for one application on three managers. The faults hit `m1`
/// and `m2`, so the clients run on `m3`.
final class ApplicationScene {
  /// The time in which clients reconnect, even without keepalives.
  private static final Duration RECONNECT = Duration.ofSeconds(30);

  /// The time for a failover and for the server's recovery from its crash.
  private static final Duration FAILOVER = Duration.ofSeconds(60);

  /// A dead node stays away at least this long, so that any failover begins.
  private static final Duration ABSENCE = Duration.ofSeconds(20);

  /// After killing a task of each service, a drill pauses, disconnects, drains and crashes a node.
  private static final int NODE_FAULTS = 4;

  private static final int MEMBERS = 3;
  private static final String COMPANION = "companion";

  private final TestLab lab;
  private final Application application;
  private final SoftAssertions softly;
  private final ExampleStack stack;
  private final Path work;
  private final ClientLog log;
  private final DrillVerdicts verdicts;
  private final List<Instant> failovers = new ArrayList<>();

  ApplicationScene(TestLab lab, Application application, SoftAssertions softly) throws IOException {
    this.lab = lab;
    this.application = application;
    this.softly = softly;
    stack = new ExampleStack(lab, application);
    work = Files.createDirectory(lab.root().resolve("clients"));
    log = new ClientLog(Files.createFile(work.resolve("events")));
    verdicts = new DrillVerdicts(application, log, softly);
    try (var script = ApplicationScene.class.getResourceAsStream("clients.sh")) {
      Files.copy(script, work.resolve("clients.sh"));
    }
  }

  private boolean hasStandby() {
    return application.redundancy() == Redundancy.STANDBY;
  }

  /// Deploys the example and starts its clients. A single server starts on `m1`, with its standby
  /// on `m2`.
  void deploy() throws Exception {
    var password = Files.writeString(work.resolve("password"), UUID.randomUUID().toString());
    stack.skein("secret create db_password ?", password.toString());
    if (hasStandby()) {
      stack.skein("node update --label-add data=yes m1");
      stack.set(
          "services.%s.deploy.placement.constraints: [node.labels.data==yes]"
              .formatted(application.stateful().getFirst()));
    }
    stack.deploy();
    if (hasStandby()) {
      stack.skein("node update --label-add data=yes m2");
    } else {
      softly.assertThat(nodesWithData()).as("the members' nodes").doesNotHaveDuplicates();
    }
    if (application.setup().isPresent()) {
      stack.skein("stack exec -T --stack ? " + application.setup().get(), application.stack());
    }
    createService("clients", "node.hostname==m3", "start");
    for (var client : application.clients()) {
      log.awaitSuccess(client, Instant.EPOCH);
    }
  }

  /// Like any real client, these give up on a connection attempt after a few seconds.
  private void createService(String name, String constraint, String action) throws Exception {
    stack.skein(
        """
        service create -d --name ? --constraint ? --network ? --sysctl net.ipv4.tcp_syn_retries=1
          --volume-roaming --workload stateless --mount ? --mount ? --init ? bash /work/clients.sh ? ?
        """,
        name,
        constraint,
        application.stack() + "_default",
        "type=bind,source=%s,target=/work".formatted(work),
        "type=bind,source=%s,target=/example,readonly".formatted(stack.example()),
        stack.image(),
        application.name(),
        action);
  }

  /// The node of each healthy task that has a volume.
  private List<String> nodesWithData() throws IOException {
    return Targets.runningTasks(lab).stream()
        .filter(task -> application.isStateful(task.service()))
        .map(task -> task.node().name())
        .toList();
  }

  /// Replaces every task. A cluster never lacks more than one member meanwhile.
  void update() throws Exception {
    var before = tasks();
    application.services().forEach(it -> stack.set("services." + it + ".environment.RELEASE: v2"));
    var begin = Instant.now();
    var counts = new ArrayList<Integer>();
    try (var executor = Executors.newSingleThreadExecutor()) {
      var deployment =
          executor.submit(() -> {
            stack.deploy();
            return true;
          });
      Await.until(
          "the update has ended",
          Duration.ofMinutes(4),
          () -> {
            counts.add(nodesWithData().size());
            assertThat(deployment).isDone();
          });
      deployment.get();
    }
    softly.assertThat(tasks()).as("the updated tasks").doesNotContainAnyElementsOf(before);
    awaitClients("the update");
    if (!hasStandby()) {
      softly
          .assertThat(Collections.min(counts))
          .as("the fewest members in the update")
          .isEqualTo(MEMBERS - 1);
    }
    if (application.redundancy() == Redundancy.QUORUM) {
      softly
          .assertThat(log.downtime(application.requesters(), begin, Instant.now()))
          .as("the downtime in the update")
          .isLessThan(DrillVerdicts.TOLERANCE);
    }
  }

  private List<String> tasks() throws IOException {
    return Targets.runningTasks(lab).stream()
        .filter(task -> task.service().startsWith(application.stack() + "_"))
        .map(Targets.Place::task)
        .toList();
  }

  void restart() throws Exception {
    stack.skein("stack restart --timeout 2m ?", application.stack());
    awaitClients("stack restart");
  }

  /// Drills up to the crash of the first node: the other nodes would only repeat its rows. Then
  /// applies the unconditional advice, and repeats the drill as far as it gave any.
  void drillAndApplyAdvice() throws Exception {
    // Command probes have no results during an election, so such rows can't be compared.
    lead("m3");
    awaitStandby();
    var weakPoints = weakPoints();
    var preview = stack.skein("chaos drill --dry-run ?", application.stack()).out();
    var kills = application.services().size();
    var first = stack.drill(kills + NODE_FAULTS);
    var rows = judge(first, kills + NODE_FAULTS);
    for (var row : rows.subList(kills, rows.size())) {
      assertThat(row.hit())
          .as("the replicas of %s", row.title())
          .anyMatch(replica -> application.isStateful(replica.replaceFirst("\\.\\d+$", "")));
    }

    var advice = ExampleStack.adviceIn(preview + first.output());
    if (advice.isEmpty()) {
      assertThat(hasStandby())
          .as("a single server lacks the advice on its restart delay")
          .isFalse();
      return;
    }
    advice.forEach(stack::set);
    stack.deploy();
    awaitClients("the deployment of " + advice);
    awaitStandby();
    softly.assertThat(weakPoints()).as("the weak points after %s", advice).isSubsetOf(weakPoints);
    var advised =
        rows.stream()
            .filter(row -> row.compose().stream().anyMatch(advice::contains))
            .mapToInt(FaultCost::number)
            .reduce(kills, Math::max);
    verdicts.checkNoWorse(judge(stack.drill(advised), advised), rows);
  }

  private List<FaultCost> judge(ExampleStack.Drilled drilled, int faults) throws Exception {
    awaitClients("the drill");
    var rows = verdicts.check(drilled.run(), faults);
    if (hasStandby()) {
      rows.stream()
          .filter(row -> row.fault().equals("crash"))
          .forEach(row -> failovers.add(DrillVerdicts.beginOf(drilled.run(), row)));
    }
    return rows;
  }

  private List<String> weakPoints() throws IOException {
    return WeakPoint.of(lab, application.stack()).stream()
        .map(point -> point.kind() + " " + point.service())
        .toList();
  }

  /// Kills the leader, which has one end of an idle connection, and starts it again once every
  /// client that can do without it has recovered.
  void killNode() throws Exception {
    awaitStandby();
    var owner = hasStandby() ? nodesWithData().getFirst() : "m1";
    var other = owner.equals("m1") ? "m2" : "m1";
    // A lock outlives its client only if the server survives.
    var victim = application.hasCompanion() || !hasStandby() ? other : owner;
    var failsOver = hasStandby() && victim.equals(owner);
    var survivors = new ArrayList<String>();
    if (application.redundancy() != Redundancy.SHARDS) {
      survivors.addAll(application.clients());
    }
    if (application.hasCompanion()) {
      stack.skein("node update --label-add companion=yes ?", victim);
      createService(COMPANION, "node.labels.companion==yes", COMPANION);
      log.awaitSuccess(COMPANION, Instant.EPOCH);
      stack.skein("node update --label-add companion=yes m3");
    }

    lead(victim);
    var crash = FaultCatalogue.find("crash").orElseThrow();
    var begin = Instant.now();
    var injection =
        crash.inject(
            new FaultTarget(lab, lab.node(victim), Map.of(), LabStory.DEADMAN, new Random(1)));
    var dead = Instant.now();
    try {
      if (failsOver) {
        failovers.add(begin);
      }
      if (application.hasCompanion()) {
        checkRecovery(COMPANION, "the death of " + victim, dead, RECONNECT);
      }
      for (var client : survivors) {
        checkRecovery(client, "the death of " + victim, dead, failsOver ? FAILOVER : RECONNECT);
        log.awaitSuccess(client, dead.plus(ABSENCE));
      }
    } finally {
      injection.end();
    }
    Await.soon(
        "every replica with data is healthy",
        () -> assertThat(nodesWithData()).hasSize(hasStandby() ? 1 : MEMBERS));
    awaitClients("the return of " + victim);
  }

  /// Checks that every acknowledged write is stored, except for those just before a failover.
  void checkWrites() throws Exception {
    var written = log.of("write");
    var listed = stack.skein("exec clients bash /work/clients.sh ? list", application.name());
    var stored = Set.copyOf(listed.lines());
    var lost = LostWrites.of(written, write -> stored.contains(write.number())).lost();
    System.out.printf("%d of %d acknowledged writes are lost%n", lost.size(), written.size());
    softly
        .assertThat(lost)
        .as("the lost writes, with failovers at %s", failovers)
        .allMatch(write ->
            failovers.stream()
                .anyMatch(failover ->
                    write.at().isAfter(failover.minus(Application.STANDBY_LAG))
                        && write.at().isBefore(failover.plus(DrillVerdicts.TOLERANCE))));
  }

  /// On a busy machine, the command can time out and ask for another attempt.
  private void lead(String manager) throws Exception {
    Await.soon(manager + " leads", () -> stack.skein("node lead ?", manager));
  }

  private void awaitStandby() throws Exception {
    if (hasStandby()) {
      Await.soon(
          "the standby is current",
          () ->
              assertThat(Targets.volumes(lab))
                  .singleElement()
                  .matches(
                      it -> it.getStandby().hasRound() && it.getStandby().getProblem().isEmpty()));
    }
  }

  private void awaitClients(String event) throws Exception {
    var now = Instant.now();
    for (var client : application.clients()) {
      checkRecovery(client, event, now, RECONNECT);
    }
  }

  private void checkRecovery(String client, String event, Instant since, Duration limit)
      throws Exception {
    var taken = log.awaitSuccess(client, since);
    System.out.printf("%s succeeded %d ms after %s%n", client, taken.toMillis(), event);
    softly.assertThat(taken).as("the wait of %s after %s", client, event).isLessThan(limit);
  }

  /// Prints what explains a failure.
  void printState() throws Exception {
    stack.run("stack ps --no-trunc ?", application.stack());
    stack.run("stack logs --tail 30 ?", application.stack());
    stack.run("service logs --tail 30 clients");
  }
}
