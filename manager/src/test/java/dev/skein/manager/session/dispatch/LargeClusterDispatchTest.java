package dev.skein.manager.session.dispatch;

import static dev.skein.manager.session.dispatch.DispatchWorld.PERIOD;
import static dev.skein.proto.v1.NodeState.NODE_STATE_DOWN;
import static dev.skein.proto.v1.NodeState.NODE_STATE_READY;
import static dev.skein.proto.v1.TaskState.TASK_STATE_RUNNING;
import static dev.skein.proto.v1.TaskState.TASK_STATE_SHUTDOWN;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkPeer;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Task;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// What the dispatcher does differently, or less often, when it has many nodes.
final class LargeClusterDispatchTest {
  private static final int NODES = 200;
  private static final DispatcherTiming TIMING = DispatcherTiming.of(PERIOD, NODES);

  private final DispatchWorld world = new DispatchWorld();

  LargeClusterDispatchTest() {
    world.cluster();
    world.service("web", DispatchWorld.ingress(8080));
  }

  private void takeOver(int nodes) {
    IntStream.rangeClosed(1, nodes).forEach(i -> world.node("n" + i, NODE_STATE_READY));
    world.newLeader();
  }

  private long open(String node) {
    var hello = AgentHello.newBuilder().setAddr(DispatchWorld.addressOf(node));
    hello
        .getDescriptionBuilder()
        .setFeatureLevel(FeatureLevels.PROGRAM)
        .addCapabilitiesBuilder()
        .setName(Networks.OVERLAY_CAPABILITY)
        .setAvailable(true);
    return world.open(node, hello);
  }

  private long down() {
    return world.store.state().nodes().values().stream()
        .filter(node -> node.getStatus().getState() == NODE_STATE_DOWN)
        .count();
  }

  // ---- A new leader

  @Test
  void noNodeIsDownWhileOthersStillReturn() {
    takeOver(NODES);
    for (var i = 1; i <= 15; i++) {
      // These fall silent again, as if their heartbeats waited behind the others' handshakes.
      open("n" + i);
      world.pass(PERIOD);
    }
    assertThat(down()).isZero();

    world.pass(TIMING.lull());

    assertThat(down()).isEqualTo(NODES);
  }

  @Test
  void aNodeThatReturnsWithoutEndDelaysTheJudgementOnlyUpToALimit() {
    takeOver(NODES);
    var limit = TIMING.takeover().plus(TIMING.lull().multipliedBy(GracePeriod.EXTENSIONS_MAX));

    for (var passed = 0; passed < limit.toSeconds(); passed++) {
      assertThat(down()).isZero();
      open("n1");
      world.pass(PERIOD);
    }

    assertThat(down()).isEqualTo(NODES - 1);
  }

  @Test
  void aCrowdThatFallsSilentAtOnceGetsTheTimeOfAReturnButOneNodeDoesNot() {
    takeOver(NODES);
    var sessions = IntStream.rangeClosed(1, NODES).mapToObj(i -> open("n" + i)).toList();
    for (var second = 0; second < 40; second++) {
      sessions.stream().skip(second < 35 ? 0 : 1).forEach(world::heartbeat);
      world.pass(PERIOD);
    }
    assertThat(down()).isOne();

    world.pass(TIMING.silent());
    assertThat(down()).isOne();

    world.pass(TIMING.lull());
    assertThat(down()).isEqualTo(NODES);
  }

  @Test
  void aSmallClusterJudgesAsSoonAsIfNobodyHadReturned() {
    takeOver(5);
    world.pass(PERIOD.multipliedBy(4));
    open("n1");

    world.pass(PERIOD.plusMillis(25));

    assertThat(down()).isEqualTo(4);
  }

  @Test
  void nodesWaitLongerForABusyLeaderButReachItsSuccessorInTime() {
    takeOver(NODES);
    var session = open("n1");

    world.heartbeat(session);

    assertThat(world.sentTo(session).getLast().getHeartbeat().getSlackMillis()).isEqualTo(500);
    // An agent looks at its leader's silence once in a period.
    var givenUp = TIMING.silent().plus(TIMING.slack()).plus(PERIOD);
    assertThat(givenUp.plus(PERIOD)).isLessThan(TIMING.takeover());
  }

  @Test
  void nodesThatChangeDuringAWriteShareTheNext() {
    takeOver(10);
    var state = world.store.state();
    var writes = new NodeWriteBatcher();
    var numbers = new AtomicLong();
    writes.mark("n1");
    assertThat(writes.next(state, world.now, numbers::incrementAndGet, state::node)).hasSize(1);
    for (var i = 2; i <= 10; i++) {
      writes.mark("n" + i);
      assertThat(writes.next(state, world.now, numbers::incrementAndGet, state::node)).isEmpty();
    }

    writes.ended(1, new ProposalOutcome.Committed(state.index() + 1), world.now);

    assertThat(writes.next(state, world.now, numbers::incrementAndGet, state::node).values())
        .singleElement()
        .matches(set -> set.getChangesCount() == 9);
  }

