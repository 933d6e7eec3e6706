package dev.skein.manager.volume;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.schedule.PlacementReasons;
import dev.skein.manager.schedule.WaitReasons;
import dev.skein.model.Features;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRefusal;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// The replica `db.1` begins on node `z`. Without its volume it would prefer `a`.
class VolumeHomesTest {
  private final World world = new World();

  private static ServiceSpec.Builder stateful(String name, String volume) {
    var spec = World.replicated(name, 1);
    spec.getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource(volume)
        .setTarget("/data");
    return spec;
  }

  private void join(String name) {
    world.node(
        name,
        node ->
            node.setDescription(
                node.getDescription().toBuilder().setFeatureLevel(Features.PROGRAM)));
  }

  /// The node of a replica once all is done; "" if it waits.
  private String node(int slot) {
    return world.work().passWorking(Duration.ofSeconds(30)).slot("db", slot).getNodeId();
  }

  private String reason(int slot) {
    return new WaitReasons(world.state()).explained(world.slot("db", slot)).getStatus().getErr();
  }

  @BeforeEach
  void start() {
    join("z");
    var cluster = Cluster.newBuilder().setId("cluster").setFeatureLevel(Features.PROGRAM);
    cluster.getSpecBuilder().getOrchestrationBuilder().setTaskHistoryRetentionLimit(0);
    world.change(ChangeSets.create(cluster.build()));
    world.create(stateful("db", "data")).create(World.replicated("load", 3)).work();
    join("a");
  }

  @Test
  void aReplicaReturnsAfterFailureUpdateScalingAndRedeployment() {
    world.fail(world.slot("db", 1));
    assertThat(node(1)).isEqualTo("z");
    world.changeLeader().newArgs("db", "new");
    assertThat(node(1)).isEqualTo("z");
    world.scale("db", 0).work().scale("db", 1);
    assertThat(node(1)).isEqualTo("z");
    world.removeService("db").work().create(stateful("db", "data"));
    assertThat(node(1)).isEqualTo("z");
  }

  @Test
  void aReplicaWaitsForItsNodeAndKeepsNoOtherWaiting() {
    world.nodeState("z", NodeState.NODE_STATE_DOWN).scale("db", 2);

    assertThat(node(2)).isEqualTo("a");
    assertThat(reason(1))
        .isEqualTo("waiting for node z, which has its volume data (1 node not ready)");
    assertThat(new PlacementReasons(world.state()).refusals(world.slot("db", 1)))
        .map(NodeRefusal::getFilter)
        .containsExactlyInAnyOrder("volume", "not-ready");
    world.drain("a").scale("db", 3);
    assertThat(node(3)).isEmpty();
    assertThat(reason(3)).startsWith("no suitable node");

    world.nodeState("z", NodeState.NODE_STATE_READY);
    assertThat(node(1)).isEqualTo("z");
    assertThat(reason(2)).startsWith("waiting for node a");
  }

  @Test
  void roamingLetsADrainedReplicaGoAndItsNewNodeBecomesItsHome() {
    world.drain("z");
    assertThat(node(1)).isEmpty();

    world.update("db", spec -> spec.setVolumeRoaming(true));
    assertThat(node(1)).isEqualTo("a");

    world.update("db", spec -> spec.setVolumeRoaming(false));
    world.availability("z", NodeAvailability.NODE_AVAILABILITY_ACTIVE).drain("a");
    assertThat(node(1)).isEmpty();
  }

  @Test
  void aReplicaStartsOnlyAfterTheTaskThatRanOnWhileItsNodeWasCutOff() {
    var old = world.slot("db", 1);
    world.nodeState("z", NodeState.NODE_STATE_DOWN).settle().pass(Duration.ofMinutes(1));

    world
        .nodeState("z", NodeState.NODE_STATE_READY)
        .workExcept(task -> task.getId().equals(old.getId()));

    assertThat(reason(1)).endsWith("(the task before it is still stopping)");
    assertThat(node(1)).isEqualTo("z");
  }

  @Test
  void removingTheNodeFreesTheReplica() {
    world.nodeState("z", NodeState.NODE_STATE_DOWN).work().removeNode("z");
    assertThat(node(1)).isEqualTo("a");
  }

  @Test
  void aConstraintAgainstTheNodeFreesTheReplica() {
    world.update(
        "db",
        spec -> {
          spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.hostname==a");
          return spec;
        });
    assertThat(node(1)).isEqualTo("a");
  }

  @Test
  void volumesOnAServerOrOfOneTaskTieNothing() {
    var remote = stateful("x", "data").getTaskTemplateBuilder();
    remote
        .getContainerSpecBuilder()
        .getMountsBuilder(0)
        .getVolumeOptionsBuilder()
        .getDriverConfigBuilder()
        .putOptions("type", "nfs");
    assertThat(VolumeHomes.volumesOf(remote.build())).isEmpty();
    assertThat(VolumeHomes.volumesOf(stateful("x", "").getTaskTemplate())).isEmpty();
    assertThat(VolumeHomes.volumesOf(stateful("x", "v{{.Task.ID}}").getTaskTemplate())).isEmpty();
    assertThat(VolumeHomes.volumesOf(stateful("x", "v{{.Task.Slot}}").getTaskTemplate()))
        .hasSize(1);
  }

  @Test
  void claimsOfRemovedServicesMakeRoom() {
    var old =
        VolumeClaim.newBuilder()
            .setService("gone")
            .addSlots(1)
            .setVolume("v".repeat(ClaimPlanner.BYTES_PER_NODE - 30));
    world
        .node("z", node -> node.addVolumeClaims(old))
        .drain("a")
        .create(stateful("next", "data"))
        .work();

    assertThat(Objects.requireNonNull(world.state().node("z")).getVolumeClaimsList())
        .map(VolumeClaim::getService)
        .containsExactly("db", "next");
  }

  @Test
  void anOlderWorkerGetsOnlyTasksThatItUnderstands() {
    world.nodes("old").drain("a").drain("z").scale("db", 2);

    assertThat(node(2)).isEmpty();
    assertThat(reason(2)).contains("skein is too old for the service on 1 node");
    assertThat(world.slot("load", 1).getNodeId()).isEqualTo("old");

    join("old");
    assertThat(node(2)).isEqualTo("old");
  }
}
