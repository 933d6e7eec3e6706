package dev.skein.worker.volume.standby;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.common.time.Wait;
import dev.skein.host.file.DiskCaches;
import dev.skein.host.file.FileTree;
import dev.skein.host.file.HolePuncher;
import dev.skein.host.file.PathHandle;
import dev.skein.host.process.Programs;
import dev.skein.proto.v1.RoundCode;
import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.volume.FileCache;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/// One side has a small disk with reflinks, which can be filled and lose its power.
@Tag("root")
class XfsRoundTest {
  private static final int MIB = 1 << 20;

  @TempDir Path directory;
  private Path disk;
  private boolean isMounted;

  @BeforeEach
  void makeDisk() throws IOException {
    assumeTrue(System.getProperty("user.name").equals("root"), "only root mounts disks");
    assumeTrue(Programs.find("mkfs.xfs").isPresent(), "needs the package xfsprogs");
    disk = Files.createDirectory(directory.resolve("disk"));
    Programs.output("mkfs.xfs", "-q", "-d", "file,size=300m,name=" + disk + ".img");
    try {
      mount();
    } catch (IOException e) {
      assumeTrue(!e.getMessage().contains("unknown filesystem type"), "the kernel lacks XFS");
      throw e;
    }
  }

  /// `mount -o loop` would reuse the image's loop device, and with it the file system that was shut
  /// down, as long as another mount namespace has a copy of the old mount.
  private void mount() throws IOException {
    var device = Programs.output("losetup", "--find", "--show", disk + ".img");
    try {
      Programs.output("mount", "-o", "nouuid", device, disk.toString());
      isMounted = true;
    } finally {
      // This takes effect when the file system is unmounted.
      Programs.output("losetup", "--detach", device);
    }
  }

  @AfterEach
  void unmount() throws IOException {
    if (isMounted) {
      Programs.output("umount", "--lazy", disk.toString());
      isMounted = false;
    }
  }

  private void cutPower() throws IOException {
    // Any process on the machine may keep the old file system in use, as this handle does.
    try (var _ = PathHandle.open(disk)) {
      Programs.output("xfs_io", "-x", "-c", "shutdown", disk.toString());
      unmount();
      mount();
    }
  }

  /// Leaves the reserve and so many bytes free.
  private void fillDisk(long left) throws IOException {
    var store = Files.getFileStore(disk);
    var size = store.getUsableSpace() - store.getTotalSpace() / 10 - left;
    Programs.output(
        "fallocate", "-l", "" + size, Files.createTempFile(disk, "filler", "").toString());
  }

  @Test
  void aLocalRoundClonesAVolumeThatWouldNotFitTwice() throws Exception {
    var lab = new RoundLab(disk, directory);
    var table = RoundTest.fill(lab.file("table"), 40 * MIB);
    fillDisk(20 * MIB);
    LocalRoundTest.copiesTheFrozenInstant(lab, disk, () -> RoundTest.poke(table, MIB));
  }

  @Test
  void aLocalRoundLeavesTheReserve() throws Exception {
    var lab = new RoundLab(disk, directory);
    fillDisk(-MIB);

    assertThatIOException()
        .isThrownBy(() -> LocalRoundTest.copiesTheFrozenInstant(lab, disk, () -> {}))
        .withMessage(LocalRound.NO_ROOM);
  }

  /// Runs a step while the file or directory is a cache.
  private static void withCache(Path files, Executable step) throws Throwable {
    try (var _ = new FileCache(List.of(files))) {
      step.execute();
    }
  }

  @Test
  void aLocalRoundTakesTheSpaceOfCachesOnlyIfItNeedsIt() throws Throwable {
    var lab = new RoundLab(disk, directory);
    var cache = disk.resolve("cache");
    Programs.output("fallocate", "-l", "40m", cache.toString());
    withCache(
        cache,
        () -> {
          assertThat(DiskCaches.makeRoomAboveReserve(disk, MIB)).isTrue();
          assertThat(cache).exists();
          fillDisk(-MIB);
          LocalRoundTest.copiesTheFrozenInstant(lab, disk, () -> {});
        });
    assertThat(cache).doesNotExist();
  }

