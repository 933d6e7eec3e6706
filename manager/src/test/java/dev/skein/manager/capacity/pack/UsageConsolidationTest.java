package dev.skein.manager.capacity.pack;

import static dev.skein.manager.capacity.pack.Fleet.GB;
import static dev.skein.manager.capacity.pack.Fleet.WEEK;
import static dev.skein.manager.capacity.pack.Fleet.cpus;
import static dev.skein.manager.capacity.pack.Fleet.mounting;
import static dev.skein.manager.capacity.pack.Fleet.placement;
import static dev.skein.manager.capacity.pack.Fleet.service;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.MeasuredDemand;
import dev.skein.manager.plan.World;
import dev.skein.manager.volume.plan.VmWorld;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.proto.v1.Autoscale;
import dev.skein.proto.v1.DiscreteGenericResource;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.GlobalMode;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.ImageHolder;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.PlannedMove;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.Schedule;
import dev.skein.proto.v1.ServiceMode;
import dev.skein.proto.v1.StoredVolume;
import dev.skein.proto.v1.VmSupport;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class UsageConsolidationTest {
  private static Fleet three() {
    return new Fleet("a", "b", "c").managers("a", "b");
  }

  @Test
  void fiveLightNodesBecomeTheThreeManagers() {
    var fleet =
        new Fleet("a", "b", "c", "d", "e")
            .managers("a", "b", "c")
            .run("web", 0.2, "a", "b", "c", "d", "e");
    assertThat(fleet.emptied()).containsExactly("d", "e");
    assertThat(fleet.moves()).containsExactly("web.4 d>a", "web.5 e>b");
    assertThat(fleet.reason("a")).isEqualTo("it is a manager");
    var first = fleet.plan().getNodes(0);
    assertThat(first.getBefore().getCpus()).isEqualTo(0.23);
    assertThat(first.getAfter().getCpus()).isEqualTo(0.46);
    assertThat(first.getReplicasAfter()).isEqualTo(2);
    assertThat(fleet.plan().getDays()).isEqualTo(7);
  }

  @Test
  void peaksAtDifferentHoursShareANode() {
    var apart =
        three().run(service("shop"), cpus(3, 0.1), "a").run(service("batch"), cpus(0.1, 3), "c");
    assertThat(apart.emptied()).containsExactly("c");
    var together =
        three().run(service("shop"), cpus(0.1, 3), "a").run(service("batch"), cpus(0.1, 3), "c");
    assertThat(together.reason("c"))
        .isEqualTo(
            "it is needed as spare room: without it, if node a were lost, shop.1 fits nowhere (b"
                + " comes closest, and lacks 2.90 CPUs at midnight)");
  }

  @Test
  void ownLoadAndGlobalTasksTakeRoom() {
    var fleet = three().run("web", 2, "c");
    fleet.ownLoads.put("a", cpus(1, 0));
    assertThat(fleet.emptied()).containsExactly("c");
    fleet
        .world
        .create(
            service("agent")
                .setMode(ServiceMode.newBuilder().setGlobal(GlobalMode.getDefaultInstance())))
        .work();
    fleet.replicas.put("agent", cpus(0.5, 0));
    assertThat(fleet.reason("c")).contains("a comes closest, and lacks 0.03 CPUs at noon");
  }

  @Test
  void memoryCounts() {
    var usage = new MeasuredDemand.Profile(new double[] {0, 0}, new double[] {GB, 2 * GB}, WEEK);
    var fleet = three().run(service("cache"), usage, "a", "c");
    assertThat(fleet.reason("c")).contains("lacks 574 MiB of memory at midnight");
  }

  @Test
  void aClusterWithoutSpareRoomKeepsAllNodes() {
    var fleet = three().run("web", 2, "a", "b", "c");
    assertThat(fleet.moves()).isEmpty();
    assertThat(fleet.plan().getWarningsList())
        .singleElement()
        .asString()
        .startsWith("the cluster has no room for a lost node, so nothing is emptied: if node a");
  }

  @Test
  void theSchedulersRulesHold() {
    var pinned = service("pinned");
    placement(pinned).addConstraints("node.hostname==c");
    assertThat(three().run(pinned, cpus(0.1, 0.1), "c").reason("c"))
        .isEqualTo("pinned.1 fits nowhere (a, b: scheduling constraints not satisfied)");

    var reserving = service("big");
    World.reservations(reserving).setNanoCpus(3_000_000_000L);
    assertThat(three().run(reserving, cpus(0.1, 0.1), "a", "c").reason("c"))
        .contains("too much is reserved");

    var single = service("single");
    placement(single).setMaxReplicas(1);
    assertThat(three().run(single, cpus(0.1, 0.1), "a", "c").reason("c"))
        .contains("spare room", "max replicas per node");
  }

  @Test
  void aReplicaThatHasNoOtherNodeNeedsNoSpareRoom() {
    var pinned = service("pinned");
    placement(pinned).addConstraints("node.hostname==a");
    assertThat(three().run(pinned, cpus(3, 3), "a").emptied()).containsExactly("c");
  }

  @Test
  void aSpareNodeNeedsTheGenericResources() {
    var gpu =
        GenericResource.newBuilder()
            .setDiscreteResourceSpec(
                DiscreteGenericResource.newBuilder().setKind("gpu").setValue(1))
            .build();
    var fleet = new Fleet("a", "b", "c", "d").managers("a", "b");
    for (var name : List.of("a", "c")) {
      fleet.world.node(
          name,
          node -> {
            node.getDescriptionBuilder().getResourcesBuilder().addGenericResources(gpu);
            return node;
          });
    }
    var spec = World.replicated("model", 1);
    World.reservations(spec).addGenericResources(gpu);
    fleet.world.create(spec).work();
    fleet.replicas.put("model", cpus(0.1, 0.1));
    assertThat(fleet.emptied()).containsExactly("d");
    assertThat(fleet.reason("c")).contains("spare room", "model.1", "insufficient resources");
  }

  @Test
  void aServiceStaysOnTwoNodesAndInItsZones() {
    var fleet = three().run("web", 0.1, "a", "c").run("other", 1, "b");
    assertThat(fleet.moves()).containsExactly("web.2 c>b");

    var zoned = service("web");
    placement(zoned)
        .addPreferencesBuilder()
        .getSpreadBuilder()
        .setSpreadDescriptor("node.labels.zone");
    fleet = three().run(zoned, cpus(0.1, 0.1), "a", "b", "c");
    fleet.world.label("a", "zone", "1").label("b", "zone", "1").label("c", "zone", "2");
    assertThat(fleet.reason("c")).contains("spread worse over node.labels.zone");
  }

  @Test
  void replicasThatShareAVolumeMoveTogether() {
    var fleet =
        three()
            .run(mounting("db", "data"), cpus(0.5, 0.5), "c")
            .run(mounting("dump", "data"), cpus(0.1, 0.1), "c")
            .stores("c", "data", 5_000);
    var plan = fleet.plan();
    assertThat(fleet.moves()).containsExactly("db.1 c>a", "dump.1 c>a");
    assertThat(plan.getMovesList())
        .extracting(PlannedMove::getVolumeBytes)
        .containsExactly(5_000L, 0L);
    assertThat(plan.getMoves(1).getMove().getVolumesList()).containsExactly("data");
    assertThat(plan.getVolumeBytes()).isEqualTo(5_000);

    fleet.query.setKeepVolumes(true);
    assertThat(fleet.reason("c")).isEqualTo("db.1 has its volume data on this node");
  }

  @Test
  void aVolumeNeedsRoomAndItsName() {
    var fleet =
        new Fleet("a", "b", "c", "e")
            .managers("a", "b", "c")
            .run(mounting("db", "data"), cpus(0.5, 0.5), "e")
            .stores("e", "data", 5_000)
            .stores("a", "data", 1);
    fleet.disks.put("b", VolumeInventory.newBuilder().setFreeBytes(4_000).build());
    fleet.disks.remove("c");
    assertThat(fleet.reason("e"))
        .contains(
            "a: it has another volume of the same name",
            "b: too little disk space",
            "c: its free disk space is not known");
  }

  @Test
  void aMachineMigratesToTheNodeThatSuitsIt() {
    var spec = mounting("erp", "disk");
    spec.getTaskTemplateBuilder().setRuntime("vm");
    var fleet = three().run(spec, cpus(0.5, 0.5), "c").stores("c", "disk", 5_000);
    VmWorld.join(fleet.world, "a", VmSupport.Builder::clearCpuModels);
    List.of("b", "c").forEach(node -> VmWorld.join(fleet.world, node, _ -> {}));
    VmWorld.boot(fleet.world, fleet.world.task("erp-1"));

    assertThat(fleet.moves()).containsExactly("erp.1 c>b");
    assertThat(fleet.plan().getMoves(0).getMove().getLive()).isTrue();
  }

  @Test
  void twoVolumesOfOneNameNeverMeet() {
    var fleet = new Fleet("a", "b", "c", "d").managers("a", "b").run("load", 2, "b");
    fleet
        .run(mounting("one", "data"), cpus(0.1, 0.1), "c")
        .run(mounting("two", "data"), cpus(0.1, 0.1), "d");
    assertThat(fleet.moves()).containsExactly("one.1 c>a", "two.1 d>b");
    assertThat(fleet.plan().getMoves(0).getVolumeBytes()).isEqualTo(-1);
  }

  @Test
  void theDearestGoFirstAndThenThoseWithLeastToMove() {
    var fleet =
        new Fleet("a", "b", "c").managers("a").run("web", 0.1, "b", "b").run("api", 0.1, "c");
    assertThat(fleet.emptied()).containsExactly("c");
    fleet.world.label("b", "watts", "300 W").label("b", "cost", "12.5").label("c", "watts", "100");
    assertThat(fleet.emptied()).containsExactly("b");
    assertThat(fleet.plan().getWattsSaved()).isEqualTo(300);
    assertThat(fleet.plan().getCostSaved()).isEqualTo(12.5);
  }

  @Test
  void anEmptyLargeNodeGoesIfTheSmallOnesSuffice() {
    var fleet = new Fleet("a", "b", "c").managers("a").size("c", 16, 16).run("web", 0.1, "a", "b");
    assertThat(fleet.emptied()).containsExactly("c");
  }

  @Test
  void doubtfulLabelsAreNotGuessed() {
    for (var text : List.of("12,5", "1,200", "NaN", "-3", "1e9", "2kW", "", "Infinity", "5d")) {
      var fleet = three();
      fleet.world.label("c", "watts", text);
      assertThat(fleet.plan().getWattsSaved()).isZero();
      assertThat(fleet.plan().getWarningsList())
          .singleElement()
          .asString()
          .contains("watts=" + text);
    }
  }

  @Test
  void withoutHistoryReservationsCount() {
    var young = new MeasuredDemand.Profile(new double[2], new double[2], Duration.ofHours(1));
    assertThat(three().run(service("new"), young, "c").reason("c"))
        .isEqualTo("new.1 has too little history, and reserves neither CPU nor memory");
    var spec = service("new");
    World.reservations(spec).setNanoCpus(2_000_000_000L);
    assertThat(three().run(spec, young, "c").plan().getNodes(0).getAfter().getCpus()).isEqualTo(2);
  }

  @Test
  void anAutoscaledServiceKeepsRoomForItsBusiestHour() {
    var fleet =
        three()
            .run(
                service("shop").setAutoscale(Autoscale.newBuilder().setMax(10)), cpus(1, 0.1), "a");
    fleet.sums.put(
        "shop", new MeasuredDemand.Profile(new double[] {5, 0.1}, new double[] {5e6, 1e6}, WEEK));
    assertThat(fleet.reason("c")).contains("spare room", "CPUs at noon");
    assertThat(fleet.moves()).isEmpty();
  }

  @Test
  void autoscalingBeyondTheClusterIsAProblem() {
    var fleet =
        three()
            .run(service("shop").setAutoscale(Autoscale.newBuilder().setMax(20)), cpus(1, 1), "a");
    fleet.sums.put(
        "shop", new MeasuredDemand.Profile(new double[] {6, 1}, new double[] {6e6, 1e6}, WEEK));
    fleet.query.setLoadFactor(2);
    assertThat(fleet.plan().getProblemsList())
        .singleElement()
        .asString()
        .startsWith("a further replica of shop fits nowhere");
  }

  @Test
  void aBusyOldServerIsNoProblem() {
    var fleet = new Fleet("a", "b", "c", "old").managers("a", "b").run("web", 0.1, "c");
    fleet.world.availability("old", NodeAvailability.NODE_AVAILABILITY_PAUSE);
    fleet.ownLoads.put("old", cpus(4, 4));
    assertThat(fleet.emptied()).containsExactly("c");
  }

  @Test
  void aHostPortIsTakenOnce() {
    var spec = service("proxy");
    spec.getEndpointSpecBuilder()
        .addPortsBuilder()
        .setPublishedPort(80)
        .setTargetPort(80)
        .setPublishMode(PublishMode.PUBLISH_MODE_HOST);
    assertThat(three().run(spec, cpus(0.1, 0.1), "a", "b", "c").reason("c"))
        .contains("a, b: host-mode port already in use");
  }

  @Test
  void pausedDrainedAndDownNodesGetNothing() {
    var fleet = new Fleet("a", "b", "c", "d", "e", "f").managers("a", "b").run("web", 0.1, "f");
    fleet
        .world
        .availability("c", NodeAvailability.NODE_AVAILABILITY_PAUSE)
        .drain("d")
        .nodeState("e", NodeState.NODE_STATE_DOWN);
    fleet.world.availability("f", NodeAvailability.NODE_AVAILABILITY_PAUSE);
    assertThat(fleet.emptied()).containsExactly("f");
    assertThat(fleet.moves()).containsExactly("web.1 f>a");
    assertThat(fleet.reason("c")).contains("not Skein's");
  }

  @Test
  void whatSwitchingOffWouldTakeAwayIsNamed() {
    var fleet = three().stores("c", "old", 1);
    fleet.ownLoads.put("c", cpus(2, 0));
    var holder =
        ImageHolder.newBuilder().setNodeId("c").setState(HolderState.HOLDER_STATE_COMPLETE);
    fleet.world.change(
        ChangeSets.create(
            Kinds.IMAGE,
            Image.newBuilder().setId("sha256:" + "a".repeat(64)).addHolders(holder).build()));
    assertThat(fleet.reason("c")).contains("volume old stays", "image aaaaaaaaaaaa", "2.0 CPUs");
    assertThat(fleet.stores("c", "older", 1).reason("c")).contains("volumes old, older stay on it");

    var used = StoredVolume.newBuilder().setName("work").addContainers("shell");
    fleet.disks.put("c", VolumeInventory.newBuilder().addVolumes(used).build());
    assertThat(fleet.emptied()).isEmpty();
    assertThat(fleet.reason("c")).isEqualTo("container shell uses volume work");
  }

  @Test
  void aScheduledJobKeepsItsOnlyNode() {
    var job = service("report").setSchedule(Schedule.newBuilder().setExpression("@daily"));
    job.getModeBuilder().getReplicatedJobBuilder();
    placement(job).addConstraints("node.hostname==c");
    var fleet = three();
    fleet.world.create(job);
    assertThat(fleet.reason("c")).startsWith("job report fits nowhere");
  }

  @Test
  void aServiceAtZeroKeepsTheNodeWithItsData() {
    var fleet = three().run(mounting("db", "data"), cpus(0.1, 0.1), "c");
    fleet.world.work().scale("db", 0).work();
    assertThat(fleet.emptied()).isEmpty();
    assertThat(fleet.reason("c")).contains("db.1", "data");
  }

  @Test
  void withoutANode() {
    var fleet =
        new Fleet("a", "b", "c")
            .managers("a")
            .run("web", 1, "a", "c")
            .run(mounting("db", "data"), cpus(1, 1), "c")
            .stores("c", "data", 1);
    fleet.query.addWithout("c");
    assertThat(fleet.emptied()).containsExactly("c");
    assertThat(fleet.plan().getProblemsList()).isEmpty();
    assertThat(fleet.plan().getWarningsList())
        .anyMatch(text -> text.contains("db.1 with volume data"));

    fleet.query.setKeepVolumes(true);
    assertThat(fleet.plan().getProblemsList())
        .containsExactly("without node c: db.1 has its volume data on this node");
    assertThat(fleet.emptied()).isEmpty();

    fleet.query.clearWithout().addWithout("a");
    assertThat(fleet.plan().getProblemsList())
        .containsExactly("0 of 1 managers would be left, which is no quorum");
  }

  @Test
  void withTwiceTheLoad() {
    var fleet = three().run("web", 1, "a", "a");
    fleet.query.setLoadFactor(2);
    assertThat(fleet.moves()).containsExactly("web.1 a>b");
    assertThat(fleet.plan().getProblemsList()).isEmpty();

    fleet.run("api", 1, "b", "c");
    assertThat(fleet.plan().getProblemsList())
        .singleElement()
        .asString()
        .startsWith("node a is overloaded: it lacks 0.60 CPUs at noon, and web.1 fits nowhere");
  }

  @Test
  void aPausedNodeThatTheLastConsolidationEmptiedCountsAsOff() {
    var fleet = three();
    fleet.world.availability("c", NodeAvailability.NODE_AVAILABILITY_PAUSE);
    assertThat(fleet.emptied()).isEmpty();
    var cluster = Objects.requireNonNull(fleet.world.state().cluster()).toBuilder();
    cluster.getRearrangementBuilder().addEmptiedNodeIds("c");
    fleet.world.change(ChangeSets.update(cluster.build()));
    assertThat(fleet.emptied()).containsExactly("c");
  }

  @Test
  void aNodeThatIsGettingAVolumeStays() {
    var fleet = three();
    var job = VolumeWorld.draft("j", VolumeJobType.VOLUME_JOB_TYPE_MOVE, "c").addVolumes("data");
    fleet.world.change(ChangeSets.create(Kinds.VOLUME_JOB, job.setSourceNodeId("a").build()));
    assertThat(fleet.reason("c"))
        .isEqualTo("the move of volume data to node c (job j) has not ended");
  }
}
