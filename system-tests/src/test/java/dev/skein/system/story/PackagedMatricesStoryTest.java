package dev.skein.system.story;

import dev.skein.host.net.Namespace;
import dev.skein.overlay.wiring.Underlay;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.sandbox.Sandbox;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.TestClassOrder;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/// The matrices and the capture on machines with the Debian package. `dist/matrix-test` sets them
/// up with the README's commands, and runs this test.
@NeedsRoot
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
@EnabledIfEnvironmentVariable(
    named = "SKEIN_MATRIX_MACHINES",
    matches = ".+",
    disabledReason = "runs in dist/matrix-test")
@ReleaseOnly(cheaper = {"NetworkMatrixStory", "AccessMatrixStory"})
final class PackagedMatricesStoryTest {
  /// Has the network namespace `lan`, and for each machine a link to its root directory.
  private static final Path WORK = Path.of(System.getenv("SKEIN_MATRIX_MACHINES"));

  private static final List<String> NAMES = List.of("m1", "w1");

  private record Machines(Sandbox sandbox) implements StoryCluster {
    @Override
    public Namespace outside() {
      return new Namespace(WORK.resolve("lan"));
    }

    @Override
    public Node node(String name) throws IOException {
      var number = NAMES.indexOf(name) + 1;
      var root = WORK.resolve(name);
      try (var daemons = Files.list(Path.of(root + Underlay.NODES.toString()))) {
        return new Node(
            "n" + number,
            "10.213.0." + number,
            root.resolve("run/skein/skein.sock"),
            new Namespace(Path.of("/run/netns/n" + number)),
            daemons.filter(Files::isDirectory).findFirst().orElseThrow(),
            root,
            Path.of("/srv"));
      }
    }
  }

  @BeforeAll
  static void start() throws IOException {
    var machines = new Machines(Sandbox.create(WORK.resolve("sandbox")));
    for (var name : NAMES) {
      var inside = List.of("nsenter", "--net=" + machines.node(name).network().file());
      machines.sandbox().serveRegistry(name, inside);
    }
    TwoNodeStory.use(machines, () -> {});
  }

  @AfterAll
  static void stop() throws IOException {
    Sandbox.remove(WORK.resolve("sandbox"));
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
