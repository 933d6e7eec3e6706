package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessStat;
import dev.skein.system.client.HttpLoad;
import dev.skein.system.client.Tasks;
import dev.skein.system.client.Writers;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import dev.skein.testing.ReleaseOnly;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/// Faults that a cluster must survive. The tests are consecutive steps on one cluster.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class CrashStoryTest {

  private static final int SNAPSHOT_ENTRIES = 100;

  /// Entries kept behind a snapshot, for followers that were away for a short time.
  private static final int KEPT_ENTRIES = 500;

  @RegisterExtension
  static final TestCluster CLUSTER =
      TestCluster.of(3, 2, "--snapshot-interval", "" + SNAPSHOT_ENTRIES);

  private static final Duration SOON = Duration.ofMinutes(2);

  /// Time limit for the next acknowledged write after a leader was killed. On an idle machine it
  /// takes less than a second; here many daemons share few processors.
  private static final Duration WRITE_GAP_MAX = Duration.ofSeconds(40);

  private static final String SERVICE = "crash-idle";

  /// At this cluster's own loopback addresses.
  private static final int WEB_PORT = 8096;

  private final TestNode m1 = CLUSTER.node("m1");
  private final List<TestNode> managers = List.of(m1, CLUSTER.node("m2"), CLUSTER.node("m3"));

  @BeforeAll
  static void createTheService() {
    CLUSTER
        .node("m1")
        .cli()
        .ok(
            words(
                """
                service create --name ? --replicas 10 --restart-delay 0s --stop-grace-period 1s
                  --process -- sleep 100000
                """,
                SERVICE));
  }

  private static void scale(TestNode manager, int replicas) {
    manager.cli().ok("service", "scale", "--detach", SERVICE + "=" + replicas);
  }

  @Test
  @Order(1)
  @ReleaseOnly(
      cheaper = "LogsTest#aFollowerContinuesWhereItWasEvenWithoutALine",
      gateRows = "kill the leader")
  void theLeaderIsKilledDuringAScaleWhileWritesAreInFlight() throws Exception {
    scale(m1, 2);
    Tasks.awaitRunning(m1, SERVICE, 2);
    var leader = CLUSTER.leader();
    var others = managers.stream().filter(manager -> manager != leader).toList();
    var follower = others.getFirst().cli();
    follower.ok(
        words(
            "service create --name counter --constraint ? --process -- sh -c ?",
            "node.hostname==w1",
            "i=0; while sleep 0.2; do seq $((i + 1)) $((i + 50)); i=$((i + 50)); done"));
    var numbers = follower.follow(words("service logs --follow --raw counter"));
    var events =
        follower.follow(words("events --since 1h --filter service=counter --filter type=service"));
    Await.soon("the counter is followed", () -> assertThat(numbers.get()).isNotEmpty());
    try (var writers = Writers.start(4, managers)) {
      writers.awaitMore(30, SOON);
      scale(others.getFirst(), 10);
      writers.takeLongestGap();
      leader.killAll();
      writers.awaitMore(30, SOON);
      assertThat(writers.takeLongestGap()).isLessThan(WRITE_GAP_MAX);
      Tasks.awaitRunning(others.getFirst(), SERVICE, 10);
      leader.start();
      CLUSTER.awaitReady(5, 3);
      writers.stop();
      for (var manager : managers) {
        writers.requireKept(manager);
      }
      writers.removeServices(leader);
    }
    requireNoGapsOrRepeats(follower, numbers, events);
    requireEachTaskRunsOnce(10);
  }

  /// The streams that began under the killed leader go on. Removing the service ends its logs.
  private static void requireNoGapsOrRepeats(
      Cli follower, Supplier<String> numbers, Supplier<String> events) throws Exception {
    int latest =
        Await.value(
            "the worker sends its log to the new leader",
            SOON,
            () ->
                follower
                    .ok(words("service logs --raw --tail 1 counter"))
                    .lines()
                    .findFirst()
                    .map(Integer::valueOf));
    Await.soon(
        "the logs go on", () -> assertThat(numbers.get().lines().count()).isGreaterThan(latest));
    assertThat(numbers.get().lines().limit(latest).toList())
        .isEqualTo(IntStream.rangeClosed(1, latest).mapToObj(Integer::toString).toList());
    follower.ok("service", "rm", "counter");
    Await.soon("the events go on", () -> assertThat(events.get()).contains("service remove"));
    assertThat(events.get()).containsOnlyOnce("service create");
  }

  /// Each slot has one running task, and no other task has a live process.
  private void requireEachTaskRunsOnce(int count) throws Exception {
    Await.soon(
        "each of the " + count + " tasks runs once",
        () -> {
          var running = Tasks.awaitRunning(m1, SERVICE, count);
          assertThat(running).extracting(Tasks::slot).doesNotHaveDuplicates();
          assertThat(Tasks.alive(CLUSTER, SERVICE))
              .containsExactlyInAnyOrderElementsOf(Tasks.ids(running));
        });
  }

  @Test
  @Order(2)
  void allDaemonsAreKilledAndComeBackWithTheirStateAndTheirTasks() throws Exception {
    var services = m1.cli().ok("service", "ls", "--format", "{{.ID}} {{.Name}} {{.Replicas}}");
    var before = pids();
    for (var node : CLUSTER.nodes()) {
      node.kill();
    }
    assertThat(Tasks.alive(CLUSTER, SERVICE)).hasSize(10);
    for (var node : CLUSTER.nodes()) {
      node.launch();
    }
    for (var node : CLUSTER.nodes()) {
      node.awaitAnswer();
    }
    CLUSTER.awaitReady(5, 3);
    assertThat(m1.cli().ok("service", "ls", "--format", "{{.ID}} {{.Name}} {{.Replicas}}"))
        .isEqualTo(services);
    // Nodes count as ready from before the restart. Only those that are back can run a job.
    m1.cli().ok(words("service create --name back --mode global-job --process -- true"));
    m1.cli().ok("service", "rm", "back");
    assertThat(pids()).as("the same processes, taken over").isEqualTo(before);
    requireEachTaskRunsOnce(10);
  }

  private Map<String, Long> pids() throws Exception {
    return Tasks.awaitRunning(m1, SERVICE, 10).stream()
        .collect(Collectors.toMap(Tasks::id, Tasks::pid));
  }

  @Test
  @Order(3)
  @ReleaseOnly(gateRows = "crash a worker")
  void aDeadWorkersReplicasRunElsewhereAndNothingRunsTwiceWhenItReturns() throws Exception {
    var w1 = CLUSTER.node("w1");
    var id = w1.id();
    assertThat(Tasks.running(m1, SERVICE)).anyMatch(task -> task.node().equals(id));
    w1.killAll();
    Await.soon(
        "all tasks run elsewhere",
        () -> {
          var running = Tasks.running(m1, SERVICE);
          assertThat(running).hasSize(10);
          assertThat(running).noneMatch(task -> task.node().equals(id));
        });
    w1.start();
    CLUSTER.awaitReady(5, 3);
    requireEachTaskRunsOnce(10);
  }

  @Test
  @Order(4)
  @ReleaseOnly(gateRows = "cut off a worker")
  void aFrozenWorkersReplicasRunElsewhereAndNothingRunsTwiceWhenItThaws() throws Exception {
    var w2 = CLUSTER.node("w2");
    var id = w2.id();
    assertThat(Tasks.running(m1, SERVICE)).anyMatch(task -> task.node().equals(id));
    w2.pause();
    try {
      Await.soon(
          "all tasks run elsewhere",
          () -> {
            var running = Tasks.running(m1, SERVICE);
            assertThat(running).hasSize(10);
            assertThat(running).noneMatch(task -> task.node().equals(id));
          });
    } finally {
      w2.resume();
    }
    CLUSTER.awaitReady(5, 3);
    requireEachTaskRunsOnce(10);
  }

  /// The frozen leader reads these requests when it resumes, and still considers itself the leader.
  @Test
  @Order(5)
  @ReleaseOnly(cheaper = "ReadIndexTest", gateRows = "pause the leader")
  void aFrozenLeaderAnswersNothingFromBeforeWhenItThaws() throws Exception {
    var worker = CLUSTER.node("w1").id();
    for (var round = 1; round <= 3; round++) {
      var frozen = CLUSTER.leader();
      var other = managers.stream().filter(each -> each != frozen).findFirst().orElseThrow();
      var label = "round=" + round;
      var reads = new ArrayList<Future<String>>();
      try (var readers = Executors.newVirtualThreadPerTaskExecutor()) {
        frozen.pause();
        try {
          Await.soon(
              "another manager leads and takes a change",
              () -> other.cli().ok("node", "update", "--label-add", label, worker));
          for (var i = 0; i < 20; i++) {
            reads.add(readers.submit(() -> labels(frozen, worker)));
          }
        } finally {
          frozen.resume();
        }
        for (var read : reads) {
          assertThat(read.get()).contains("\"round\":\"" + round + "\"");
        }
      }
      CLUSTER.awaitReady(5, 3);
    }
  }

  /// Asks again if the manager refuses, as while it knows no leader.
  private static String labels(TestNode manager, String node) throws Exception {
    return Await.value(
        manager.name() + " answers",
        SOON,
        () -> {
          var spec = manager.get("/nodes/" + node).getAsJsonObject("Spec");
          return Optional.of(spec.get("Labels").toString());
        });
  }

  @Test
  @Order(6)
  @ReleaseOnly(cheaper = "RaftNodeTest#aMemberThatMissedPurgedEntriesCatchesUpBySnapshot")
  void aFollowerFarBehindCatchesUpByASnapshot() throws Exception {
    var late = CLUSTER.follower();
    late.kill();
    var others = managers.stream().filter(TestNode::isRunning).toList();
    var logged = Files.readAllLines(late.log()).size();
    try (var writers = Writers.start(1, others)) {
      writers.awaitMore(10, SOON);
      // Only whole segments of the log are dropped, and a new leader's term starts a new segment.
      var leader = CLUSTER.leader();
      leader.terminate();
      leader.start();
      writers.awaitMore(KEPT_ENTRIES + 5 * SNAPSHOT_ENTRIES, Duration.ofMinutes(10));
      writers.stop();
      late.start();
      CLUSTER.awaitReady(5, 3);
      writers.requireKept(late);
      writers.removeServices(late);
    }
    // Its API answers earlier, because it forwards requests to the leader.
    Await.soon(
        "it was sent a snapshot",
        () ->
            assertThat(Files.readAllLines(late.log()).stream().skip(logged))
                .anyMatch(line -> line.contains("took over the leader's snapshot")));
    Await.soon(
        "both show the same",
        () ->
            assertThat(late.cli().ok("service", "ls"))
                .isEqualTo(others.getFirst().cli().ok("service", "ls")));
  }

  @Test
  @Order(7)
  @ReleaseOnly(cheaper = "RaftNodeTest", gateRows = "demote and promote")
  void managersArePromotedAndDemotedUnderLoad() throws Exception {
    try (var writers = Writers.start(2, managers)) {
      writers.awaitMore(10, SOON);
      m1.cli().ok("node", "promote", "w1", "w2");
      CLUSTER.awaitReady(5, 5);
      writers.awaitMore(10, SOON);
      CLUSTER.leader().cli().ok("node", "demote", "w1");
      CLUSTER.awaitReady(5, 4);
      CLUSTER.leader().cli().ok("node", "demote", "w2");
      CLUSTER.awaitReady(5, 3);
      writers.awaitMore(10, SOON);
      writers.stop();
      for (var manager : managers) {
        writers.requireKept(manager);
      }
      writers.removeServices(m1);
    }
  }

  @Test
  @Order(8)
  @ReleaseOnly(cheaper = {"HostShutdownTest", "SecretStoryTest"})
  void theLeadersMachineShutsDownAndNoRequestIsLost() throws Exception {
    var leader = CLUSTER.leader();
    var id = leader.id();
    var others = managers.stream().filter(manager -> manager != leader).toList();
    var other = others.getFirst();
    other
        .cli()
        .ok(
            words(
                """
                service create --name web --mode global --constraint node.role==manager
                  --publish ? --process -- skein whoami
                """,
                WEB_PORT + ":80"));
    try (var load = HttpLoad.start(4, others, WEB_PORT, "/")) {
      load.awaitMore(50, SOON);
      var before = load.failures();
      leader.shutDownMachine();
      load.awaitMore(50, SOON);
      assertThat(load.failures()).isEqualTo(before);
    }
    // A supervisor is a child of init, which may leave it a zombie for a while.
    assertThat(leader.taskProcesses())
        .noneMatch(pid -> ProcFs.stat(pid).filter(ProcessStat::alive).isPresent());
    assertThat(Tasks.awaitRunning(other, SERVICE, 10)).noneMatch(task -> task.node().equals(id));

    leader.start();
    CLUSTER.awaitReady(5, 3);
    Tasks.awaitRunning(other, "web", 3);
    other.cli().ok("service", "rm", "web");
  }

  @Test
  @Order(9)
  void withoutAQuorumCommandsFailInTimeAndReadsAreNotAnsweredStale() throws Exception {
    requireEachTaskRunsOnce(10);
    CLUSTER.node("m2").kill();
    CLUSTER.node("m3").kill();
    for (var words :
        List.of(
            List.of("service", "ls"),
            List.of("node", "ls"),
            List.of("service", "scale", "--detach", SERVICE + "=3"))) {
      var refused = m1.cli().run(words.toArray(String[]::new)).failed();
      assertThat(refused.err())
          .containsAnyOf("does not have a leader", "too few managers are online");
      assertThat(refused.millis()).isLessThan(60_000);
    }
    assertThat(Tasks.alive(CLUSTER, SERVICE)).as("tasks run on").hasSize(10);
  }

  @Test
  @Order(10)
  @ReleaseOnly(cheaper = {"RaftNodeTest", "LostStateTest"})
  void aLostQuorumIsGivenUpByForceAndTheStateIsKept() throws Exception {
    var said = m1.cli().ok("swarm", "init", "--force-new-cluster");
    assertThat(said).contains("Swarm initialized");
    CLUSTER.awaitReady(3, 1);
    assertThat(m1.cli().ok("service", "ls", "--format", "{{.Name}}")).isEqualTo(SERVICE);
    Await.soon(
        "all tasks run on the three nodes that are left",
        () -> assertThat(Tasks.running(m1, SERVICE)).hasSize(10));
    var token = m1.cli().ok("swarm", "join-token", "-q", "manager");
    for (var name : List.of("m2", "m3")) {
      var node = CLUSTER.node(name);
      var former = formerIds(name);
      node.start();
      node.cli().ok("swarm", "leave", "--force");
      CLUSTER.joinWith(node, m1, token).ok();
      for (var id : former) {
        m1.cli().ok("node", "rm", "--force", id);
      }
    }
    CLUSTER.awaitReady(5, 3);
    requireEachTaskRunsOnce(10);
    m1.cli().ok("service", "rm", SERVICE);
    Await.soon("all processes end", () -> assertThat(Tasks.alive(CLUSTER, SERVICE)).isEmpty());
  }

  private Set<String> formerIds(String name) {
    return m1.cli().run("node", "ls", "--format", "{{.ID}} {{.Hostname}}").lines().stream()
        .filter(line -> line.endsWith(" " + name))
        .map(line -> line.split(" ", 2)[0])
        .collect(Collectors.toSet());
  }
}
