package dev.skein.manager.session.dispatch;

import static dev.skein.proto.v1.NodeState.NODE_STATE_DOWN;
import static dev.skein.proto.v1.NodeState.NODE_STATE_READY;
import static dev.skein.proto.v1.TaskState.TASK_STATE_RUNNING;
import static dev.skein.proto.v1.TaskState.TASK_STATE_SHUTDOWN;
import static dev.skein.proto.v1.TaskState.TASK_STATE_STARTING;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.session.network.NetworkMembers;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkEndpoint;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.List;
import org.junit.jupiter.api.Test;

/// The only replica of `web` runs on n1, whose machine outlives its daemon. The node n2 has
/// visitors.
class UnattendedReplicaTest {
  private final DispatchWorld world = new DispatchWorld();
  private long n1;
  private long n2;

  private void found() {
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM);
    world.change(ChangeSets.create(cluster.build()).toBuilder());
    world.node("n1", NODE_STATE_READY);
    world.node("n2", NODE_STATE_READY);
    world.service("web", DispatchWorld.ingress(8080));
    world.task("old", "web", "n1", TASK_STATE_RUNNING);
    world.livingHosts.add("n1");
    n1 = world.open("n1");
    n2 = world.open("n2");
  }

  private void crash() {
    world.closed(n1, false);
    world.pass(ofSeconds(3), n2);
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
  }

  private void replace() {
    world.task("new", "web", "n2", TASK_STATE_STARTING);
    standBy("new");
  }

  private void standBy(String successor) {
    var old = world.store.state().task("old").toBuilder();
    old.setDesiredState(TASK_STATE_SHUTDOWN).setStandbyFor(successor);
    world.change(ChangeSets.update(old.build()).toBuilder());
  }

  /// Each version of the service's endpoints that n2 has been told.
  private List<List<String>> tables() {
    return world.sentTo(n2).stream()
        .filter(DispatcherMessage::hasMesh)
        .flatMap(message -> message.getMesh().getServicesList().stream())
        .map(UnattendedReplicaTest::endpoints)
        .toList();
  }

  private static List<String> endpoints(MeshService service) {
    return service.getEndpointsList().stream()
        .map(each -> each.getTaskId() + (each.getDraining() ? " drains" : ""))
        .toList();
  }

  @Test
  void theLastReplicaServesWithoutAGapUntilItsSuccessorRuns() {
    found();
    crash();
    replace();
    world.pass(ofSeconds(30), n2);
    assertThat(tables()).containsExactly(List.of("old"));

    world.report(n2, 1, DispatchWorld.status("new", TASK_STATE_RUNNING));
    world.pass(ofSeconds(1), n2);
    assertThat(tables().getLast()).containsExactly("new", "old drains");

    standBy("");
    assertThat(tables().getLast()).containsExactly("new");
  }

  @Test
  void neitherANewLeaderNorTheDaemonsReturnLeavesAGap() {
    found();
    crash();
    replace();
    world.newLeader();
    n2 = world.open("n2");
    world.pass(ofSeconds(30), n2);
    world.open("n1");
    world.pass(ofSeconds(1), n2);

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_READY);
    assertThat(tables()).containsExactly(List.of("old"));
  }

  @Test
  void itLeavesTheMeshWhenItsMachineFallsSilent() {
    found();
    crash();
    world.newLeader();
    n2 = world.open("n2");
    world.livingHosts.clear();
    world.pass(ofSeconds(5), n2);

    assertThat(tables()).containsExactly(List.of("old"), List.of());
    assertThat(world.nodeOf("n1").getStatus().getMessage()).isEqualTo("the node did not come back");
  }

  @Test
  void aDaemonThatHangsLeavesItsReplicaInService() {
    found();
    world.pass(ofSeconds(5), n2);

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
    assertThat(tables().getLast()).containsExactly("old");
  }

  @Test
  void otherReplicasTakeAllClients() {
    found();
    world.task("other", "web", "n2", TASK_STATE_RUNNING);
    crash();
    replace();

    assertThat(tables().getLast()).containsExactly("other");
  }

  @Test
  void aReplicaWithAVolumeGetsNoClients() {
    found();
    var web = world.store.state().service("web").toBuilder();
    var container = web.getSpecBuilder().getTaskTemplateBuilder().getContainerSpecBuilder();
    container.addMountsBuilder().setType(MountType.MOUNT_TYPE_VOLUME).setSource("data");
    world.change(ChangeSets.update(web.build()).toBuilder());
    crash();

    assertThat(tables().getLast()).isEmpty();
  }

  @Test
  void itsNetworksLearnThatItIsUnattended() {
    found();
    world.change(
        ChangeSets.create(Kinds.NETWORK, Network.newBuilder().setId("net").build()).toBuilder());
    var old = world.store.state().task("old").toBuilder();
    old.addAttachmentsBuilder().setNetworkId("net").addAddresses("10.1.0.2/16");
    world.change(ChangeSets.update(old.build()).toBuilder());
    crash();

    assertThat(NetworkMembers.detail(world.store.state(), "net", _ -> true).getEndpointsList())
        .singleElement()
        .returns(false, NetworkEndpoint::getReady)
        .returns(true, NetworkEndpoint::getUnattended);
  }

  @Test
  void theFormerLeadersNodeIsDownAsSoonAsAnySilentNodeAndKeepsItsReplica() {
    found();
    var former = world.nodeOf("n1").toBuilder();
    former.getManagerStatusBuilder().setRaftId("r1");
    world.change(ChangeSets.update(former.build()).toBuilder());
    world.formerLeader = "r1";
    world.newLeader();
    world.pass(ofMillis(2900));
    assertThat(world.stateOf("n1")).isNotEqualTo(NODE_STATE_DOWN);

    world.pass(ofMillis(200));
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
    assertThat(world.stateOf("n2")).isNotEqualTo(NODE_STATE_DOWN);
    assertThat(world.proposals)
        .extracting(Object::toString)
        .filteredOn(set -> set.contains("NODE_STATE_DOWN"))
        .singleElement()
        .asString()
        .contains("host_answers: true");
  }
}
