package dev.skein.manager.service.reconcile;

import static dev.skein.manager.plan.World.replicated;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.Workload;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Which replicas go when a service scales down, and which come back.
final class ScaleDownTest {
  private final World world = new World().cluster(0).nodes("a", "b", "c");

  private static ServiceSpec.Builder db(String kind) {
    var spec = VolumeWorld.stateful("db", "data{{.Task.Slot}}");
    var mount = spec.getTaskTemplateBuilder().getContainerSpecBuilder().getMountsBuilder(0);
    switch (kind) {
      case "bind mount" ->
          mount.setType(MountType.MOUNT_TYPE_BIND).setSource("/srv/{{.Task.Slot}}");
      case "share" ->
          mount
              .getVolumeOptionsBuilder()
              .getDriverConfigBuilder()
              .putOptions("type", "nfs")
              .putOptions("device", ":/db/{{.Task.Slot}}");
      case "roaming volume" -> spec.setVolumeRoaming(true);
      case "read-only volume" -> mount.setReadOnly(true);
      case "clustered" -> spec = replicated("db", 1).setWorkload(Workload.WORKLOAD_CLUSTERED);
      default -> {}
    }
    return spec;
  }

  private List<Integer> scale(int replicas) {
    world.scale("db", replicas).passWorking(ofSeconds(1));
    return world.live("db").stream().map(Task::getSlot).sorted().toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"volume", "roaming volume", "bind mount", "share", "clustered"})
  void theNewestReplicaGoesAlthoughAnOlderOneIsRestarting(String kind) {
    world.create(db(kind));
    scale(3);
    world.fail(world.slot("db", 1)).settle();

    assertThat(scale(2)).containsExactly(1, 2);
  }

  @Test
  void aReplicaWhoseNodeIsDownKeepsItsSlot() {
    world.create(db("volume"));
    scale(2);
    world.nodeState(world.slot("db", 1).getNodeId(), NodeState.NODE_STATE_DOWN).work();

    assertThat(scale(1)).containsExactly(1);
  }

  @Test
  void aReplicaThatOnlyReadsHasNoData() {
    world.create(db("read-only volume"));
    scale(3);
    world.fail(world.slot("db", 1)).settle();

    assertThat(scale(2)).containsExactly(2, 3);
  }

  @Test
  void aReplicaWithoutDataGoesFirstAndTheOneWithDataComesBackFirst() {
    world.create(db("volume")).scale("db", 2).workExcept(task -> task.getSlot() == 1);
    world.fail(world.slot("db", 2)).settle();

    assertThat(scale(1)).containsExactly(2);
    scale(0);
    assertThat(scale(1)).containsExactly(2);
  }

  @Test
  void aReplicaThatIsAddedInALowerSlotIsStillTheNewest() {
    world.create(replicated("db", 2)).work().fail(world.slot("db", 1)).settle();
    assertThat(scale(1)).containsExactly(2);
    var mount = db("volume").getTaskTemplate().getContainerSpec().getMounts(0);
    world.update(
        "db",
        spec -> {
          spec.getTaskTemplateBuilder().getContainerSpecBuilder().addMounts(mount);
          return spec;
        });
    world.passWorking(ofSeconds(30));

    assertThat(scale(2)).containsExactly(1, 2);
    world.changeLeader();
    assertThat(scale(1)).containsExactly(2);
    scale(0);
    assertThat(scale(1)).containsExactly(2);
  }
}
