package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import com.google.gson.JsonParser;
import dev.skein.cli.format.Json;
import dev.skein.system.client.DataFiles;
import dev.skein.system.client.Http;
import dev.skein.system.client.Prometheus;
import dev.skein.system.client.Scraped;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.net.Socket;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/// Two managers and a worker under a real Prometheus, with the shipped rules and dashboard.
final class MonitoringStoryTest {
  @RegisterExtension static final TestCluster CLUSTER = TestCluster.outsiders(0);

  private static final Path DOCS = Launcher.script().resolveSibling("docs");
  private static final Path RULES = DOCS.resolve("monitoring/alerts.yml");
  private static final Path DASHBOARD = DOCS.resolve("monitoring/dashboard.json");
  private static final String SECRET = "Plaintext-5b1c77e0";
  private static final int WEB = 18_080;

  /// Series that need root; [MeshStoryTest] has them.
  private static final Pattern OF_ROOT = Pattern.compile("skein_task_(network|memory_limit)");

  /// The story has no route, no volume and no repository.
  private static final Pattern ABSENT =
      Pattern.compile(OF_ROOT + "|skein_(route|volume|repository)_");

  @Test
  void everyAlertFiresOnItsTroubleAndOnlyThen() throws Exception {
    var cases = Path.of("src/test/resources/alerts-test.yml");
    assertThat(found("Skein\\w+", Files.readString(cases)))
        .isEqualTo(found("Skein\\w+", Files.readString(RULES)));
    Command.run(List.of("promtool", "test", "rules", cases.toString()), Map.of()).ok();
  }

  @Test
  void anAdministratorSeesWhatTheSwarmDoesAndWhoToldItTo() throws Exception {
    var m1 = launch("m1");
    var m2 = launch("m2");
    var w1 = launch("w1");
    var nodes = List.of(m1, m2, w1);
    try (var prometheus = new Prometheus(nodes, RULES)) {
      for (var node : nodes) {
        node.awaitAnswer();
      }
      thePortServesNothingElse(m1);
      CLUSTER.init(m1);
      CLUSTER.join(m2, m1, "manager");
      CLUSTER.join(w1, m1, "worker");
      for (var node : nodes) {
        Await.soon("it is ready", () -> assertThat(ask(node, "GET /readyz")).endsWith("\nok\n"));
      }
      m1.cli()
          .ok(
              words(
                  "service create --name web --process -p ? --constraint node.role==worker"
                      + " --health-cmd true --health-interval 1s -- sh -c ? ?",
                  WEB + ":80",
                  "cd $0; echo hello >index.html; exec busybox httpd -f -p $SKEIN_ADDR:$PORT",
                  w1.directory().toString()));
      theFiguresAreTrue(m1, w1, prometheus);
      backupsFailUntilTheyHaveADirectory(m1, prometheus);
      assertThat(m2.cli().ok(words("alert ls -q"))).contains("two-managers/quorum");
      everyMetricIsValidAndDocumented(nodes);
      everyPanelHasData(prometheus);
      m1.cli().ok(words("swarm update --backup-rm"));
      aTokenCountsAndEndsOnAnotherManager(m1, m2);
      changesAreRecordedAcrossLeaders(m1, m2, w1);
      Await.soon(
          "the service's series have gone",
          () -> assertThat(prometheus.query("{service='web'}")).isEmpty());
      joinsAreRecordedWhereTheyArrive(m1, w1);
      aLostQuorumShows(m1, m2, prometheus);
    }
  }

  private static TestNode launch(String name) throws IOException {
    var node = CLUSTER.addStranger(name);
    node.useOptions("--metrics-addr", node.address() + ":" + Prometheus.METRICS_PORT);
    node.launch();
    return node;
  }

