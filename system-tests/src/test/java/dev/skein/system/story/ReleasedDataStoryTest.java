package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import dev.skein.host.file.FileTree;
import dev.skein.system.client.Http;
import dev.skein.system.client.Tasks;
import dev.skein.system.released.Answers;
import dev.skein.system.released.RecordedAddresses;
import dev.skein.system.released.RecordedVolume;
import dev.skein.system.released.Release;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// This build's daemons start on the data of each release, as after a power failure.
/// `system-tests/record-release` shows what the data holds.
final class ReleasedDataStoryTest {
  private static final boolean ROOT = System.getProperty("user.name").equals("root");

  @RegisterExtension static final RecordedAddresses ADDRESSES = new RecordedAddresses("127.98.0");

  @RegisterExtension
  static final TestCluster CLUSTER =
      ROOT ? TestCluster.outsiders(0).withContainers() : TestCluster.outsiders(0);

  /// The recorded addresses, which no other story and no local cluster uses.
  private static final String MANAGER = "127.98.0.1";

  private static final String WORKER = "127.98.0.2";
  private static final int WEB_PORT = 18623;
  private static final int CHANNEL_PORT = 18629;

  /// The fields that a restart or the passing of time may change. `ReleasedDataTest` compares them.
  private static final Pattern VOLATILE =
      Pattern.compile(
          """
          (cluster/\\w+|node/\\w+|service/yearly|task/\\w+/\\w+) \\. (Version|UpdatedAt)
          | cluster/\\w+ \\. (FeatureLevel|BackupStatus)
          | node/\\w+ \\. (Description|Status\\.Since|CertificateExpiresAt)
          | service/yearly \\. JobStatus
          | service/(container|everywhere) \\. (Version|UpdatedAt|UpdateStatus) # Updates go on.
          | cluster/\\w+ \\. (DataPathPort|SubnetSize) \\W+ 0$ # Unset before there were networks.
          | task/(web|reader|everywhere)/\\w+ \\. (Status|DesiredState)
          | task/(pending|container|member|only)/\\w+ \\. Status\\.(Timestamp|Err)
          | volume/\\w+ \\. Mountpoint
          """,
          Pattern.COMMENTS);

  /// A restore makes new join tokens and a new manager, and marks API tokens. A backup has no
  /// volumes.
  private static final Pattern NOT_RESTORED =
      Pattern.compile(
          "cluster/\\w+\\.JoinTokens|node/|volume/|task/(web|reader|everywhere|failing)/"
              + "|token/\\w+\\.(Version|UpdatedAt)");

  /// A standby's node pulls the image, and these fields then describe the copy in its containerd,
  /// which is not recorded.
  private static final Pattern PULLED =
      Pattern.compile("image/[\\w:]+\\.(Created|Size|VirtualSize)");

  /// The upgrade records old defaults and exceptions on services, and keys on repositories.
  private static final Pattern REWRITTEN =
      Pattern.compile("(service|repository)/\\w+\\.(Version|UpdatedAt)");

  private final List<TestNode> started = new ArrayList<>();

  /// A later test has a node with the same id, and so with the same cgroups and files of runc.
  @AfterEach
  void removeTheNodes() throws Exception {
    for (var node : started) {
      node.killAll();
    }
    for (var node : started) {
      CLUSTER.remove(node);
    }
  }

  @ParameterizedTest
  @MethodSource("dev.skein.system.released.Release#all")
  void aManagerAndAWorkerGoOnFromTheirStateDirectories(Release release) throws Exception {
    var manager = node(release + "-m1", "m1");
    var worker = node(release + "-w1", "w1");
    release.unpack("m1", manager.directory());
    release.unpack("w1", worker.directory());
    RecordedVolume.postponeExpiry(worker.data());
    start(manager, worker);
    var recorded = release.objects("answered.txt");

    awaitNewTasks(manager, "everywhere", 2, recorded);
    requireServices(manager, recorded);
    Await.soon(
        "the worker forwards to web",
        () -> assertThat(Http.whoami(WORKER, WEB_PORT)).containsEntry("Node", "m1"));
    awaitLog(manager, "once", "written by the release");
    requireObjects(release, manager, recorded);
    if (ROOT && recorded.contains("volume/ledger is an object")) {
      manager.cli().ok(words("service update -d --replicas 1 --image ? ledger", CLUSTER.image()));
      awaitLog(manager, "ledger", "the first entry\nthe present password");
    }
    if (release.equals(Release.previous())) {
      requireReportsAndMetrics(release, manager);
    }
    if (recorded.contains("alert_channel/phone is an object")) {
      requireChannelSends(manager);
    }
    if (ROOT && Release.withStandby().contains(release)) {
      requireStandbyAndCheckpointWork(manager, worker);
    }
    requireOneCommandConfirmsTheExceptions(release, manager, recorded);
  }

