package dev.skein.manager.volume.plan;

import static dev.skein.manager.volume.plan.VolumeWorld.stateful;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.volume.session.VolumeReportSanitizer;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.List;
import org.junit.jupiter.api.Test;

class VolumeClaimReaperTest {
  private final World world = VolumeWorld.create("a");

  private void report(String node, NodeVolumeNames.Builder names) {
    var taken = VolumeReportSanitizer.names(names.build());
    world.node(node, it -> it.setDescription(it.getDescription().toBuilder().setVolumes(taken)));
    world.work();
  }

  private void list(String node, String... volumes) {
    report(node, NodeVolumeNames.newBuilder().addAllWithData(List.of(volumes)));
  }

  private List<VolumeClaim> claims(String node) {
    return requireNonNull(world.state().node(node)).getVolumeClaimsList();
  }

  private void leaveVolume() {
    world.create(stateful("db", "data")).work();
    list("a", "data");
    world.removeService("db").work();
  }

  private static VolumeClaim claim(String source, Integer... slots) {
    var claim = VolumeClaim.newBuilder().setService("db").setVolume(source);
    return claim.addAllSlots(List.of(slots)).build();
  }

  @Test
  void aServiceWhoseVolumeWasDeletedMayRunAnywhereWhenItIsCreatedAgain() {
    leaveVolume();
    report("a", NodeVolumeNames.newBuilder().addWithoutData("data"));
    assertThat(claims("a")).hasSize(1);

    list("a");
    assertThat(claims("a")).isEmpty();
    VolumeWorld.join(world, "b");
    world.drain("a").create(stateful("db", "data")).work();
    assertThat(world.slot("db", 1).getNodeId()).isEqualTo("b");
  }

  @Test
  void aReplicaKeepsItsClaimUntilItsServiceIsGone() {
    world.create(stateful("db", "data")).work();
    list("a");
    world.scale("db", 0).work();
    assertThat(claims("a")).hasSize(1);
    world.removeService("db").work();
    assertThat(claims("a")).isEmpty();
  }

  @Test
  void onlyTheCompleteListOfAReadyNodeProvesADeletion() {
    leaveVolume();
    report("a", NodeVolumeNames.newBuilder().setIncomplete(true));
    assertThat(claims("a")).hasSize(1);

    world.nodeState("a", NodeState.NODE_STATE_DOWN);
    list("a");
    assertThat(claims("a")).hasSize(1);

    world.nodeState("a", NodeState.NODE_STATE_READY).work();
    world.changeLeader().work();
    assertThat(claims("a")).isEmpty();
  }

  @Test
  void onlyTheSlotsOfDeletedVolumesGoAndHostPathsStay() {
    var perSlot = "{{.Service.Name}}-{{.Task.Slot}}";
    var byLabel = claim("x{{.Service.Labels.tier}}", 1);
    var all = List.of(claim(perSlot, 1, 2, 3), claim("/srv/db", 1), byLabel);
    world.node("a", it -> it.addAllVolumeClaims(all));
    list("a", "db-2");
    assertThat(claims("a")).containsExactly(claim(perSlot, 2), claim("/srv/db", 1), byLabel);
  }

  @Test
  void anAnonymousVolumeThatWasMountedByItsNameKeepsItsClaim() {
    world.create(stateful("db", "0a".repeat(32))).work();
    list("a");
    world.removeService("db").work();
    assertThat(claims("a")).hasSize(1);
  }

  @Test
  void aRestoredVolumeKeepsItsClaimWhileTheNodeMayNotHaveListedIt() {
    list("a");
    var restore =
        VolumeWorld.draft("r", VolumeJobType.VOLUME_JOB_TYPE_RESTORE, "a")
            .addVolumes("data")
            .addClaims(claim("data", 1));
    var done =
        VolumeJobs.entering(restore.build(), VolumeJobPhase.VOLUME_JOB_PHASE_DONE, world.now());
    world.change(ChangeSets.create(Kinds.VOLUME_JOB, done.build()));
    world.node("a", it -> it.addVolumeClaims(claim("data", 1)));

    world.pass(VolumeClaimReaper.REPORT_DELAY_MAX.minusSeconds(1));
    assertThat(claims("a")).hasSize(1);
    world.pass(VolumeClaimReaper.REPORT_DELAY_MAX);
    assertThat(claims("a")).isEmpty();
  }

  @Test
  void aMachineThatRejoinsWithoutTheVolumeLeavesNoClaimOnEitherNode() {
    leaveVolume();
    world.nodeState("a", NodeState.NODE_STATE_DOWN);
    VolumeWorld.join(world, "b");
    world.node("b", it -> it.setDescription(it.getDescription().toBuilder().addFormerNodeIds("a")));
    list("b");
    assertThat(claims("a")).isEmpty();
    assertThat(claims("b")).isEmpty();
  }
}