  private static void backupsFailUntilTheyHaveADirectory(TestNode manager, Prometheus prometheus)
      throws Exception {
    var directory = manager.directory().resolve("backups");
    var passphrase = Files.writeString(manager.directory().resolve("passphrase"), SECRET);
    manager.cli().ok("secret", "create", "key", passphrase.toString());
    manager
        .cli()
        .ok(
            words(
                "swarm update --backup-secret key --backup-schedule ? --backup-dir ?",
                "*/3 * * * * *",
                directory.toString()));
    await(prometheus, "ALERTS{alertname='SkeinBackupFailed'}");
    Files.createDirectory(directory);
  }

  private static void thePortServesNothingElse(TestNode node) throws Exception {
    Await.soon("it lives", () -> assertThat(ask(node, "GET /livez")).startsWith("HTTP/1.1 200"));
    assertThat(ask(node, "GET /readyz")).contains(" 503 ", "[-]swarm failed: this node is not");
    assertThat(ask(node, "GET /readyz?exclude=swram")).contains(" 400 ", "the checks are agent,");
    for (var other :
        List.of("GET /info", "GET /skein/v1/audit", "POST /swarm/init", "GET /metrics/../info")) {
      assertThat(ask(node, other)).startsWith("HTTP/1.1 404");
    }
  }

  private static void theFiguresAreTrue(TestNode manager, TestNode worker, Prometheus prometheus)
      throws Exception {
    Await.soon("the port is served", () -> Http.get(manager.address(), WEB, "/"));
    var before = Scraped.by(manager.client());
    for (var i = 0; i < 5; i++) {
      Http.get(manager.address(), WEB, "/");
    }
    Await.soon(
        "the five connections are counted",
        () -> {
          var after = Scraped.by(manager.client());
          for (var name :
              List.of("skein_mesh_connections_total", "skein_mesh_latency_seconds_count")) {
            assertThat(after.sum(name) - before.sum(name)).as(name).isEqualTo(5);
          }
        });
    Await.soon(
        "the worker has measured its task",
        () -> {
          var tasks = Scraped.by(worker.client());
          assertThat(tasks.sum("skein_task_starts_total")).isOne();
          assertThat(tasks.sum("skein_task_start_duration_seconds_count"))
              .as("phases")
              .isEqualTo(3);
          assertThat(tasks.sum("skein_task_memory_bytes{service=\"web\"")).isPositive();
        });
    for (var truth :
        List.of(
            "skein_dispatcher_sessions == 3",
            "skein_raft_reachable_members == 2",
            "skein_raft_log_bytes > 0",
            "skein_service_running_tasks == 1",
            "sum(skein_placement_delay_seconds_count) == 1")) {
      await(prometheus, truth);
    }
  }

  private static void everyMetricIsValidAndDocumented(List<TestNode> nodes) throws Exception {
    var documented = names(Files.readString(DOCS.resolve("reference/metrics.md")));
    assertThat(documented)
        .containsAll(names(Files.readString(RULES) + Files.readString(DASHBOARD)));
    documented.removeIf(ABSENT.asPredicate());
    Await.soon(
        "the daemons serve the documented metrics",
        () -> {
          var served = new TreeSet<String>();
          for (var node : nodes) {
            var text = Scraped.by(node.client()).text();
            served.addAll(names(text));
            var file = Files.writeString(node.directory().resolve("metrics"), text);
            Command.run(
                    List.of("sh", "-c", "promtool check metrics <\"$0\"", file.toString()),
                    Map.of())
                .ok();
          }
          assertThat(served).containsExactlyElementsOf(documented);
        });
  }

  private static void everyPanelHasData(Prometheus prometheus) throws Exception {
    var panels = Json.array(JsonParser.parseString(Files.readString(DASHBOARD)), "panels");
    assertThat(panels).isNotEmpty();
    for (var panel : panels) {
      for (var target : Json.array(panel, "targets")) {
        var expression =
            Json.text(target, "expr")
                .replace("$job", "skein")
                .replace("$service", "web")
                .replace("$__rate_interval", "5m");
        if (ABSENT.matcher(expression).find()) {
          assertThat(prometheus.query(expression)).isEmpty();
        } else {
          await(prometheus, expression);
        }
      }
    }
    assertThat(found("\"health\":\"\\w+", prometheus.get("rules")))
        .containsExactly("\"health\":\"ok");
    Await.soon(
        "no alert is raised",
        () ->
            assertThat(
                    prometheus.query(
                        "ALERTS{alertname!~'SkeinDiskFull|SkeinCommitsSlow|SkeinManyElections',"
                            + "type!~'two-managers|disk-filling|slow-writes|node-memory'}"))
                .isEmpty());
  }

