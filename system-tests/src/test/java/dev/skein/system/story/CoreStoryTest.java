package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.system.client.Http;
import dev.skein.system.client.HttpLoad;
import dev.skein.system.client.Tasks;
import dev.skein.system.client.Writers;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.HttpsHost;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/// A stack is deployed, scaled and updated, and survives the loss of two nodes. This is the story
/// of a plain `./verify`, so it needs neither root nor a system package, and starts few JVMs. The
/// tests are consecutive steps.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class CoreStoryTest {
  /// With this heartbeat, a starved node does not count as down while no request may be lost.
  @RegisterExtension
  static final TestCluster CLUSTER = TestCluster.of(3, 1, "--dispatcher-heartbeat", "20s");

  private static final int PUBLISHED = HttpsStoryTest.freePortFrom(18710);
  private static final int HTTP = HttpsStoryTest.freePortFrom(PUBLISHED + 1);
  private static final int HTTPS = HttpsStoryTest.freePortFrom(HTTP + 1);
  private static final int REQUESTS = 50;
  private static final int WRITES = 20;
  private static final String SECRET = "open-sesame";

  @TempDir private static Path directory;

  /// This manager takes the commands and serves the route. It has no replica, and stays up.
  private final TestNode front = CLUSTER.node("m3");

  private final TestNode worker = CLUSTER.node("w1");

  @Test
  @Order(1)
  void threeManagersAndAWorkerFormACluster() {
    var roles = "node inspect -f '{{.Spec.Role}} {{.Status.State}}' m1 m2 m3 w1";

    assertThat(skein(roles).lines())
        .containsExactly("manager ready", "manager ready", "manager ready", "worker ready");
  }

  @Test
  @Order(2)
  void aStackGetsItsSecretAndAnswersAtItsRoute() throws Exception {
    Files.writeString(directory.resolve("token"), SECRET);
    // Each node that serves routes starts another JVM.
    skein("node update --label-add front=yes m3");
    skein("swarm update --route-nodes front --http-port %d --https-port %d".formatted(HTTP, HTTPS));

    deploy("first", 1);

    awaitServing("first", 1);
    requireRouteAnswers();
  }

  @Test
  @Order(3)
  void aScaledServiceAnswersFromEveryReplicaAtEveryNode() throws Exception {
    skein("service scale shop_web=2");

    awaitServing("first", 2);
    assertThat(Tasks.running(front, "shop_web")).extracting(Tasks::node).doesNotHaveDuplicates();
  }

  @Test
  @Order(4)
  void anUpdateLosesNoRequest() throws Exception {
    var before = Tasks.ids(Tasks.running(front, "shop_web"));
    try (var visitors = visitRoute();
        var clients = HttpLoad.start(1, CLUSTER.nodes(), PUBLISHED)) {
      deploy("second", 2);

      assertThat(awaitServing("second", 2)).doesNotContainAnyElementsOf(before);
      for (var load : List.of(visitors, clients)) {
        load.awaitMore(REQUESTS, Await.SOON);
        assertThat(load.failures()).isEmpty();
      }
    }
  }

  @Test
  @Order(5)
  void losingTheLeaderAndTheWorkerLosesNoAcknowledgedWrite() throws Exception {
    skein("swarm update --dispatcher-heartbeat 2s");
    try (var writers = Writers.start(3, List.of(CLUSTER.node("m1"), CLUSTER.node("m2"), front))) {
      writers.awaitMore(WRITES, Await.SOON);

      leaderOtherThanFront().killAll();
      worker.killAll();

      writers.awaitMore(WRITES, Await.SOON);
      writers.stop();
      assertThat(CLUSTER.running()).hasSize(2);
      for (var manager : CLUSTER.running()) {
        writers.requireKept(manager);
      }
    }
  }

  @Test
  @Order(6)
  void theRemainingNodesReplaceTheLostReplicas() throws Exception {
    CLUSTER.awaitReady(2, 2);

    awaitServing("second", 2);
    requireRouteAnswers();
  }

  private String skein(String line, String... values) {
    return front.cli().ok(words(line, values));
  }

  private void deploy(String version, int replicas) throws IOException {
    var file = directory.resolve("compose.yaml");
    var text =
        """
        services:
          web:
            command: [sh, -c, 'echo %s $$(cat "$$SKEIN_SECRETS_DIR/token"); exec skein whoami']
            secrets: [token]
            ports: ["%d:80"]
            healthcheck: {interval: 1s, timeout: 1m, start_period: 5m, start_interval: 200ms}
            stop_grace_period: 1m
            deploy:
              replicas: %d
              placement: {constraints: [node.hostname != m3]}
              restart_policy: {delay: 0s}
              update_config: {order: start-first, monitor: 1s}
            x-skein: {runtime: process, health_http: /health, routes: ["shop.localhost:80"]}
        secrets:
          token: {file: ./token}
        """
            .formatted(version, PUBLISHED, replicas);
    Files.writeString(file, text);
    skein("stack deploy -c ? shop", file.toString());
  }

  /// A starved machine may have elected any manager.
  private TestNode leaderOtherThanFront() throws Exception {
    return Await.value(
        "m1 or m2 leads",
        Await.SOON,
        () -> {
          var leader = CLUSTER.leader();
          if (!leader.equals(front)) {
            return Optional.of(leader);
          }
          skein("node lead m1");
          return Optional.empty();
        });
  }

  /// Waits until only the wanted replicas have processes, each has printed its version and the
  /// secret, and each answers at every running node. Returns the ids of their tasks.
  private Set<String> awaitServing(String version, int replicas) throws Exception {
    return Await.value(
        replicas + " replicas serve the " + version + " version",
        Await.SOON,
        () -> {
          var tasks = Tasks.ids(Tasks.running(front, "shop_web"));
          assertThat(tasks).hasSize(replicas).hasSameElementsAs(Tasks.alive(CLUSTER, "shop_web"));
          for (var node : CLUSTER.running()) {
            var answered = new HashSet<String>();
            for (var i = 0; i < REQUESTS && answered.size() < replicas; i++) {
              answered.add(Http.whoami(node.address(), PUBLISHED).getOrDefault("Task", ""));
            }
            assertThat(answered).as("the tasks that answer at %s", node.name()).isEqualTo(tasks);
          }
          for (var task : tasks) {
            assertThat(skein("service logs --raw ?", task)).contains(version + " " + SECRET);
          }
          return Optional.of(tasks);
        });
  }

  private HttpLoad visitRoute() throws Exception {
    var host = HttpsHost.of("shop.localhost", skein("route ca"));
    return HttpLoad.https(host, List.of(front), HTTPS, true);
  }

  private void requireRouteAnswers() throws Exception {
    try (var visitors = visitRoute()) {
      visitors.awaitMore(REQUESTS, Await.SOON);
    }
  }
}
