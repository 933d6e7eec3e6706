package dev.skein.worker.volume.standby;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import dev.skein.host.file.FileTree;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Changes volumes at random before, during and after each round, interrupts the round at every
/// kind of point, and compares the standby with a copy from the right instant.
@Tag("slow")
class RandomRoundsTest {
  private enum Fault {
    NONE,
    SEALED,
    CUT,
    ABANDONED,
    NOT_COMMITTED,
    CRASH_IN_APPLY,
    SOURCE_FORGETS,
    UNSYNCED_DATA_LOST
  }

  @Test
  void theStandbyIsAlwaysOneInstant(@TempDir Path directory) throws Exception {
    var seed = Long.getLong("skein.property.seed", 1);
    run(new RoundLab(directory, directory), directory, seed, Fault.values().length);
  }

  @Test
  @ReleaseOnly(cheaper = "RandomRoundsTest#theStandbyIsAlwaysOneInstant")
  void theStandbyStaysOneInstantInLongerRuns(@TempDir Path directory) throws Exception {
    var first = Long.getLong("skein.property.seed", 2);
    for (var seed = first; seed < first + Long.getLong("skein.property.seeds", 2); seed++) {
      var place = Files.createDirectory(directory.resolve("seed-" + seed));
      run(new RoundLab(place, place), place, seed, 16);
      FileTree.deleteOwn(place);
    }
  }

  static void run(RoundLab lab, Path scratch, long seed, int rounds) throws Exception {
    var random = new Random(seed);
    try (var tasks = new TreeMutator(lab, random)) {
      tasks.mutate(40);
      var expected = scratch.resolve("expected");
      for (var i = 0; i < rounds; i++) {
        var fault = Fault.values()[(int) ((seed + i * (1 + seed % 4 * 2)) % Fault.values().length)];
        try {
          var before = lab.copy.round();
          if (attempt(lab, tasks, random, fault, scratch.resolve("frozen"))) {
            assertThat(lab.copy.round().getNumber())
                .isEqualTo(before == null ? 1 : before.getNumber() + 1);
            FileTree.deleteOwn(expected);
            Files.move(scratch.resolve("frozen"), expected);
          } else {
            assertThat(lab.copy.round()).isEqualTo(before);
          }
          lab.copy.apply();
          if (lab.copy.round() != null) {
            lab.assertCopied(expected);
          }
        } catch (IOException | AssertionError e) {
          throw new AssertionError("seed %d, round %d, fault %s".formatted(seed, i, fault), e);
        }
      }
    }
  }

  /// Returns whether the round was committed. Its instant is then in `frozen`.
  private static boolean attempt(
      RoundLab lab, TreeMutator tasks, Random random, Fault fault, Path frozen) throws Exception {
    tasks.mutate(random.nextInt(15));
    if (random.nextBoolean()) {
      lab.settle();
    }
    var freezes = lab.freezes;
    lab.isSealed = fault == Fault.SEALED;
    lab.wire = fault == Fault.CUT ? RoundLab.cutAt(size(random)) : out -> out;
    lab.beforeFreeze =
        () -> {
          tasks.mutate(random.nextInt(8));
          lab.snapshot(frozen);
        };
    lab.afterThaw =
        () -> {
          tasks.mutate(random.nextInt(8));
          if (fault == Fault.ABANDONED) {
            throw new IOException("the limit has passed");
          }
        };
    if (fault == Fault.SOURCE_FORGETS) {
      FileTree.deleteOwn(lab.spool);
    }
    try {
      lab.fetch();
    } catch (IOException e) {
      assertThat(fault).as("%s", e).isIn(Fault.CUT, Fault.ABANDONED);
      return false;
    }
    if (fault == Fault.UNSYNCED_DATA_LOST) {
      damageUncommittedFiles(lab, random);
    }
    if (fault == Fault.NOT_COMMITTED || fault == Fault.UNSYNCED_DATA_LOST) {
      return false;
    }
    if (lab.freezes == freezes) {
      lab.snapshot(frozen);
    }
    lab.copy.commit();
    if (fault == Fault.CRASH_IN_APPLY) {
      crashInApply(lab, random);
    }
    return true;
  }

  private static long size(Random random) {
    return random.nextLong(1L << random.nextInt(4, 20));
  }

  private static void damageUncommittedFiles(RoundLab lab, Random random) throws IOException {
    for (var file : FileTree.list(lab.directory.resolve("incoming"))) {
      if (!file.getFileName().toString().contains("-")) {
        var bytes = Arrays.copyOf(Files.readAllBytes(file), (int) size(random));
        Arrays.fill(bytes, 0, random.nextInt(1 + bytes.length), (byte) 7);
        Files.write(file, bytes);
      }
    }
  }

  /// Stops in each of the two logs, and then applies the whole round twice.
  private static void crashInApply(RoundLab lab, Random random) throws IOException {
    var files = List.of("pages", "tree", "round.committed", "round");
    var saved = new byte[files.size()][];
    for (var i = 0; i < saved.length; i++) {
      var file = lab.directory.resolve(files.get(i));
      saved[i] = Files.exists(file) ? Files.readAllBytes(file) : null;
    }
    // The logs of a round without changes have only their ends.
    for (var i = 0; i < 2 && saved[1].length > 20; i++) {
      var log = lab.directory.resolve(files.get(i));
      Files.write(log, Arrays.copyOf(saved[i], random.nextInt(saved[i].length)));
      assertThatIOException().isThrownBy(lab.copy::apply).withMessageContaining("too short");
      Files.write(log, saved[i]);
    }
    lab.copy.apply();
    for (var i = 0; i < saved.length; i++) {
      var file = lab.directory.resolve(files.get(i));
      Files.deleteIfExists(file);
      if (saved[i] != null) {
        Files.write(file, saved[i]);
      }
    }
  }
}
