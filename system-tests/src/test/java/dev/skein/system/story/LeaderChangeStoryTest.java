package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import dev.skein.cli.format.Json;
import dev.skein.system.client.Http;
import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.TestCluster;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/// Work in progress continues after a change of leader, because all of its progress is in the
/// replicated state. The tests are consecutive steps on one cluster.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@ReleaseOnly(cheaper = "SimulatedClusterTest", gateRows = "kill the leader")
final class LeaderChangeStoryTest {

  @RegisterExtension static final TestCluster CLUSTER = TestCluster.of(3, 2);

  /// Has one line for each job task that began.
  @TempDir static Path directory;

  private static final int IDLE_PORT = 8095;
  private static final int REPLICAS = 6;

  private Cli cli() throws Exception {
    return CLUSTER.leader().cli();
  }

  private String inspected(String service, String template) throws Exception {
    return cli().ok("service", "inspect", service, "--format", template);
  }

  private String updateState(String service) throws Exception {
    return inspected(service, "{{.UpdateStatus.State}}");
  }

  private Set<String> running(String service, int count) throws Exception {
    return Tasks.ids(Tasks.awaitRunning(CLUSTER.leader(), service, count));
  }

  private long iteration(String service) throws Exception {
    return Long.parseLong(inspected(service, "{{.JobStatus.JobIteration.Index}}"));
  }

  private static List<String> begun(String service) throws IOException {
    var file = directory.resolve(service);
    return Files.exists(file) ? Files.readAllLines(file) : List.of();
  }

  private void create(String name, int replicas, String... options) throws Exception {
    var words = new ArrayList<>(List.of("service", "create", "--name", name, "--detach"));
    words.addAll(List.of("--replicas", "" + replicas, "--update-monitor", "500ms"));
    words.addAll(List.of("--constraint", "node.role==worker", "--restart-delay", "0s"));
    words.addAll(List.of(options));
    words.addAll(List.of("--process", "--", "skein", "whoami"));
    cli().ok(words.toArray(String[]::new));
    running(name, replicas);
  }

  private void schedule(String concurrency) throws Exception {
    cli()
        .ok(
            "service",
            "create",
            "--name",
            concurrency,
            "--mode",
            "replicated-job",
            "--schedule",
            "*/2 * * * * *",
            "--concurrency",
            concurrency,
            // Pin the tasks: a drained node's task runs again elsewhere, which would look like a
            // repeated run.
            "--constraint",
            "node.hostname==w1",
            "--process",
            "--",
            "sh",
            "-c",
            "echo {{.Task.ID}} >>%s; exec sleep 3".formatted(directory.resolve(concurrency)));
  }

  @Test
  @Order(1)
  void muchIsUnderWay() throws Exception {
    for (var concurrency : List.of("forbid", "allow", "replace")) {
      schedule(concurrency);
    }
    create("idle", 1, "--publish", IDLE_PORT + ":80");
    create("canary", 3, "--publish", "80");
    create("paused", 2, "--publish", "80");
    create("web", REPLICAS, "--publish", "80", "--update-order", "start-first");
    cli()
        .ok(
            words(
                """
                service autoscale --min 0 --max 2 --target-connections 5
                  --scale-down-delay 1s idle
                """));
    assertThat(cli().ok(words("service update --update-canary 1 --env-add COLOUR=blue canary")))
        .contains("1 of 3 replicas run the new version");
    assertThat(cli().fails("service", "update", "paused", "--", "sh", "-c", "exit 7"))
        .contains("service update paused");
    Await.soon(
        "nobody uses the idle service", () -> assertThat(Tasks.alive(CLUSTER, "idle")).isEmpty());
  }

  @Test
  @Order(2)
  void aRollingUpdateGoesOnUnderANewLeaderThatWasHandedTheLead() throws Exception {
    var before = running("web", REPLICAS);
    cli().ok("service", "update", "--detach", "--update-delay", "500ms", "--force", "web");
    var heir = CLUSTER.follower().name();
    Await.soon(
        heir + " leads",
        () -> {
          // A follower that is not ready yet does not take over.
          var _ = cli().run("node", "lead", heir);
          assertThat(CLUSTER.leader().name()).isEqualTo(heir);
        });
    awaitUpdated(before);
  }

