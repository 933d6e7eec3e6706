package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.system.client.Docker;
import dev.skein.system.client.PostgresWriter;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.sandbox.Postgres;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/// PostgreSQL takes inserts while a hurried user runs ordinary commands with default options, and
/// while nodes fail. Each test has its own database, and ends with every acknowledged row in it.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@NeedsRoot
@ReleaseOnly(cheaper = "VolumeStoryTest#postgresMovesUnderWritesAndKeepsEveryAcknowledgedRow")
final class PostgresStoryTest {
  @TempDir private static Path directory;
  private static TestLab lab;
  private static Cli cli;
  private static Docker docker;
  private static String image;

  @BeforeAll
  static void start() throws Exception {
    lab = TestLab.create(Launcher.script(), TestLab.Plan.of(1, 2).withContainers());
    var host = "unix://" + lab.node("m1").socket();
    cli = new Cli(host);
    docker = new Docker(host, directory, Map.of());
    image = Postgres.push(lab.sandbox().orElseThrow());
    skein("secret create restic ?", write("password", "not a secret at all"));
    skein("volume repository add nas ? --password-secret restic", directory + "/nas");
  }

  @AfterEach
  void removeServicesAndStartNodes() throws Exception {
    for (var node : lab.nodes()) {
      node.start();
    }
    for (var service : skein("service ls -q").lines().toList()) {
      skein("service rm ?", service);
    }
    for (var node : lab.nodes()) {
      Await.soon(node + " runs no task", () -> assertThat(runningOn(node)).isEmpty());
    }
  }

  @AfterAll
  static void stop() throws IOException {
    if (lab != null) {
      lab.close();
    }
  }

  @Test
  @Order(1)
  void aLabelChangeIsRefusedAndTheNamedCommandMovesTheData() throws Exception {
    skein("node update --label-add disk=ssd w1");
    try (var writer =
        create("label", "--constraint node.labels.disk==ssd --mount src=label,dst=/data")) {
      skein("node update --label-add disk=ssd w2");

      assertThat(docker.fails(words("node update --label-rm disk w1"))).contains("--move-volumes");
      skein(findCommand(cli.fails(words("node update --label-rm disk w1")), "--move-volumes"));

      awaitNode("label", "w2");
      assertNoRowIsLost(writer);
    }
  }

  @Test
  @Order(2)
  void aConstraintChangeIsRefusedAndTheNamedCommandMovesTheData() throws Exception {
    try (var writer = create("moved", "--mount src=moved,dst=/data")) {
      var old = nodeOf("moved");
      var change = "service update --constraint-add node.hostname!=%s moved".formatted(old);

      assertThat(docker.fails(words(change))).contains("--move-volumes");
      skein(findCommand(cli.fails(words(change)), "--move-volumes"));

      Await.soon("it has moved", () -> assertThat(nodeOf("moved")).isNotEqualTo(old));
      assertNoRowIsLost(writer);
    }
  }

  @Test
  @Order(3)
  void theVolumeOfTheImageSurvivesARestartAndAPowerFailure() throws Exception {
    docker.ok(words(createCommand("plain", "--constraint node.role==worker")));
    try (var writer = startWriter("plain")) {
      docker.ok(words("service update --force plain"));
      assertNoRowIsLost(writer);

      var node = nodeOf("plain");
      node.cutPower();
      awaitStatus("plain", "skein volume abandon plain.1");
      node.start();

      assertNoRowIsLost(writer);
    }
  }

  @Test
  @Order(4)
  void scalingUpIsRefusedByBothClients() throws Exception {
    try (var writer = create("single", "--mount src=single,dst=/data")) {
      assertThat(cli.fails(words("service scale single=2"))).contains("volume-together");
      assertThat(docker.fails(words("service scale single=2"))).contains("volume-together");

      assertThat(skein("service ls --format {{.Replicas}}")).isEqualTo("1/1");
      assertNoRowIsLost(writer);
    }
  }

  @Test
  @Order(5)
  void scalingDownKeepsTheFirstReplicaAlthoughItIsDown() throws Exception {
    createSockets("each1");
    createSockets("each2");
    skein(
        "service create --name each --constraint node.role==worker --replicas-max-per-node 1"
            + " --mount src=each,dst=/data --mount type=bind,src=/usr,dst=/usr,ro --mount ? ?",
        "type=bind,dst=/sockets,src=" + directory + "/each{{.Task.Slot}}.sock",
        image);
    try (var writer = startWriter("each1")) {
      var first = nodeOf("each");
      skein("service scale each=2");
      first.cutPower();
      awaitStatus("each", "skein volume abandon each.1");

      skein("service scale --detach each=1");
      first.start();

      assertNoRowIsLost(writer);
      awaitNode("each", first.name());
    }
  }

