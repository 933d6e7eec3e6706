package dev.skein.system.story;

import static dev.skein.testcluster.Await.SOON;
import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.cli.format.Json;
import dev.skein.common.crypto.Sha256;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.StackServiceState;
import dev.skein.proto.v1.StackStatus;
import dev.skein.proto.v1.StoredImageList;
import dev.skein.system.client.Docker;
import dev.skein.system.client.Scraped;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testcluster.Outcome;
import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.sandbox.Layers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.junit.jupiter.api.io.TempDir;

/// `./skein` and Buildah deploy, change, break and roll back `examples/guestbook` on three
/// managers, each with a network and a containerd of its own. No registry runs. The tests are
/// consecutive steps. Needs root.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@NeedsRoot
@ReleaseOnly(cheaper = {"RecoveryStoryTest", "StackStoryTest", "ComposeSequenceStory"})
final class ProjectStoryTest {
  private static final Duration LONG = Duration.ofMinutes(5);

  /// The album takes eight seconds from node to node, which is the time for killing its sender.
  private static final int BYTES_PER_SECOND = 6 << 20;

  private static final int ALBUM_BYTES = 8 * BYTES_PER_SECOND;

  @TempDir private static Path directory;
  private static TestLab lab;
  private static Guestbook project;
  private static boolean failed;

  @RegisterExtension
  static final TestExecutionExceptionHandler LOGS =
      (_, failure) -> {
        failed = true;
        for (var node : lab.nodes()) {
          System.out.println("--- " + node + "\n" + node.logFrom(0));
        }
        throw failure;
      };

