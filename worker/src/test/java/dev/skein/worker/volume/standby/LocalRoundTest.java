package dev.skein.worker.volume.standby;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.host.file.FileTree;
import dev.skein.host.process.IoRunnable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalRoundTest {
  @TempDir Path directory;

  private static LocalRound round(Path from, Path into) throws IOException {
    return new LocalRound(
        from, RoundLab.NAMES, Files.createDirectory(into), InstantSource.system());
  }

  /// Copies a random tree that changes before the freeze and after it, and copies that copy.
  static void copiesTheFrozenInstant(RoundLab lab, Path disk, IoRunnable write) throws Exception {
    var frozen = lab.directory;
    var kept = disk.resolve("kept");
    try (var tree = new TreeMutator(lab, new Random(Long.getLong("skein.property.seed", 1)))) {
      tree.mutate(40);
      RoundSender.Pause pause =
          work -> {
            write.run();
            tree.mutate(20);
            lab.snapshot(frozen);
            work.run(() -> {});
            write.run();
            tree.mutate(20);
            return Duration.ZERO;
          };
      round(lab.volumes, kept).copy(pause, _ -> {});
    }
    var staged = disk.resolve("staged");
    round(kept, staged).copy(null, _ -> {});

    for (var copy : new Path[] {kept, staged}) {
      assertThat(RoundLab.differences(frozen, copy)).isEmpty();
      assertThat(FileTree.list(copy)).hasSameSizeAs(RoundLab.NAMES);
    }
  }

  @Test
  @Tag("slow")
  void theCopyIsTheInstantOfTheFreeze() throws Exception {
    var lab = new RoundLab(directory, directory);
    var table = RoundTest.fill(lab.file("table"), 3 << 20);
    copiesTheFrozenInstant(lab, directory, () -> RoundTest.poke(table, 1 << 20));
  }

  @Test
  void aFailedFreezeKeepsItsException() throws Exception {
    var round = round(new RoundLab(directory, directory).volumes, directory.resolve("kept"));
    var failure = new IOException("a container has started");
    RoundSender.Pause pause =
        _ -> {
          throw failure;
        };

    assertThatThrownBy(() -> round.copy(pause, _ -> {})).isSameAs(failure);
  }

  @Test
  void anInterruptEndsBothSides() throws Exception {
    var round = round(new RoundLab(directory, directory).volumes, directory.resolve("kept"));
    RoundSender.Pause pause =
        work -> {
          Thread.currentThread().interrupt();
          work.run(() -> {});
          return Duration.ZERO;
        };

    assertThatThrownBy(() -> round.copy(pause, _ -> {})).isInstanceOf(InterruptedException.class);
  }
}
