package dev.skein.worker.volume.standby;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.host.process.Programs;
import dev.skein.worker.volume.store.BaseCopies;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BaseFilesTest {
  private static final int BYTES = 1 << 20;

  @TempDir Path directory;
  private RoundLab lab;
  private Path old;

  /// The old copy has other inodes than the volumes, and two of its files are one.
  @BeforeEach
  void fill() throws Exception {
    lab = new RoundLab(directory, directory);
    var bytes = new byte[BYTES];
    new Random(1).nextBytes(bytes);
    Files.write(lab.file("table"), bytes);
    Files.createLink(lab.file("twin"), Files.writeString(lab.file("small"), "same"));
    Files.writeString(lab.file("gone"), "gone");
    Files.createSymbolicLink(lab.file("becomes-directory"), directory);
    old = directory.resolve("old");
    lab.snapshot(old);

    try (var file = new RandomAccessFile(lab.file("table").toFile(), "rw")) {
      file.writeLong(7);
    }
    for (var name : List.of("twin", "gone", "becomes-directory")) {
      Files.delete(lab.file(name));
    }
    Files.writeString(lab.file("twin"), "its own");
    Files.writeString(Files.createDirectory(lab.file("becomes-directory")).resolve("a"), "a");
  }

  private void offer(boolean isSpare) {
    var bases =
        new BaseCopies() {
          @Override
          public boolean exist(List<String> names) {
            return true;
          }

          @Override
          public boolean take(String name, long createdMillis, Path into) throws IOException {
            if (isSpare) {
              Files.createDirectories(into.getParent());
              Files.move(old.resolve(name), into);
            }
            return isSpare;
          }

          @Override
          public Path find(String name, long createdMillis) {
            return old.resolve(name);
          }
        };
    lab.plan =
        new FetchPlan(
            false, FetchPlan.Check.NONE, Duration.ZERO, bases, InstantSource.system(), _ -> {});
  }

  @Test
  void aSpareCopyIsUsedUpAndOnlyTheDifferenceTravels() throws Exception {
    offer(true);

    assertThat(lab.round().getSentBytes()).isLessThan(BYTES / 20);

    lab.assertCopied();
    assertThat(old).isEmptyDirectory();
  }

  @Test
  void aCopyThatMustStayIsNotChanged() throws Exception {
    var before = directory.resolve("before");
    Programs.output("cp", "-a", old.toString(), before.toString());
    offer(false);

    assertThat(lab.round().getSentBytes()).isLessThan(BYTES / 20);

    lab.assertCopied();
    assertThat(RoundLab.differences(before, old)).isEmpty();
  }

  @Test
  void anInheritedCopyStaysWholeUntilItsNextRoundIsCommitted() throws Exception {
    Files.createDirectories(lab.directory);
    Programs.output("cp", "-a", old.toString(), lab.copy.volumes().toString());
    lab.copy.adopt();
    lab.wire = RoundLab.cutAt(5_000);

    assertThatThrownBy(lab::round).isInstanceOf(IOException.class);
    assertThat(lab.copy.round().getNumber()).isEqualTo(1);
    lab.assertCopied(old);

    lab.wire = out -> out;
    var round = lab.round();
    assertThat(round.getNumber()).isEqualTo(2);
    assertThat(round.getSentBytes()).isLessThan(BYTES / 20);
    lab.assertCopied();
  }

  @Test
  void roundsWithoutAFreezeAndASealedOneMoveVolumesThatChangeAllTheTime() throws Exception {
    var sender = new RoundSender(lab.volumes, RoundLab.NAMES, lab.spool, InstantSource.system());
    try (var tasks = new TreeMutator(lab, new Random(3))) {
      for (var i = 0; i < 4; i++) {
        tasks.mutate(20);
        lab.wire = RoundLab.at(2_000, () -> tasks.mutate(20));
        lab.fetch(sender::serveLive);
        lab.copy.commit();
        lab.copy.apply();
      }
      lab.wire = out -> out;
      lab.isSealed = true;
      lab.round();

      assertThat(lab.freezes).isZero();
      lab.assertCopied();
    }
  }
}
