package dev.skein.worker.volume.standby;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CopyCheckTest {
  @TempDir Path directory;
  private RoundLab lab;
  private Instant now = Instant.parse("2026-01-01T00:00:00Z");

  @BeforeEach
  void fill() throws Exception {
    lab = new RoundLab(directory, directory);
    var bytes = new byte[300_000];
    new Random(1).nextBytes(bytes);
    Files.write(lab.file("table"), bytes);
    try (var file = new RandomAccessFile(lab.file("table").toFile(), "rw")) {
      file.seek(40 << 20);
      file.write(bytes);
    }
    lab.settle();
    plan(FetchPlan.Check.SCHEDULED);
    lab.round();
  }

  /// The clock stands still, and a scheduled check has no time, so each round reads one stretch.
  private void plan(FetchPlan.Check check) {
    lab.plan = new FetchPlan(false, check, Duration.ZERO, null, () -> now, _ -> {});
  }

  private void changeFourBytes() throws IOException {
    try (var file = new RandomAccessFile(lab.copied("table").toFile(), "rw")) {
      file.seek((40 << 20) + 1000);
      file.writeInt(4);
    }
  }

  private void rounds(int count) throws Exception {
    for (var i = 0; i < count; i++) {
      lab.round();
    }
  }

  @Test
  void aPassThatIsDueFindsChangedBytesOverSeveralRoundsAndTheNextRoundRepairsThem()
      throws Exception {
    changeFourBytes();
    rounds(6);
    now = now.plus(Duration.ofMinutes(10));
    rounds(2);

    assertThatThrownBy(() -> rounds(4)).hasMessageContaining("copy of db/_data/table is damaged");
    assertThat(lab.round().getSentBytes()).isLessThan(20_000);
    lab.assertCopied();
  }

  @Test
  void aSoundCopyPassesItsChecks() throws Exception {
    now = now.plus(Duration.ofMinutes(10));
    rounds(7);
    Files.writeString(lab.file("table"), "shorter");
    lab.round();
    plan(FetchPlan.Check.WHOLE);

    lab.round();

    lab.assertCopied();
  }

  @Test
  void aWholeCheckFindsAFileThatWasDeletedFromTheCopy() throws Exception {
    Files.delete(lab.copied("table"));
    plan(FetchPlan.Check.WHOLE);

    assertThatThrownBy(lab::round).hasMessageContaining("is damaged");
    lab.round();
    lab.assertCopied();
  }
}
