package dev.skein.manager.session.dispatch;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkEndpoint;
import dev.skein.proto.v1.NetworkPeer;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.NetworksApplied;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// What the dispatcher tells nodes of networks. Tasks t1 and t2 run on n1 and n2; n3 has none.
class NetworkDispatchTest {
  private final DispatchWorld world = new DispatchWorld();
  private final long n1;
  private final long n2;
  private final long n3;

  NetworkDispatchTest() {
    world.cluster();
    Stream.of("n1", "n2", "n3").forEach(id -> world.node(id, NodeState.NODE_STATE_READY));
    world.change(
        ChangeSets.create(Kinds.NETWORK, Network.newBuilder().setId("net").build()).toBuilder());
    world.service("web");
    world.change(task(1, "n1").toBuilder());
    world.change(task(2, "n2").toBuilder());
    n1 = open("n1");
    n2 = open("n2");
    n3 = open("n3");
  }

  private static Change task(int slot, String node) {
    var task =
        Task.newBuilder()
            .setId("t" + slot)
            .setSlot(slot)
            .setServiceId("web")
            .setSpecVersion(1)
            .setNodeId(node);
    task.setDesiredState(TaskState.TASK_STATE_RUNNING)
        .getStatusBuilder()
        .setState(TaskState.TASK_STATE_RUNNING);
    task.addAttachmentsBuilder()
        .setNetworkId("net")
        .addAddresses("10.1.%d.%d/16".formatted(slot / 256, slot % 256));
    return ChangeSets.create(task.build());
  }

  private long open(String node) {
    return world.open(node, hello(node));
  }

  private static AgentHello.Builder hello(String node) {
    var hello = AgentHello.newBuilder().setAddr(DispatchWorld.addressOf(node));
    hello
        .getDescriptionBuilder()
        .setFeatureLevel(FeatureLevels.PROGRAM)
        .setDataPathAddr("192.168.0." + node.substring(1))
        .addCapabilitiesBuilder()
        .setName(Networks.OVERLAY_CAPABILITY)
        .setAvailable(true);
    return hello;
  }

  private List<NetworkUpdate> updates(long session) {
    return world.sentTo(session).stream()
        .filter(DispatcherMessage::hasNetworks)
        .map(DispatcherMessage::getNetworks)
        .toList();
  }

  private List<NetworkEndpoint> endpoints(long session) {
    return updates(session).stream()
        .flatMap(update -> update.getNetworksList().stream())
        .flatMap(delta -> delta.getEndpointsList().stream())
        .toList();
  }

  private void apply(long session, int behind) {
    var sequence = updates(session).getLast().getSequence() - behind;
    world.receive(
        session,
        AgentMessage.newBuilder()
            .setNetworksApplied(NetworksApplied.newBuilder().setSequence(sequence)));
  }

  @Test
  void anAddressBelongsToTheLiveNodeThatHadItFirst() {
    world.pass(Duration.ofSeconds(1), n1, n2, n3);
    claim("n3", "192.168.0.3", "k3");
    var other = claim("n2", "192.168.0.3", "k2");
    assertThat(nodesWithKeys()).containsExactly("n3");
    world.pass(Duration.ofMinutes(1), n1, other);
    assertThat(nodesWithKeys()).containsExactly("n2");
    claim("n3", "192.168.0.3", "k4");
    assertThat(nodesWithKeys()).containsExactly("n3");
  }

  @Test
  void aLostTaskIsDeposedOnlyWhenItsVolumeHasSwitched() {
    var service = Objects.requireNonNull(world.store.state().service("web")).toBuilder();
    var container = service.getSpecBuilder().getTaskTemplateBuilder().getContainerSpecBuilder();
    container.addMountsBuilder().setType(MountType.MOUNT_TYPE_VOLUME).setSource("data");
    world.change(ChangeSets.update(service.build()).toBuilder());
    world.pass(Duration.ofMinutes(1), n1, n3);
    var job =
        VolumeJob.newBuilder()
            .setId("failover")
            .setType(VolumeJobType.VOLUME_JOB_TYPE_RESTORE)
            .addVolumes("data")
            .setSourceNodeId("n2")
            .setSourceLost(true)
            .setTargetNodeId("n3")
            .setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING);
    world.change(ChangeSets.create(Kinds.VOLUME_JOB, job.build()).toBuilder());
    assertThat(endpoints(n1)).noneMatch(NetworkEndpoint::getDeposed);

