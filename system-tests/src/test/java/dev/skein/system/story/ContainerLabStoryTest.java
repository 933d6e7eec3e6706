package dev.skein.system.story;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import dev.skein.chaos.lab.TestLab;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.TestClassOrder;

/// The stories that share a manager and a worker, each with a containerd and a network of its own.
/// Each story also runs alone.
@NeedsRoot
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
final class ContainerLabStoryTest {
  private static Path namespaces;

  @BeforeAll
  static void start() throws IOException {
    var patient =
        JsonParser.parseString("{Dispatcher: {HeartbeatPeriod: 20000000000}}").getAsJsonObject();
    var plan = TestLab.Plan.of(1, 1).withContainers().withSwarm(patient);
    // The stories' images and volumes add up, and an import must leave 512 MiB free.
    var lab = TestLab.create(Launcher.script(), plan, "8G");
    ContainerLabStory.lab = lab;
    TwoNodeStory.use(new LabCluster(lab), ContainerLabStory::undoTheEarlierStory);
    namespaces = ContainerLabStory.namespacesOf("m1");
  }

  @AfterAll
  static void stop() throws IOException {
    ContainerLabStory.lab.close();
    assertThat(namespaces).doesNotExist();
  }

  @Nested
  @Order(1)
  final class Vm extends VmStory {}

  @Nested
  @Order(1)
  @ReleaseOnly(cheaper = {"QemuSlotsTest", "LanAsRootTest", "VmCheckpointsTest"})
  final class OldServer extends OldServerStory {}

  @Nested
  @Order(1)
  final class SilentGuest extends SilentGuestStory {}

  @Nested
  @Order(1)
  final class SecondDay extends SecondDayStory {}

  @Nested
  @Order(1)
  final class ProjectData extends ProjectDataStory {}

  @Nested
  @Order(1)
  final class Binds extends BindStory {}

  @Nested
  @Order(1)
  final class Pipeline extends PipelineStory {}

  @Nested
  @Order(1)
  final class ComposeSequence extends ComposeSequenceStory {}

  @Nested
  @Order(1)
  final class Lan extends LanStory {}

  @Nested
  @Order(1)
  @ReleaseOnly(cheaper = {"LanNetworkTest", "StackExporterTest"})
  final class LanProject extends LanProjectStory {}

  /// Late, because its worker joins again as a new node.
  @Nested
  @Order(2)
  final class Encryption extends EncryptionStory {}

  @Nested
  @Order(1)
  @ReleaseOnly(cheaper = {"PortableClientTest", "PlainArchiveTest", "ClientSystemTest"})
  final class FromALaptop extends LaptopStory {}

  /// After the story that needs the encryption as `swarm init` has left it.
  @Nested
  @Order(3)
  final class NetworkMatrix extends NetworkMatrixStory {}

  @Nested
  @Order(3)
  final class AccessMatrix extends AccessMatrixStory {}

  /// Last, because it locks the swarm.
  @Nested
  @Order(4)
  final class Overlay extends OverlayStory {}
}