  @BeforeAll
  static void start() throws Exception {
    // A node that counted as down on a busy machine would have its tasks replaced.
    var swarm = new JsonObject();
    Json.make(swarm, "Dispatcher").addProperty("HeartbeatPeriod", Duration.ofSeconds(20).toNanos());
    lab =
        TestLab.create(
            Launcher.script(),
            TestLab.Plan.of(3, 0)
                .withContainers()
                .withSwarm(swarm)
                .withOptions("--transfer-rate=" + BYTES_PER_SECOND));
    var sandbox = lab.sandbox().orElseThrow();
    sandbox.registry().stop();
    for (var node : lab.nodes()) {
      sandbox.registryOf(node.name()).kill();
    }
    project = new Guestbook(lab, directory);
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var redis = threads.submit(() -> skein("image import ? redis:7", project.redisFiles()));
      project.providePython();
      redis.get().ok();
    }
  }

  @BeforeEach
  void skipAfterAFailure() {
    assumeFalse(failed, "an earlier step has failed");
  }

  @AfterAll
  static void stop() throws Exception {
    if (lab != null) {
      lab.close();
    }
  }

  private static Outcome skein(String line, String... values) throws Exception {
    return project.skein(lab.node("m1"), Map.of(), words(line, values));
  }

  /// The same program without the start of a JVM.
  private static Cli cli(LabNode node) {
    return new Cli("unix://" + node.socket());
  }

  private static Docker docker(LabNode node) {
    return new Docker("unix://" + node.socket(), directory, Map.of());
  }

  private static List<JsonElement> tasks(String service) throws IOException {
    return lab.list("/tasks").asList().stream()
        .filter(task -> Json.text(task, "ServiceName").equals(service))
        .toList();
  }

  private static List<String> taskIds() throws IOException {
    return lab.list("/tasks").asList().stream().map(task -> Json.text(task, "ID")).toList();
  }

  private static String state(JsonElement task) {
    return Json.text(task, "Status.State");
  }

  private static Instant time(JsonElement task, String field) {
    return Instant.parse(Json.text(task, field));
  }

  private static LabNode nodeOf(JsonElement task) throws IOException {
    var node = lab.object("/nodes/" + Json.text(task, "NodeID"));
    return lab.node(Json.text(node, "Description.Hostname"));
  }

  private static StackStatus status(int revision) throws IOException {
    var path = "/skein/v1/stacks/guestbook/status?revision=" + revision;
    return lab.ask(client -> client.get(path, StackStatus.getDefaultInstance()));
  }

  private static void awaitPages(String... parts) throws Exception {
    var root = cli(lab.node("m1")).ok("route", "ca");
    for (var node : lab.nodes()) {
      Await.until(
          node + " serves the page",
          LONG,
          () -> {
            assertThat(project.page(node)).contains(parts);
            assertThat(project.securePage(node, root)).as("over HTTPS").contains(parts);
          });
    }
  }

  @Test
  @Order(1)
  void oneCommandBuildsAndStartsTheServicesInOrder() throws Exception {
    assertThat(skein("stack deploy").ok().out())
        .contains("with buildah", "Stack guestbook is deployed (revision 1).")
        .contains("https://guestbook.localhost");

    awaitPages(
        "<h1>Our guestbook</h1>", "<button>Sign</button>", "<li>Welcome to the guestbook.</li>");
    var redis = tasks("guestbook_redis");
    var migrate = tasks("guestbook_migrate");
    var web = tasks("guestbook_web");
    assertThat(redis).map(ProjectStoryTest::state).containsExactly("running");
    assertThat(migrate).map(ProjectStoryTest::state).containsExactly("complete");
    assertThat(web).map(ProjectStoryTest::state).containsExactly("running", "running", "running");
    assertThat(web).map(ProjectStoryTest::nodeOf).hasSameElementsAs(lab.nodes());
    // A task with a health check counts as running once it is healthy.
    assertThat(time(migrate.getFirst(), "CreatedAt"))
        .isAfterOrEqualTo(time(redis.getFirst(), "Status.Timestamp"));
    for (var task : web) {
      assertThat(time(task, "CreatedAt"))
          .isAfterOrEqualTo(time(migrate.getFirst(), "Status.Timestamp"));
    }
    var docker = docker(lab.node("m2"));
    assertThat(docker.ok(words("stack ls --format {{.Name}}:{{.Services}}")))
        .isEqualTo("guestbook:3");
    assertThat(docker.ok(words("stack services guestbook --format {{.Name}}:{{.Replicas}}")))
        .contains("guestbook_web:3/3", "guestbook_redis:1/1", "guestbook_migrate:");
  }

  @Test
  @Order(2)
  void anUnchangedProjectNeedsNoBuilderAndReplacesNoTask() throws Exception {
    var before = taskIds();
    var noBuilder = Map.of("SKEIN_BUILDER", directory.resolve("none/buildah").toString());

    assertThat(project.skein(lab.node("m3"), noBuilder, "stack", "deploy").ok().text())
        .isEqualTo(
            "Stack guestbook is up to date (revision 1).\n"
                + "guestbook_web is at https://guestbook.localhost");

    assertThat(taskIds()).hasSameElementsAs(before);
  }

  @Test
  @Order(3)
  void diffNamesAChangeAndChangesNothing() throws Exception {
    var before = taskIds();
    project.edit(".env", "Our guestbook", "Our visitors");
    project.edit("site/index.html", "Sign", "Send");
    project.edit(
        "web/app.py",
        "<li>{html.escape(entry)}</li>",
        "<li>{html.escape(entry)}</li><!-- new code -->");

    assertThat(skein("stack diff").ok().out())
        .contains("~ update service guestbook_web", "~ update service guestbook_migrate")
        .contains("Our guestbook -> Our visitors", "(a new build)", "Mounts", "replaces 3 tasks")
        .doesNotContain("guestbook_redis");

    assertThat(taskIds()).hasSameElementsAs(before);
  }

  @Test
  @Order(4)
  void theNextLeaderFinishesADeploymentAndNoEntryIsLost() throws Exception {
    var redis = tasks("guestbook_redis").getFirst();
    var leader = leaderOtherThan(nodeOf(redis));
    for (var node : lab.nodes()) {
      Await.soon(node + " serves", () -> project.page(node));
    }
    var other = lab.nodes().stream().filter(node -> node != leader).findFirst().orElseThrow();
    // A task that starts there could not look up Redis without the daemon.
    cli(other).ok("node", "update", "--availability=pause", leader.name());
    var acknowledged = new ArrayList<String>();

    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var deploy = threads.submit(() -> project.skein(other, Map.of(), "stack", "deploy"));
      var visitor =
          threads.submit(() -> {
            Await.until(
                "the deployment ends",
                LONG.multipliedBy(2),
                () -> {
                  var entry = "visit-" + System.nanoTime();
                  if (project.sign(other, entry)) {
                    acknowledged.add(entry);
                  }
                  assertThat(deploy.isDone()).isTrue();
                });
            return acknowledged;
          });
      try {
        Await.until("web rolls", LONG, () -> assertThat(deploy.isDone() || webRolls()).isTrue());
        leader.kill();
        assertThat(lab.leader(SOON)).isNotSameAs(leader);
        assertThat(status(2).getState()).isEqualTo(DeploymentState.DEPLOYMENT_STATE_DEPLOYING);
        leader.start();

        assertThat(deploy.get().ok().out()).contains("Stack guestbook is deployed (revision 2).");
        assertThat(visitor.get()).isNotEmpty();
      } finally {
        threads.shutdownNow();
      }
    }

    cli(other).ok("node", "update", "--availability=active", leader.name());
    // The former leader serves its old task until it has a session again.
    awaitChangedPages();
    assertThat(tasks("guestbook_redis"))
        .map(task -> Json.text(task, "ID"))
        .containsExactly(Json.text(redis, "ID"));
    var stored =
        docker(nodeOf(redis))
            .ok(
                words(
                    "exec ? sh -c ?",
                    Json.text(redis, "Status.ContainerStatus.ContainerID"),
                    "REDISCLI_AUTH=$(cat /run/secrets/redis_password) redis-cli lrange entries 0"
                        + " -1"));
    assertThat(stored.lines())
        .containsAll(acknowledged)
        .containsOnlyOnce("Welcome to the guestbook.");
  }

  /// A node without its daemon does not learn of new tasks, so its Redis could not answer them.
  private static LabNode leaderOtherThan(LabNode redis) throws IOException {
    while (true) {
      var leader = lab.leader(SOON);
      if (leader != redis) {
        return leader;
      }
      redis.kill();
      lab.leader(SOON);
      redis.start();
    }
  }

  private static boolean webRolls() throws IOException {
    return status(2).getServicesList().stream()
        .filter(service -> service.getName().equals("guestbook_web"))
        .anyMatch(web -> web.getState() == StackServiceState.STACK_SERVICE_STATE_STARTING);
  }

  private static void awaitChangedPages() throws Exception {
    awaitPages("<h1>Our visitors</h1>", "<button>Send</button>", "<!-- new code -->");
  }

  @Test
  @Order(5)
  void aBrokenBuildIsExplainedAndRolledBack() throws Exception {
    project.edit("web/app.py", "import store", "import storage");

    var broken = skein("stack deploy --rollback-on-failure");

    assertThat(broken.code()).isOne();
    assertThat(broken.err())
        .containsSubsequence(
            "Revision 3 of stack guestbook failed: ",
            "guestbook_web",
            "The last lines of task",
            "No module named 'storage'",
            "Stack guestbook was rolled back (revision 4).");
    awaitChangedPages();
    assertThat(skein("stack history --format {{.Revision}}:{{.State}}:{{.Restores}}").ok().lines())
        .containsExactly("1:deployed:0", "2:deployed:0", "3:failed:0", "4:deployed:2");
  }

  @Test
  @Order(6)
  void aRollbackRestoresCodeFilesAndVariablesAndKeepsTheData() throws Exception {
    assertThat(skein("stack rollback --to 1").ok().out())
        .contains("Stack guestbook is deployed (revision 5).");

    awaitPages("<h1>Our guestbook</h1>", "<button>Sign</button>", "<li>visit-");
    assertThat(project.page(lab.node("m1"))).doesNotContain("new code");
  }

  @Test
  @Order(7)
  void aRemovedStackLeavesOnlyItsVolume() throws Exception {
    var redis = nodeOf(tasks("guestbook_redis").getFirst());

    skein("stack rm guestbook").ok();

    var cli = cli(redis);
    for (var noun : List.of("stack", "service", "secret")) {
      assertThat(cli.ok(noun, "ls", "-q")).as(noun).isEmpty();
    }
    assertThat(cli.ok("network", "ls")).doesNotContain("guestbook");
    assertThat(docker(redis).ok("volume", "ls", "-q")).isEqualTo("guestbook_data");
    for (var node : lab.nodes()) {
      Await.soon(
          node + " has no containers", () -> assertThat(docker(node).ok("ps", "-aq")).isEmpty());
    }
  }

  @Test
  @Order(8)
  void aTransferOutlivesItsSenderAndTheImageGetsItsSecondCopyAgain() throws Exception {
    // The leader must notice the loss of a node soon.
    cli(lab.node("m1")).ok(words("swarm update --dispatcher-heartbeat 3s"));
    // Only the album is to travel.
    cli(lab.node("m1")).ok(words("image prune --cluster --all --force"));
    skein("image import ? album:1", albumFiles()).ok();
    Await.soon("two copies", () -> assertThat(holders()).hasSize(2));
    var holders = holders();
    var receiver =
        lab.nodes().stream().filter(node -> !holders.contains(node)).findFirst().orElseThrow();
    var before = new HashMap<LabNode, Long>();
    for (var holder : holders) {
      before.put(holder, bytes(holder, "sent"));
    }
    var received = bytes(receiver, "received");

    cli(receiver)
        .ok(
            words(
                "service create -d --name album --restart-condition none --constraint ? album:1"
                    + " sha256sum -c /sum",
                "node.hostname==" + receiver));
    Await.soon(
        "the layer travels",
        () -> assertThat(bytes(receiver, "received") - received).isGreaterThan(BYTES_PER_SECOND));
    // One holder sends the whole layer, and the other has sent at most a manifest.
    var first = holders.getFirst();
    var firstSends = bytes(first, "sent") - before.get(first) > BYTES_PER_SECOND / 2;
    var sender = holders.get(firstSends ? 0 : 1);
    var survivor = holders.get(firstSends ? 1 : 0);
    sender.crash();

    Await.soon(
        "the task has verified the album",
        () -> assertThat(tasks("album")).map(ProjectStoryTest::state).containsExactly("complete"));
    assertThat(bytes(survivor, "sent") - before.get(survivor))
        .as("the rest of the layer")
        .isGreaterThan(BYTES_PER_SECOND / 2);
    Await.soon(
        "the doctor warns",
        () -> assertThat(doctor(receiver)).contains("album:1 has only one copy"));
    Await.until(
        "two copies again",
        LONG,
        () -> assertThat(holders()).containsExactlyInAnyOrder(survivor, receiver));
    Await.soon(
        "the doctor agrees", () -> assertThat(doctor(receiver)).contains("each has two copies"));
  }

  /// A tar file with busybox, a file of random bytes, and its checksum.
  private static String albumFiles() throws Exception {
    var photos = new byte[ALBUM_BYTES];
    new Random(1).nextBytes(photos);
    var files = Files.createDirectory(directory.resolve("album"));
    Files.write(files.resolve("photos"), photos);
    Files.writeString(files.resolve("sum"), Sha256.hex(photos) + "  /photos\n");
    Files.copy(
        Path.of("/usr/bin/busybox"),
        Files.createDirectory(files.resolve("bin")).resolve("sha256sum"));
    return Layers.pack(files).toString();
  }

  private static List<LabNode> holders() throws IOException {
    var images =
        lab.ask(client ->
            client.get("/skein/v1/images?name=album:1", StoredImageList.getDefaultInstance()));
    return images.getImages(0).getHoldersList().stream().map(lab::node).toList();
  }

  private static long bytes(LabNode node, String direction) throws IOException {
    return (long) Scraped.by(node.client(30)).sum("skein_transfer_" + direction + "_bytes_total");
  }

  /// All findings. The exit code is 1 while a manager is down.
  private static String doctor(LabNode node) {
    return cli(node).run(words("doctor --format json")).out();
  }
}
