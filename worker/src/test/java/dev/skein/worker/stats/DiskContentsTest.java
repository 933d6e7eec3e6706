package dev.skein.worker.stats;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.file.DiskSpace;
import dev.skein.proto.v1.DiskUse;
import dev.skein.worker.DataRootLayout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Measures a data root with the real `du`.
final class DiskContentsTest {
  private static final int MIB = 1 << 20;

  @TempDir Path disk;
  private final AtomicLong nanos = new AtomicLong();

  private Path write(String name, int mebibytes) throws IOException {
    var file = disk.resolve(name);
    Files.createDirectories(file.getParent());
    var bytes = new byte[mebibytes * MIB];
    new Random(1).nextBytes(bytes);
    return Files.write(file, bytes);
  }

  private DiskContents contents(boolean inodes) {
    var layout = new DataRootLayout(disk.resolve("root/worker"));
    return new DiskContents(disk, inodes, () -> layout.list(disk.resolve("layers")), nanos::get);
  }

  private static List<String> describe(List<DiskUse> uses, int unit) {
    return uses.stream()
        .map(use ->
            use.getKind().name().replace("DISK_USE_KIND_", "")
                + " "
                + Math.round((double) use.getAmount() / unit))
        .toList();
  }

  private static DiskSpace.Supply used(long amount) {
    return new DiskSpace.Supply(amount, 1, false);
  }

  @Test
  void eachFileCountsOnceForWhatKeepsIt() throws IOException {
    var base = write("root/volumes/db/_data/a\nb", 3);
    Files.createLink(write("root/volumes/.checkpoints/j/db/own", 2).resolveSibling("base"), base);
    write("root/volumes/.retired/j/db/file", 1);
    write("root/volumes/.standby/j/file", 1);
    write("root/worker/blobs/file", 2);
    write("root/worker/logs/t/stdout", 1);
    write("root/worker/container/t/stdout", 1);
    write("root/raft/log", 1);
    write("layers/1/file", 3);

    assertThat(describe(contents(false).uses(used(100 * MIB), 2 * MIB), MIB))
        .containsExactly(
            "UNUSED_IMAGES 2",
            "CLUSTER_IMAGES 2",
            "TASKS 2",
            "VOLUMES 3",
            "CHECKPOINTS 2",
            "RETAINED_COPIES 1",
            "STANDBYS 1",
            "RETAINED_LOGS 1",
            "DAEMON 1",
            "OTHER 85");
  }

  @Test
  void inodesAreCountedAgainOnlyAfterAPauseOrAChange() throws IOException {
    write("root/volumes/db/1", 0);
    var contents = contents(true);
    assertThat(describe(contents.uses(used(1000), 0), 1))
        .containsExactly("VOLUMES 3", "DAEMON 1", "OTHER 996");

    write("root/volumes/db/2", 0);
    assertThat(describe(contents.uses(used(1001), 0), 1)).contains("VOLUMES 3");
    nanos.set(60_000_000_000L);
    assertThat(describe(contents.uses(used(1001), 0), 1)).contains("VOLUMES 4");
    write("root/volumes/db/3", 0);
    assertThat(describe(contents.uses(used(2000), 0), 1)).contains("VOLUMES 5");
  }
}
