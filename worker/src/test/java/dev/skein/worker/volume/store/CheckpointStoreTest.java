package dev.skein.worker.volume.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.VolumeCheckpoint;
import dev.skein.proto.v1.VolumeJob;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CheckpointStoreTest {
  private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");
  private static final Instant END = NOW.plusSeconds(60);

  @TempDir Path root;
  private VolumeStore volumes;
  private CheckpointStore store;

  @BeforeEach
  void open() {
    volumes = new VolumeStore(root, () -> NOW);
    store = volumes.checkpoints();
  }

  private Path begin(String id) throws IOException {
    var directory = store.begin(VolumeJob.newBuilder().setId(id).addVolumes("data").build());
    return Files.createDirectories(directory.resolve("data/_data"));
  }

  private Path take(String id) throws IOException {
    var data = begin(id);
    var checkpoint = VolumeCheckpoint.newBuilder().setId(id).addVolumes("data");
    store.complete(checkpoint.setExpiresAt(Times.timestamp(END)).build());
    return data;
  }

  @Test
  void aCheckpointIsNeitherAVolumeNorAnOldCopyAndExpires() throws IOException {
    var gone = new AtomicInteger();
    store.onGone(gone::incrementAndGet);
    var data = take("one");

    assertThat(volumes.names()).isEmpty();
    assertThat(new InactiveCopies(root, new DurableChanges()).list(_ -> false)).isEmpty();
    assertThat(InactiveCopies.wereEverIn(root)).isTrue();
    assertThat(store.sweep(END.minusMillis(1), _ -> true)).isEqualTo(END);
    assertThat(store.list()).hasSize(1);

    assertThat(store.sweep(END, _ -> true)).isNull();
    assertThat(data).doesNotExist();
    assertThat(gone).hasValue(1);
    assertThatIOException().isThrownBy(() -> store.open("one")).withMessageContaining("expired");
  }

  @Test
  void anIncompleteCheckpointIsUnlistedAndGoesWithItsOrder() throws IOException {
    var part = Files.createFile(begin("one").resolve("part"));
    assertThat(store.list()).isEmpty();
    store.sweep(NOW, _ -> false);
    assertThat(part).exists();

    assertThat(begin("one")).isEmptyDirectory();
    store.sweep(NOW, _ -> true);
    assertThat(store.has("one")).isFalse();
  }

  @Test
  void aReaderKeepsItsCheckpointAndItsScratchDirectory() throws IOException {
    var data = take("one");
    Path scratch;
    try (var _ = store.open("one");
        var own = store.scratch("one")) {
      scratch = own.directory();
      store.sweep(END, _ -> true);
      assertThatIOException()
          .isThrownBy(() -> store.discard("one"))
          .withMessageContaining("is being read");
      assertThat(data).exists();
      assertThat(scratch).exists();
    }
    store.sweep(END, _ -> true);
    assertThat(data).doesNotExist();
    assertThat(scratch).doesNotExist();
  }

  @Test
  void aDamagedDescriptionDeletesNothing() throws IOException {
    var data = take("one");
    Files.writeString(store.directory("one").resolve(InactiveCopies.KEPT), "damaged");

    store.sweep(END, _ -> true);

    assertThat(data).exists();
  }

  @Test
  void aPathIsNoCheckpoint() throws IOException {
    take("one");
    Files.createDirectory(root.resolve("data"));

    store.discard("../data");

    assertThat(root.resolve("data")).exists();
  }

  @Test
  void aVolumeHasALimitedNumber() throws IOException {
    var description = VolumeCheckpoint.newBuilder().addVolumes("data").build().toByteArray();
    for (var i = 0; i < CheckpointStore.PER_VOLUME_MAX; i++) {
      new DurableChanges()
          .write(store.directory("c" + i).resolve(InactiveCopies.KEPT), description);
    }

    assertThatIOException().isThrownBy(() -> begin("more")).withMessageContaining("has 32");
    store.discard("c0");
    assertThat(begin("more")).exists();
  }
}
