package dev.skein.system.story;

import com.google.gson.JsonParser;
import dev.skein.chaos.lab.TestLab;
import dev.skein.chaos.story.DeadmanStory;
import dev.skein.chaos.story.FaultStory;
import dev.skein.chaos.story.LabStory;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testing.ReleaseOnly;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.TestClassOrder;
import org.junit.jupiter.api.io.TempDir;

/// The stories that share a lab of three managers and a worker. Each story also runs alone.
@NeedsRoot
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
@ReleaseOnly(
    cheaper = {
      "StorageTest",
      "ChecksTest",
      "RedactionTest",
      "OverlayStory#theDoctorTestsEveryNodeAndLeavesNothing"
    },
    gateRows = "the leader can't fsync")
final class SharedLabStoryTest {

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    var swarm =
        JsonParser.parseString(
            """
            {"Raft": {"SnapshotInterval": %d}, "Dispatcher": {"HeartbeatPeriod": 3000000000}}
            """
                .formatted(LabStory.SNAPSHOT_INTERVAL));
    LabStory.directory = directory;
    LabStory.lab =
        TestLab.create(
            Launcher.script(),
            TestLab.Plan.of(3, 1).withClocks().withSwarm(swarm.getAsJsonObject()));
  }

  @AfterAll
  static void stop() throws Exception {
    LabStory.lab.close();
  }

  @Nested
  @Order(1)
  final class Fault extends FaultStory {}

  @Nested
  @Order(2)
  @ReleaseOnly(cheaper = "DeadMansSwitchTest")
  final class Deadman extends DeadmanStory {}

  @Nested
  @Order(3)
  @ReleaseOnly(cheaper = "AddressCheckTest")
  final class Address extends AddressStory {}

  @Nested
  @Order(3)
  @ReleaseOnly(cheaper = {"FloatingAddressTest", "FloatingAsRootTest"})
  final class Floating extends FloatingStory {}

  /// Last, because it ends without a quorum.
  @Nested
  @Order(4)
  final class Doctor extends DoctorStory {}
}