  private static void aTokenCountsAndEndsOnAnotherManager(TestNode manager, TestNode other)
      throws Exception {
    manager.cli().ok(words("user create alice --role viewer"));
    var token = manager.cli().ok(words("token create alice")).strip();
    try (var events = show(token, other, "GET /events");
        var change = show(token, other, "DELETE /skein/v1/users/alice")) {
      assertThat(events.readLine()).contains(" 200 ");
      assertThat(change.readLine()).contains(" 403 ");
      var id = manager.cli().ok("token", "rm", token).strip();
      try (var again = show(token, other, "GET /info")) {
        assertThat(again.readLine()).contains(" 401 ");
      }
      assertTimeoutPreemptively(Await.SOON, () -> events.transferTo(Writer.nullWriter()));
      assertThat(audit(manager, "user=alice", "{{.Node}} {{.User}} {{.Action}} {{.Outcome}}"))
          .containsExactly("m2 user=alice token=" + id + " user.remove refused: denied");
    }
  }

  /// Sends a request with a token to the node's socket.
  private static BufferedReader show(String token, TestNode node, String request)
      throws IOException {
    var socket = SocketChannel.open(UnixDomainSocketAddress.of(URI.create(node.host()).getPath()));
    var head = request + " HTTP/1.1\r\nHost: skein\r\nAuthorization: Bearer " + token + "\r\n\r\n";
    Channels.newOutputStream(socket).write(head.getBytes(StandardCharsets.UTF_8));
    return new BufferedReader(Channels.newReader(socket, StandardCharsets.UTF_8));
  }

  private static void changesAreRecordedAcrossLeaders(TestNode m1, TestNode m2, TestNode w1)
      throws Exception {
    m2.cli().ok("exec", "web", "echo", SECRET);
    m2.cli().ok(words("service update -d --replicas 2 --env-add ? web", "KEY=" + SECRET));
    // On a busy machine, m1 may win the next election before m2 has begun to lead.
    Await.soon(
        "m2 leads",
        () -> {
          if (!Files.readString(m2.log()).contains("this manager leads")) {
            m1.cli().ok(words("node lead m2"));
          }
          assertThat(m2.log()).content().contains("this manager leads");
        });
    w1.cli().fails(words("service rm web"));
    long index;
    try (var client = m1.client()) {
      client.delete("/services/web");
      index = client.index();
    }
    m1.cli().fails(words("service rm web"));

    Await.soon(
        "the new leader has the records of all nodes",
        () -> {
          assertThat(audit(m2, "target=web", "{{.Node}} {{.Action}} {{.Outcome}}"))
              .filteredOn(line -> !line.endsWith("out of sequence"))
              .containsExactly(
                  "m1 service.create done",
                  "m2 service.exec done",
                  "m2 exec.start begun",
                  "m2 service.update done",
                  "w1 service.remove failed: unavailable",
                  "m1 service.remove done",
                  "m1 service.remove refused: not found");
          assertThat(audit(m2, "action=service.remove", "{{.User}} {{.From}} {{.Index}}"))
              .hasSize(3)
              .element(1)
              .asString()
              .startsWith("uid=" + Files.getAttribute(m1.data(), "unix:uid") + " ")
              .endsWith(" pid=" + ProcessHandle.current().pid() + " " + index);
        });
    Await.soon(
        "the leaders have logged for whom the followers asked",
        () -> {
          assertThat(m1.log()).content().containsPattern("runs a command in task \\w+ for uid=");
          assertThat(m2.log())
              .content()
              .containsPattern(
                  "RemoveService of \\w+ at index "
                      + index
                      + " for uid=.*, through manager "
                      + m1.id());
        });
    assertThat(audit(w1, "target=web", "{{.Outcome}}")).containsExactly("failed: unavailable");
    for (var node : List.of(m1, m2, w1)) {
      for (var secret : List.of(SECRET, "SWMTKN")) {
        assertThat(DataFiles.containing(node.data().resolve("audit"), secret)).isEmpty();
      }
    }
    Await.soon(
        "only one manager speaks for the swarm",
        () ->
            assertThat(List.of(Scraped.by(m1.client()), Scraped.by(m2.client())))
                .filteredOn(each -> each.text().contains("skein_cluster_objects"))
                .hasSize(1));
  }

