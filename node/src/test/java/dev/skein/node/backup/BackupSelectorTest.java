package dev.skein.node.backup;

import static dev.skein.node.backup.BackupRetentionTest.state;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.skein.manager.backup.RepositoryWriter.Kind;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.RestoreSource;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.Seal;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.State;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class BackupSelectorTest {
  private static final List<State> WITH_DRILL =
      List.of(
          state("d1", "c-r9", Kind.SCHEDULED),
          state("a2", "c", Kind.CHANGE),
          state("a1", "c", Kind.SCHEDULED));

  private static String chosen(List<State> all, String source) throws IOException {
    return BackupSelector.of(all, TextFormat.parse(source, RestoreSource.class), null).id();
  }

  @Test
  void aDrillsNewerBackupIsNotTakenForTheOriginals() throws IOException {
    assertThatThrownBy(() -> chosen(WITH_DRILL, ""))
        .hasMessageContainingAll("--swarm", "d1 of swarm c-r9", "a2 of swarm c ");
    assertThat(chosen(WITH_DRILL, "swarm: 'c'")).isEqualTo("a2");
    assertThat(chosen(WITH_DRILL, "snapshot: 'a1'")).isEqualTo("a1");
    assertThatThrownBy(() -> chosen(WITH_DRILL, "snapshot: 'a'")).hasMessageContaining("several");
    assertThatThrownBy(() -> chosen(WITH_DRILL, "swarm: 'x'"))
        .hasMessageContaining("no backup fits");
    assertThatThrownBy(() -> chosen(List.of(), "")).hasMessageContaining("no backup of a swarm");
  }

  @Test
  void theUserChoosesBetweenAnIncompleteBackupAndAnOlderOne() throws IOException {
    var all = List.of(state("b", "c", Kind.INCOMPLETE), state("a", "c", Kind.SCHEDULED));

    assertThatThrownBy(() -> chosen(all, "")).hasMessageContaining("lacks images");
    assertThat(chosen(all, "snapshot: 'b'")).isEqualTo("b");
    assertThat(chosen(all.subList(0, 1), "")).isEqualTo("b");
  }

  @Test
  void aRepeatedRestoreTakesOnlyTheBackupThatTheSwarmCameFrom() throws IOException {
    var cluster = Cluster.newBuilder().setId("c");
    cluster.getRestorationBuilder().setIndex(9).getBackupCreatedAtBuilder().setSeconds(5);
    var first = ChangeSets.of(Instant.EPOCH, ChangeSets.create(cluster.build()));
    var current = ClusterState.empty().apply(1, List.of(first)).state();
    var origin =
        new State("o", "c", "nas", "change", Instant.ofEpochSecond(5), List.of(), Seal.NONE);
    var any = RestoreSource.getDefaultInstance();

    assertThat(BackupSelector.of(List.of(WITH_DRILL.getFirst(), origin), any, current))
        .isEqualTo(origin);
    assertThatThrownBy(() -> BackupSelector.of(WITH_DRILL, any, current))
        .hasMessageContaining("was not restored from this backup");
  }
}