  private void awaitUpdated(Set<String> before) throws Exception {
    Await.soon(
        "the update completes, and has replaced all",
        () -> {
          assertThat(updateState("web")).isEqualTo("completed");
          assertThat(running("web", REPLICAS)).doesNotContainAnyElementsOf(before);
        });
  }

  @Test
  @Order(3)
  void aRollingUpdateAndADrainGoOnWhenTheLeaderIsKilled() throws Exception {
    var before = running("web", REPLICAS);
    var w2 = CLUSTER.node("w2").id();
    Await.soon("usage is recorded", () -> assertThat(memoryHistory()).hasSizeGreaterThan(1));
    var recorded = memoryHistory().firstEntry();
    cli().ok("service", "update", "--detach", "--force", "web");
    cli().ok("node", "update", "--availability", "drain", "--drain-deadline", "5m", "w2");
    var killed = CLUSTER.leader();
    killed.kill();
    awaitUpdated(before);
    Await.soon("w2 is empty", () -> assertThat(CLUSTER.node("w2").taskProcesses()).isEmpty());
    assertThat(Tasks.awaitRunning(CLUSTER.leader(), "web", REPLICAS))
        .noneMatch(task -> task.node().equals(w2));
    Await.soon(
        "the new leader has the history", () -> assertThat(memoryHistory()).contains(recorded));
    cli().ok("node", "update", "--availability", "active", "w2");
    killed.start();
    CLUSTER.awaitReady(5, 3);
  }

  /// The measured steps of the last hour, by their time.
  private NavigableMap<Instant, Double> memoryHistory() throws Exception {
    var history = JsonParser.parseString(cli().ok(words("usage --service web --format json")));
    var time = Instant.parse(Json.text(history, "Start"));
    var measured = new TreeMap<Instant, Double>();
    for (var value : Json.array(history, "MemoryBytes")) {
      if (value.getAsDouble() > 0) {
        measured.put(time, value.getAsDouble());
      }
      time = time.plusSeconds(10);
    }
    return measured;
  }

  @Test
  @Order(4)
  void aServiceAtZeroIsWokenUnderTheNewLeader() throws Exception {
    assertThat(Tasks.alive(CLUSTER, "idle")).isEmpty();
    // On a slow machine, the replica may start too late for the first request, or be gone again
    // before the second command.
    Await.soon(
        "a request is answered",
        () -> {
          assertThat(Http.whoami(CLUSTER.node("w1").address(), IDLE_PORT)).containsKey("Task");
          assertThat(cli().ok("service", "autoscale", "idle"))
              .contains("scaled from 0 to 1 replicas");
        });
  }

  @Test
  @Order(5)
  void aCanaryHasWaitedToBePromotedAndAPausedUpdateToBeTakenUp() throws Exception {
    assertThat(updateState("canary")).isEqualTo("canary");
    var canaries = running("canary", 3);
    assertThat(cli().ok("service", "promote", "canary")).contains("converged");
    // The canary itself is not replaced.
    assertThat(running("canary", 3).stream().filter(canaries::contains)).hasSize(1);
    assertThat(updateState("paused")).isEqualTo("paused");
    assertThat(cli().ok("service", "update", "paused", "--", "skein", "whoami"))
        .contains("converged");
  }

  @Test
  @Order(6)
  void noRunOfAScheduledJobWasLostOrDoubled() throws Exception {
    for (var job : List.of("forbid", "allow", "replace")) {
      cli().ok("service", "update", "--detach", "--schedule-rm", job);
    }
    for (var job : List.of("forbid", "allow")) {
      var runs = (int) iteration(job);
      assertThat(runs).isGreaterThan(3);
      Await.soon(
          "each run of " + job + " has begun",
          () -> assertThat(begun(job)).hasSizeGreaterThanOrEqualTo(runs));
      assertThat(begun(job)).hasSize(runs).doesNotHaveDuplicates();
    }
    // A run may be replaced before it begins.
    assertThat(begun("replace"))
        .hasSizeBetween(3, (int) iteration("replace"))
        .doesNotHaveDuplicates();
  }
}
