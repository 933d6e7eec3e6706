package dev.skein.system.released;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.state.seal.SealException;
import dev.skein.state.seal.UnlockKey;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Reads each release's three managers with autolock, without a daemon.
final class ReleasedManagersTest {
  private static final String RECORDINGS = "dev.skein.system.released.RecordedManagers#all";

  @TempDir Path directory;

  @Test
  void onlyTheFirstFiveReleasesLackARecordingOfThreeManagers() throws Exception {
    var recorded = RecordedManagers.all().stream().map(RecordedManagers::release).toList();

    assertThat(Release.all())
        .filteredOn(release -> !recorded.contains(release))
        .map(Release::toString)
        .containsExactlyInAnyOrder("f688669", "c23cf14b", "d2821465", "181af078", "24eb938c");
  }

  @ParameterizedTest
  @MethodSource(RECORDINGS)
  void noManagerOpensWithoutTheUnlockKey(RecordedManagers managers) throws Exception {
    var wrongKey = UnlockKey.generate(new SecureRandom());
    for (var name : RecordedManagers.NAMES) {
      var data = unpack(managers, name);

      assertThatThrownBy(() -> StoredObjects.ofLockedManager(data, wrongKey), "%s", name)
          .isInstanceOf(SealException.class);
      assertThatThrownBy(() -> StoredObjects.ofManager(data), "%s", name)
          .isInstanceOf(SealException.class);
    }
  }

  @ParameterizedTest
  @MethodSource(RECORDINGS)
  void withTheUnlockKeyEachManagerGivesEveryStoredField(RecordedManagers managers)
      throws Exception {
    for (var name : RecordedManagers.NAMES) {
      var state = StoredObjects.ofLockedManager(unpack(managers, name), managers.unlockKey());

      StoredObjects.requireKept(managers.release(), managers.stored(name), state);
    }
  }

  @ParameterizedTest
  @MethodSource(RECORDINGS)
  void theLaggingManagerEndsBeforeTheSnapshotsOfTheOthers(RecordedManagers managers)
      throws Exception {
    var key = managers.unlockKey();
    var lagging = unpack(managers, RecordedManagers.LAGGING);
    var laggingIndex = StoredObjects.ofLockedManager(lagging, key).index();

    assertThat(StoredObjects.snapshotIndex(lagging)).isPositive().isLessThan(laggingIndex);
    for (var name : RecordedManagers.UP_TO_DATE) {
      var data = unpack(managers, name);
      assertThat(StoredObjects.snapshotIndex(data))
          .as("the index of the last snapshot of %s", name)
          .isGreaterThan(laggingIndex)
          .isLessThan(StoredObjects.ofLockedManager(data, key).index());
    }
  }

  private Path unpack(RecordedManagers managers, String name) throws Exception {
    var node = Files.createDirectory(directory.resolve(name));
    managers.unpack(name, node);
    return node.resolve("data");
  }
}