  @Test
  @Order(6)
  void withOneManagerNoSecondServerStartsOnAShareAfterADaemonCrash() throws Exception {
    try (var writer = createOnShare("waits")) {
      var node = nodeOf("waits");
      var task = runningOn(node);

      node.kill();
      awaitStatus("waits", "skein node rm");
      Await.soon(
          "an alert says so", () -> assertThat(cli.run("alert", "ls").out()).contains("waits"));

      assertNoRowIsLost(writer);
      assertThat(runningAnywhere()).isEqualTo(task);
      node.start();
      Await.soon(
          "one server runs",
          () -> assertThat(skein("service ls --format {{.Replicas}}")).isEqualTo("1/1"));
      assertNoRowIsLost(writer);
    }
  }

  @Test
  @Order(7)
  void aRecreatedServiceWaitsUntilTheRemovedOneHasStopped() throws Exception {
    // PostgreSQL only reloads its settings on SIGHUP, so it runs for the whole grace period.
    var options =
        "--constraint node.hostname==w1 --stop-signal SIGHUP --stop-grace-period 8s"
            + " --mount type=bind,dst=/data,src="
            + createOpenDirectory("again");
    try (var writer = create("again", options)) {
      var old = runningAnywhere();

      skein("service rm again");
      skein(createCommand("again", "--detach " + options));

      var seen = new ArrayList<List<String>>();
      Await.soon(
          "the new server runs",
          () -> {
            seen.add(runningAnywhere());
            assertThat(seen.getLast()).isNotEmpty().doesNotContainAnyElementsOf(old);
          });
      assertThat(seen).contains(old).allMatch(tasks -> tasks.size() <= 1);
      assertNoRowIsLost(writer);
    }
  }

  @Test
  @Order(8)
  void aRestoreUnderAnotherNameReachesTheVolumeInUse() throws Exception {
    try (var shop = create("shop", "--constraint node.hostname==w1 --mount src=shop,dst=/data");
        var staging =
            create("staging", "--constraint node.hostname==w2 --mount src=staging,dst=/data")) {
      var backedUp = shop.awaitMore();
      skein("volume backup shop");

      skein("volume restore shop --as staging --overwrite");

      staging.awaitMore();
      assertThat(staging.missing(backedUp)).isEmpty();
      assertNoRowIsLost(shop);
    }
  }

  @Test
  @Order(9)
  void aBackupScheduleThatOmitsTheDatabaseIsRefused() throws Exception {
    var options = "--mount src=notes,dst=/notes --mount type=bind,dst=/data,src=";
    try (var writer = create("bound", options + createOpenDirectory("bound"))) {
      assertThat(cli.fails(words("service update --backup-schedule @daily bound")))
          .contains("/data", "--backup-include", "--backup-exclude");

      skein("service update --backup-schedule @daily --backup-include-add /data bound");

      assertNoRowIsLost(writer);
    }
  }

  @Test
  @Order(10)
  void theDatabaseWaitsForALostEphemeralNode() throws Exception {
    try (var writer = create("spot", "--constraint node.role==worker --mount src=spot,dst=/data")) {
      var node = nodeOf("spot");
      skein("node update --force --ephemeral --ephemeral-after 2s ?", node.name());

      node.cutPower();
      Await.soon(
          "the node is removed",
          () -> assertThat(skein("node ls --format {{.Hostname}}")).doesNotContain(node.name()));
      awaitStatus("spot", "skein volume abandon spot.1");
      node.start();
      joinAgain(node);

      assertNoRowIsLost(writer);
    }
  }

  @Test
  @Order(11)
  void withThreeManagersTheServerOnAShareIsFencedBeforeItsSuccessorStarts() throws Exception {
    skein("node promote w1 w2");
    Await.soon(
        "three managers vote",
        () ->
            assertThat(skein("node ls --format {{.ManagerStatus}}").lines())
                .containsExactlyInAnyOrder("Leader", "Reachable", "Reachable"));
    try (var writer = createOnShare("fenced")) {
      var node = nodeOf("fenced");

      node.kill();

      Await.soon("it has failed over", () -> assertThat(nodeOf("fenced")).isNotEqualTo(node));
      // The first client's connection hangs on the frozen server.
      try (var second = startWriter("fenced")) {
        assertNoRowIsLost(second);
      }
      node.start();
      Await.soon("the old server is gone", () -> assertThat(runningOn(node)).isEmpty());
      skein("service update --force fenced");
      assertNoRowIsLost(writer);
    }
    skein("node demote w1 w2");
  }

