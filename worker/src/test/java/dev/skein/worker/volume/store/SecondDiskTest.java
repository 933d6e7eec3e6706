package dev.skein.worker.volume.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import dev.skein.common.time.Times;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeOrder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// The second disk is another file system, so a rename between the two would fail.
class SecondDiskTest {
  private static final InstantSource CLOCK = InstantSource.fixed(Instant.EPOCH);

  @TempDir Path directory;

  @TempDir(factory = VolumeStagingTest.InMemory.class)
  Path disk;

  private VolumeStore store;
  private VolumeStaging staging;

  @BeforeEach
  void start() throws IOException {
    Files.createDirectory(disk.resolve(VolumeRoots.MARK));
    store = new VolumeStore(directory.resolve("volumes"), CLOCK);
    staging = new VolumeStaging(store, _ -> false, "boot", CLOCK);
  }

  private Path create(Path on) throws IOException {
    var request = CreateVolumeRequest.newBuilder().setName("db");
    return Path.of(
        store.create(request.putLabels(Mounts.DISK_LABEL, on.toString()).build()).getMountpoint());
  }

  private VolumeJob.Builder job(String id, VolumeJobType type) {
    return VolumeJob.newBuilder()
        .setId(id)
        .setType(type)
        .addVolumes("db")
        .setSourceNodeId("a")
        .setTargetNodeId("a")
        .setDisk(disk.toString());
  }

  @Test
  void aVolumeIsReplacedRetiredRecoveredAndRemovedOnItsDisk() throws IOException {
    var file = Files.writeString(create(disk).resolve("f"), "old");
    assertThat(file.toRealPath()).startsWith(disk);

    var restore = job("restore", VolumeJobType.VOLUME_JOB_TYPE_RESTORE).build();
    staging.reserve(restore);
    var staged = Files.createDirectory(staging.staging(restore).resolve("db/_data"));
    Files.writeString(staged.resolve("f"), "new");
    staging.complete(restore);
    staging.seal(restore);
    staging.place(restore);
    staging.place(restore);
    assertThat(file.toRealPath()).startsWith(disk).hasContent("new");

    var old = staging.spares().list(_ -> true).getFirst();
    store.disks().recover(old.getId(), "rescued", _ -> true);
    assertThat(Path.of(store.get("rescued").getMountpoint(), "f")).hasContent("old");

    store.removeUnlessUsed("db");
    store.removeUnlessUsed("rescued");
    assertThat(store.names()).isEmpty();
    try (var left = Files.walk(disk)) {
      assertThat(left).noneMatch(path -> path.endsWith("f"));
    }
  }

  @Test
  void aDiskThatIsNotAllowedOrNotMountedGetsNoVolume() throws IOException {
    assertThatIOException()
        .isThrownBy(() -> create(directory))
        .withMessageContaining("has no directory " + directory.resolve(VolumeRoots.MARK));

    create(disk);
    Files.move(disk.resolve(VolumeRoots.MARK), disk.resolve("unmounted"));

    assertThatIOException()
        .isThrownBy(() -> store.create(CreateVolumeRequest.newBuilder().setName("db").build()))
        .withMessageContaining("mount its disk");
    assertThat(store.roots().linked())
        .as("the node goes on checking the disk")
        .singleElement()
        .matches(root -> root.startsWith(disk));
  }

  @Test
  void onlyTheNewestSpareCopyOfAVolumeStays() throws IOException {
    var data = create(disk);
    var description = Files.readAllBytes(data.resolveSibling("volume"));
    for (var id : List.of("asked", "first", "second")) {
      Files.write(create(disk).resolveSibling("volume"), description);
      var move =
          job(id, VolumeJobType.VOLUME_JOB_TYPE_MOVE)
              .setSpare(true)
              .setCause(id.equals("asked") ? "" : "its machine shuts down")
              .setKeepOld(Times.proto(Duration.ofDays(1)));
      var later =
          new VolumeStaging(store, _ -> false, "boot", () -> Instant.ofEpochSecond(id.length()));
      later.seal(move.build());
      later.retire(VolumeOrder.newBuilder().setJob(move).build());
    }

    staging.spares().sweep(Instant.EPOCH, _ -> true);

    assertThat(staging.spares().list(_ -> false))
        .map(copy -> Path.of(copy.getPath()).getParent().getFileName().toString())
        .containsExactlyInAnyOrder("asked", "second");
  }
}
