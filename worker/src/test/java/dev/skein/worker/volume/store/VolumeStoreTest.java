package dev.skein.worker.volume.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.host.process.Programs;
import dev.skein.proto.v1.CreateVolumeRequest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class VolumeStoreTest {
  @ParameterizedTest
  @ValueSource(strings = {"", "below"})
  @Tag("programs")
  void removalSparesWhatIsMountedInAVolume(String place, @TempDir Path directory) throws Exception {
    var store =
        new VolumeStore(directory.resolve("all volumes"), InstantSource.fixed(Instant.EPOCH));
    var volume = store.create(CreateVolumeRequest.newBuilder().setName("db").build());
    var point = Files.createDirectories(Path.of(volume.getMountpoint(), place)).toString();
    var others = Files.createDirectory(directory.resolve("others"));
    var file = Files.writeString(others.resolve("file"), "kept");
    var mount = new ProcessBuilder("mount", "--bind", others.toString(), point);
    assumeTrue(mount.start().waitFor() == 0, "needs the right to mount");
    try {
      assertThatThrownBy(() -> store.removeUnlessUsed("db")).hasMessageContaining("unmount");
      assertThat(file).hasContent("kept");
    } finally {
      Programs.runToEnd("cannot unmount", List.of("umount", "--lazy", point));
    }
    assertThat(store.removeUnlessUsed("db")).isEmpty();
    assertThat(store.names()).isEmpty();
  }

  @Test
  void aVolumeIsSetAsideForADayOnceNoTaskHasIt(@TempDir Path root) throws Exception {
    var store = new VolumeStore(root, InstantSource.fixed(Instant.EPOCH));
    var volume = store.acquire(CreateVolumeRequest.newBuilder().setName("db").build(), "t", "/db");
    var file = Files.writeString(Path.of(volume.getMountpoint(), "rows"), "kept");
    store.setAsideUnlessUsed("db");
    assertThat(file).hasContent("kept");

    store.release(_ -> true);
    store.setAsideUnlessUsed("db");
    assertThat(store.names()).isEmpty();
    var copies = new InactiveCopies(root, new DurableChanges());
    var copy = copies.list(_ -> false).getFirst();
    assertThat(Path.of(copy.getPath(), "_data", "rows")).hasContent("kept");
    assertThat(copies.sweep(Instant.EPOCH, _ -> true)).isEqualTo("1970-01-02T00:00:00Z");
  }
}
