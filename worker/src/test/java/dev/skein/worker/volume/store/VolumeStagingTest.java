package dev.skein.worker.volume.store;

import static dev.skein.proto.v1.VolumeJobType.VOLUME_JOB_TYPE_MOVE;
import static dev.skein.proto.v1.VolumeJobType.VOLUME_JOB_TYPE_RESTORE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.common.time.Times;
import dev.skein.common.time.Wait;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.FileTree;
import dev.skein.host.file.PathHandle;
import dev.skein.host.process.Programs;
import dev.skein.proto.v1.CopyRequest;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.RetiredVolume;
import dev.skein.proto.v1.Volume;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeOrder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.AnnotatedElementContext;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.io.TempDirFactory;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class VolumeStagingTest {
  private static final InstantSource CLOCK = InstantSource.fixed(Instant.EPOCH);
  private static final Instant TOMORROW = Instant.EPOCH.plus(Duration.ofDays(1));
  private static final List<String> NAMES = List.of("db", "wal");
  private static final VolumeJob MOVE =
      VolumeJob.newBuilder()
          .setId("job1")
          .setType(VOLUME_JOB_TYPE_MOVE)
          .addAllVolumes(NAMES)
          .addClaims(VolumeClaim.newBuilder().setService("pg").setVolume("db").addSlots(1))
          .setSourceNodeId("a")
          .setTargetNodeId("b")
          .setKeepOld(Times.proto(Duration.ofDays(1)))
          .build();
  private static final VolumeJob RESTORE =
      MOVE.toBuilder().setType(VOLUME_JOB_TYPE_RESTORE).build();
  private static final VolumeJob OVERWRITE = RESTORE.toBuilder().setTargetNodeId("a").build();
  private static final VolumeOrder ORDER =
      VolumeOrder.newBuilder().setJob(MOVE).setTargetName("w2").build();

  private final Set<String> running = new HashSet<>();

  @TempDir(factory = InMemory.class)
  Path directory;

  private Path root;
  private VolumeStore store;
  private VolumeStaging staging;

  @BeforeEach
  void start() {
    root = directory.resolve("volumes");
    restart("boot1", new Mortal(-1));
  }

  private void restart(String boot, DurableChanges disk) {
    store = new VolumeStore(root, CLOCK);
    staging = new VolumeStaging(store, running::contains, boot, CLOCK, disk);
  }

  private static CreateVolumeRequest named(String name) {
    return CreateVolumeRequest.newBuilder().setName(name).putLabels("team", "blue").build();
  }

  private void fill(String user) throws IOException {
    for (var name : NAMES) {
      Files.writeString(
          Path.of(store.acquire(named(name), user, "/d").getMountpoint(), "f"), "old");
    }
  }

  private void stage(VolumeJob job) throws IOException {
    staging.reserve(job);
    if (!staging.isComplete(job)) {
      for (var name : NAMES) {
        var data = Files.createDirectory(staging.staging(job).resolve(name).resolve("_data"));
        Files.writeString(data.resolve("f"), "new");
      }
    }
    staging.complete(job);
  }

  private List<RetiredVolume> spares() throws IOException {
    return staging.spares().list(_ -> false);
  }

  /// Some thousand calls of fsync would take long on a busy disk.
  static final class InMemory implements TempDirFactory {
    @Override
    public Path createTempDirectory(AnnotatedElementContext element, ExtensionContext extension)
        throws IOException {
      return Files.createTempDirectory(Path.of("/dev/shm"), "shelf");
    }
  }

  private static final class Crash extends Error {
    private static final long serialVersionUID = 1;
  }

  /// Dies at the nth point before or after a change of the disk.
  private static final class Mortal extends DurableChanges {
    private int left;

    Mortal(int points) {
      left = points;
    }

    private void point() {
      if (left-- == 0) {
        throw new Crash();
      }
    }

    @Override
    void sync(Path directory) {
      point();
    }

    @Override
    void syncTree(Path directory) {
      point();
    }

    @Override
    void write(Path file, byte[] content) throws IOException {
      point();
      super.write(file, content);
      point();
    }

    @Override
    void erase(Path tree) throws IOException {
      point();
      FileTree.delete(tree);
    }
  }

  private interface Work {
    void run() throws IOException;
  }

  /// For each point of the phases: dies there, checks `always`, and goes on with that phase.
  private void crashEverywhere(Work setUp, List<Work> phases, Work always, Work finish)
      throws IOException {
    var crashed = true;
    var points = 0;
    for (; crashed; points++) {
      crashed = false;
      root = directory.resolve("try" + points);
      restart("boot1", new Mortal(points));
      setUp.run();
      for (var phase : phases) {
        try {
          phase.run();
        } catch (Crash e) {
          crashed = true;
          restart("boot1", new Mortal(-1));
          staging.spares().sweep(Instant.EPOCH, _ -> false);
          always.run();
          phase.run();
          // Its report may be lost too.
          phase.run();
        }
      }
      finish.run();
    }
    assertThat(points).isGreaterThan(5);
  }

  /// A container gets data or an error, and never an empty volume.
  private void neverEmpty() {
    for (var name : NAMES) {
      try {
        assertThat(Path.of(store.acquire(named(name), "user", "/d").getMountpoint(), "f")).exists();
      } catch (IOException e) {
        assertThat(e).isInstanceOf(VolumeGuard.Refusal.class);
      }
    }
  }

  private void hasOldCopies() throws IOException {
    assertThat(spares()).extracting(RetiredVolume::getName).isEqualTo(NAMES);
    for (var copy : spares()) {
      assertThat(Path.of(copy.getPath(), "_data", "f")).hasContent("old");
      assertThat(Times.instant(copy.getExpiresAt())).isEqualTo(TOMORROW);
    }
  }

  @Test
  void aSourceRetiresItsVolumesWhereverItDies() throws IOException {
    crashEverywhere(
        () -> fill("user"),
        List.of(() -> staging.seal(MOVE), () -> staging.retire(ORDER)),
        this::neverEmpty,
        () -> {
          assertThat(store.names()).isEmpty();
          hasOldCopies();
        });
  }

  @Test
  void aRestoreReplacesVolumesWhereverItDies() throws IOException {
    crashEverywhere(
        () -> fill("user"),
        List.of(
            () -> stage(OVERWRITE), () -> staging.seal(OVERWRITE), () -> staging.place(OVERWRITE)),
        this::neverEmpty,
        () -> {
          for (var name : NAMES) {
            var volume = store.acquire(named(name), "next", "/d");
            assertThat(Path.of(volume.getMountpoint(), "f")).hasContent("new");
            assertThat(volume.getLabelsMap()).containsEntry("team", "blue");
          }
          hasOldCopies();
        });
  }

  /// Makes the copies of a standby, each with a part that does not belong there.
  private Path standby() throws IOException {
    var copies =
        staging
            .standbys()
            .directory(VolumeJob.newBuilder().setId("f").setStandbyId("standby1").build())
            .resolve("volumes");
    for (var name : NAMES) {
      var data = Files.createDirectories(copies.resolve(name).resolve("_data"));
      Files.writeString(data.resolve("f"), "new");
      Files.createSymbolicLink(data.resolveSibling("seed"), Path.of("/etc/passwd"));
      var description = Volume.newBuilder().putLabels("team", "red").putOptions("device", "/");
      ChecksummedFile.write(
          data.resolveSibling("volume"), description.build().toByteArray(), false);
    }
    return copies;
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aFailoverPlacesItsStandbyWhereverItDiesAndKeepsWhatIsInTheWay(boolean isInTheWay)
      throws IOException {
    var failover = RESTORE.toBuilder().setStandbyId("standby1").build();
    crashEverywhere(
        () -> {
          if (isInTheWay) {
            fill("ended");
          }
          standby();
        },
        List.of(
            () -> staging.reserve(failover),
            () -> {
              var standbys = staging.standbys();
              standbys.stage(failover, standbys.directory(failover).resolve("volumes"));
              staging.place(failover);
            }),
        () -> {
          if (Files.exists(staging.staging(failover).resolve("wal"))) {
            neverEmpty();
          }
        },
        () -> {
          for (var name : NAMES) {
            var volume = store.acquire(named(name), "next", "/d");
            assertThat(Path.of(volume.getMountpoint(), "f")).hasContent("new");
            assertThat(volume.getLabelsMap()).containsEntry("team", "red");
            assertThat(volume.getOptionsMap()).isEmpty();
            assertThat(VolumeStore.entries(root.resolve(name))).doesNotContain("seed");
          }
          assertThat(spares()).hasSize(isInTheWay ? 2 : 0).noneMatch(RetiredVolume::hasExpiresAt);
          for (var copy : spares()) {
            assertThat(Path.of(copy.getPath(), "_data", "f")).hasContent("old");
          }
        });
  }

  @Test
  void aStandbyDisplacesNoVolumeThatIsInUse() throws IOException {
    var failover = RESTORE.toBuilder().setStandbyId("standby1").build();
    fill("user");
    staging.reserve(failover);
    running.add("user");
    assertThatThrownBy(() -> staging.reserve(failover)).hasMessageContaining("stop it first");
    staging.standbys().stage(failover, standby());
    assertThatThrownBy(() -> staging.place(failover)).hasMessageContaining("stop it first");
    assertThat(root.resolve("db/_data/f")).hasContent("old");
  }

  @Test
  void aCopyIntoAVolumeChangesItsMarkAlsoWhileItLasts() throws IOException {
    fill("user");
    var guard = store.guard();
    var before = guard.copyMark("db");
    var copy = CopyRequest.newBuilder().setVolume("db");
    new VolumeFileAccess(store).run(copy.build(), _ -> {});
    assertThat(guard.copyMark("db")).isEqualTo(before);
    new VolumeFileAccess(store)
        .run(
            copy.setInward(true).build(),
            _ -> assertThat(guard.copyMark("db")).isNotEqualTo(guard.copyMark("db")));
    assertThat(guard.copyMark("db")).isEqualTo(guard.copyMark("db")).isNotEqualTo(before);
  }

  @Test
  void twoJobsFreezeTheTasksOfAVolumeInTurn() throws Exception {
    var guard = store.guard();
    guard.beginFreeze(NAMES);
    guard.beginFreeze(List.of("other"));
    var second =
        new FutureTask<>(() -> {
          guard.beginFreeze(List.of("wal"));
          return true;
        });
    var thread = Thread.ofPlatform().start(second);
    Wait.upTo(Duration.ofSeconds(30)).until(() -> thread.getState() == Thread.State.WAITING);
    assertThat(second).isNotDone();
    guard.endFreeze(NAMES);
    assertThat(second.get(30, TimeUnit.SECONDS)).isTrue();
  }

  @Test
  void aFailedJobIsUndoneWhereverTheNodeDies() throws IOException {
    crashEverywhere(
        () -> fill("user"),
        List.of(
            () -> stage(OVERWRITE),
            () -> staging.seal(OVERWRITE),
            () -> staging.unseal(OVERWRITE),
            () -> staging.discard(OVERWRITE)),
        this::neverEmpty,
        () -> {
          var volume = store.acquire(named("db"), "next", "/d");
          assertThat(Path.of(volume.getMountpoint(), "f")).hasContent("old");
          assertThat(VolumeStore.entries(root)).containsExactly(".staging", "db", "wal");
          assertThat(root.resolve(".staging")).isEmptyDirectory();
        });
  }

  @Test
  void aSealKeepsEverybodyOutUntilItsOwnJobLiftsIt() throws IOException {
    fill("prepared");
    staging.seal(MOVE);
    staging.unseal(MOVE.toBuilder().setId("other").build());
    restart("boot2", new DurableChanges());

    assertThatThrownBy(() -> store.acquire(named("db"), "late", "/d"))
        .hasMessageContaining("sealed by job job1")
        .hasMessageContaining("delete " + root.resolve("db/seal"));
    assertThatThrownBy(() -> store.start("prepared")).hasMessageContaining("sealed");
    assertThatThrownBy(() -> store.create(named("db"))).hasMessageContaining("sealed");
    assertThatThrownBy(() -> staging.check(MOVE.toBuilder().setId("other").build()))
        .hasMessageContaining("sealed");
    store.release(_ -> true);
    assertThat(store.removeUnlessUsed("db")).singleElement().asString().contains("sealed");

    staging.unseal(MOVE);
    assertThat(store.removeUnlessUsed("db")).isEmpty();
  }

  @Test
  void onlyContainersThatRunOrStartHoldUpASeal() throws IOException {
    for (var user : List.of("ended", "runs", "starts")) {
      fill(user);
    }
    running.add("runs");
    try (var _ = store.start("starts")) {
      assertThat(staging.running("db")).containsExactly("runs", "starts");
    }
    assertThat(staging.running("db")).containsExactly("runs");
  }

  @Test
  void aJobKeepsItsVolumeFromRemovalAlsoWithItsOwner() throws IOException {
    var name = store.acquire(CreateVolumeRequest.getDefaultInstance(), "owner", "/d").getName();
    store.guard().setJobs(Map.of(name, "job1"));
    store.release(_ -> true);
    assertThat(store.removeUnlessUsed(name)).containsExactly("volume job job1");
    assertThat(store.names()).containsExactly(name);
  }

  @Test
  void aTargetReservesOnlyFreeNamesAndOverwritesNothing() throws IOException {
    store.create(named("wal"));
    assertThatThrownBy(() -> staging.reserve(RESTORE)).hasMessageContaining("wal exists already");
    store.removeUnlessUsed("wal");
    stage(RESTORE);
    assertThatThrownBy(() -> store.create(named("wal")))
        .hasMessageContaining("reserved by job job1");
    assertThatThrownBy(() -> staging.reserve(RESTORE.toBuilder().setId("other").build()))
        .hasMessageContaining("reserved");

    Files.createDirectory(root.resolve("wal"));
    assertThatThrownBy(() -> staging.place(RESTORE)).hasMessageContaining("in the way");
    Files.delete(root.resolve("wal"));
    staging.place(RESTORE);
    assertThat(store.names()).isEqualTo(NAMES);
  }

  @Test
  void aRestoreWithoutItsCopyRetiresNothing() throws IOException {
    fill("user");
    staging.seal(OVERWRITE);
    assertThatThrownBy(() -> staging.place(OVERWRITE)).hasMessageContaining("is missing");
    assertThat(store.names()).isEqualTo(NAMES);
  }

  @Test
  void aMoveKeepsAnIncompleteCopyUnlessTheMachineHasRestarted() throws IOException {
    staging.reserve(MOVE);
    var file = Files.writeString(staging.staging(MOVE).resolve("db/part"), "half");
    restart("boot1", new DurableChanges());
    staging.reserve(MOVE);
    assertThat(file).exists();
    restart("boot2", new DurableChanges());
    staging.reserve(MOVE);
    assertThat(file.getParent()).isEmptyDirectory();
    assertThatThrownBy(() -> staging.complete(MOVE)).hasMessageContaining("no directory _data");
  }

  @Test
  void aCopyWithoutAnOrderIsDeletedOnlyIfItIsIncomplete() throws IOException {
    var other = RESTORE.toBuilder().setId("other").clearVolumes().addVolumes("logs").build();
    assertThat(InactiveCopies.wereEverIn(root)).isFalse();
    staging.reserve(other);
    assertThat(InactiveCopies.wereEverIn(root)).isTrue();
    stage(RESTORE);
    assertThat(staging.spares().list(_ -> true)).isEmpty();

    assertThat(staging.spares().sweep(Instant.MAX, _ -> true)).isNull();
    assertThat(staging.staging(other)).doesNotExist();
    assertThat(spares()).extracting(RetiredVolume::getName).isEqualTo(NAMES);

    staging.spares().discard(spares().getFirst().getId(), _ -> false);
    assertThat(store.create(named("db")).getName()).isEqualTo("db");
    assertThat(spares()).extracting(RetiredVolume::getName).containsExactly("wal");
    assertThatThrownBy(() -> staging.spares().discard("../wal", _ -> false))
        .hasMessageContaining("no such retired volume");
  }

  @Test
  void aRetiredCopyStaysForItsTimeOrForEver() throws IOException {
    for (var job : List.of(MOVE, MOVE.toBuilder().setId("forever").clearKeepOld().build())) {
      fill(job.getId());
      staging.seal(job);
      staging.retire(ORDER.toBuilder().setJob(job).build());
    }
    store.release(_ -> true);
    assertThat(staging.spares().sweep(TOMORROW.minusSeconds(1), _ -> true)).isEqualTo(TOMORROW);
    assertThat(spares()).hasSize(4);
    assertThat(staging.spares().sweep(TOMORROW, _ -> true)).isNull();
    assertThat(spares()).hasSize(2).noneMatch(RetiredVolume::hasExpiresAt);
  }

  @Test
  void whoExpectsTheDataThatHasLeftIsToldWhereItWent() throws IOException {
    fill("stopped");
    store.guard().setOneOffs(name -> name.equals("db") ? List.of("unstarted") : List.of());
    staging.seal(MOVE);
    staging.retire(ORDER);
    staging.spares().sweep(TOMORROW, _ -> true);
    assertThatThrownBy(() -> store.start("stopped")).hasMessageContaining("was moved");
    store.guard().setReplicas(id -> id.equals("stopped") ? "" : id);

    assertThatThrownBy(() -> store.acquire(named("db"), "stopped", "/d"))
        .hasMessageContaining("moved to node w2");
    assertThatThrownBy(() -> store.acquire(named("db"), "unstarted", "/d"))
        .hasMessageContaining("moved to node w2");
    // The swarm knows of the move, so it means a new volume.
    assertThat(store.acquire(named("wal"), "pg.1", "/d").getName()).isEqualTo("wal");

    store.create(named("wal"));
    store.acquire(named("wal"), "stopped", "/d");

    store.guard().setRestoreIndex(7);
    assertThatThrownBy(() -> store.acquire(named("wal"), "pg.1", "/d")).hasMessageContaining("w2");
    assertThatThrownBy(() -> store.acquire(named("db"), "pg.1", "/d"))
        .hasMessageContaining("skein volume move db --from w2");
    assertThat(store.names()).doesNotContain("db");
    store.acquire(named("db"), "unrelated.1", "/d");
    assertThatThrownBy(() -> store.acquire(named("db"), "pg.1", "/d")).hasMessageContaining("w2");

    store.create(named("db"));
    store.acquire(named("db"), "pg.1", "/d");
  }

  @Test
  void aLostSourceRetiresOnlyOnce() throws IOException {
    var lost = ORDER.toBuilder().setJob(RESTORE.toBuilder().setSourceLost(true)).build();
    for (var user : List.of("before", "after")) {
      fill(user);
      staging.seal(lost.getJob());
      staging.retire(lost);
    }
    hasOldCopies();
    assertThat(store.users("db")).containsExactly("after");
  }

  @Test
  @Tag("programs")
  void aSourceMustHavePlainVolumes() throws Exception {
    assertThatThrownBy(() -> staging.check(MOVE)).hasMessageContaining("db does not exist");
    staging.check(RESTORE);
    var options = Map.of("type", "tmpfs", "device", "tmpfs");
    store.create(named("db").toBuilder().putAllDriverOpts(options).build());
    assertThatThrownBy(() -> staging.check(RESTORE)).hasMessageContaining("driver options");
    store.removeUnlessUsed("db");

    fill("user");
    var point = Files.createDirectory(root.resolve("wal/_data/below")).toString();
    var mount = new ProcessBuilder("mount", "-t", "tmpfs", "tmpfs", point);
    assumeTrue(mount.start().waitFor() == 0, "needs the right to mount");
    try {
      assertThatThrownBy(() -> staging.check(MOVE)).hasMessageContaining("a mount at " + point);
    } finally {
      Programs.runToEnd("cannot unmount", List.of("umount", "--lazy", point));
    }
  }

  @Test
  void aCopyBringsItsLabelsButNothingThatLeadsOutOfItOrLetsItBePruned() throws IOException {
    staging.reserve(RESTORE);
    var told =
        Volume.newBuilder()
            .putLabels("team", "red")
            .putLabels(VolumeStore.ANONYMOUS, "")
            .putOptions("device", directory.toString());
    for (var name : NAMES) {
      var staged = staging.staging(RESTORE).resolve(name);
      Files.createDirectory(staged.resolve("_data"));
      Files.createSymbolicLink(staged.resolve("users"), directory);
      ChecksummedFile.write(staged.resolve("volume"), told.build().toByteArray(), false);
    }
    staging.complete(RESTORE);
    staging.place(RESTORE);

    var volume = store.acquire(named("db"), "task", "/d");
    assertThat(directory.resolve("task")).doesNotExist();
    assertThat(volume.getOptionsMap()).isEmpty();
    assertThat(volume.getLabelsMap()).isEqualTo(Map.of("team", "red"));
  }

  @Test
  void aDirectoryForOldCopiesStaysWhileItsJobMayFillIt() throws IOException {
    var kept = Files.createDirectories(root.resolve(".retired/job1"));
    staging.spares().sweep(TOMORROW, _ -> false);
    assertThat(kept).exists();
  }

  @Test
  void restoredPathsReplaceNothingElseWhereverTheNodeDies() throws IOException {
    var job = OVERWRITE.toBuilder().addPaths("f").addPaths("link/a").addPaths("link/b").build();
    var outside = Files.createDirectory(directory.resolve("outside"));
    Work stageMore =
        () -> {
          var folder = Files.createDirectories(staging.staging(job).resolve("db/_data/link"));
          Files.writeString(folder.resolve("a"), "a");
          Files.writeString(folder.resolve("b"), "b");
        };
    crashEverywhere(
        () -> {
          fill("user");
          Files.writeString(root.resolve("db/_data/later"), "stays");
          Files.createSymbolicLink(root.resolve("db/_data/link"), outside);
        },
        List.of(() -> stage(job), stageMore, () -> staging.seal(job), () -> staging.place(job)),
        this::neverEmpty,
        () -> {
          var data = Path.of(store.acquire(named("db"), "next", "/d").getMountpoint());
          assertThat(data.resolve("f")).hasContent("new");
          assertThat(data.resolve("later")).hasContent("stays");
          assertThat(VolumeStore.entries(data.resolve("link"))).containsExactly("a", "b");
          assertThat(outside).isEmptyDirectory();
          hasOldCopies();
        });
  }

  @Test
  void noJobBeginsWhileACopyWritesToItsVolume() throws IOException {
    fill("user");
    new VolumeFileAccess(store)
        .run(
            CopyRequest.newBuilder().setVolume("db").setInward(true).build(),
            _ -> assertThatThrownBy(() -> staging.check(MOVE)).hasMessageContaining("skein cp"));
    staging.check(MOVE);
  }

  @Test
  void aReceivedCopyKeepsNoLinkOrSpecialFileInPlaceOfItsParts() throws IOException {
    var job = RESTORE.toBuilder().clearVolumes().addVolumes("db").build();
    staging.reserve(job);
    try (var copy = PathHandle.open(staging.staging(job).resolve("db"))) {
      copy.makeSymbolicLink("_data", directory.toString()).close();
      assertThatThrownBy(() -> staging.complete(job)).hasMessageContaining("no directory _data");

      copy.makeDirectory("_data").close();
      copy.makeFifo("seed").close();
      copy.makeFifo("volume").close();
    }
    staging.complete(job);
    staging.place(job);

    assertThat(VolumeStore.entries(root.resolve("db"))).containsExactly("_data", "volume");
    assertThat(store.get("db").getDriver()).isEqualTo("local");
  }
}
