package dev.skein.worker.volume.job;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.common.time.Times;
import dev.skein.host.process.Programs;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.StandbyConfig;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.worker.volume.store.VolumeStaging;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// A volume has moved away from a disk that has room for one copy of it.
@Tag("root")
class StandbyCopiesTest {
  private static final VolumeJob STANDBY =
      VolumeJob.newBuilder()
          .setId("next")
          .setType(VolumeJobType.VOLUME_JOB_TYPE_STANDBY)
          .setStandby(StandbyConfig.getDefaultInstance())
          .addVolumes("db")
          .setBaseId("move")
          .build();

  private final InstantSource clock = InstantSource.system();
  private final byte[] table = new byte[20 << 20];
  @TempDir Path disk;
  private VolumeStaging staging;

  @BeforeEach
  void makeDisk() throws IOException {
    assumeTrue(System.getProperty("user.name").equals("root"), "only root mounts disks");
    Programs.output("mount", "-t", "tmpfs", "-o", "size=32m", "tmpfs", disk.toString());
    staging = new VolumeStaging(new VolumeStore(disk, clock), _ -> false, "boot", clock);
  }

  @AfterEach
  void unmount() throws IOException {
    if (staging != null) {
      Programs.output("umount", "--lazy", disk.toString());
    }
  }

  private void moveAway(Duration keepOld) throws IOException {
    var volume =
        staging
            .store()
            .acquire(CreateVolumeRequest.newBuilder().setName("db").build(), "task", "/data");
    new Random(1).nextBytes(table);
    Files.write(Path.of(volume.getMountpoint(), "table"), table);
    var move =
        VolumeJob.newBuilder()
            .setId("move")
            .setType(VolumeJobType.VOLUME_JOB_TYPE_MOVE)
            .addVolumes("db")
            .setSpare(true)
            .setKeepOld(Times.proto(keepOld))
            .build();
    staging.seal(move);
    staging.retire(VolumeOrder.newBuilder().setJob(move).build());
  }

  @Test
  void theOldCopyBecomesTheStandbyIfNobodyHasAskedToKeepIt() throws Exception {
    moveAway(Duration.ZERO);
    var copies = new StandbyCopies(staging);

    copies.inherit(STANDBY, clock, _ -> {});

    assertThat(copies.apply(STANDBY)).isNotNull();
    assertThat(staging.spares().list(_ -> false)).isEmpty();
  }

  @Test
  void anOldCopyThatMustStayMakesTheStandbyLackRoom() throws Exception {
    moveAway(Duration.ofDays(1));
    var free = Files.getFileStore(disk).getUsableSpace();

    assertThatThrownBy(() -> new StandbyCopies(staging).inherit(STANDBY, clock, _ -> {}))
        .isInstanceOf(VolumeCopier.PermanentFailure.class)
        .hasMessageContaining("skein volume discard");

    assertThat(Files.getFileStore(disk).getUsableSpace()).isEqualTo(free);
    var old = Path.of(staging.spares().list(_ -> false).getFirst().getPath());
    assertThat(old.resolve("_data/table")).hasBinaryContent(table);
  }
}
