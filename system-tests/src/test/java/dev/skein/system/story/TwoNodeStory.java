package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.skein.host.net.Namespace;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import java.io.IOException;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;

/// A story on a [StoryCluster]. The tests are consecutive steps.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class TwoNodeStory {
  static StoryCluster cluster;
  static Cli manager;
  private static Await.Step beforeEachStory;
  private static boolean failed;

  @RegisterExtension
  static final TestExecutionExceptionHandler NOTE_FAILURE =
      (_, failure) -> {
        failed = true;
        throw failure;
      };

  /// Sets the cluster of the stories that follow.
  static void use(StoryCluster nodes, Await.Step beforeEach) throws IOException {
    cluster = nodes;
    manager = new Cli(nodes.node("m1").host());
    beforeEachStory = beforeEach;
  }

  @BeforeAll
  static void beginTheStory() throws Exception {
    failed = false;
    beforeEachStory.check();
  }

  @BeforeEach
  void skipAfterAFailure() {
    assumeFalse(failed, "an earlier step failed");
  }

  /// The output of a command that must succeed. Each word `?` takes the next value.
  static String skein(String line, String... values) {
    return manager.ok(words(line, values));
  }

  /// Waits until the only task of a service runs, and returns its network namespace.
  static Namespace awaitTask(String service, String node) throws Exception {
    var list = "service ps --no-trunc -f desired-state=running " + service;
    Await.soon(
        service + " runs",
        () -> assertThat(skein(list + " --format {{.CurrentState}}")).startsWith("Running"));
    return cluster.node(node).task(skein(list + " -q"));
  }
}
