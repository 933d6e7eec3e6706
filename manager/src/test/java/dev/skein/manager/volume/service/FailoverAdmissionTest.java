package dev.skein.manager.volume.service;

import static dev.skein.manager.volume.plan.VolumeWorld.completeRounds;
import static dev.skein.manager.volume.plan.VolumeWorld.draft;
import static dev.skein.manager.volume.plan.VolumeWorld.withStandby;
import static dev.skein.proto.v1.NodeState.NODE_STATE_DOWN;
import static dev.skein.proto.v1.VolumeJobType.VOLUME_JOB_TYPE_MOVE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.proto.v1.FailoverVolumeRequest;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ChangeSets;
import org.junit.jupiter.api.Test;

class FailoverAdmissionTest {
  private final World world = VolumeWorld.create("z");

  private AdmissionResult decide(String name, String from) throws Rejection {
    var request = FailoverVolumeRequest.newBuilder().setName(name).setFrom(from).build();
    return new FailoverAdmission(request, "f", world.now()).decide(world.state());
  }

  @Test
  void ofSeveralOwnersTheLostOneIsMeantAndItsMoveEndsInTheSameCommit() throws Rejection {
    world.create(withStandby("db", "data", false)).work();
    VolumeWorld.join(world, "y");
    world.scale("db", 2).work();
    VolumeWorld.join(world, "a");
    completeRounds(world);
    VolumeWorld.begin(world, draft("move", VOLUME_JOB_TYPE_MOVE, "a"), "z", "data");
    assertThatThrownBy(() -> decide("data", "")).hasMessageContaining("y, z each have");
    assertThatThrownBy(() -> decide("date", "")).hasMessageContaining("no replica has");
    world.nodeState("z", NODE_STATE_DOWN).work();
    assertThatThrownBy(() -> decide("data", "y")).hasMessageContaining("is not down");

    var admitted = decide("data", "");
    world.store().commit(ChangeSets.of(world.now(), admitted.changes()));

    assertThat(admitted.warnings()).singleElement().asString().startsWith("this ends the move");
    assertThat(VolumeJobs.unfinished(world.state())).map(VolumeJob::getId).containsExactly("f");
  }

  @Test
  void aNodesNameNeverMeansAnotherNodeWhoseIdBeginsWithIt() {
    world.create(withStandby("db", "data", false)).work();
    VolumeWorld.join(world, "zebra");
    world.scale("db", 2).work();
    VolumeWorld.join(world, "a");
    completeRounds(world);
    world.nodeState("zebra", NODE_STATE_DOWN).work();
    assertThatThrownBy(() -> decide("data", "z")).hasMessageContaining("node z has volume data");
  }
}
