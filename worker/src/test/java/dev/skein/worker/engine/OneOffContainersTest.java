package dev.skein.worker.engine;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.worker.runtime.container.ContainerLab;
import dev.skein.worker.volume.store.VolumeStaging;
import java.time.InstantSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("root")
class OneOffContainersTest {
  @Test
  @SuppressWarnings("NullAway") // A container that never starts needs no networks.
  void aContainerThatWasNeverStartedGetsNoEmptyVolumeAfterAMove() throws Exception {
    var lab = new ContainerLab();
    try {
      var clock = InstantSource.system();
      var store = lab.runtime().volumes();
      var db = CreateVolumeRequest.newBuilder().setName("db").build();
      store.acquire(db, "task", "/d");
      var made = ContainerInfo.newBuilder().setId("a".repeat(64));
      made.addMountsBuilder().setName("db");
      new OneOffContainers(lab.directory, lab.runtime(), null, new ContainerEvents(clock))
          .save(made.build());

      var job = VolumeJob.newBuilder().setId("j").addVolumes("db").build();
      var shelf = new VolumeStaging(store, _ -> false, "boot", clock);
      shelf.seal(job);
      shelf.retire(VolumeOrder.newBuilder().setJob(job).setTargetName("w2").build());

      assertThatThrownBy(() -> store.acquire(db, made.getId(), "/d"))
          .hasMessageContaining("moved to node w2");
    } finally {
      lab.close();
    }
  }
}
