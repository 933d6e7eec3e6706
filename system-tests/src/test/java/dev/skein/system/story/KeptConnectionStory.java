package dev.skein.system.story;

import static dev.skein.system.story.SharedClusterStoryTest.CLUSTER;
import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.system.client.HttpLoad;
import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testing.ReleaseOnly;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/// Clients that keep their connections lose none when replicas are taken away on purpose
/// (docs/guides/graceful-shutdown.md). The tests are consecutive steps on one cluster.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class KeptConnectionStory {

  private static final Duration SOON = Duration.ofMinutes(2);
  private static final int WEB = 8096;
  private static final int OTHER = 8097;
  private static final int REPLICAS = 4;
  private static final int CONNECTIONS = 2;

  private interface Step {
    void run() throws Exception;
  }

  private static Cli cli() throws Exception {
    return CLUSTER.leader().cli();
  }

  private static void create(String name, int port, String... options) throws Exception {
    var words = new ArrayList<>(List.of("service", "create", "--name", name));
    words.addAll(List.of("--replicas", "" + REPLICAS, "--publish", port + ":80"));
    words.addAll(List.of("--update-monitor", "500ms", "--rollback-monitor", "500ms"));
    // Kept connections last until the grace period ends.
    words.addAll(List.of("--stop-grace-period", "5s", "--restart-delay", "0s"));
    words.addAll(List.of(options));
    words.addAll(List.of("--process", "--", "skein", "whoami"));
    cli().ok(words.toArray(String[]::new));
  }

  private static Set<String> running(int count) throws Exception {
    return Tasks.ids(Tasks.awaitRunning(CLUSTER.leader(), "web", count));
  }

  /// Runs a step that ends tasks, under load, and waits until their processes have ended.
  private static void losesNothing(Step step) throws Exception {
    try (var load = HttpLoad.keeping(CONNECTIONS, CLUSTER.nodes(), WEB)) {
      load.awaitMore(1000, SOON);
      var before = Tasks.alive(CLUSTER, "web");
      step.run();
      Await.soon(
          "what ended has ended, and something did",
          () -> {
            var wanted = Tasks.ids(Tasks.running(CLUSTER.leader(), "web"));
            assertThat(wanted).containsAll(Tasks.alive(CLUSTER, "web"));
            assertThat(wanted.containsAll(before)).isFalse();
          });
      load.awaitMore(1000, SOON);
      assertThat(load.failures()).isEmpty();
    }
  }

  @Test
  @Order(1)
  void anUpdateThatStartsFirst() throws Exception {
    create("web", WEB, "--update-order", "start-first");
    losesNothing(() -> cli().ok("service", "update", "--env-add", "COLOUR=green", "web"));
  }

  @Test
  @Order(2)
  @ReleaseOnly(cheaper = "KeptConnectionStory#anUpdateThatStartsFirst")
  void anUpdateThatStopsFirst() throws Exception {
    losesNothing(() ->
        cli()
            .ok(
                words(
                    """
                    service update --update-order stop-first --update-parallelism 2
                      --env-add COLOUR=blue web
                    """)));
  }

  @Test
  @Order(3)
  @ReleaseOnly(cheaper = "KeptConnectionStory#anUpdateThatStartsFirst")
  void aRollback() throws Exception {
    losesNothing(() -> cli().ok("service", "rollback", "web"));
  }

  @Test
  @Order(4)
  @ReleaseOnly(
      cheaper = {
        "KeptConnectionStory#anUpdateThatStartsFirst",
        "ServiceStoryTest#aServiceIsScaledUpAndDown"
      })
  void aScaleDownAndTheRemovalOfAnotherService() throws Exception {
    create("other", OTHER);
    losesNothing(() -> {
      cli().ok("service", "rm", "other");
      cli().ok("service", "scale", "web=2");
      Await.soon(
          "the other service's processes end",
          () -> assertThat(Tasks.alive(CLUSTER, "other")).isEmpty());
    });
  }

  @Test
  @Order(5)
  void aDrainThatGoesOnWhenTheLeaderWasKilled() throws Exception {
    cli().ok("service", "scale", "web=" + REPLICAS);
    running(REPLICAS);
    cli().ok("service", "update", "--constraint-add", "node.role==worker", "web");
    // Clients of the leader's node would lose the node, not their replica.
    var leader = CLUSTER.leader();
    var others = List.of(CLUSTER.node("w1"), CLUSTER.node("w2"));
    try (var load = HttpLoad.keeping(CONNECTIONS, others, WEB)) {
      load.awaitMore(1000, SOON);
      cli().ok("node", "update", "--availability", "drain", "w1");
      leader.kill();
      leader.start();
      Await.soon("w1 is empty", () -> assertThat(CLUSTER.node("w1").taskProcesses()).isEmpty());
      running(REPLICAS);
      load.awaitMore(1000, SOON);
      assertThat(load.failures()).isEmpty();
    }
  }
}
