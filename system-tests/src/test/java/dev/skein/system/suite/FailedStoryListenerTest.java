package dev.skein.system.suite;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import dev.skein.host.file.FileTree;
import dev.skein.testing.DaemonLogs;
import dev.skein.testing.Part;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/// Runs a story in a launcher of its own, which must find the listener by itself.
final class FailedStoryListenerTest {
  private static String failing = "";
  private static Path cluster;

  static final class Example {
    @BeforeAll
    static void start() throws IOException {
      cluster = Part.createTempDirectory("skein-logs");
      Files.writeString(Files.createDirectory(cluster.resolve("m1")).resolve("daemon.log"), "why");
      assertThat(failing).isNotEqualTo("set-up");
    }

    @Test
    void step() {
      assertThat(failing).isNotEqualTo("step");
    }

    @AfterAll
    static void stop() throws IOException {
      DaemonLogs.save();
      FileTree.delete(cluster);
      assertThat(failing).isNotEqualTo("tear-down");
    }
  }

  private static void runFailingIn(String phase) {
    failing = phase;
    var request = LauncherDiscoveryRequestBuilder.request().selectors(selectClass(Example.class));
    LauncherFactory.create().execute(request.build());
    failing = "";
  }

  private static Path kept() {
    return Part.failed().resolve(cluster.getFileName());
  }

  @AfterEach
  void deleteTheLogs() throws IOException {
    FileTree.delete(kept());
  }

  @ParameterizedTest
  @ValueSource(strings = {"set-up", "step", "tear-down"})
  void aFailedStoryKeepsItsLogs(String phase) {
    runFailingIn(phase);

    assertThat(kept().resolve("m1.log")).hasContent("why");
  }

  @Test
  void aStoryThatPassesKeepsNothing() {
    runFailingIn("");

    assertThat(kept()).doesNotExist();
  }
}