  @Test
  void aStandbyTakesTheInodesOfCaches() throws Throwable {
    Programs.output("mount", "-t", "tmpfs", "-o", "nr_inodes=1000", "tmpfs", disk.toString());
    try {
      var cache = Files.createDirectory(disk.resolve("cache"));
      for (var i = 0; i < 920; i++) {
        Files.createFile(cache.resolve("file-" + i));
      }
      var lab = new RoundLab(directory, disk);
      Files.writeString(lab.file("table"), "rows");
      lab.isSealed = true;

      withCache(cache, lab::round);
      assertThat(lab.copied("table")).hasContent("rows");
      assertThat(cache).doesNotExist();
    } finally {
      Programs.output("umount", "--lazy", disk.toString());
    }
  }

  @Test
  void theFreezeClonesTheLargeFilesThatItHasNoTimeToRead() throws Exception {
    var lab = new RoundLab(disk, directory);
    var table = RoundTest.fill(lab.file("table"), 9 * MIB);
    lab.round();
    lab.settling = Duration.ofHours(1);
    RoundTest.poke(table, 0);
    lab.beforeFreeze =
        () -> {
          RoundTest.poke(table, MIB);
          HolePuncher.punch(table, 4 * MIB, 16_384);
          lab.snapshot(directory.resolve("frozen"));
        };
    lab.afterThaw =
        () -> {
          RoundTest.poke(table, 2 * MIB);
          assertThat(lab.spool.resolve("work")).isDirectoryContaining("glob:**/clone-*");
          assertThat(Files.size(lab.spool.resolve("work/spool"))).isLessThan(1_000);
        };

    assertThat(lab.round().getSentBytes()).isBetween(2 * 8192L, 3 * 8192L);
    lab.assertCopied(directory.resolve("frozen"));

    lab.readBudget = 9 * MIB;
    lab.beforeFreeze = () -> RoundTest.poke(table, 3 * MIB);
    lab.afterThaw =
        () -> assertThat(lab.spool.resolve("work")).isDirectoryNotContaining("glob:**/clone-*");
    lab.round();
    lab.assertCopied();

    lab.readBudget = 0;
    lab.beforeFreeze =
        () -> {
          assertThat(lab.spool.resolve("work")).isDirectoryContaining("glob:**/early-*");
          HolePuncher.punch(table, 0, MIB);
          Programs.output("truncate", "-s", "" + (5 * MIB + 1), table.toString());
        };
    lab.afterThaw = () -> {};
    lab.round();
    lab.assertCopied();
  }

  @Test
  @ReleaseOnly(cheaper = "RandomRoundsTest#theStandbyIsAlwaysOneInstant")
  void theStandbyOfClonedFilesIsAlwaysOneInstant() throws Exception {
    var lab = new RoundLab(disk, directory);
    RandomRoundsTest.run(lab, directory, Long.getLong("skein.property.seed", 2), 8);
  }

  @Test
  @ReleaseOnly(cheaper = "RandomRoundsTest#theStandbyIsAlwaysOneInstant")
  void filesThatTheDiskHasFailedToTakeAreSentAgain() throws Exception {
    var pool = Files.createDirectory(directory.resolve("pool")).toString();
    Programs.output("mount", "-t", "tmpfs", "-o", "size=8m", "tmpfs", pool);
    try {
      var image = pool + "/thin.img";
      Programs.output("mkfs.ext4", "-q", "-b", "4096", "-O", "^has_journal", image, "64m");
      unmount();
      Programs.output("mount", "-o", "loop", image, disk.toString());
      isMounted = true;
      var lab = new RoundLab(directory, disk);
      RoundTest.fill(lab.file("table"), 12 * MIB);
      assertThatIOException().isThrownBy(lab::fetch).withMessageContaining("syncfs");

      Programs.output("mount", "-o", "remount,size=64m", pool);
      assertThat(lab.round().getSentBytes()).isGreaterThan(12 * MIB);
      lab.assertCopied();
    } finally {
      Programs.output("umount", "--lazy", pool);
    }
  }

  @Test
  @ReleaseOnly(cheaper = "RandomRoundsTest#theStandbyIsAlwaysOneInstant")
  void aPowerCutAfterAnyStepLeavesOneInstant() throws Exception {
    var lab = new RoundLab(directory, disk);
    var expected = directory.resolve("expected");
    try (var tasks = new TreeMutator(lab, new Random(3))) {
      for (var steps = 3; steps > 0; steps--) {
        tasks.mutate(40);
        lab.fetch();
        if (steps >= 2) {
          lab.copy.commit();
          lab.snapshot(expected);
        }
        if (steps == 3) {
          lab.copy.apply();
        }
        cutPower();
        lab.copy.apply();
        lab.assertCopied(expected);
      }
      cutPower();
      assertThat(lab.round().getNumber()).isEqualTo(3);
      lab.assertCopied();
    }
  }