  // ---- Joins

  private List<NetworkUpdate> networkUpdates(long session) {
    return world.sentTo(session).stream()
        .filter(DispatcherMessage::hasNetworks)
        .map(DispatcherMessage::getNetworks)
        .toList();
  }

  private List<String> peers(long session) {
    return networkUpdates(session).stream()
        .flatMap(update -> update.getPeersList().stream())
        .map(NetworkPeer::getNodeId)
        .toList();
  }

  @Test
  void aNodeThatHasJustJoinedGetsTimeToStart() {
    world.node("n1", NodeState.NODE_STATE_UNKNOWN);
    world.pass(PERIOD.multipliedBy(14));
    assertThat(down()).isZero();

    world.pass(PERIOD.multipliedBy(2));

    assertThat(down()).isOne();
  }

  @Test
  void joinsInQuickSuccessionShareTheirMessages() {
    takeOver(NODES);
    var first = open("n1");
    for (var i = 2; i <= NODES; i++) {
      open("n" + i);
      world.pass(Duration.ofMillis(1));
    }

    world.pass(Duration.ofMillis(NODES));

    assertThat(peers(first)).hasSize(NODES).doesNotHaveDuplicates();
    assertThat(networkUpdates(first)).hasSizeLessThan(NODES / 10);
  }

  @Test
  void aNewNodeIsKnownNoLaterThanItsFirstEndpoint() {
    world.change(
        ChangeSets.create(Kinds.NETWORK, Network.newBuilder().setId("net").build()).toBuilder());
    takeOver(2);
    var first = open("n1");
    open("n2");
    assertThat(peers(first)).containsExactly("n1");
    var task = Task.newBuilder().setId("t").setServiceId("web").setNodeId("n2").setSpecVersion(1);
    task.setDesiredState(TASK_STATE_RUNNING).getStatusBuilder().setState(TASK_STATE_RUNNING);
    task.addAttachmentsBuilder().setNetworkId("net").addAddresses("10.1.0.2/16");

    world.store.commit(ChangeSets.of(world.now, ChangeSets.create(task.build())));
    // Delivers the commit while no time passes.
    world.sleep(Duration.ZERO);

    assertThat(peers(first)).containsExactly("n1", "n2");
  }

  @Test
  void waitingCommitsShareOneMessageToEachNodeOfANetwork() {
    world.change(
        ChangeSets.create(Kinds.NETWORK, Network.newBuilder().setId("net").build()).toBuilder());
    takeOver(9);
    var first = open("n1");
    world.forgetSent();

    for (var i = 1; i <= 9; i++) {
      var task = Task.newBuilder().setId("t" + i).setServiceId("web").setNodeId("n" + i);
      task.setSpecVersion(1).setDesiredState(TASK_STATE_RUNNING);
      task.getStatusBuilder().setState(TASK_STATE_RUNNING);
      task.addAttachmentsBuilder().setNetworkId("net").addAddresses("10.1.0.%d/16".formatted(i));
      world.store.commit(ChangeSets.of(world.now, ChangeSets.create(task.build())));
    }
    world.sleep(Duration.ZERO);

    assertThat(networkUpdates(first)).singleElement().asString().contains("10.1.0.1", "10.1.0.9");
  }

  // ---- The mesh

  private MeshService lastService(long session) {
    var updates = world.sentTo(session).stream().filter(DispatcherMessage::hasMesh).toList();
    return updates.getLast().getMesh().getServices(0);
  }

  @Test
  void aChangedReplicaIsSentAlone() {
    takeOver(2);
    world.crowd(100, "web", "n1");
    var current = open("n1");

    world.task("t", "web", "n2", TASK_STATE_RUNNING);
    assertThat(lastService(current).getPartial()).isTrue();
    assertThat(lastService(current).getEndpointsList())
        .extracting(MeshEndpoint::getTaskId)
        .containsExactly("t");

    world.desire("t", TASK_STATE_SHUTDOWN);
    assertThat(lastService(current).getEndpointsList())
        .singleElement()
        .matches(MeshEndpoint::getDraining);

    world.remove(Kinds.TASK, "t");
    assertThat(lastService(current).getEndpointsList()).isEmpty();
    assertThat(lastService(current).getRemovedEndpointsList()).containsExactly("t");
  }

  @Test
  void aSessionThatOpensBetweenTwoBroadcastsLosesTheEndpointThatOnlyItHasSeen() {
    takeOver(NODES);
    IntStream.rangeClosed(2, NODES).forEach(i -> open("n" + i));
    world.crowd(2_000, "web", "n2");
    world.task("t", "web", "n2", TASK_STATE_RUNNING);
    var late = open("n1");
    assertThat(lastService(late).getEndpointsCount()).isEqualTo(2_001);

    world.remove(Kinds.TASK, "t");
    world.pass(PERIOD);

    assertThat(lastService(late).getRemovedEndpointsList()).containsExactly("t");
  }
}
