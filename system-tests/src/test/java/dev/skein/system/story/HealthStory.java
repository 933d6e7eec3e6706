package dev.skein.system.story;

import static dev.skein.system.story.SharedClusterStoryTest.CLUSTER;
import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.system.client.Http;
import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.TestNode;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.util.List;
import java.util.TreeSet;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/// Health checks as users see them. The tests are consecutive steps on one cluster.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class HealthStory {

  private static final int WEB = 8080;

  private final TestNode m1 = CLUSTER.node("m1");
  private final Cli cli = m1.cli();

  @Test
  @Order(1)
  void noRequestReachesATaskBeforeItIsHealthy() throws Exception {
    cli.ok(
        words(
            """
            service create --detach --name web --process --replicas 2 --publish ?
              --env WHERE={{.Node.Hostname}}/{{.Task.Slot}} --health-http 80/health
              --health-interval 300ms --health-retries 2 --health-start-period 60s
              --health-start-interval 200ms --restart-delay 0s -- skein whoami
              --unhealthy-for 15s
            """,
            WEB + ":80"));
    Await.soon(
        "the explanation says what the probes hear",
        () ->
            assertThat(cli.ok("service", "explain", "web"))
                .contains("is not as desired: 0 of 2", "is not healthy yet", "status 503"));
    var slots = new TreeSet<String>();
    Await.soon(
        "both replicas answer",
        () -> {
          slots.add(slotOfAHealthyAnswer());
          assertThat(slots).containsExactly("1", "2");
        });
    Tasks.awaitRunning(m1, "web", 2);
    assertThat(cli.ok("service", "explain", "web"))
        .contains("Service web is as desired: 2 of 2 tasks are running.");
    assertThat(cli.ok("service", "explain", "web", "--format", "{{.AsDesired}}")).isEqualTo("true");
  }

  /// A refused connection is no answer yet; an answer from an unhealthy task is an error.
  private String slotOfAHealthyAnswer() {
    try {
      var answer = Http.whoami(CLUSTER.node("w1").address(), WEB);
      if (!"true".equals(answer.get("Healthy"))) {
        throw new IllegalStateException("a task that is not healthy was asked: " + answer);
      }
      return answer.getOrDefault("Slot", "");
    } catch (IOException e) {
      throw new AssertionError("nobody answers: " + e, e);
    }
  }

  @Test
  @Order(2)
  void aTaskWhoseHealthFailsIsReplacedAndItsStatusSaysWhy() throws Exception {
    makeOneSickAndAwaitItsReplacement();
  }

  private void makeOneSickAndAwaitItsReplacement() throws Exception {
    var before = Tasks.ids(Tasks.awaitRunning(m1, "web", 2));
    Await.soon("the port answers at m1", () -> Http.whoami(m1.address(), WEB));
    Http.get(m1.address(), WEB, "/sick");
    Await.soon(
        "one of them has failed for its health",
        () ->
            assertThat(Tasks.of(m1, "web"))
                .filteredOn(task -> before.contains(task.id()))
                .anyMatch(task ->
                    task.state().equals("failed")
                        && task.error().contains("unhealthy: the health check failed 2 times")
                        && task.error().contains("status 503: sick")));
    var after = Tasks.ids(Tasks.awaitRunning(m1, "web", 2));
    assertThat(after).isNotEqualTo(before).containsAnyElementsOf(before);
    Await.soon(
        "the sick one's process is gone",
        () -> assertThat(new TreeSet<>(Tasks.alive(CLUSTER, "web"))).isEqualTo(after));
  }

  @Test
  @Order(3)
  @ReleaseOnly(cheaper = "VolumeStoryTest#theImagesHealthCheckCountsAlsoAfterTheDaemonWasKilled")
  void probesGoOnAfterTheDaemonsRestarted() throws Exception {
    var before = Tasks.ids(Tasks.awaitRunning(m1, "web", 2));
    for (var node : CLUSTER.nodes()) {
      node.kill();
    }
    for (var node : CLUSTER.nodes()) {
      node.launch();
    }
    for (var node : CLUSTER.nodes()) {
      node.awaitAnswer();
    }
    assertThat(Tasks.ids(Tasks.awaitRunning(m1, "web", 2))).isEqualTo(before);
    Await.soon("the service answers", this::slotOfAHealthyAnswer);
    makeOneSickAndAwaitItsReplacement();
  }

  @Test
  @Order(4)
  void aCommandIsProbedInTheTasksOwnContextAndOneThatHangsFails() throws Exception {
    cli.ok(
        words(
            """
            service create --name colours --process --env COLOUR=green-{{.Task.Slot}}
              --health-cmd ? --health-interval 200ms -- sh -c ?
            """,
            "test \"$COLOUR\" = green-1 && touch probed",
            "while [ ! -e probed ]; do sleep 0.1; done; echo seen; exec sleep 100000"));
    Await.soon(
        "the task sees what the probe did",
        () -> assertThat(cli.ok("service", "logs", "colours")).contains("seen"));
    cli.ok(
        words(
            """
            service create --detach --name hangs --process
              --health-cmd 'echo waiting; sleep 1000' --health-interval 200ms
              --health-timeout 300ms --health-retries 2 --restart-delay 100ms
              --restart-backoff 1h -- sh -c 'exec sleep 100000'
            """));
    Await.soon(
        "it fails again and again, after longer and longer pauses",
        () ->
            assertThat(cli.ok("service", "explain", "hangs"))
                .contains("restarts in a row", "took longer than 300 ms: waiting"));
    cli.ok("service", "rm", "hangs");
    Await.soon(
        "no probe is left", () -> assertThat(Tasks.alive(CLUSTER, "hangs")).isEqualTo(List.of()));
  }
}
