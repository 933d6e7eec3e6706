package dev.skein.worker.volume.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.host.process.Programs;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.proto.v1.RenameQuestion;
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

  @Test
  void aRenameKeepsTheFilesAndReplacesNothing(@TempDir Path root) throws Exception {
    var store = new VolumeStore(root, InstantSource.fixed(Instant.EPOCH));
    var label = "com.docker.stack.namespace";
    var request = CreateVolumeRequest.newBuilder().setName("shop_db").putLabels(label, "shop");
    var volume = store.acquire(request.build(), "t", "/db");
    var inode =
        Files.getAttribute(
            Files.writeString(Path.of(volume.getMountpoint(), "rows"), "kept"), "unix:ino");
    store.create(request.setName("taken").build());
    var rename = RenameQuestion.newBuilder().setFrom("shop_db").setStack("store");

    assertThatThrownBy(() -> store.rename(rename.setTo("taken").build(), _ -> false))
        .hasMessageContaining("exists already");
    assertThatThrownBy(() -> store.rename(rename.setTo("../out").build(), _ -> false))
        .hasMessageContaining("invalid volume name");
    assertThatThrownBy(() -> store.rename(rename.setTo("store_db").build(), "t"::equals))
        .hasMessageContaining("in use");
    store.rename(rename.build(), _ -> false);
    store.release(_ -> true);

    assertThat(store.names()).containsExactly("store_db", "taken");
    var renamed = store.get("store_db");
    assertThat(Files.getAttribute(Path.of(renamed.getMountpoint(), "rows"), "unix:ino"))
        .isEqualTo(inode);
    assertThat(renamed.getLabelsMap()).containsEntry(label, "store");
    assertThat(store.users("store_db")).isEmpty();
  }

  @Test
  void aRenameOnASecondDiskCompletesAfterACrash(@TempDir Path directory) throws Exception {
    var store = new VolumeStore(directory.resolve("volumes"), InstantSource.fixed(Instant.EPOCH));
    var disk = directory.resolve("disk");
    Files.createDirectories(disk.resolve(VolumeRoots.MARK));
    var request =
        CreateVolumeRequest.newBuilder()
            .setName("old")
            .putLabels(Mounts.DISK_LABEL, disk.toString());
    Files.writeString(Path.of(store.create(request.build()).getMountpoint(), "rows"), "kept");
    // The daemon died after the first step.
    store.roots().link("new", store.roots().of("old"));
    assertThat(store.names()).containsExactly("old");

    store.rename(RenameQuestion.newBuilder().setFrom("old").setTo("new").build(), _ -> false);

    assertThat(VolumeInventory.of(store))
        .isEqualTo(NodeVolumeNames.newBuilder().addWithData("new").build());
    assertThat(Path.of(store.get("new").getMountpoint(), "rows"))
        .hasContent("kept")
        .startsWith(disk);
    assertThat(store.root().resolve("old")).doesNotExist();
  }
}
