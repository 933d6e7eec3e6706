package dev.skein.worker.volume.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.RetiredVolume;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiscardedDisksTest {
  @TempDir Path directory;
  private Instant now = Instant.parse("2026-05-01T00:00:00Z");

  private VolumeStore store() {
    return new VolumeStore(directory.resolve("volumes"), () -> now);
  }

  private InactiveCopies spares() {
    return new InactiveCopies(directory.resolve("volumes"), new DurableChanges());
  }

  private void end(String id, Duration ran) throws IOException {
    var task = AssignedTask.newBuilder().setServiceName("erp");
    task.getTaskBuilder().setServiceId("s1").setSlot(1);
    var files = Files.createDirectory(directory.resolve(id));
    Files.writeString(files.resolve("disk"), id);
    now = now.plus(ran);
    store().disks().keep(id, task.build().toByteString(), now.minus(ran), files);
  }

  @Test
  void aCrashLoopDisplacesOnlyItsOwnDisks() throws IOException {
    end("first", Duration.ofSeconds(1));
    end("months", Duration.ofDays(3));
    for (var crash = 1; crash <= 8; crash++) {
      end("crash" + crash, Duration.ofSeconds(5));
    }
    assertThat(spares().list(_ -> false))
        .extracting(RetiredVolume::getTaskId)
        .hasSizeLessThanOrEqualTo(5)
        .contains("months", "crash8");
  }

  @Test
  void aDiskStaysForSevenDays() throws IOException {
    end("first", Duration.ofHours(1));
    assertThat(spares().sweep(now, _ -> true)).isEqualTo(now.plus(Duration.ofDays(7)));
    assertThat(spares().list(_ -> false))
        .extracting(RetiredVolume::getName)
        .containsExactly("erp.1");
  }

  @Test
  void aRecoveredDiskIsANewVolumeAndReplacesNone() throws IOException {
    end("first", Duration.ofHours(1));
    end("second", Duration.ofHours(1));
    var copies = spares().list(_ -> false);

    store().disks().recover(copies.getFirst().getId(), "erp", _ -> false);

    assertThatThrownBy(() -> store().disks().recover(copies.getLast().getId(), "erp", _ -> false))
        .hasMessageContaining("exists already");
    assertThat(Path.of(store().get("erp").getMountpoint(), "disk")).hasContent("first");
    assertThat(spares().list(_ -> false)).containsExactly(copies.getLast());
  }

  @Test
  void aNamedVolumeTakesOverTheDefaultDiskOfTheSameImage() throws IOException {
    var store = store();
    var disk = AnonymousVolumes.name("erp.1", "/");
    var data = store.create(CreateVolumeRequest.newBuilder().setName(disk).build()).getMountpoint();
    Files.writeString(Path.of(data, BaseImageRecord.FILE), "{'image': 'legacy:1', 'files': 'one'}");
    var named = store.create(CreateVolumeRequest.newBuilder().setName("root").build());
    var task = AssignedTask.newBuilder().setServiceName("erp");
    task.getTaskBuilder().setServiceId("s1").setSlot(1);

    assertThat(store.disks().adoptDefault(task.build().toByteString(), "root", "two")).isEmpty();
    assertThat(store.disks().adoptDefault(task.build().toByteString(), "root", "one"))
        .isEqualTo(disk);
    assertThat(Path.of(named.getMountpoint(), BaseImageRecord.FILE)).exists();
    assertThat(store.names()).containsExactly("root");
  }

  @Test
  void theDiskOfAStoppedTaskBecomesAVolumeThatDoesNotExpire() throws IOException {
    end("first", Duration.ofHours(1));
    store().disks().adoptDiskOf("first", "erp");
    assertThat(Path.of(store().get("erp").getMountpoint(), "disk")).hasContent("first");
    assertThat(spares().list(_ -> false)).isEmpty();
  }
}
