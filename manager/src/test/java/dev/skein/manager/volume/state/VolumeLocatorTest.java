package dev.skein.manager.volume.state;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.capacity.pack.ReservationPacking;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.plan.schedule.PlacementReasons;
import dev.skein.manager.plan.schedule.WaitReasons;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.query.Convergence;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.ConvergenceState;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRefusal;
import dev.skein.proto.v1.NodeRemark;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.RemoveNodeRequest;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeUser;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// The replica `db.1` begins on node `z`. Without its volume it would prefer `a`.
class VolumeLocatorTest {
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
                node.getDescription().toBuilder().setFeatureLevel(FeatureLevels.PROGRAM)));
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
    var cluster = Cluster.newBuilder().setId("cluster").setFeatureLevel(FeatureLevels.PROGRAM);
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
  void aWaitingReplicaNamesItsVolumeWithoutPlaceholders() {
    world.removeService("db").work().drain("a");
    world.create(stateful("db", "data-{{.Task.Slot}}"));
    assertThat(node(1)).isEqualTo("z");
    world.nodeState("z", NodeState.NODE_STATE_DOWN);

    assertThat(node(1)).isEmpty();
    assertThat(reason(1)).startsWith("waiting for node z, which has its volume data-1 (");
  }

  @Test
  void aReplicaWaitsForItsNodeAndKeepsNoOtherWaiting() {
    world.nodeState("z", NodeState.NODE_STATE_DOWN).scale("db", 2);

    assertThat(node(2)).isEqualTo("a");
    assertThat(reason(1))
        .startsWith("waiting for node z, which has its volume data (1 node not ready)")
        .contains("skein volume abandon db.1");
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
    // Without the update, the old task would go on.
    world
        .update(
            "db",
            spec -> spec.setTaskTemplate(spec.getTaskTemplate().toBuilder().setForceUpdate(1)))
        .settle();

    world
        .nodeState("z", NodeState.NODE_STATE_READY)
        .workExcept(task -> task.getId().equals(old.getId()));

    assertThat(reason(1)).endsWith("(the task before it is still stopping)");
    assertThat(node(1)).isEqualTo("z");
  }

  private void rejoin(String name, String former) {
    join(name);
    world.node(
        name,
        node -> node.setDescription(node.getDescription().toBuilder().addFormerNodeIds(former)));
  }

  private void leave(String name) {
    world
        .node(
            name,
            node ->
                node.setStatus(
                    node.getStatus().toBuilder()
                        .setState(NodeState.NODE_STATE_DOWN)
                        .setSince(Times.timestamp(world.now()))))
        .work();
  }

  /// Admits and commits a command, and returns its warnings.
  private List<String> command(Mutation mutation) throws Rejection {
    var admitted = new Admission(List::of, new SecureRandom()).admit(world.state(), mutation);
    admitted.changes().forEach(world::change);
    return admitted.warnings();
  }

  private List<String> remove(String name) throws Rejection {
    return command(new Mutation.RemoveNode(RemoveNodeRequest.newBuilder().setRef(name).build()));
  }

  private List<String> update(ServiceSpec.Builder spec) throws Rejection {
    var request = UpdateServiceRequest.newBuilder().setRef("db").setSpec(spec);
    return command(new Mutation.UpdateService(request.build(), world.now()));
  }

  private ServiceSpec.Builder container() {
    var spec = stateful("db", "data");
    spec.getTaskTemplateBuilder().setRuntime("container").getContainerSpecBuilder().setImage("db");
    return spec;
  }

  @Test
  void aRemovalNamesAReplicaWhoseSlotExceedsTheNumberOfReplicas() throws Rejection {
    world.scale("db", 2);
    assertThat(node(2)).isEqualTo("a");
    leave("z");
    assertThat(node(1)).isEmpty();
    // Without its data, the lower slot is the one that goes.
    world.state().tasksOfNode("z").stream()
        .map(task -> ChangeSets.remove(Kinds.TASK, task.getId()))
        .forEach(world::change);
    world.node("z", Node.Builder::clearVolumeClaims).scale("db", 1).work();
    leave("a");

    assertThat(remove("a")).singleElement().asString().startsWith("db.2 has its data");
  }

  @Test
  void aMachineThatLeavesAndJoinsAgainGetsItsReplicaBack() throws Rejection {
    leave("z");
    rejoin("z2", "z");
    assertThat(node(1)).isEqualTo("z2");
    assertThat(world.state().node("z").getVolumeClaimsList()).isEmpty();
    assertThat(remove("z")).isEmpty();
    assertThat(node(1)).isEqualTo("z2");
  }

  @Test
  void theManagerOfARestoredSwarmKeepsTheClaimsOfTheNodeThatItReplaces() {
    var claims = world.state().node("z").getVolumeClaimsList();
    join("z2");
    world.change(
        ChangeSets.update(world.state().node("z2").toBuilder().addAllVolumeClaims(claims).build()));
    world.change(ChangeSets.remove(Kinds.NODE, "z"));
    world.changeLeader();

    assertThat(node(1)).isEqualTo("z2");
  }

  @Test
  void aMachineMayJoinAgainBeforeItsFormerNodeIsDown() {
    rejoin("z2", "z");
    assertThat(node(1)).isEqualTo("z");
    leave("z");
    assertThat(node(1)).isEqualTo("z2");
  }

  private void constrain(String constraint) {
    var spec = stateful("db", "data");
    spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints(constraint);
    world.update("db", _ -> spec).work();
  }

  private void label(String name) {
    world.node(name, node -> node.setSpec(node.getSpec().toBuilder().putLabels("db", "1")));
  }

  @Test
  void aReplicaWaitsWhileItsMachineLacksTheLabelThatItHadBefore() throws Rejection {
    label("a");
    label("z");
    constrain("node.labels.db==1");
    leave("z");
    rejoin("z2", "z");
    assertThat(node(1)).isEmpty();
    assertThat(reason(1)).startsWith("waiting for node z2,");
    assertThat(remove("z")).isEmpty();
    assertThat(node(1)).isEmpty();

    label("z2");
    assertThat(node(1)).isEqualTo("z2");
    assertThat(world.state().cluster().getRemovedNodesList()).isEmpty();
  }

  @Test
  void aConstraintThatChangesToTheMachinesNewNodeReleasesNothing() throws Rejection {
    constrain("node.id==z");
    leave("z");
    rejoin("z2", "z");
    assertThat(node(1)).isEmpty();

    var spec = container();
    var placement =
        spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==z");
    world.update("db", _ -> spec);
    placement.setConstraints(0, "node.id!=z");
    assertThat(update(spec)).isEmpty();
    // These nodes run no containers.
    constrain("node.id!=z");
    assertThat(node(1)).isEqualTo("z2");
  }

  @Test
  void aCopyOfTheDiskAttractsNoReplica() {
    rejoin("clone", "z");
    world.work().pass(Duration.ofHours(1));
    leave("z");
    assertThat(node(1)).isEmpty();
    assertThat(reason(1)).startsWith("waiting for node z,");
  }

  @Test
  void theReplicaOfARemovedNodeWaitsForItsMachine() throws Rejection {
    leave("z");
    assertThat(remove("z"))
        .singleElement()
        .asString()
        .startsWith("db.1 has its data in the volume data on node z, and waits");
    assertThat(node(1)).isEmpty();
    assertThat(reason(1)).contains("the node was removed", "skein volume abandon db.1");
    world.changeLeader();
    rejoin("z2", "z");
    assertThat(node(1)).isEqualTo("z2");
    assertThat(world.state().cluster().getRemovedNodesList()).isEmpty();
  }

  @Test
  void roamingFreesTheReplicaOfARemovedNodeForGood() throws Rejection {
    leave("z");
    remove("z");
    world.update("db", spec -> spec.setVolumeRoaming(true));
    assertThat(node(1)).isEqualTo("a");
    assertThat(world.state().cluster().getRemovedNodesList()).isEmpty();
  }

  @Test
  void eachChangeThatPartsAReplicaFromItsDataSaysSo() throws Rejection {
    var parted = "db.1 may now start without its data, which stays in the volume data on node z";
    for (var name : world.state().nodes().keys()) {
      world.node(
          name,
          node -> {
            node.getDescriptionBuilder()
                .addCapabilitiesBuilder()
                .setName("container")
                .setAvailable(true);
            return node;
          });
    }
    world.update("db", _ -> container());
    assertThat(update(container().putLabels("a", "b"))).isEmpty();
    assertThat(update(container().setVolumeRoaming(true))).containsExactly(parted);
    assertThat(update(container())).isEmpty();
    var renamed = container();
    renamed.getTaskTemplateBuilder().getContainerSpecBuilder().getMountsBuilder(0).setSource("dta");
    assertThat(update(renamed))
        .singleElement()
        .asString()
        .startsWith("db no longer mounts the volume data on node z, where its data stays")
        .contains("skein volume rename data dta");
    assertThat(update(container())).isEmpty();
  }

  @Test
  void aConstraintAgainstTheNodeDoesNotFreeTheReplica() {
    constrain("node.hostname==a");
    assertThat(node(1)).isEqualTo("z");
    world.fail(world.slot("db", 1));
    assertThat(node(1)).isEmpty();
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
    assertThat(VolumeLocator.volumesOf(remote.build())).isEmpty();
    assertThat(VolumeLocator.volumesOf(stateful("x", "").getTaskTemplate())).isEmpty();
    assertThat(VolumeLocator.volumesOf(stateful("x", "v{{.Task.ID}}").getTaskTemplate())).isEmpty();
    assertThat(VolumeLocator.volumesOf(stateful("x", "v{{.Task.Slot}}").getTaskTemplate()))
        .hasSize(1);
  }

  /// Leaves about this many bytes for claims on node `z`, the only one that takes tasks.
  private void fillClaims(int free) {
    var claim = VolumeClaim.newBuilder().setService("idle").addSlots(1);
    claim.setVolume("v".repeat(ClaimSizes.BYTES_PER_NODE - 26 - free));
    world.create(World.replicated("idle", 0)).drain("a");
    world.node("z", node -> node.addVolumeClaims(claim)).work();
  }

  @Test
  void aNodeWithFullClaimsTakesOnlyItsOwnReplicasAndThoseWithoutData() {
    fillClaims(0);

    world.create(stateful("next", "other")).scale("load", 4).newArgs("db", "new");
    assertThat(node(1)).isEqualTo("z");
    assertThat(world.slot("load", 4).getNodeId()).isEqualTo("z");
    assertThat(world.slot("next", 1).getStatus().getErr())
        .contains("volume claim limit reached on 1 node", "remove services");
    world.scale("db", 0).work().scale("db", 1);
    assertThat(node(1)).isEqualTo("z");

    world.removeService("idle").work();
    assertThat(world.slot("next", 1).getNodeId()).isEqualTo("z");
  }

  @Test
  void replicasThatHaveNotStartedYetCountTowardsTheClaims() {
    fillClaims(150);

    world.create(stateful("one", "1".repeat(100))).create(stateful("two", "2".repeat(100))).work();
    assertThat(List.of(world.slot("one", 1).getNodeId(), world.slot("two", 1).getNodeId()))
        .containsExactlyInAnyOrder("z", "");
  }

  @Test
  void aReplicaOnAFullNodeIsPinnedToAFurtherVolume() {
    fillClaims(0);

    var template = stateful("db", "other").getTaskTemplate();
    world.update("db", spec -> spec.setTaskTemplate(template));
    assertThat(node(1)).isEqualTo("z");
    world.availability("a", NodeAvailability.NODE_AVAILABILITY_ACTIVE).drain("z");
    assertThat(node(1)).isEmpty();
  }

  @Test
  void claimsOfRemovedServicesMakeRoom() {
    var old =
        VolumeClaim.newBuilder()
            .setService("gone")
            .addSlots(1)
            .setVolume("v".repeat(ClaimSizes.BYTES_PER_NODE - 30));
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
  void aConsolidationNamesTheVolumeAsTheReasonWhyItsNodeStays() {
    assertThat(node(1)).isEqualTo("z");
    var proposal = ReservationPacking.plan(world.state(), false);
    assertThat(proposal.getMovesList()).isEmpty();
    assertThat(proposal.getRemarksList())
        .extracting(NodeRemark::getText)
        .contains("db.1 has its volume data on this node");
  }

  private ServiceConvergence convergence() {
    var request = ConvergenceRequest.getDefaultInstance();
    return Convergence.of(world.state(), world.service("db"), request, world.now());
  }

  @Test
  void awaitingAReplicaFailsOnlyWhileItsNodeIsRemoved() throws Rejection {
    leave("z");
    assertThat(node(1)).isEmpty();
    assertThat(convergence().getState()).isEqualTo(ConvergenceState.CONVERGENCE_STATE_PROGRESSING);
    remove("z");
    assertThat(convergence().getState()).isEqualTo(ConvergenceState.CONVERGENCE_STATE_FAILED);
    assertThat(convergence().getMessage())
        .contains("volume restore --lost z", "skein volume abandon db.1");
    world.update("db", spec -> spec.setVolumeRoaming(true));
    assertThat(convergence().getState()).isEqualTo(ConvergenceState.CONVERGENCE_STATE_PROGRESSING);
  }

  private List<VolumeUser> users(String node, String... volumes) {
    return VolumeReferences.of(world.state(), world.state().node(node), List.of(volumes))
        .getUsersList();
  }

  @Test
  void aServiceWithoutReplicasUsesItsVolumeAndACopyElsewhereIsStale() {
    world.update("db", spec -> spec.setMode(World.replicated("db", 0).getMode()));
    world.create(stateful("log", "log-{{.Task.Slot}}")).work();

    var db = VolumeUser.newBuilder().setVolume("data").setUser("service db");
    assertThat(users("z", "data", "other")).containsExactly(db.build());
    assertThat(users("a", "data")).containsExactly(db.setStale(true).build());
    assertThat(users("z", "log-7", "log-x"))
        .extracting(VolumeUser::getVolume)
        .containsExactly("log-7");
  }
}
