package dev.skein.system.released;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.proto.v1.StandbyRound;
import dev.skein.proto.v1.VolumeCheckpoint;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.system.docs.Checkout;
import dev.skein.worker.volume.standby.StandbyCopy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// The promise about data, as far as it can be checked without a daemon.
final class ReleasedDataTest {
  /// The kinds that no `create` command makes.
  private static final Set<Object> IMPLICIT =
      Set.of(
          Kinds.STACK_DEFINITION,
          Kinds.CLUSTER,
          Kinds.NODE,
          Kinds.TASK,
          Kinds.PROBLEM_RECORD,
          Kinds.OWNERSHIP);

  @ParameterizedTest
  @MethodSource("dev.skein.system.released.Release#all")
  void aSnapshotAndTheLogAfterItGiveEveryStoredField(Release release, @TempDir Path node)
      throws Exception {
    release.unpack("m1", node);

    var state = StoredObjects.ofManager(node.resolve("data"));

    requireStored(release, state);
    try (var files = Files.walk(node)) {
      var snapshots =
          files.map(Path::toString).filter(file -> file.matches(".*/snapshot\\.\\d+_\\d+"));
      assertThat(snapshots.map(file -> Long.valueOf(file.substring(file.lastIndexOf('_') + 1))))
          .as("the indices of the snapshots")
          .isNotEmpty()
          .allMatch(index -> index < state.index());
    }
  }

  @ParameterizedTest
  @MethodSource("dev.skein.system.released.Release#withBackup")
  void aBackupGivesEveryStoredField(Release release) throws Exception {
    requireStored(release, StoredObjects.ofBackup(release.backup()));
  }

  @ParameterizedTest
  @MethodSource("dev.skein.system.released.Release#withStandby")
  void aStandbyHasTheStoredRoundWithEveryFile(Release release, @TempDir Path node)
      throws Exception {
    release.unpack("m1", node);
    var job = VolumeStandbys.all(StoredObjects.ofManager(node.resolve("data"))).getFirst();

    var copy = new StandbyCopy(node.resolve("data/volumes/.standby").resolve(job.getId()));

    assertThat(copy.round()).returns(job.getRound().getNumber(), StandbyRound::getNumber);
    RecordedVolume.requireWhole(copy.volumes().resolve("orders"), RecordedVolume.IN_STANDBY);
  }

  @ParameterizedTest
  @MethodSource("dev.skein.system.released.Release#withStandby")
  void aCheckpointHasEveryFileOfItsInstant(Release release, @TempDir Path node) throws Exception {
    release.unpack("w1", node);

    var store = RecordedVolume.checkpoints(node.resolve("data"));

    assertThat(store.list()).extracting(VolumeCheckpoint::getName).containsExactly("recorded");
    try (var open = store.open(store.list().getFirst().getId())) {
      RecordedVolume.requireWhole(open.directory().resolve("orders"), RecordedVolume.IN_CHECKPOINT);
    }
  }

  @Test
  void onlyTheFirstThreeReleasesLackAStandby() throws Exception {
    var withStandby = Release.withStandby();

    assertThat(Release.all())
        .filteredOn(release -> !withStandby.contains(release))
        .map(Release::toString)
        .containsExactlyInAnyOrder("f688669", "c23cf14b", "d2821465");
  }

  private static void requireStored(Release release, ClusterState state) throws Exception {
    StoredObjects.requireKept(release, release.objects("stored.txt"), state);
  }

  @ParameterizedTest
  @MethodSource("dev.skein.system.released.Release#all")
  void anArchiveHasEveryKindOfObjectOfItsRelease(Release release) throws Exception {
    var kinds = release.surface("kinds.txt");
    assertThat(kinds).isNotEmpty();
    assertThat(kindsIn(release, "stored.txt")).containsAll(kinds);
    assertThat(kindsIn(release, "answered.txt"))
        .containsAll(kinds.stream().filter(kind -> !Answers.UNLISTED.contains(kind)).toList());
  }

  private static List<String> kindsIn(Release release, String file) throws Exception {
    return release.objects(file).stream()
        .map(entry -> entry.substring(0, entry.indexOf('/')))
        .distinct()
        .toList();
  }

  @Test
  void theNextReleaseIsRecordedWithEveryKindOfObject() throws Exception {
    var script = Files.readString(Checkout.root().resolve("system-tests/record-release"));
    for (var kind : Kinds.ALL) {
      var own = Checkout.root().resolve("system-tests/kinds/" + kind + ".sh");
      assertThat(
              IMPLICIT.contains(kind)
                  || Files.exists(own)
                  || script.contains("skein " + kind + " create "))
          .withFailMessage("system-tests/record-release creates no %s: write %s", kind, own)
          .isTrue();
    }
  }
}
