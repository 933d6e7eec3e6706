package dev.skein.system.story;

import static dev.skein.system.story.SharedClusterStoryTest.CLUSTER;
import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.TestNode;
import dev.skein.testing.ReleaseOnly;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/// Tasks go on while their daemon is away (docs/reference/nodes.md). The tests are consecutive
/// steps.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class RestartStory {
  /// Longer than the five heartbeats that a daemon gets without an announcement.
  private static final Duration AWAY = Duration.ofSeconds(16);

  private static Cli cli() throws Exception {
    return CLUSTER.node("m1").cli();
  }

  private static String status(TestNode node, String field) throws Exception {
    return cli().ok("node", "inspect", "--format", "{{.Status." + field + "}}", node.name());
  }

  /// The ids and pids of all tasks, ended ones too.
  private static List<String> tasks() throws Exception {
    var inspect =
        new ArrayList<>(
            List.of(
                "task",
                "inspect",
                "--format",
                "{{.ID}} {{.DesiredState}} {{.Status.State}} {{.Status.ContainerStatus.PID}}"));
    inspect.addAll(cli().run("service", "ps", "-q", "web").ok().lines());
    return cli().run(inspect.toArray(String[]::new)).ok().lines();
  }

  private static void comesBackWith(TestNode node, List<String> tasks) throws Exception {
    node.start();
    CLUSTER.awaitReady(3, 1);
    Await.soon(
        "the same tasks run", () -> assertThat(tasks()).containsExactlyInAnyOrderElementsOf(tasks));
    assertThat(Tasks.alive(CLUSTER, "web")).hasSize(3);
  }

  @Test
  @Order(1)
  void aWorkerThatIsStoppedCleanlyKeepsItsTasks() throws Exception {
    cli()
        .ok(
            words(
                "service create --name web --replicas 3 --update-monitor 500ms --process -- sleep"
                    + " 3600"));
    var worker = CLUSTER.node("w1");
    var before = tasks();
    assertThat(worker.taskProcesses()).isNotEmpty();

    worker.terminate();

    var since = Instant.parse(status(worker, "Since"));
    assertThat(cli().run("node", "ls").ok().toString())
        .contains("w1: the daemon restarts; the node keeps its tasks until 2");
    Await.soon("it was away for long", () -> assertThat(Instant.now()).isAfter(since.plus(AWAY)));
    assertThat(status(worker, "State")).isEqualTo("disconnected");
    assertThat(cli().ok("alert", "ls", "-q")).doesNotContain("node-down", "web");
    comesBackWith(worker, before);
  }

  @Test
  @Order(2)
  @ReleaseOnly(cheaper = "AnnouncedRestartTest")
  void theOnlyManagerRecordsItsOwnRestart() throws Exception {
    var manager = CLUSTER.node("m1");
    var before = tasks();

    manager.terminate();

    assertThat(manager.logTail()).doesNotContain("no leader has confirmed");
    comesBackWith(manager, before);
  }

  @Test
  @Order(3)
  @ReleaseOnly(cheaper = {"LostTaskPlannerTest", "SimulatedClusterTest"})
  void aTaskWithoutAnotherPlaceGoesOnAfterItsNodeWasDown() throws Exception {
    cli().ok(words("service update --replicas-max-per-node 1 web"));
    var worker = CLUSTER.node("w1");
    var before = tasks();

    worker.kill();

    Await.soon(
        "its successor waits",
        () -> assertThat(tasks()).anyMatch(task -> task.contains("pending")));
    assertThat(status(worker, "State")).isEqualTo("down");
    comesBackWith(worker, before);
  }
}
