package dev.skein.system.story;

import static dev.skein.system.story.TwoNodeStory.skein;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.TestLab;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.TestClassOrder;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/// The matrices and the capture on a cluster that 0.9.0 founded without options. Its services keep
/// working through the upgrade, and stay beside those of the matrices. `system-tests/upgrade`
/// builds that release and runs this test.
@NeedsRoot
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
@EnabledIfEnvironmentVariable(
    named = "SKEIN_EARLIER",
    matches = ".+",
    disabledReason = "runs in system-tests/upgrade")
@ReleaseOnly(cheaper = {"NetworkMatrixStory", "AccessMatrixStory", "ReleasedDataStoryTest"})
final class UpgradedMatricesStoryTest {
  private static TestLab lab;

  @BeforeAll
  static void upgrade() throws Exception {
    var earlier = Path.of(System.getenv("SKEIN_EARLIER"));
    lab = TestLab.create(earlier, TestLab.Plan.of(1, 1).withContainers(), "8G");
    TwoNodeStory.use(new LabCluster(lab), () -> {});
    assertThat(skein("info")).containsPattern("Encryption: +off");
    try (var site = LegacySite.deploy()) {
      site.requireWorksDuring(() -> {
        for (var node : List.of(lab.node("w1"), lab.node("m1"))) {
          node.kill();
          lab.useLauncher(node, Launcher.script());
          node.start();
          lab.await(ClusterCondition.ready(), Await.SOON);
          site.awaitMoreRequests();
        }
        confirmTheExceptions();
        Await.soon(
            "encryption is on without a command",
            () -> assertThat(skein("info")).as(problems()).containsPattern("Encryption: +on"));
        site.awaitMoreRequests();
      });
      site.requireDependsOnItsExceptions();
    }
  }

  private static void confirmTheExceptions() throws Exception {
    Await.soon(
        "the problem is listed", () -> assertThat(problems()).contains("exceptions-unconfirmed"));
    assertThat(skein("swarm exceptions"))
        .containsPattern("shop +host-firewall:8080/tcp +unconfirmed")
        .containsPattern("uploader +metadata +unconfirmed");
    skein("swarm exceptions confirm");
    Await.soon(
        "the problem is gone",
        () -> assertThat(problems()).doesNotContain("exceptions-unconfirmed"));
  }

  private static String problems() {
    return TwoNodeStory.manager.run("alert", "ls").out();
  }

  @AfterAll
  static void stop() throws IOException {
    lab.close();
  }

  @Nested
  @Order(1)
  final class Capture extends CaptureStory {}

  @Nested
  @Order(2)
  final class AccessMatrix extends AccessMatrixStory {}

  /// After the others, because it ends by changing the defaults.
  @Nested
  @Order(3)
  final class NetworkMatrix extends NetworkMatrixStory {}
}