  private static void joinsAreRecordedWhereTheyArrive(TestNode follower, TestNode worker)
      throws Exception {
    var id = worker.id();
    var old = follower.cli().ok(words("swarm join-token -q worker")).strip();
    follower.cli().ok(words("swarm join-token --rotate worker"));
    follower.cli().ok(words("node rm --force w1"));
    Await.soon(
        "the removed node is refused",
        () ->
            assertThat(audit(follower, "user=node=" + id, "{{.Target}} {{.Outcome}}"))
                .contains("skein.v1.Dispatcher/Session refused: denied"));
    worker.cli().ok(words("swarm leave"));
    assertThat(audit(follower, "action=swarm", "{{.Action}}")).contains("swarm.inspect");
    CLUSTER.joinWith(worker, follower, old).failed();
    assertThat(
            audit(
                follower,
                "action=node.join",
                "{{.Node}} {{.Target}} {{.Outcome}}{{if .Index}} {{.Details}}{{end}}"))
        // A busy machine may make a node repeat its request.
        .filteredOn(line -> !line.endsWith("no answer"))
        .containsExactly(
            "m1 m2 done Role=manager", "m1 w1 done Role=worker", "m1 w1 refused: invalid");
  }

  private static void aLostQuorumShows(TestNode survivor, TestNode leader, Prometheus prometheus)
      throws Exception {
    leader.kill();
    Await.soon(
        "it is not ready",
        () -> assertThat(ask(survivor, "GET /readyz")).contains(" 503 ", "[-]session", "[-]raft"));
    assertThat(ask(survivor, "GET /livez")).endsWith("\nok\n");
    assertThat(ask(survivor, "GET /readyz?exclude=session&exclude=raft")).endsWith("\nok\n");
    await(prometheus, "ALERTS{alertname='SkeinNoLeader'}");
    await(prometheus, "ALERTS{alertname='SkeinDaemonDown'}");
    var partial = survivor.cli().run("audit").failed();
    assertThat(partial.out()).contains("service.remove");
    assertThat(partial.err()).contains("the records of manager m2 are missing");
  }

  private static List<String> audit(TestNode node, String filter, String format) {
    return node.cli().ok("audit", "--filter", filter, "--format", format).lines().toList();
  }

  private static void await(Prometheus prometheus, String expression) throws Exception {
    Await.soon(expression, () -> assertThat(prometheus.query(expression)).isNotEmpty());
  }

  /// The whole answer of the node's port for metrics.
  private static String ask(TestNode node, String request) throws IOException {
    try (var socket = new Socket(node.address(), Prometheus.METRICS_PORT)) {
      socket.setSoTimeout((int) Await.SOON.toMillis());
      socket
          .getOutputStream()
          .write((request + " HTTP/1.0\r\n\r\n").getBytes(StandardCharsets.UTF_8));
      return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  private static Set<String> names(String text) {
    return found("skein_\\w+", text.replaceAll("_(bucket|count|sum)\\b", ""));
  }

  private static Set<String> found(String pattern, String text) {
    return Pattern.compile(pattern)
        .matcher(text)
        .results()
        .map(MatchResult::group)
        .collect(Collectors.toCollection(TreeSet::new));
  }
}
