package dev.skein.node.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.backup.RepositoryWriter.Kind;
import dev.skein.proto.v1.Image;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.SavedImage;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.Seal;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.State;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class BackupRetentionTest {
  private static final Seal SEALED = new Seal("s", false, false);

  static State state(String id, String swarm, Kind kind, String... images) {
    return new State(
        id, swarm, "nas", BackupRetention.word(kind), Instant.EPOCH, List.of(images), SEALED);
  }

  private static List<SavedImage> images(String... keys) {
    return Stream.of(keys)
        .map(key -> new SavedImage(key, key, Image.getDefaultInstance()))
        .toList();
  }

  @Test
  void anImageStaysAsLongAsAKeptStateNamesIt() {
    var states =
        List.of(
            state("3", "c", Kind.SCHEDULED, "web3"),
            state("2", "c", Kind.SCHEDULED, "web2", "db"),
            state("1", "c", Kind.SCHEDULED, "web1", "db"));

    assertThat(BackupRetention.expired(states.getFirst(), states, images("web1", "web2", "db"), 2))
        .containsExactly("1", "web1");
  }

  @Test
  void backupsFromBeforeSealingStayWithTheirImagesAndDoNotCount() {
    var states =
        List.of(
            state("5", "c", Kind.SCHEDULED),
            state("4", "c", Kind.CHANGE, "web").with(Seal.NONE),
            state("3", "c", Kind.SCHEDULED).with(new Seal("s", false, true)),
            state("2", "c", Kind.SCHEDULED),
            state("1", "c", Kind.SCHEDULED));

    assertThat(BackupRetention.expired(states.getFirst(), states, images("web"), 2))
        .containsExactly("1");
  }

  @Test
  void backupsThatAnExposedPasswordOpensStay() {
    var exposed = new Seal("s", true, false);
    var states =
        List.of(
            state("3", "c", Kind.SCHEDULED).with(exposed),
            state("2", "c", Kind.CHANGE).with(exposed),
            state("1", "c", Kind.SCHEDULED, "web").with(exposed));

    assertThat(BackupRetention.expired(states.getFirst(), states, images("web"), 1)).isEmpty();
  }

  @Test
  void aBackupAndItsResealedCopyCountOnce() {
    var previous = new Seal("previous", false, false);
    var states =
        List.of(
            state("after the change", "c", Kind.CHANGE),
            state("copy of 2", "c", Kind.SCHEDULED),
            state("2", "c", Kind.SCHEDULED).with(previous),
            state("1", "c", Kind.SCHEDULED, "web").with(previous));

    assertThat(BackupRetention.expired(states.getFirst(), states, images("web"), 2)).isEmpty();
  }

  @Test
  void retentionContinuesUntilTheClusterSeals() {
    var states =
        List.of(
            state("2", "c", Kind.SCHEDULED).with(Seal.NONE),
            state("1", "c", Kind.SCHEDULED).with(Seal.NONE));

    assertThat(BackupRetention.expired(states.getFirst(), states, images(), 1))
        .containsExactly("1");
  }

  @Test
  void backupsAfterChangesDisplaceOnlyEachOther() {
    var states =
        List.of(
            state("3", "c", Kind.CHANGE),
            state("2", "c", Kind.CHANGE),
            state("1", "c", Kind.SCHEDULED));

    assertThat(BackupRetention.expired(states.getFirst(), states, images(), 1))
        .containsExactly("2");
  }

  @Test
  void anIncompleteBackupDisplacesNoCompleteOne() {
    var states =
        List.of(
            state("4", "c", Kind.INCOMPLETE),
            state("3", "c", Kind.INCOMPLETE),
            state("2", "c", Kind.CHANGE, "web"),
            state("1", "c", Kind.SCHEDULED));

    assertThat(BackupRetention.expired(states.getFirst(), states, images("web"), 1))
        .containsExactly("3");
  }

  @Test
  void otherSwarmsAndBackupsByHandAndTheLatestOfAWrongClockStay() {
    var latest = state("latest", "c-r9", Kind.SCHEDULED);
    var states =
        List.of(
            state("future", "c-r9", Kind.SCHEDULED),
            latest,
            state("by hand", "c-r9", Kind.MANUAL),
            state("original", "c", Kind.SCHEDULED),
            state("stranger", "d", Kind.CHANGE));

    assertThat(BackupRetention.expired(latest, states, images(), 1)).containsExactly("future");
  }
}
