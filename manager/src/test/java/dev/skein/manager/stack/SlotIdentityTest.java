package dev.skein.manager.stack;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.session.feed.AssignmentBuilder;
import dev.skein.manager.session.network.NetworkMembers;
import dev.skein.manager.volume.plan.VmWorld;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.network.Networks;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.StopStartRequest;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.Workload;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// `db` has a volume and `web` has none. Their network has 13 usable addresses.
final class SlotIdentityTest extends StackWorld {
  @BeforeEach
  void writeFile() {
    var network = file.getContentBuilder().addNetworksBuilder().setName("net");
    network.getIpamBuilder().addConfigBuilder().setSubnet("172.22.1.0/28");
    for (var name : List.of("db", "web")) {
      var task = spec(name).getTaskTemplateBuilder().clearRuntime();
      task.addNetworksBuilder().setTarget("net");
      container(name).setImage("image");
    }
    container("db")
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource("data")
        .setTarget("/data");
    var cluster = world.state().clusterOrEmpty().toBuilder();
    cluster.getSpecBuilder().getOrchestrationBuilder().setTaskHistoryRetentionLimit(0);
    world.change(ChangeSets.update(cluster.build()));
  }

  private static String address(Task task) {
    return task.getAttachments(0).getAddresses(0);
  }

  private String hostname(Task task) {
    return AssignmentBuilder.full(world.state(), task).getSpec().getContainerSpec().getHostname();
  }

  private void assertReplaced(Task old) {
    var next = task("db");
    assertThat(TaskStates.isRunning(next)).isTrue();
    assertThat(next.getId()).isNotEqualTo(old.getId());
    assertThat(address(next)).isEqualTo(address(old));
  }

  private void order(StopStartRequest.Builder request) throws Rejection {
    new StopStartSteps(ReadScope.all(world.state()), request.setStack("shop").build(), world.now())
        .orders()
        .forEach(world::change);
    world.passWorking(ofSeconds(20));
  }

  private void scale(String name, int replicas) {
    world.scale(service(name).getId(), replicas).passWorking(ofSeconds(5));
  }

  private List<String> names(Task task) {
    var networkId = task.getAttachments(0).getNetworkId();
    return NetworkMembers.detail(world.state(), networkId, _ -> true).getEndpointsList().stream()
        .filter(endpoint -> endpoint.getId().equals(task.getId()))
        .flatMap(endpoint -> endpoint.getNamesList().stream())
        .toList();
  }

  @Test
  void aReplicaWithAVolumeKeepsItsAddressAndHostNameAfterACrash() throws Rejection {
    deployed();
    var db = task("db");
    var web = task("web");
    crash("db");
    crash("web");

    assertReplaced(db);
    assertThat(hostname(task("db"))).isEqualTo(Networks.shortId(db.getId()));
    assertThat(names(task("db"))).contains(Networks.shortId(db.getId()));
    assertThat(address(task("web"))).isNotEqualTo(address(web));
    assertThat(hostname(task("web"))).isEmpty();
  }

  @Test
  void aMachineThatNamesNoVolumeForItsDiskKeepsItsAddress() {
    var machines = new VmWorld();
    machines.world.node(
        "z",
        node -> {
          node.getDescriptionBuilder()
              .addCapabilitiesBuilder()
              .setName(Networks.OVERLAY_CAPABILITY)
              .setAvailable(true);
          return node;
        });
    var network = Network.newBuilder().setId("net");
    network.setVni(4097).getSpecBuilder().setName("net");
    network.addSubnetsBuilder().setSubnet("10.1.0.0/24").setGateway("10.1.0.1");
    machines.world.change(ChangeSets.create(Kinds.NETWORK, network.build()));
    var spec = VmWorld.machine("erp");
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().clearMounts();
    spec.getTaskTemplateBuilder().addNetworksBuilder().setTarget("net");
    var old = machines.start(spec);

    var next = machines.world.fail(old).passWorking(ofSeconds(20)).slot("erp", 1);

    assertThat(next.getId()).isNotEqualTo(old.getId());
    assertThat(address(next)).isEqualTo(address(old));
  }

  @Test
  void theSuccessorInAnUpdateGetsTheAddressOnlyOnceTheOldTaskHasStopped() throws Rejection {
    container("db").setHostname("db{{.Task.Slot}}");
    deployed();
    var old = task("db");
    container("db").addEnv("NEW=1");
    deploy();
    world.workExcept(task -> task.getId().equals(old.getId()));
    assertThat(task("db").getStatus().getState()).isEqualTo(TaskState.TASK_STATE_READY);
    assertThat(address(task("db"))).isNotEqualTo(address(old));
    assertThat(names(task("db"))).doesNotContain("db1");

    finish();

    assertReplaced(old);
    assertThat(names(task("db"))).contains("db1");
  }

