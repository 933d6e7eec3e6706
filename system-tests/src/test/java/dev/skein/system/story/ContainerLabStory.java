package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.skein.chaos.lab.TestLab;
import dev.skein.cli.format.Json;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;

/// A story of [ContainerLabStoryTest]. The tests are consecutive steps.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class ContainerLabStory {
  static TestLab lab;
  static Cli manager;
  private static boolean failed;

  @RegisterExtension
  static final TestExecutionExceptionHandler NOTE_FAILURE =
      (_, failure) -> {
        failed = true;
        throw failure;
      };

  @BeforeAll
  static void undoTheEarlierStory() throws Exception {
    failed = false;
    for (var service : lab.list("/services")) {
      lab.remove(Json.text(service, "ID"));
    }
    for (var node : lab.nodes()) {
      node.start();
      skein("node update --availability active ?", node.name());
      Await.soon(node + " has no task", () -> assertThat(node.taskProcesses()).isEmpty());
    }
  }

  @BeforeEach
  void skipAfterAFailure() {
    assumeFalse(failed, "an earlier step failed");
  }

  /// The output of a command that must succeed. Each word `?` takes the next value.
  static String skein(String line, String... values) {
    return manager.ok(words(line, values));
  }

  static Path namespacesOf(String node) throws IOException {
    return lab.node(node).namespaces().orElseThrow();
  }
}