  /// Release 0.9.0 was recorded with the task firewall on, so its services need no new exception.
  private static void requireOneCommandConfirmsTheExceptions(
      Release release, TestNode manager, List<String> recorded) throws Exception {
    var cli = manager.cli();
    if (recorded.contains("service/container is an object")
        && recorded.stream().noneMatch(entry -> entry.contains(".TaskFirewall."))) {
      Await.soon(
          "the exceptions of " + release + " are recorded",
          () -> {
            assertThat(cli.ok(words("swarm exceptions")))
                .containsPattern("container +metadata +unconfirmed");
            assertThat(cli.run(words("alert ls")).out()).contains("exceptions-unconfirmed");
          });
    }
    Await.soon("the migration has ended", () -> cli.ok(words("swarm exceptions confirm")));
    assertThat(cli.ok(words("swarm exceptions"))).doesNotContain("unconfirmed");
  }

  private static void requireReportsAndMetrics(Release release, TestNode manager) throws Exception {
    try (var client = manager.client()) {
      var answers = new Answers(client);
      var reports = release.surface("reports.txt");
      release.requireKeptOrAnnounced("reports.txt", reports, answers.reports());
      var metrics = release.surface("metrics.txt");
      Await.soon(
          "all metrics",
          () -> release.requireKeptOrAnnounced("metrics.txt", metrics, answers.metrics()));
    }
  }

  /// The API never shows a channel's whole URL, so only a message proves that it was kept.
  private static void requireChannelSends(TestNode manager) throws IOException {
    var paths = new ConcurrentLinkedQueue<String>();
    var receiver = HttpServer.create(new InetSocketAddress(MANAGER, CHANNEL_PORT), 0);
    receiver.createContext(
        "/",
        exchange -> {
          try (exchange) {
            paths.add(exchange.getRequestURI().getPath());
            exchange.sendResponseHeaders(204, -1);
          }
        });
    receiver.start();
    try {
      manager.cli().ok(words("alert test phone"));
      assertThat(paths).containsOnly("/recorded");
    } finally {
      receiver.stop(0);
    }
  }

  private static void requireStandbyAndCheckpointWork(TestNode manager, TestNode worker)
      throws IOException {
    var owned = worker.data().resolve("volumes/orders");
    Files.writeString(owned.resolve("_data/entries"), "today\n", StandardOpenOption.APPEND);

    manager.cli().ok(words("volume move orders --to m1"));
    RecordedVolume.requireWhole(
        manager.data().resolve("volumes/orders"), RecordedVolume.IN_STANDBY + "today\n");

    manager.cli().ok(words("volume recover recorded earlier"));
    RecordedVolume.requireWhole(owned.resolveSibling("earlier"), RecordedVolume.IN_CHECKPOINT);
  }

  @ParameterizedTest
  @MethodSource("dev.skein.system.released.Release#withStandby")
  @NeedsRoot
  @ReleaseOnly(cheaper = "ReleasedDataTest#aStandbyHasTheStoredRoundWithEveryFile")
  void aStandbyTakesOverFromAnOwnerThatNeverReturns(Release release) throws Exception {
    var manager = node(release + "-alone", "m1");
    release.unpack("m1", manager.directory());
    start(manager);
    awaitNewTasks(manager, "reader", 1, release.objects("answered.txt"));

    manager.cli().ok(words("node rm --force w1"));
    manager.cli().ok(words("volume failover --force orders"));

    RecordedVolume.requireWhole(
        manager.data().resolve("volumes/orders"), RecordedVolume.IN_STANDBY);
  }