  @Test
  @Order(12)
  void theDatabaseWaitsAfterTheClusterIsRestoredFromAFile() throws Exception {
    try (var writer = create("kept", "--constraint node.hostname!=m1 --mount src=kept,dst=/data")) {
      var node = nodeOf("kept");
      skein("service update --constraint-rm node.hostname!=m1 kept");
      var passphrase = write("passphrase", "a passphrase of some length");
      var file = directory + "/cluster.backup";
      skein("swarm backup --passphrase-file ? ?", passphrase, file);
      skein("swarm leave --force");

      skein(
          "swarm restore --drop-nodes --advertise-addr ? --passphrase-file ? ?",
          lab.node("m1").address(),
          passphrase,
          file);
      awaitStatus("kept", "skein volume abandon kept.1");
      for (var worker : lab.workers()) {
        joinAgain(worker);
      }

      awaitNode("kept", node.name());
      assertNoRowIsLost(writer);
    }
  }

  private static String skein(String line, String... values) {
    return cli.ok(words(line, values));
  }

  private static String write(String name, String text) throws IOException {
    return Files.writeString(directory.resolve(name), text).toString();
  }

  private static Path createOpenDirectory(String name) throws IOException {
    return Files.setAttribute(Files.createDirectories(directory.resolve(name)), "unix:mode", 01777);
  }

  /// The directory of a server's socket. Its name ends in `.sock`, so Skein doesn't take it for
  /// data.
  private static Path createSockets(String name) throws IOException {
    return createOpenDirectory(name + ".sock");
  }

  private static String createCommand(String name, String options) throws IOException {
    return ("service create --name %s %s --mount type=bind,src=/usr,dst=/usr,ro"
            + " --mount type=bind,src=%s,dst=/sockets %s")
        .formatted(name, options, createSockets(name), image);
  }

  private static PostgresWriter create(String name, String options) throws Exception {
    skein(createCommand(name, options));
    return startWriter(name);
  }

  /// All nodes see the test's directory, as they would see a network share.
  private static PostgresWriter createOnShare(String name) throws Exception {
    return create(
        name,
        "--constraint node.hostname!=m1 --volume-roaming --mount type=bind,dst=/data,src="
            + createOpenDirectory(name));
  }

  private static PostgresWriter startWriter(String name) throws Exception {
    var writer = PostgresWriter.start(createSockets(name));
    writer.awaitMore();
    return writer;
  }

  private static void assertNoRowIsLost(PostgresWriter writer) throws Exception {
    assertThat(writer.missing(writer.awaitMore())).isEmpty();
  }

  /// Returns the arguments of the quoted `skein` command in a message that has the option.
  private static String findCommand(String message, String option) {
    var command = Pattern.compile("\"skein ([^\"]*" + option + "[^\"]*)\"").matcher(message);
    assertThat(command.find()).as(message).isTrue();
    return command.group(1);
  }

  private static LabNode nodeOf(String service) {
    var name = skein("service ps -f desired-state=running --format {{.Node}} ?", service);
    assertThat(name).as(() -> skein("service ps --no-trunc ?", service)).isNotEmpty();
    return lab.node(name);
  }

  private static void awaitNode(String service, String node) throws Exception {
    Await.soon(
        service + " is on " + node, () -> assertThat(nodeOf(service).name()).isEqualTo(node));
  }

  private static void awaitStatus(String service, String text) throws Exception {
    Await.soon(
        service + " says what it waits for",
        () ->
            assertThat(skein("service ps --no-trunc --format {{.Error}} ?", service))
                .contains(text));
  }

  /// The IDs of the tasks that have processes on the node.
  private static List<String> runningOn(LabNode node) throws IOException {
    return node.tasks().entrySet().stream()
        .filter(task -> !task.getValue().isEmpty())
        .map(Map.Entry::getKey)
        .toList();
  }

  private static List<String> runningAnywhere() throws IOException {
    var tasks = new ArrayList<String>();
    for (var node : lab.nodes()) {
      tasks.addAll(runningOn(node));
    }
    return tasks;
  }

  private static void joinAgain(LabNode node) throws Exception {
    var own = new Cli("unix://" + node.socket());
    // A node that has learned of its removal has left already.
    var _ = own.run(words("swarm leave --force"));
    lab.rejoin(node.name());
  }
}
