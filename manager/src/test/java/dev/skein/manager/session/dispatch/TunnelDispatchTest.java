package dev.skein.manager.session.dispatch;

import static dev.skein.proto.v1.TunnelPhase.TUNNEL_PHASE_OFF;
import static dev.skein.proto.v1.TunnelPhase.TUNNEL_PHASE_ON;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeTunnel;
import dev.skein.proto.v1.TunnelPeer;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.TunnelUpdate;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// What the nodes of an encrypted cluster are told, and which of them get a session.
class TunnelDispatchTest {
  private static final Duration WRITTEN = Duration.ofMillis(500);

  private final DispatchWorld world = new DispatchWorld();

  @BeforeEach
  void start() {
    var cluster =
        Cluster.newBuilder()
            .setId("c")
            .setFeatureLevel(FeatureLevels.PROGRAM)
            .setTunnelPhase(TUNNEL_PHASE_ON);
    cluster.getSpecBuilder().getTunnelBuilder().setEnabled(true);
    world.change(ChangeSets.create(cluster.build()).toBuilder());
    world.node("n1", NodeState.NODE_STATE_UNKNOWN);
    world.node("n2", NodeState.NODE_STATE_UNKNOWN);
  }

  private void switchOff() {
    var cluster =
        requireNonNull(world.store.state().cluster()).toBuilder().clearSpec().clearTunnelPhase();
    world.change(ChangeSets.update(cluster.build()).toBuilder());
    world.pass(WRITTEN);
  }

  private static ByteString key(String letter) {
    return ByteString.copyFromUtf8(letter.repeat(32));
  }

  private static NodeDescription.Builder able(String letter, TunnelPhase phase) {
    var node = NodeDescription.newBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
    node.addCapabilitiesBuilder().setName(Tunnels.CAPABILITY).setAvailable(true);
    return node.setTunnel(NodeTunnel.newBuilder().setKey(key(letter)).setPhase(phase));
  }

  private long open(String node, NodeDescription.Builder description) {
    var hello =
        AgentHello.newBuilder().setAddr(DispatchWorld.addressOf(node)).setDescription(description);
    var session = world.open(node, hello);
    world.pass(WRITTEN);
    return session;
  }

  private List<TunnelUpdate> updates(long session) {
    return world.sentTo(session).stream()
        .filter(DispatcherMessage::hasTunnel)
        .map(DispatcherMessage::getTunnel)
        .toList();
  }

  @Test
  void aSessionBeginsWithAllPeersAndGoesOnWithChanges() {
    var first = open("n1", able("a", TUNNEL_PHASE_ON));
    var complete = world.sentTo(first).get(1).getTunnel();
    assertThat(world.sentTo(first).getFirst().getMessageCase())
        .isEqualTo(DispatcherMessage.MessageCase.ACCEPTED);
    assertThat(complete.getComplete()).isTrue();
    assertThat(complete.getPort()).isEqualTo(2377);
    assertThat(complete.getPeersList()).map(TunnelPeer::getNodeId).containsExactly("n1", "n2");

    world.forgetSent();
    world.source = "203.0.113.9";
    open("n2", able("b", TUNNEL_PHASE_ON));
    assertThat(updates(first).getLast().getPeersList())
        .containsExactly(
            TunnelPeer.newBuilder()
                .setNodeId("n2")
                .addAddrs("10.0.0.2")
                .setSeenAddr("203.0.113.9")
                .setKey(key("b"))
                .build());

    world.forgetSent();
    world.remove(Kinds.NODE, "n2");
    assertThat(updates(first)).flatMap(TunnelUpdate::getRemovedPeersList).containsExactly("n2");

    world.forgetSent();
    switchOff();
    assertThat(updates(first)).map(TunnelUpdate::getPhase).containsExactly(TUNNEL_PHASE_OFF);
  }

  @Test
  void noNodeGetsTheKeyOrTheAddressOfAnother() {
    var first = open("n1", able("a", TUNNEL_PHASE_ON));
    var copy = able("b", TUNNEL_PHASE_ON).setDataPathAddr("10.0.0.1");
    copy.getTunnelBuilder().setNextKey(key("a"));
    open("n2", copy);
    assertThat(updates(first))
        .flatMap(TunnelUpdate::getPeersList)
        .filteredOn(peer -> peer.getNodeId().equals("n2"))
        .containsOnly(TunnelPeer.newBuilder().setNodeId("n2").addAddrs("10.0.0.2").build());
    assertThat(world.nodeOf("n2").getDescription().getTunnel().getError()).contains("its key");
  }

  @Test
  void aReportIsLimited() {
    var told = able("a", TUNNEL_PHASE_ON);
    told.getTunnelBuilder()
        .setNextKey(ByteString.copyFromUtf8("short"))
        .setPhaseValue(9)
        .addAllUnreachedNodeIds(IntStream.range(0, 99).mapToObj(i -> "n" + i).toList());
    open("n1", told);
    var taken = world.nodeOf("n1").getDescription().getTunnel();
    assertThat(taken.getNextKey()).isEmpty();
    assertThat(taken.getPhase()).isEqualTo(TUNNEL_PHASE_OFF);
    assertThat(taken.getUnreachedNodeIdsList()).hasSize(16);
  }

  @Test
  void aJoiningNodeIsReadyOnceItEncrypts() {
    var session = open("n1", able("a", TUNNEL_PHASE_OFF));
    assertThat(world.stateOf("n1")).isEqualTo(NodeState.NODE_STATE_UNKNOWN);
    assertThat(world.nodeOf("n1").getStatus().getMessage()).contains("does not encrypt");
    world.receive(session, AgentMessage.newBuilder().setDescription(able("a", TUNNEL_PHASE_ON)));
    world.pass(WRITTEN);
    assertThat(world.stateOf("n1")).isEqualTo(NodeState.NODE_STATE_READY);
  }

  @Test
  void aNewNodeIsReadyOnlyOnceAPeerHasAnswered() {
    var manager = world.nodeOf("n1").toBuilder();
    manager.getManagerStatusBuilder().setAddr("10.0.0.1:2377").setRaftId("r1");
    world.change(ChangeSets.update(manager.build()).toBuilder());
    var joined = world.nodeOf("n2").toBuilder().setTunnelUntested(true);
    world.change(ChangeSets.update(joined.build()).toBuilder());
    var told = able("b", TUNNEL_PHASE_ON);
    var session = open("n2", told);
    assertThat(world.stateOf("n2")).isEqualTo(NodeState.NODE_STATE_UNKNOWN);

    told.getTunnelBuilder().setMtu(1440);
    world.receive(session, AgentMessage.newBuilder().setDescription(told));
    world.pass(WRITTEN);
    assertThat(world.stateOf("n2")).isEqualTo(NodeState.NODE_STATE_READY);
    assertThat(world.nodeOf("n2").getTunnelUntested()).isFalse();
  }

  @Test
  void aNodeThatWaitsIsReadyOnceEncryptionIsOff() {
    open("n1", able("a", TUNNEL_PHASE_OFF));
    switchOff();
    assertThat(world.stateOf("n1")).isEqualTo(NodeState.NODE_STATE_READY);
  }
}
