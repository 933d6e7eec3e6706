package dev.skein.worker.volume.restic;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.VolumeJob;
import dev.skein.worker.vm.VmLab;
import dev.skein.worker.volume.freeze.VolumeFreezer;
import java.time.Duration;
import java.time.InstantSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("root")
class VmFreezeTest {
  @Test
  void aBackupFreezesTheMachineThatHasTheVolume() throws Exception {
    var lab = new VmLab();
    try {
      var image = lab.image(VmLab.HALT);
      lab.run(VmLab.task("frozen", image, "", VmLab.volume("root", "/", 0)));
      var job = VolumeJob.newBuilder().addVolumes("root").build();
      new VolumeFreezer(lab.containers.runtime(), lab.runtime(), job, InstantSource.system())
          .whileFrozen(Duration.ofMinutes(1), watch -> watch.tick());
      var users =
          new BackupTasks(lab.containers.runtime(), lab.runtime(), job, InstantSource.system());
      assertThat(users.unflushed())
          .singleElement()
          .asString()
          .contains("power failure: no guest agent runs");
      assertThat(lab.runtime().vm("frozen").state()).isEqualTo("running");
    } finally {
      lab.close();
    }
  }
}
