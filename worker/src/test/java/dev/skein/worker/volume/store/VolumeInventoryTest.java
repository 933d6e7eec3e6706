package dev.skein.worker.volume.store;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.CreateVolumeRequest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.time.InstantSource;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class VolumeInventoryTest {
  private static final String KEPT = AnonymousVolumes.name("db.1", "/db");

  @TempDir Path directory;
  private VolumeStore store;

  @BeforeEach
  void open() {
    store = new VolumeStore(directory, InstantSource.fixed(Instant.ofEpochSecond(1_000)));
    store.setReplicas(id -> id.equals("old") ? "" : "db.1");
  }

  private Path acquire(String taskId, String target) throws IOException {
    var volume = store.acquire(CreateVolumeRequest.getDefaultInstance(), taskId, target);
    return Path.of(volume.getMountpoint());
  }

  @Test
  void theVolumeOfAnEarlierReleaseIsHandedOnAndOutlivesItsTasks() throws IOException {
    Files.writeString(acquire("old", "/db").resolve("rows"), "one");
    assertThat(VolumeInventory.of(store).getWithDataList()).isEmpty();

    store.handOn("old", "/db", "db.1");
    store.release("old"::equals);
    assertThat(acquire("new", "/db/").resolve("rows")).hasContent("one");

    store.release(_ -> true);
    assertThat(store.users(KEPT)).isEmpty();
    assertThat(store.get(KEPT).containsLabels(VolumeStore.ANONYMOUS)).isFalse();
    assertThat(VolumeInventory.of(store).getWithDataList()).containsExactly(KEPT);
  }

  @Test
  void aVolumeThatIsTooLargeToBeExaminedCountsAsData() throws IOException {
    var data = acquire("new", "/db");
    for (var i = 0; i < VolumeInventory.ENTRIES_MAX; i++) {
      Files.createFile(data.resolve("empty" + i));
    }
    assertThat(VolumeInventory.of(store).getWithDataList()).containsExactly(KEPT);
  }

  @Test
  void theFilesOfTheImageAndScratchFilesAreNoData() throws IOException {
    var data = Files.createDirectories(acquire("new", "/db").resolve("below"));
    Files.setLastModifiedTime(
        Files.writeString(data.resolve("image"), "x"), FileTime.fromMillis(0));
    VolumeInventory.markFilled(data.getParent());
    Files.createFile(data.resolve("lock"));
    Files.writeString(acquire("new", "/tmp").resolve("upload"), "x");
    assertThat(VolumeInventory.of(store).getWithoutDataList()).hasSize(2);

    Files.writeString(data.resolve("rows"), "one");
    assertThat(VolumeInventory.of(store).getWithDataList()).containsExactly(KEPT);
  }

  @Test
  void filesThatATaskUnpacksWithOldTimesAreData() throws IOException {
    var data = acquire("new", "/db");
    VolumeInventory.markFilled(data);
    Files.setLastModifiedTime(data.resolveSibling("filled"), FileTime.fromMillis(1_000_000));
    Files.setLastModifiedTime(Files.writeString(data.resolve("rows"), "x"), FileTime.fromMillis(0));
    assertThat(VolumeInventory.of(store).getWithDataList()).containsExactly(KEPT);
  }

  @Test
  void theVolumeThatATaskWritesToReplacesAStaleOneWhichStaysUnderAnotherName() throws IOException {
    Files.writeString(acquire("first", "/db").resolve("rows"), "stale");
    Files.writeString(acquire("old", "/db").resolve("rows"), "live");

    store.makeWayForSubstitute("old", "/db", "db.1", "old"::equals);
    store.handOn("old", "/db", "db.1");
    store.release(_ -> true);

    assertThat(acquire("new", "/db").resolve("rows")).hasContent("live");
    assertThat(Path.of(store.get(KEPT + "-before-old").getMountpoint(), "rows"))
        .hasContent("stale");
  }
}
