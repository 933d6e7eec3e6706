package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.system.client.DataFiles;
import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/// A daemon's files reveal nothing to a thief of the disk, and the daemon serves nothing damaged or
/// foreign. The tests are consecutive steps on one cluster.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class StateAtRestStoryTest {

  private static final int SNAPSHOT_ENTRIES = 25;

  @RegisterExtension
  static final TestCluster CLUSTER =
      TestCluster.of(1, 1, "--snapshot-interval", "" + SNAPSHOT_ENTRIES);

  private static final String MARKER = "Plaintext-7f3a91c2e8";

  private final TestNode manager = CLUSTER.node("m1");
  private final TestNode worker = CLUSTER.node("w1");

  @Test
  @Order(1)
  void nothingOfTheClustersStateIsReadableOnAManagersDisk() throws Exception {
    manager
        .cli()
        .ok(
            words(
                """
                service create --name hidden --label ? --env ? --constraint node.hostname==w1
                  --process -- sleep 100000
                """,
                "note=" + MARKER,
                "NOTE=" + MARKER));
    for (var i = 0; i < 2 * SNAPSHOT_ENTRIES; i++) {
      manager.cli().ok("node", "update", "--label-add", "count=" + i, "w1");
    }
    var raft = manager.data().resolve("raft");
    Await.soon("a snapshot is written", () -> assertThat(snapshots()).isNotEmpty());
    assertThat(DataFiles.named(raft, "log_")).isNotEmpty();

    var swarm = manager.get("/swarm").getAsJsonObject("JoinTokens");
    for (var role : List.of("Worker", "Manager")) {
      var token = swarm.get(role).getAsString();
      var secret = token.substring(token.lastIndexOf('-') + 1);
      assertThat(DataFiles.containing(manager.data(), secret)).isEmpty();
    }
    // The manager runs no task of the service, so even its worker part does not have the marker.
    assertThat(DataFiles.containing(manager.data(), MARKER)).isEmpty();
    assertThat(DataFiles.containing(raft, "hidden")).isEmpty();
    // The node's own key is the only one: the authority's key never leaves the sealed state.
    assertThat(DataFiles.containing(manager.data(), "PRIVATE KEY")).containsExactly("identity.pem");
  }

  private List<Path> snapshots() throws IOException {
    return DataFiles.named(manager.data().resolve("raft"), "snapshot").stream()
        .filter(file -> !file.toString().endsWith(".md5"))
        .toList();
  }

  @Test
  @Order(2)
  void whatANodeMustHaveInPlaintextIsForItsOwnerOnly() throws Exception {
    // The worker part keeps the specs of its own tasks, to run them without a manager. The tasks'
    // environment is in the kernel anyway.
    assertThat(DataFiles.containing(worker.data(), MARKER))
        .isNotEmpty()
        .allMatch(file -> file.startsWith("worker/"));
    for (var node : CLUSTER.nodes()) {
      for (var name : List.of("identity.pem", "node.txt")) {
        assertThat(permissions(node.data().resolve(name))).as(name).isEqualTo("rw-------");
      }
      assertThat(permissions(node.data())).isEqualTo("rwx------");
    }
    for (var name : List.of("wrapping.key", "data-keys")) {
      assertThat(permissions(manager.data().resolve(name))).as(name).isEqualTo("rw-------");
      assertThat(worker.data().resolve(name)).doesNotExist();
    }
    for (var file : DataFiles.containing(worker.data(), MARKER)) {
      assertThat(permissions(worker.data().resolve(file))).as(file).isEqualTo("rw-------");
    }
  }

  private static String permissions(Path file) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(file));
  }

  @Test
  @Order(3)
  void aSecondDaemonOnTheSameDirectoryIsRefused() throws Exception {
    var second = CLUSTER.addStranger("second");
    second.useOptions("--data-root", manager.data().toString());
    second.launch();
    assertThat(second.awaitEnd()).isEqualTo(1);
    assertThat(second.logTail()).contains("another daemon uses " + manager.data());
    assertThat(manager.cli().ok("node", "ls", "-q").lines()).hasSize(2);
  }

  @Test
  @Order(4)
  @ReleaseOnly(cheaper = {"RecoveryAdviceTest", "StorageTest"})
  void damagedOrForeignStateIsNeverServed() throws Exception {
    var services = services();
    var foreign = CLUSTER.addStranger("foreign");
    foreign.start();
    CLUSTER.init(foreign);
    foreign.terminate();
    manager.terminate();
    var intact = manager.directory().resolve("intact");
    DataFiles.copy(manager.data(), intact);
    try {
      for (var damage : damages(foreign)) {
        DataFiles.copy(intact, manager.data());
        var file = damage.change().to(manager.data());
        Files.write(manager.log(), new byte[0]);
        manager.launch();
        assertThat(manager.awaitEnd()).as(damage.name()).isEqualTo(1);
        assertThat(manager.logTail())
            .as(damage.name())
            .contains(String.valueOf(file.getFileName()))
            .doesNotContain("\tat ");
      }
    } finally {
      DataFiles.copy(intact, manager.data());
      dev.skein.host.file.FileTree.delete(intact);
    }
    manager.start();
    CLUSTER.awaitReady(2, 1);
    assertThat(services()).isEqualTo(services);
    Tasks.awaitRunning(manager, "hidden", 1);
  }

  private String services() {
    return manager.cli().ok("service", "ls", "--format", "{{.ID}} {{.Name}}");
  }

  /// A kind of damage on disk.
  private record Damage(String name, Change change) {}

  /// Damages files below a daemon's directory.
  private interface Change {
    /// @return the file that the daemon must name
    Path to(Path data) throws IOException;
  }

  private List<Damage> damages(TestNode foreign) {
    return List.of(
        new Damage(
            "a newer format",
            data -> {
              var file = data.resolve("node.txt");
              Files.writeString(file, Files.readString(file).replace("format: 1", "format: 99"));
              return file;
            }),
        new Damage(
            "an identity that is cut off",
            data -> {
              var file = data.resolve("identity.pem");
              DataFiles.truncate(file, Files.size(file) / 2);
              return file;
            }),
        new Damage(
            "the identity of another node of this cluster",
            data -> {
              var file = data.resolve("identity.pem");
              Files.write(file, Files.readAllBytes(worker.data().resolve("identity.pem")));
              return file;
            }),
        new Damage(
            "data keys of another cluster",
            data -> {
              Files.write(
                  data.resolve("data-keys"),
                  Files.readAllBytes(foreign.data().resolve("data-keys")));
              return data.resolve("data-keys");
            }),
        new Damage(
            "the replicated state of another cluster",
            data -> {
              DataFiles.copy(foreign.data().resolve("raft"), data.resolve("raft"));
              return data.resolve("raft");
            }),
        new Damage(
            "the replicated state is gone, as from a disk that was wiped or is not mounted",
            data -> {
              dev.skein.host.file.FileTree.delete(data.resolve("raft"));
              return data.resolve("raft");
            }),
        new Damage(
            "a flipped bit in the log",
            data -> {
              var file = DataFiles.named(data.resolve("raft"), "log_").getLast();
              DataFiles.flip(file, 100);
              return file;
            }),
        new Damage(
            "a flipped bit in the newest snapshot",
            data -> {
              var file = newestSnapshot(data);
              DataFiles.flip(file, Files.size(file) / 2);
              return file;
            }),
        new Damage(
            "a snapshot that is cut off",
            data -> {
              var file = newestSnapshot(data);
              DataFiles.truncate(file, Files.size(file) / 2);
              return file;
            }));
  }

  private static Path newestSnapshot(Path data) throws IOException {
    return DataFiles.named(data.resolve("raft"), "snapshot").stream()
        .filter(file -> !file.toString().endsWith(".md5"))
        .max(
            java.util.Comparator.comparingLong(file -> {
              var name = file.getFileName().toString();
              return Long.parseLong(name.substring(name.lastIndexOf('_') + 1));
            }))
        .orElseThrow();
  }
}
