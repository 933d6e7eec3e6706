package dev.skein.system.story;

import static dev.skein.system.story.SharedClusterStoryTest.CLUSTER;
import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.system.client.Http;
import dev.skein.system.client.HttpLoad;
import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.TestNode;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/// Services scale with their load, and replicas move to better nodes. The tests are consecutive
/// steps on one cluster.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class ScaleStory {

  private static final Duration SOON = Duration.ofMinutes(2);
  private static final int WEB = 8080;

  private final TestNode m1 = CLUSTER.node("m1");
  private final Cli cli = m1.cli();

  private String replicas() {
    return cli.ok("service", "ls", "--filter", "name=web", "--format", "{{.Replicas}}");
  }

  @Test
  @Order(1)
  void whatTasksAndNodesUseIsShown() throws Exception {
    cli.ok(words("service create --name web --publish ? --process -- skein whoami", WEB + ":80"));
    Await.soon(
        "the task and its node were measured",
        () -> {
          assertThat(cli.ok("service", "stats", "web", "--format", "{{.Name}} {{.CPUPerc}}"))
              .matches("web\\.1\\S* [0-9.]+%");
          assertThat(cli.ok("node", "top", "--format", "{{.MemPerc}}").lines())
              .hasSize(3)
              .allMatch(line -> line.matches("[0-9.]+%"));
        });
    assertThat(cli.ok("top")).contains("NODE", "w2", "SERVICE", "web");
    assertThat(cli.ok("node", "top", "self")).contains("m1");
  }

  @Test
  @Order(2)
  void aServiceFollowsItsConnectionsUpAndDown() throws Exception {
    cli.ok(words("service autoscale --max 3 --target-connections 4 --scale-down-delay 4s web"));
    assertThat(cli.fails("service", "scale", "web=2"))
        .contains("service web is scaled by itself between 1 and 3 replicas");
    Await.soon("the port answers at m1", () -> Http.whoami(m1.address(), WEB));
    var clients = new ArrayList<Socket>();
    try {
      for (var i = 0; i < 12; i++) {
        var client = new Socket(m1.address(), WEB);
        clients.add(client);
        // A reset ends the connection at once. After a plain close it counts until it is answered.
        client.setSoLinger(true, 0);
        client
            .getOutputStream()
            .write(
                "GET /slow?ms=60000 HTTP/1.1\r\nHost: web\r\n\r\n"
                    .getBytes(java.nio.charset.StandardCharsets.US_ASCII));
      }
      Await.soon("three replicas run", () -> assertThat(replicas()).isEqualTo("3/3"));
      assertThat(cli.ok("service", "autoscale", "web"))
          .contains("1 to 3 tasks, 4 open connections each")
          .contains("connections open, 4 wanted for each replica");
      assertThat(cli.ok("events", "--since", "10m", "--until", "0s", "--filter", "type=service"))
          .contains("scaled from 1 to ");
    } finally {
      for (var client : clients) {
        client.close();
      }
    }
    Await.soon("one replica is left", () -> assertThat(replicas()).isEqualTo("1/1"));
  }

  @Test
  @Order(3)
  void theFirstRequestToAServiceThatWentToZeroIsAnswered() throws Exception {
    cli.ok("service", "autoscale", "--min", "0", "--scale-down-delay", "2s", "web");
    Await.soon("no replica is left", () -> assertThat(replicas()).isEqualTo("0/0"));
    Await.soon("its process ends", () -> assertThat(Tasks.alive(CLUSTER, "web")).isEmpty());
    // On a slow machine, the replica may start too late for the first request, or be gone again
    // before the second command.
    Await.soon(
        "a request is answered",
        () -> {
          assertThat(Http.whoami(CLUSTER.node("w2").address(), WEB)).containsKey("Task");
          assertThat(cli.ok("service", "autoscale", "web"))
              .contains("scaled from 0 to 1 replicas: connections wait for a replica");
        });
    cli.ok("service", "autoscale", "--off", "web");
  }

  @Test
  @Order(4)
  @ReleaseOnly(
      cheaper = {"ScaleStory#aServiceFollowsItsConnectionsUpAndDown", "ReplicaRecommendationTest"})
  void aServiceFollowsTheCpuThatItUsesUpAndDown() throws Exception {
    cli.ok(words("service autoscale --max 3 --target-cpu 10% --scale-down-delay 3s web"));
    Tasks.awaitRunning(m1, "web", 1);
    try (var load = HttpLoad.start(1, CLUSTER.nodes(), WEB, "/cpu?ms=100")) {
      Await.soon("three replicas run", () -> assertThat(replicas()).isEqualTo("3/3"));
      assertThat(load.failures()).isEmpty();
    }
    assertThat(cli.ok("service", "autoscale", "web"))
        .contains("1 to 3 tasks, 10% of CPU each", "% of CPU each, 10% wanted");
    Await.soon("one replica is left", () -> assertThat(replicas()).isEqualTo("1/1"));
  }

  @Test
  @Order(5)
  @ReleaseOnly(
      cheaper = {"ScaleStory#aServiceFollowsItsConnectionsUpAndDown", "ReplicaRecommendationTest"})
  void aServiceFollowsTheRateOfItsConnectionsUpAndDown() throws Exception {
    cli.ok("service", "autoscale", "--target-rps", "2", "web");
    try (var load = HttpLoad.start(1, CLUSTER.nodes(), WEB)) {
      Await.soon("three replicas run", () -> assertThat(replicas()).isEqualTo("3/3"));
      assertThat(load.failures()).isEmpty();
    }
    assertThat(cli.ok("service", "autoscale", "web"))
        .contains("1 to 3 tasks, 2 requests or connections per second each");
    assertThat(cli.fails("service", "update", "--replicas", "2", "web"))
        .contains("service web is scaled by itself between 1 and 3 replicas");
    Await.soon("one replica is left", () -> assertThat(replicas()).isEqualTo("1/1"));
    cli.ok("service", "autoscale", "--off", "web");
  }

  @Test
  @Order(6)
  @ReleaseOnly(
      cheaper = {
        "RearrangePlannerTest",
        "RebalancePlanTest",
        "KeptConnectionStory#anUpdateThatStartsFirst"
      })
  void aRebalanceOfAHealthyServiceLosesNoRequest() throws Exception {
    cli.ok("node", "update", "--availability", "drain", "w2");
    cli.ok("service", "scale", "web=4");
    var w2 = CLUSTER.node("w2").id();
    assertThat(Tasks.awaitRunning(m1, "web", 4)).noneMatch(task -> task.node().equals(w2));
    cli.ok("node", "update", "--availability", "active", "w2");
    assertThat(cli.ok("service", "rebalance", "--dry-run", "web", "--format", "{{.To}}"))
        .isEqualTo("w2");
    assertThat(Tasks.awaitRunning(m1, "web", 4)).noneMatch(task -> task.node().equals(w2));

    try (var load = HttpLoad.keeping(2, CLUSTER.nodes(), WEB)) {
      load.awaitMore(100, SOON);
      assertThat(cli.ok("service", "rebalance", "web")).contains("1 of 1 replicas moved");
      Await.soon("the old task has gone", () -> assertThat(Tasks.alive(CLUSTER, "web")).hasSize(4));
      load.awaitMore(100, SOON);
      assertThat(load.failures()).isEmpty();
    }
    assertThat(Tasks.awaitRunning(m1, "web", 4)).anyMatch(task -> task.node().equals(w2));
    assertThat(cli.ok("swarm", "rebalance")).contains("nothing to move");
  }

  @Test
  @Order(7)
  @ReleaseOnly(cheaper = {"UsageConsolidationTest", "NodeEvacuationTest", "SimulatedClusterTest"})
  void consolidationShowsWhichNodesCouldBeEmptiedAndEmptiesThem() throws Exception {
    assertThat(cli.ok("swarm", "consolidate", "--dry-run"))
        .contains("stays: ", "reserves neither CPU nor memory");
    assertThat(cli.fails("swarm", "rebalance", "--stop")).contains("nothing to stop");

    cli.ok("service", "update", "--update-parallelism", "0", "--reserve-memory", "16m", "web");
    // First the update is watched for its monitor time.
    Await.soon(
        "a node could be emptied",
        () ->
            assertThat(cli.ok("swarm", "consolidate", "--dry-run")).containsOnlyOnce("emptied: "));
    var shown = cli.ok("swarm", "consolidate", "--dry-run");
    var emptied = shown.substring(shown.indexOf("emptied: ") + 9).lines().findFirst().orElseThrow();
    assertThat(tasksOn(emptied)).as("nothing was moved yet").isPositive();

    try (var load = HttpLoad.keeping(2, CLUSTER.nodes(), WEB)) {
      load.awaitMore(100, SOON);
      assertThat(cli.ok("swarm", "consolidate", "--apply")).contains("replicas moved");
      Tasks.awaitRunning(m1, "web", 4);
      Await.soon(
          "the old tasks have gone", () -> assertThat(Tasks.alive(CLUSTER, "web")).hasSize(4));
      assertThat(load.failures()).isEmpty();
    }
    assertThat(tasksOn(emptied)).isZero();
    var paused = "name=" + emptied;
    assertThat(cli.ok("node", "ls", "--filter", paused, "--format", "{{.Availability}}"))
        .isEqualTo("Pause");
    cli.ok("node", "update", "--availability", "active", emptied);
  }

  private long tasksOn(String hostname) throws IOException {
    var id = CLUSTER.node(hostname).id();
    return Tasks.running(m1, "web").stream().filter(task -> task.node().equals(id)).count();
  }

  @Test
  @Order(8)
  @ReleaseOnly(cheaper = {"RebalancePlanTest", "RearrangePlannerTest", "SimulatedClusterTest"})
  void aServiceSpreadsByItselfOntoNodesThatReturnOrJoin() throws Exception {
    // The consolidation may have moved a replica to w2. If that task died with its node, the move
    // would count as failed, and the automatic rebalance would avoid w2.
    cli.ok("service", "update", "--force", "web");
    Await.soon("the old tasks have gone", () -> assertThat(Tasks.alive(CLUSTER, "web")).hasSize(4));
    cli.ok("swarm", "update", "--auto-rebalance");
    var returning = CLUSTER.node("w2");
    var id = returning.id();
    returning.killAll();
    Await.soon(
        "it is down",
        () ->
            assertThat(cli.ok("node", "ls", "--filter", "name=w2", "--format", "{{.Status}}"))
                .isEqualTo("Down"));
    Await.soon(
        "all replicas run elsewhere",
        () ->
            assertThat(Tasks.awaitRunning(m1, "web", 4)).noneMatch(task -> task.node().equals(id)));

    try (var load = HttpLoad.start(1, List.of(m1, CLUSTER.node("w1")), WEB)) {
      returning.start();
      var joining = CLUSTER.addStranger("w3");
      joining.start();
      var token = cli.ok("swarm", "join-token", "-q", "worker");
      CLUSTER.joinWith(joining, m1, token, "--ephemeral", "--ephemeral-after", "2s").ok();
      Await.soon(
          "each node has a replica",
          () ->
              assertThat(Tasks.running(m1, "web"))
                  .extracting(Tasks::node)
                  .hasSize(4)
                  .doesNotHaveDuplicates());
      assertThat(load.failures()).isEmpty();
    }
  }

  @Test
  @Order(9)
  @ReleaseOnly(cheaper = {"RearrangePlannerTest", "SimulatedClusterTest"})
  void ephemeralWorkersAreForgottenOnceTheyAreGone() throws Exception {
    // The other worker was made ephemeral when it joined.
    cli.ok("node", "update", "--ephemeral", "--ephemeral-after", "2s", "w2");
    CLUSTER.node("w2").killAll();
    CLUSTER.node("w3").killAll();
    Await.soon(
        "they are not listed any more",
        () ->
            assertThat(cli.ok("node", "ls", "--format", "{{.Hostname}}").lines())
                .containsExactlyInAnyOrder("m1", "w1"));
    Tasks.awaitRunning(m1, "web", 4);
  }
}