    var stored = world.store.state().objects(Kinds.VOLUME_JOB).get("failover").toBuilder();
    stored.setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING);
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, stored.build()).toBuilder());

    assertThat(endpoints(n1))
        .filteredOn(NetworkEndpoint::getDeposed)
        .extracting(NetworkEndpoint::getId)
        .containsExactly("t2");
  }

  private void edit(String id, Consumer<Task.Builder> change) {
    var task = Objects.requireNonNull(world.store.state().task(id)).toBuilder();
    change.accept(task);
    world.change(ChangeSets.update(task.build()).toBuilder());
  }

  private NetworkPeer lastToldOfN2() {
    return updates(n1).stream()
        .flatMap(update -> update.getPeersList().stream())
        .filter(peer -> peer.getNodeId().equals("n2"))
        .toList()
        .getLast();
  }

  @Test
  void nodesLearnWhetherAPeerRunsThePreviousRelease() {
    for (var level : List.of(FeatureLevels.OLDEST_PEER, FeatureLevels.PROGRAM)) {
      var node = world.store.state().node("n2").toBuilder();
      node.getDescriptionBuilder().setFeatureLevel(level);
      world.change(ChangeSets.update(node.build()).toBuilder());
      world.pass(DispatchWorld.PERIOD, n1, n3);

      assertThat(lastToldOfN2().getPredatesFirewallDefaults())
          .isEqualTo(level < FeatureLevels.PROGRAM);
    }
  }

  @Test
  void aLostTaskAndItsNodeAreGivenUpOnlyWhenTheTaskCannotBeTakenBack() {
    world.pass(Duration.ofMinutes(1), n1, n3);
    edit("t2", task -> task.setDesiredState(TaskState.TASK_STATE_SHUTDOWN).setStandbyFor("next"));
    assertThat(endpoints(n1)).noneMatch(NetworkEndpoint::getDeposed);
    assertThat(lastToldOfN2().getUnreachable()).isTrue();
    assertThat(lastToldOfN2().getGivenUp()).isFalse();

    edit("t2", Task.Builder::clearStandbyFor);
    assertThat(endpoints(n1).getLast().getDeposed()).isTrue();
    assertThat(lastToldOfN2().getGivenUp()).isTrue();

    world.forgetSent();
    assertThat(endpoints(open("n1")))
        .filteredOn(NetworkEndpoint::getDeposed)
        .extracting(NetworkEndpoint::getId)
        .containsExactly("t2");
  }

  @Test
  void aReplicaThatHasNoOtherPlaceDoesNotKeepItsNodeFromBeingGivenUp() {
    world.pass(Duration.ofMinutes(1), n1, n3);
    edit("t2", task -> task.setDesiredState(TaskState.TASK_STATE_SHUTDOWN).setStandbyFor("next"));
    var successor = task(2, "").toBuilder();
    var created = successor.getCreateBuilder().getTaskBuilder().setId("next").clearAttachments();
    created.getStatusBuilder().setState(TaskState.TASK_STATE_PENDING);
    world.change(successor);
    assertThat(lastToldOfN2().getGivenUp()).isFalse();

    edit("next", task -> task.getStatusBuilder().setErr("no suitable node"));
    assertThat(lastToldOfN2().getGivenUp()).isTrue();
    assertThat(endpoints(n1)).noneMatch(NetworkEndpoint::getDeposed);

    edit("next", task -> task.getStatusBuilder().clearErr());
    assertThat(lastToldOfN2().getGivenUp()).isFalse();
  }

  @Test
  void aTaskThatStopsOnAConnectedNodeIsNotDeposed() {
    edit("t2", task -> task.setDesiredState(TaskState.TASK_STATE_SHUTDOWN));
    assertThat(endpoints(n1)).noneMatch(NetworkEndpoint::getDeposed);
  }

  @Test
  void aLostTaskLeavesTheTableWithItsAddressAndItsSuccessorIsPreparing() {
    world.pass(Duration.ofMinutes(1), n1, n3);
    world.forgetSent();
    edit("t2", task -> task.setDesiredState(TaskState.TASK_STATE_SHUTDOWN).clearAttachments());
    var successor = task(2, "n3").toBuilder();
    var created = successor.getCreateBuilder().getTaskBuilder().setId("next");
    created.getStatusBuilder().setState(TaskState.TASK_STATE_ASSIGNED);
    world.change(successor);

    assertThat(updates(n1).getFirst().getNetworks(0).getRemovedEndpointsList())
        .containsExactly("t2");
    assertThat(endpoints(n1)).singleElement().matches(NetworkEndpoint::getPreparing);
    world.report(n3, 1, DispatchWorld.status("next", TaskState.TASK_STATE_STARTING));
    world.pass(Duration.ofSeconds(2), n1, n3);
    assertThat(endpoints(n1).getLast().getPreparing()).isFalse();
  }

  @Test
  void aNodeCannotReportTheKeyOfAnother() {
    claim("n3", "192.168.0.3", "k3");
    claim("n2", "192.168.0.2", "k3");
    assertThat(nodesWithKeys()).containsExactly("n3");
  }

  private long claim(String node, String address, String key) {
    var hello = hello(node);
    hello
        .getDescriptionBuilder()
        .setDataPathAddr(address)
        .setWireguardKey(ByteString.copyFromUtf8(key.repeat(16)));
    return world.open(node, hello);
  }

  private Set<String> nodesWithKeys() {
    var keys = new HashMap<String, ByteString>();
    updates(n1).stream()
        .flatMap(update -> update.getPeersList().stream())
        .forEach(peer -> keys.put(peer.getNodeId(), peer.getWireguardKey()));
    keys.values().removeIf(ByteString::isEmpty);
    return keys.keySet();
  }

  @Test
  void aNodeGetsANetworkBeforeItsFirstTaskThereAndLosesItAfterItsLast() {
    assertThat(endpoints(n3)).isEmpty();
    world.forgetSent();

    world.change(task(3, "n3").toBuilder());
    assertThat(world.sentTo(n3).getFirst().hasNetworks()).isTrue();
    assertThat(endpoints(n3)).extracting(NetworkEndpoint::getId).containsExactly("t1", "t2", "t3");
    assertThat(endpoints(n1)).extracting(each -> each.getNames(0)).containsExactly("web.3.t3");

    world.remove(Kinds.TASK, "t3");
    assertThat(updates(n3).getLast().getRemovedNetworksList()).containsExactly("net");
    assertThat(updates(n1).getLast().getNetworks(0).getRemovedEndpointsList())
        .containsExactly("t3");
  }

  @Test
  void aReplicaIsSignalledOnlyAfterAllNodesOfItsNetworkHaveTakenItOut() {
    world.desire("t1", TaskState.TASK_STATE_SHUTDOWN);
    assertThat(endpoints(n2).getLast().getReady()).isFalse();
    apply(n1, 0);
    apply(n2, 1);
    assertThat(world.drainedTo(n1)).isEmpty();
    apply(n2, 0);
    assertThat(world.drainedTo(n1)).containsExactly("t1");
  }

  @Test
  void aNewLeaderWaitsForNodesThatHaveYetToConnect() {
    world.desire("t1", TaskState.TASK_STATE_SHUTDOWN);
    world.newLeader();
    var own = open("n1");
    apply(own, 0);
    assertThat(world.drainedTo(own)).isEmpty();
    apply(open("n2"), 0);
    assertThat(world.drainedTo(own)).containsExactly("t1");
  }

  @Test
  void theTasksOfANodeThatIsDownAreNotReady() {
    world.forgetSent();
    world.pass(Duration.ofMinutes(1), n1, n3);
    assertThat(endpoints(n1))
        .extracting(each -> each.getId() + " " + each.getReady())
        .containsExactly("t2 false");
  }

  @Test
  void aLargeNetworkComesInParts() {
    for (var from = 3; from < 60_003; from += 5_000) {
      world.store.commit(
          ChangeSets.of(
              world.now,
              IntStream.range(from, from + 5_000).mapToObj(slot -> task(slot, "n2")).toList()));
    }
    world.newLeader();
    var session = open("n1");

    assertThat(endpoints(session)).hasSize(60_002);
    var parts = updates(session);
    assertThat(parts.subList(0, parts.size() - 1)).isNotEmpty().allMatch(NetworkUpdate::getMore);
    assertThat(parts.getLast().getSequence()).isOne();
    assertThat(world.sentTo(session))
        .filteredOn(DispatcherMessage::hasNetworks)
        .allMatch(part -> part.hasTableVersion() != part.getNetworks().getMore());
  }
}
