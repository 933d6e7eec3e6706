package dev.skein.chaos.story;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.fault.ActiveFault;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.LabNode;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Launcher;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/// Faults whose injecting process is killed, or that undo themselves, leave the cluster as it was
/// before. `DeadMansSwitchTest` tests the dead-man process alone.
public abstract class DeadmanStory extends LabStory {

  /// Only daemons of the other build have this in their environment.
  private static final String OTHER_BUILD = "SKEIN_TEST_BUILD=other";

  /// The delay line ends with its process; the dead-man process puts the link back.
  @Test
  void aFarNodeIsNearAgainWhenWhoeverMadeItSoIsKilled() throws Exception {
    var node = lab.followers(SOON).getFirst();
    killWhile(
        "delay", node, "ms: 100", () -> assertThat(connecting(node)).isGreaterThanOrEqualTo(FAR));
    awaitNear(node);
  }

  @Test
  @ReleaseOnly(cheaper = "DeadMansSwitchTest")
  void aDamagedSnapshotIsWholeAgainWhenWhoeverDamagedItIsKilled() throws Exception {
    makeEntries(2 * SNAPSHOT_INTERVAL);
    var node = lab.followers(SOON).getFirst();
    var daemon = node.beside("daemon.pid");
    var before = Files.readString(daemon);
    // The worst moment: the next daemon runs, but has not read the damaged snapshot yet.
    killWhile(
        "snapshot.flip",
        node,
        "",
        () -> {
          assertThat(node.beside("kept")).exists();
          assertThat(Files.readString(daemon)).isNotEqualTo(before);
        });
    assertThat(node.isRunning()).isTrue();
    assertThat(node.beside("kept")).doesNotExist();
  }

  @Test
  void theStartCommandWaitsForADaemonThatIsStillStarting() throws Exception {
    var node = lab.followers(SOON).getFirst();
    node.kill();
    node.launch();
    var start = new ProcessBuilder(node.startCommand()).redirectErrorStream(true);
    start.environment().put("SKEIN_NO_BUILD", "1");
    var process = start.start();
    var said = process.inputReader().readAllAsString();
    assertThat(process.waitFor()).as(said).isZero();
    assertThat(node.answers()).isTrue();
    lab.await(ClusterCondition.ready(), SOON);
  }

  @Test
  @ReleaseOnly(cheaper = {"DeadMansSwitchTest", "ReleasedDataStoryTest"})
  void anotherBuildTakesOverAManagersStateAndGivesItBack() throws Exception {
    var manager = lab.followers(SOON).getFirst();
    create("taken-over", 4, "sleep 1000", "{}");
    var upgrade = inject("upgrade", manager, Map.of("to", otherBuild()));
    try {
      assertThat(isOther(manager)).isTrue();
      awaitSameState(manager);
      remove("taken-over");
      create("given-back", 4, "sleep 1000", "{}");
    } finally {
      upgrade.end();
    }
    assertThat(isOther(manager)).isFalse();
    lab.await(ClusterCondition.ready(), SOON);
    lab.await(ClusterCondition.converged("given-back"), SOON);
    awaitSameState(manager);

    killWhile(
        "upgrade", manager, "to: " + otherBuild(), () -> assertThat(isOther(manager)).isTrue());
    assertThat(isOther(manager)).isFalse();
    awaitSameState(manager);
    remove("given-back");
  }

  /// The script of a simulated second checkout, whose daemons are marked by a variable.
  private static String otherBuild() throws IOException {
    var other = directory.resolve("other");
    var script = other.resolve("skein");
    if (!Files.exists(script)) {
      Files.createDirectory(other);
      var top = Objects.requireNonNull(Launcher.script().toRealPath().getParent());
      for (var part : List.of("pom.xml", "cli", "chaos-tests")) {
        Files.createSymbolicLink(other.resolve(part), top.resolve(part));
      }
      var text = Files.readString(top.resolve("skein"));
      Files.writeString(
          script, text.replaceFirst("\n", "\nexport SKEIN_NO_BUILD=1 " + OTHER_BUILD + "\n"));
      Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwx------"));
    }
    return script.toString();
  }

  private static boolean isOther(LabNode node) throws IOException {
    var daemon = Files.readString(node.beside("daemon.pid")).split(" ", -1)[0];
    try {
      return Files.readString(Path.of("/proc", daemon, "environ"), StandardCharsets.ISO_8859_1)
          .contains(OTHER_BUILD);
    } catch (FileSystemException e) {
      // The daemon was killed, and the next one has not started yet.
      return false;
    }
  }

  /// Injects a fault by a separate process, kills that process once a condition holds, and waits
  /// until the fault is undone anyway.
  private static void killWhile(String fault, LabNode node, String options, Await.Step holds)
      throws Exception {
    var file =
        Files.writeString(
            directory.resolve(fault + ".yaml"),
            """
            apiVersion: chaos/v1
            title: Whoever injects it is killed
            method:
              - {at: 0s, fault: %s, target: %s, for: 60s, options: {%s}}
            """
                .formatted(fault, node.name(), options));
    var run =
        new ProcessBuilder(Launcher.script().toString(), "chaos", "run", file.toString())
            .redirectOutput(directory.resolve(fault + ".log").toFile())
            .redirectErrorStream(true);
    run.environment().put("SKEIN_DEV_ROOT", lab.root().toString());
    run.environment().put("SKEIN_NO_BUILD", "1");
    var process = run.start();
    try {
      Await.soon(fault + " is in force", holds);
    } finally {
      process.destroyForcibly().waitFor();
    }
    lab.await(new ClusterCondition("nothing is in force", DeadmanStory::inForce), SOON);
    lab.await(ClusterCondition.ready(), SOON);
  }

  private static Optional<String> inForce(ChaosCluster cluster) throws IOException {
    return ActiveFault.all(cluster).stream().findFirst().map(found -> found.what().toString());
  }
}