  @ParameterizedTest
  @MethodSource("dev.skein.system.released.Release#withBackup")
  @ReleaseOnly(cheaper = {"ReleasedDataTest", "BackupStoryTest"})
  void aNewManagerGoesOnFromABackup(Release release) throws Exception {
    var manager = node(release + "-restored", "m1");
    var passphrase =
        Files.writeString(manager.directory().resolve("passphrase"), Release.PASSPHRASE);
    start(manager);

    manager
        .cli()
        .ok(
            words(
                "swarm restore --listen-addr ? --advertise-addr ? --passphrase-file ? ?",
                MANAGER,
                MANAGER,
                passphrase.toString(),
                release.backup().toString()));

    var recorded = release.objects("answered.txt");
    requireServices(manager, recorded);
    requireObjects(release, manager, without(NOT_RESTORED, recorded));
  }

  private static TestNode node(String name, String hostname) throws IOException {
    var node = CLUSTER.addStranger(name);
    node.useOptions(
        "--hostname", hostname, "--label", "disk=ssd", "--node-generic-resource", "gpu=one");
    return node;
  }

  private void start(TestNode... nodes) throws Exception {
    for (var node : nodes) {
      var containers = node.data().resolve("worker/container");
      if (!ROOT && Files.exists(containers)) {
        // A node that has used containerd insists on it, and only root has one here.
        FileTree.delete(containers);
      }
      node.launch();
      started.add(node);
    }
    for (var node : nodes) {
      node.awaitAnswer();
    }
  }

  private static void requireObjects(Release release, TestNode manager, List<String> recorded)
      throws Exception {
    var kept = Release.withStandby().contains(release) ? without(PULLED, recorded) : recorded;
    kept = without(REWRITTEN, kept);
    try (var client = manager.client()) {
      release.requireKept("the objects", without(VOLATILE, kept), new Answers(client).objects());
    }
  }

  private static List<String> without(Pattern start, List<String> entries) {
    return entries.stream().filter(entry -> !start.matcher(entry).lookingAt()).toList();
  }

  /// New tasks answer at the published port, and get their variables, secrets and configs.
  private static void requireServices(TestNode manager, List<String> recorded) throws Exception {
    var web = awaitNewTasks(manager, "web", 1, recorded).getFirst();
    Await.soon(
        "web answers", () -> assertThat(Http.whoami(MANAGER, WEB_PORT)).containsEntry("Task", web));
    var log = awaitLog(manager, awaitNewTasks(manager, "reader", 1, recorded).getFirst(), "done");
    var hasSecrets = recorded.contains("secret/password is an object");
    var previous = Release.previous();
    var variables =
        previous.surface("task-variables.txt").stream()
            .filter(name -> hasSecrets || !name.matches("SKEIN_(SECRETS|CONFIGS)_DIR"))
            .toList();
    previous.requireKeptOrAnnounced("task-variables.txt", variables, Answers.taskVariables(log));
    if (hasSecrets) {
      assertThat(log.lines())
          .contains("the present password", "hello from reader", "AAH/IGJpbmFyeQ==");
    }
  }

  /// The recorded tasks count as running until their nodes have reported.
  private static List<String> awaitNewTasks(
      TestNode manager, String service, int count, List<String> recorded) throws Exception {
    return Await.value(
        count + " new tasks of " + service + " run",
        Await.SOON,
        () ->
            Optional.of(
                    Tasks.ids(Tasks.running(manager, service)).stream()
                        .filter(id ->
                            !recorded.contains("task/" + service + "/" + id + " is an object"))
                        .toList())
                .filter(ids -> ids.size() == count));
  }

  private static String awaitLog(TestNode manager, String source, String text) throws Exception {
    return Await.value(
        source + " prints " + text,
        Await.SOON,
        () -> {
          var log = manager.cli().run("service", "logs", "--raw", source).ok().out();
          assertThat(log).contains(text);
          return Optional.of(log);
        });
  }
}