  @Test
  void everySlotHasItsOwnAddressAgainAfterARestartOfTheStack() throws Rejection {
    spec("db").getModeBuilder().getReplicatedBuilder().setReplicas(3);
    container("db").getMountsBuilder(0).setSource("data{{.Task.Slot}}");
    deployed();
    var id = service("db").getId();
    var before = IntStream.of(1, 2, 3).mapToObj(slot -> world.slot(id, slot)).toList();

    order(StopStartRequest.newBuilder().setRestart(true));

    for (var old : before) {
      var next = world.slot(id, old.getSlot());
      assertThat(next.getId()).isNotEqualTo(old.getId());
      assertThat(address(next)).isEqualTo(address(old));
      assertThat(hostname(next)).isEqualTo(Networks.shortId(old.getId()));
    }
  }

  @Test
  void theHostNameAndAddressSurviveARevisionWithoutTheVolume() throws Rejection {
    deployed();
    var old = task("db");
    var withVolume = service("db").getSpec();
    var id = service("db").getId();
    world.update(
        id,
        spec -> {
          spec.getTaskTemplateBuilder().getContainerSpecBuilder().clearMounts();
          spec.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
          return spec;
        });
    world.passWorking(ofSeconds(30));
    assertThat(address(task("db"))).isNotEqualTo(address(old));

    world.update(id, _ -> withVolume.toBuilder()).passWorking(ofSeconds(30));

    assertReplaced(old);
    assertThat(hostname(task("db"))).isEqualTo(Networks.shortId(old.getId()));
  }

  @Test
  void theAddressOfAStoppedReplicaIsGivenAwayLast() throws Rejection {
    deployed();
    var kept = address(task("db"));
    var web = service("web").getId();
    scale("db", 0);
    world.changeLeader();

    scale("web", 10);
    assertThat(world.running(web)).hasSize(10).map(SlotIdentityTest::address).doesNotContain(kept);
    scale("web", 11);
    assertThat(world.running(web)).hasSize(11).map(SlotIdentityTest::address).contains(kept);
  }

  @Test
  void aReplicaKeepsItsAddressThroughAnUpdateWhileItsNodeReboots() throws Rejection {
    deployed();
    var old = task("db");
    world.nodeState(old.getNodeId(), NodeState.NODE_STATE_DOWN).passWorking(ofSeconds(30));
    assertThat(address(task("db"))).isNotEqualTo(address(old));

    world.fail(world.task(old.getId())).settle();
    world.newArgs(service("db").getId(), "new");
    world.nodeState(old.getNodeId(), NodeState.NODE_STATE_READY).passWorking(ofSeconds(30));

    assertReplaced(old);
  }

  @Test
  void aReplicaThatMayStillRunElsewhereDoesNotShareItsAddress() throws Rejection {
    spec("db").setVolumeRoaming(true);
    deployed();
    var old = task("db");

    world.nodeState(old.getNodeId(), NodeState.NODE_STATE_DOWN).passWorking(ofSeconds(30));

    assertThat(TaskStates.isRunning(task("db"))).isTrue();
    assertThat(address(task("db"))).isNotEqualTo(address(old));
  }

  @Test
  void aReplicaKeepsItsAddressInAFailoverFromADeadNode() throws Rejection {
    List.of("a", "b").forEach(node -> VolumeWorld.join(world, node));
    spec("db").getStandbyBuilder().setFailover(true);
    deployed();
    VolumeWorld.completeRounds(world);
    var old = task("db");

    world.nodeState(old.getNodeId(), NodeState.NODE_STATE_DOWN).passWorking(ofSeconds(60));
    assertThat(address(task("db"))).isNotEqualTo(address(old));
    var failover = VolumeJobs.takingFrom(world.state(), old.getNodeId()).findFirst().orElseThrow();
    VolumeWorld.reach(world, failover.getId(), VolumeJobPhase.VOLUME_JOB_PHASE_DONE);
    world.passWorking(ofSeconds(5));

    assertReplaced(old);
    assertThat(task("db").getNodeId()).isNotEqualTo(old.getNodeId());
  }

  @Test
  void aClusteredMemberWithLocalDataIsTakenBackAfterAShortCut() throws Rejection {
    spec("db").setVolumeRoaming(true).setWorkload(Workload.WORKLOAD_CLUSTERED);
    deployed();
    var old = task("db");

    world.nodeState(old.getNodeId(), NodeState.NODE_STATE_DOWN).passWorking(ofSeconds(5));
    world.nodeState(old.getNodeId(), NodeState.NODE_STATE_READY).passWorking(ofSeconds(5));

    assertThat(world.running(service("db").getId())).map(Task::getId).containsExactly(old.getId());
  }
}