  @Test
  @ReleaseOnly(cheaper = "XfsRoundTest#aFirstRoundLeavesTheReserveOfTheStandbysDisk")
  void theStandbyLeavesInodesFree() throws Exception {
    Programs.output("mount", "-t", "tmpfs", "-o", "nr_inodes=3000", "tmpfs", disk.toString());
    try {
      var lab = new RoundLab(directory, disk);
      for (var i = 0; i < 3_000; i++) {
        Files.createFile(lab.file("file-" + i));
      }
      lab.isSealed = true;

      assertThatIOException().isThrownBy(lab::fetch).withMessageContaining("too few inodes");
    } finally {
      Programs.output("umount", "--lazy", disk.toString());
    }
  }

  @Test
  @ReleaseOnly(cheaper = "RandomRoundsTest#theStandbyIsAlwaysOneInstant")
  void equalInodeNumbersOnOtherDevicesAreOtherFiles() throws Exception {
    var lab = new RoundLab(disk, directory);
    for (var name : RoundLab.NAMES) {
      Programs.output("mount", "-t", "tmpfs", "tmpfs", lab.data(name).toString());
      RoundTest.fill(lab.data(name).resolve("table"), MIB + name.length());
    }
    lab.settle();
    lab.round();
    lab.beforeFreeze = () -> RoundTest.poke(lab.file("table"), 0);
    lab.round();

    assertThat(lab.freezes).isEqualTo(2);
    lab.assertCopied();
  }

  @Test
  void aFirstRoundLeavesTheReserveOfTheStandbysDisk() throws Exception {
    var small = new RoundLab(directory, disk);
    RoundTest.fill(small.file("table"), 8 * MIB);
    fillDisk(4 * MIB);
    assertThatIOException()
        .isThrownBy(small::fetch)
        .withMessageContaining("standby's disk has no")
        .extracting(RoundFailure::codeOf)
        .isEqualTo(RoundCode.ROUND_CODE_STANDBY_FULL);
    assertThat(FileTree.list(small.directory.resolve("incoming"))).isEmpty();
  }

  @Test
  void aSmallRoundGoesOnWhileEitherDiskIsInItsReserve() throws Exception {
    var toDisk = new RoundLab(directory, disk);
    toDisk.round();
    var fromDisk = new RoundLab(disk, directory.resolve("other"));
    fillDisk(-4 * MIB);

    for (var lab : List.of(toDisk, fromDisk)) {
      RoundTest.fill(lab.file("table"), MIB);
      lab.round();
      lab.assertCopied();
    }
  }

  @Test
  void theOwnersSpoolLeavesHalfOfWhatIsFree() throws Exception {
    var owner = new RoundLab(disk, directory.resolve("other"));
    owner.readBudget = Long.MAX_VALUE;
    RoundTest.fill(owner.file("table"), 24 * MIB);
    owner.settling = Duration.ofHours(1);
    fillDisk(-4 * MIB);
    owner.beforeFreeze =
        () -> {
          try (var file = new RandomAccessFile(owner.file("table").toFile(), "rw")) {
            for (var at = 0L; at < 24 * MIB; at += PageReader.PAGE_BYTES) {
              file.seek(at);
              file.writeLong(at + 1);
            }
          }
        };
    // The round's own thread stalls at its first tick, while its helpers keep filling the spool.
    var now = new AtomicReference<>(Instant.now());
    owner.clock = () -> now.updateAndGet(time -> time.plusMillis(100));
    owner.watch =
        () ->
            Wait.upTo(Duration.ofSeconds(30)).uninterruptibly().until(XfsRoundTest::areHelpersIdle);

    assertThatIOException()
        .isThrownBy(owner::fetch)
        .withMessageContaining("owner's disk has no")
        .extracting(RoundFailure::codeOf)
        .isEqualTo(RoundCode.ROUND_CODE_OWNER_FULL);
  }

  private static boolean areHelpersIdle() {
    return Thread.getAllStackTraces().keySet().stream()
        .noneMatch(thread ->
            thread.getName().equals("standby") && thread.getState() == Thread.State.RUNNABLE);
  }
}
