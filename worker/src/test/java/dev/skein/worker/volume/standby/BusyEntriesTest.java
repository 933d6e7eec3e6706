package dev.skein.worker.volume.standby;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BusyEntriesTest {
  private static final int QUIET_FILES = 600;

  @TempDir Path directory;
  private RoundLab lab;

  @BeforeEach
  void fill() throws Exception {
    lab = new RoundLab(directory, directory);
    lab.manyEntries = 100;
    Files.createDirectories(lab.file("quiet"));
    for (var i = 0; i < QUIET_FILES; i++) {
      Files.writeString(lab.file("quiet/" + i), "quiet");
    }
    Files.createDirectories(lab.file("busy/old/deep"));
    Files.writeString(lab.file("busy/old/deep/a"), "a");
    Files.writeString(lab.file("busy/log"), "1");
    lab.settle();
    lab.round();
    lab.freezes = 0;
  }

  /// Lets the next live pass find the file unsettled.
  private void keepBusy(String name) throws IOException {
    Files.writeString(lab.file(name), "2");
    lab.settling = Duration.ofHours(1);
  }

  @Test
  void aFreezeVisitsOnlyWhatChangesAndStillTakesOneInstant() throws Exception {
    keepBusy("busy/new");
    var frozen = directory.resolve("frozen");
    lab.beforeFreeze =
        () -> {
          Files.move(lab.file("busy/old"), lab.file("busy/renamed"));
          Files.writeString(lab.file("busy/log"), "3");
          lab.snapshot(frozen);
        };
    lab.afterThaw = () -> Files.writeString(lab.file("busy/log"), "too late");

    lab.round();

    assertThat(lab.freezes).isEqualTo(1);
    lab.assertCopied(frozen);
    try (var index = new RoundIndex(lab.spool, lab.index())) {
      assertThat(
              BusyEntries.of(new VolumeScanner(lab.volumes, RoundLab.NAMES), index.listing(), 100))
          .isNotNull();
    }
  }

  @Test
  void aQuietFileThatChangesBeforeEachFreezeEndsInAWholeWalk() throws Exception {
    keepBusy("busy/log");
    var frozen = directory.resolve("frozen");
    lab.beforeFreeze =
        () -> {
          Files.writeString(lab.file("quiet/" + lab.freezes), "changed");
          lab.snapshot(frozen);
        };

    lab.round();

    assertThat(lab.freezes).isEqualTo(3);
    lab.assertCopied(frozen);
  }

  @Test
  void randomChangesLeaveOneInstant() throws Exception {
    lab.manyEntries = 0;
    RandomRoundsTest.run(lab, directory, Long.getLong("skein.property.seed", 5), 8);
  }
}
