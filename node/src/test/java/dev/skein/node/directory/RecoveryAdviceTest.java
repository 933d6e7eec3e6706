package dev.skein.node.directory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.host.file.FileTree;
import dev.skein.node.Daemon;
import dev.skein.node.process.DaemonOptions;
import dev.skein.proto.v1.FirewallBypass;
import dev.skein.proto.v1.InitRequest;
import dev.skein.proto.v1.LocalNodeState;
import dev.skein.state.ratis.storage.OfflineRaftState;
import dev.skein.worker.runtime.DockerSocket;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// A lone manager whose files were damaged: it names the file and the ways out, or has everything.
final class RecoveryAdviceTest {
  private static final String ADDRESS = "127.0.43.1:7377";

  private enum Damage {
    MISSING,
    EMPTY,
    CUT_OFF,
    GARBAGE
  }

  @TempDir Path root;

  @Test
  void aFullDiskIsNoReasonToDeleteTheState() {
    var full = new IOException("No space left on device");
    assertThat(RecoveryAdvice.explained(full, new DaemonFiles(root), null))
        .hasMessageContaining("take writes again")
        .hasMessageNotContaining("rm -r");
  }

  @Test
  @Tag("slow")
  void eachDamagedFileIsNamedWithWhatToDo() throws Exception {
    var data = root.resolve("data");
    found(data);
    var intact = root.resolve("intact");
    copy(data, intact);
    var started = new TreeSet<String>();
    for (var name :
        List.of(
            "node.txt",
            "identity.pem",
            "wrapping.key",
            "data-keys",
            "identity",
            "raft-meta",
            "raft-meta.conf",
            "log_inprogress")) {
      for (var damage : Damage.values()) {
        FileTree.delete(data);
        copy(intact, data);
        damage(find(data, name), damage);
        try (var _ = start(data)) {
          started.add(name + " " + damage);
        } catch (IOException e) {
          assertThat(e)
              .as("%s %s", name, damage)
              .hasMessageContaining(name.replace("_inprogress", ""))
              .hasMessageContaining("restore " + data + " from a backup");
          assertThat(data.resolve("raft.mark")).as("nothing is removed").exists();
        }
      }
    }
    // The log tells who the managers are as well.
    assertThat(started).containsExactly("raft-meta.conf MISSING");
  }

  @Test
  void aManagerWhoseRecordLacksItsRaftIdKeepsItsState() throws Exception {
    var data = root.resolve("data");
    found(data);
    var files = new DaemonFiles(data);
    files.writeRecord(files.readRecord().orElseThrow().toBuilder().clearRaftId().build());

    assertThatThrownBy(() -> start(data).close())
        .isInstanceOf(IOException.class)
        .hasMessageContaining("raft_id is missing");

    assertThat(OfflineRaftState.hasState(files.raft())).isTrue();
  }

  @Test
  void aLeaveThatWasCutOffIsFinishedByTheNextDaemon() throws Exception {
    var data = root.resolve("data");
    found(data);
    var files = new DaemonFiles(data);
    files.writeRecord(files.readRecord().orElseThrow().toBuilder().setIncomplete(true).build());
    try (var daemon = start(data)) {
      assertThat(daemon.node().info().getLocalNodeState())
          .isEqualTo(LocalNodeState.LOCAL_NODE_STATE_INACTIVE);
    }
    try (var left = Files.list(data)) {
      assertThat(left).containsExactlyInAnyOrder(files.lock(), data.resolve("volumes"));
    }
  }

  private Daemon start(Path data) throws IOException {
    return new Daemon(
        new DaemonOptions(
            root.resolve("s.sock"),
            null,
            null,
            null,
            data,
            "n1",
            Map.of(),
            List.of(),
            List.of(),
            DockerSocket.Mode.NEVER,
            false,
            false,
            FirewallBypass.FIREWALL_BYPASS_BY_EXCEPTION,
            0,
            0,
            false,
            false,
            List.of()),
        "test",
        (_, _, _) -> {
          throw new AssertionError("nobody pastes a file");
        },
        () -> {
          throw new AssertionError("the daemon failed");
        });
  }

  private void found(Path data) throws Exception {
    var request = InitRequest.newBuilder().setListenAddr(ADDRESS).setAdvertiseAddr(ADDRESS).build();
    try (var daemon = start(data)) {
      daemon.node().init(request);
    }
  }

  private static void damage(Path file, Damage damage) throws IOException {
    switch (damage) {
      case MISSING -> Files.delete(file);
      case EMPTY -> Files.write(file, new byte[0]);
      case CUT_OFF -> {
        var bytes = Files.readAllBytes(file);
        var end = bytes.length;
        while (bytes[end - 1] == 0) {
          end--;
        }
        Files.write(file, Arrays.copyOf(bytes, end / 2));
      }
      case GARBAGE ->
          Files.write(file, "\u00ff\u00fe?garbage".getBytes(StandardCharsets.ISO_8859_1));
    }
  }

  private static Path find(Path directory, String name) throws IOException {
    try (Stream<Path> all = Files.walk(directory)) {
      return all.filter(file -> file.getFileName().toString().startsWith(name))
          .min(Comparator.comparingInt((Path file) -> file.getFileName().toString().length()))
          .orElseThrow();
    }
  }

  private static void copy(Path from, Path to) throws IOException {
    try (Stream<Path> all = Files.walk(from)) {
      for (var each : all.toList()) {
        Files.copy(each, to.resolve(from.relativize(each).toString()));
      }
    }
  }
}
