package dev.skein.manager.volume.lease;

import static dev.skein.proto.v1.LeaseVerdict.LEASE_VERDICT_DEPOSED;
import static dev.skein.proto.v1.LeaseVerdict.LEASE_VERDICT_GRANTED;
import static dev.skein.proto.v1.LeaseVerdict.LEASE_VERDICT_RELEASED;
import static dev.skein.proto.v1.LeaseVerdict.LEASE_VERDICT_WAIT;
import static dev.skein.proto.v1.NodeState.NODE_STATE_DOWN;
import static dev.skein.proto.v1.NodeState.NODE_STATE_READY;
import static dev.skein.proto.v1.NodeState.NODE_STATE_UNKNOWN;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.World;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.proto.v1.LeaseVerdict;
import dev.skein.proto.v1.NodeStatus;
import dev.skein.proto.v1.RenewalRequest;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// The replica `db.1` runs on node `z`, and has a complete standby on node `a`.
class LeaseVerdictsTest {
  private final World world = VolumeWorld.create("z");
  private VolumeJob standby;

  @BeforeEach
  void start() {
    world.create(VolumeWorld.withStandby("db", "data", true)).work();
    VolumeWorld.join(world, "a");
    VolumeWorld.completeRounds(world);
    standby = VolumeStandbys.all(world.state()).getFirst();
  }

  private LeaseVerdict verdictFor(String nodeId) {
    var request = RenewalRequest.newBuilder().setStandbyId(standby.getId()).addVolumes("data");
    return LeaseVerdicts.of(world.state(), nodeId, request.setStandbyNodeId("a").build());
  }

  private String failOver() {
    world.nodeState("z", NODE_STATE_DOWN).passWorking(Duration.ofSeconds(3));
    return VolumeJobs.unfinished(world.work().state()).getFirst().getId();
  }

  @Test
  void onlyTheOwnerGetsAGrantAndOnlyWhileItHasAStandby() {
    assertThat(verdictFor("z")).isEqualTo(LEASE_VERDICT_GRANTED);
    assertThat(verdictFor("a")).isEqualTo(LEASE_VERDICT_RELEASED);

    world.update("db", spec -> spec.clearStandby()).work();

    assertThat(verdictFor("z")).isEqualTo(LEASE_VERDICT_RELEASED);
  }

  @Test
  void aRestoredSwarmRenewsNothingWhileItWaitsForTheStandbysNode() {
    var restoredAt = Times.timestamp(world.now());
    var cluster = world.state().cluster().toBuilder();
    cluster.getRestorationBuilder().setRestoredAt(restoredAt);
    world.change(ChangeSets.update(cluster.build()));
    var unheard = NodeStatus.newBuilder().setState(NODE_STATE_UNKNOWN).setSince(restoredAt);
    world.node("a", node -> node.setStatus(unheard));
    assertThat(verdictFor("z")).isEqualTo(LEASE_VERDICT_WAIT);

    world.nodeState("a", NODE_STATE_DOWN);

    assertThat(verdictFor("z")).isEqualTo(LEASE_VERDICT_GRANTED);
  }

  @Test
  void theOwnerWaitsDuringAFailoverAndGoesOnIfThatFails() {
    failOver();
    assertThat(verdictFor("z")).isEqualTo(LEASE_VERDICT_WAIT);

    world.nodeState("z", NODE_STATE_READY).work();

    assertThat(verdictFor("z")).isEqualTo(LEASE_VERDICT_GRANTED);
  }

  @Test
  void aFormerOwnerStaysDeposedUntilItHasRetiredItsCopyHoweverLongItIsAway() {
    var failover = failOver();
    VolumeWorld.reach(world, failover, VOLUME_JOB_PHASE_SWITCHING);
    assertThat(verdictFor("z")).isEqualTo(LEASE_VERDICT_DEPOSED);
    VolumeWorld.reach(world, failover, VOLUME_JOB_PHASE_DONE);
    world.passWorking(Duration.ofDays(30)).nodeState("z", NODE_STATE_READY).work();
    assertThat(verdictFor("z")).isEqualTo(LEASE_VERDICT_DEPOSED);

    VolumeWorld.report(world, failover);
    VolumeWorld.report(world, standby.getId());
    assertThat(verdictFor("z")).isEqualTo(LEASE_VERDICT_RELEASED);

    world.passWorking(Duration.ofDays(2));
    assertThat(world.state().objects(Kinds.VOLUME_JOB).get(standby.getId())).isNull();
    assertThat(verdictFor("z")).isEqualTo(LEASE_VERDICT_RELEASED);
  }
}
