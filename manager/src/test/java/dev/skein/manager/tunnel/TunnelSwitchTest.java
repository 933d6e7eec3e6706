package dev.skein.manager.tunnel;

import static dev.skein.proto.v1.TunnelPhase.TUNNEL_PHASE_OFF;
import static dev.skein.proto.v1.TunnelPhase.TUNNEL_PHASE_ON;
import static dev.skein.proto.v1.TunnelPhase.TUNNEL_PHASE_PREPARING;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.tunnel.admission.TunnelRules;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.manager.tunnel.state.TunnelProgress;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.IssueCertificateRequest;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeTunnel;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.TunnelSettings;
import dev.skein.proto.v1.UpdateClusterRequest;
import dev.skein.state.ChangeSets;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// The switch for encryption: its admission, its phases and its problems.
class TunnelSwitchTest {
  private static final Capability ABLE =
      Capability.newBuilder().setName(Tunnels.CAPABILITY).setAvailable(true).build();
  private static final Capability UNABLE =
      ABLE.toBuilder().setAvailable(false).setReason("install wireguard-tools").build();
  private static final List<String> NODES = List.of("n1", "n2", "n3");

  private final World world = new World();

  @BeforeEach
  void start() {
    world.change(
        ChangeSets.create(
            Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM).build()));
    for (var name : NODES) {
      var node = World.aNode(name).toBuilder();
      node.getStatusBuilder().setAddr("192.0.2." + name.substring(1));
      node.getDescriptionBuilder().addCapabilities(0, ABLE);
      world.change(ChangeSets.create(node.build()));
    }
  }

  private void edit(String name, Consumer<Node.Builder> edit) {
    var node = requireNonNull(world.state().node(name)).toBuilder();
    edit.accept(node);
    world.change(ChangeSets.update(node.build()));
    world.settle();
  }

  private void report(String name, TunnelPhase phase, String... unreached) {
    var tunnel = NodeTunnel.newBuilder().setPhase(phase).addAllUnreachedNodeIds(List.of(unreached));
    edit(name, node -> node.getDescriptionBuilder().setTunnel(tunnel));
  }

  private void update(ClusterSpec.Builder spec) throws Rejection {
    var request = UpdateClusterRequest.newBuilder().setSpec(spec).build();
    var admitted =
        new Admission(List::of, new SecureRandom())
            .admit(world.state(), new Mutation.UpdateCluster(request, world.now()));
    world.store().commit(ChangeSets.of(world.now(), admitted.changes()));
    world.settle();
  }

  private void set(boolean enabled, int port) throws Rejection {
    update(
        ClusterSpec.newBuilder()
            .setTunnel(TunnelSettings.newBuilder().setEnabled(enabled).setPort(port)));
  }

  private void switchOn() throws Rejection {
    set(true, 0);
    NODES.forEach(name -> report(name, TUNNEL_PHASE_PREPARING));
    NODES.forEach(name -> report(name, TUNNEL_PHASE_ON));
    world.pass(Duration.ofMinutes(1));
  }

  private TunnelPhase phase() {
    return ClusterTunnel.phase(world.state());
  }

  private List<String> problems() {
    return ProblemFinder.ofState(world.state(), world.now()).stream()
        .map(Problem::getText)
        .toList();
  }

  @Test
  void thePhaseIsOnOnceAllLiveNodesReachEachOther() throws Rejection {
    set(true, 0);
    report("n1", TUNNEL_PHASE_PREPARING, "n2", "n3");
    report("n2", TUNNEL_PHASE_PREPARING, "n3");
    edit("n2", node -> node.getStatusBuilder().setSeenAddr("203.0.113.9"));
    assertThat(TunnelProgress.waits(world.state()))
        .containsExactly(
            "n1 does not reach n2: allow 2377/udp from 192.0.2.1 to 203.0.113.9",
            "n1 does not reach n3: allow 2377/udp from 192.0.2.1 to 192.0.2.3",
            "n2 does not reach n3: allow 2377/udp from 203.0.113.9 to 192.0.2.3",
            "n3: it has not applied the setting yet");
    world.nodeState("n3", NodeState.NODE_STATE_DOWN).settle();
    assertThat(phase()).isEqualTo(TUNNEL_PHASE_PREPARING);
    edit(
        "n1",
        node ->
            node.getDescriptionBuilder()
                .getTunnelBuilder()
                .clearUnreachedNodeIds()
                .setError("port in use"));
    assertThat(phase()).isEqualTo(TUNNEL_PHASE_PREPARING);
    report("n1", TUNNEL_PHASE_PREPARING, "n3");
    assertThat(phase()).isEqualTo(TUNNEL_PHASE_ON);
  }

  @Test
  void onlyTheSettingLeadsBackToPlainText() throws Rejection {
    switchOn();
    report("n1", TUNNEL_PHASE_OFF);
    update(ClusterSpec.newBuilder().setName("from-a-client-that-drops-fields"));
    assertThat(phase()).isEqualTo(TUNNEL_PHASE_ON);
    set(false, 0);
    assertThat(phase()).isEqualTo(TUNNEL_PHASE_OFF);
    assertThat(TunnelProgress.waits(world.state())).hasSize(2);
  }

  @Test
  void theSwitchIsRefusedWithEveryLiveNodeThatCannotEncrypt() throws Rejection {
    edit("n2", node -> node.getDescriptionBuilder().setCapabilities(0, UNABLE));
    edit("n3", node -> node.getDescriptionBuilder().removeCapabilities(0));
    assertThatThrownBy(() -> set(true, 0))
        .hasMessageContainingAll(
            "2 of 3 nodes", "n2: install wireguard-tools", "n3: its release of Skein is too old");
    world.nodeState("n2", NodeState.NODE_STATE_DOWN).nodeState("n3", NodeState.NODE_STATE_DOWN);
    set(true, 0);
    assertThat(problems())
        .anyMatch(text -> text.matches("Node n2 is down: .* encrypts .*install wireguard-tools.*"));
  }

  @Test
  void theSwitchIsRefusedIfTwoLiveNodesShareAnAddress() {
    edit("n3", node -> node.getDescriptionBuilder().setDataPathAddr("192.0.2.1"));
    assertThatThrownBy(() -> set(true, 0))
        .hasMessageContaining("n3: node n1 has the address 192.0.2.1 already");
  }

  private static ServiceSpec.Builder publishing(Protocol protocol, int port) {
    var spec = World.replicated("dns", 0);
    spec.getEndpointSpecBuilder()
        .addPortsBuilder()
        .setProtocol(protocol)
        .setPublishedPort(port)
        .setTargetPort(53);
    return spec;
  }

  @Test
  void theTunnelSharesItsPortWithNothing() throws Rejection {
    world.create(publishing(Protocol.PROTOCOL_UDP, 2377));
    assertThatThrownBy(() -> set(true, 0)).hasMessageContaining("in use by service 'dns'");
    assertThatThrownBy(() -> set(true, 4789)).hasMessageContaining("overlay networks");
    assertThatThrownBy(() -> set(true, 4790)).hasMessageContaining("overlay networks");
    assertThatThrownBy(() -> set(false, 65_536)).hasMessageContaining("between 1 and 65535");
    set(true, 51_820);
    TunnelRules.checkPorts(world.state(), publishing(Protocol.PROTOCOL_TCP, 51_820).build());
    assertThatThrownBy(() ->
            TunnelRules.checkPorts(
                world.state(), publishing(Protocol.PROTOCOL_UDP, 51_820).build()))
        .hasMessageContaining("in use by the encryption");
  }

  @Test
  void thePortStaysWhileEncryptionIsOn() throws Rejection {
    switchOn();
    set(true, Tunnels.DEFAULT_PORT);
    assertThatThrownBy(() -> set(true, 51_820)).hasMessageContaining("--encrypt=false");
  }

  private void join(IssueCertificateRequest.Builder request) throws Rejection {
    TunnelRules.checkJoin(world.state(), "new", request.build());
  }

  @Test
  void aJoiningNodeNeedsTheCapabilityAndAnAddressThatNoLiveNodeHas() throws Rejection {
    var request = IssueCertificateRequest.newBuilder().setAddr("192.0.2.3");
    join(request);
    switchOn();
    assertThatThrownBy(() -> join(request)).hasMessageContaining("too old");
    assertThatThrownBy(() -> join(request.setTunnel(UNABLE)))
        .hasMessageContaining("install wireguard-tools");
    assertThatThrownBy(() -> join(request.setTunnel(ABLE)))
        .hasMessageContainingAll("node n3", "--advertise-addr");
    world.nodeState("n3", NodeState.NODE_STATE_DOWN);
    join(request);
  }

  @Test
  void oneClosedFirewallIsOneProblem() throws Rejection {
    switchOn();
    assertThat(problems()).isEmpty();
    report("n1", TUNNEL_PHASE_ON, "n2");
    report("n2", TUNNEL_PHASE_ON, "n1", "n3");
    report("n3", TUNNEL_PHASE_ON, "n2");
    assertThat(problems())
        .containsExactly(
            "Node n2 exchanges no encrypted packets with n1, n3. Allow 2377/udp from 192.0.2.2 to"
                + " 192.0.2.1 and back in every firewall, and the same for the other nodes.");
    edit("n2", node -> node.getDescriptionBuilder().getTunnelBuilder().setError("port in use"));
    assertThat(problems())
        .singleElement()
        .asString()
        .startsWith("Node n2 does not encrypt: port in use.");
  }

  @Test
  void aNodeThatRestartsOrHasJustComeIsNoProblem() throws Rejection {
    switchOn();
    report("n1", TUNNEL_PHASE_ON, "n2");
    world.nodeState("n2", NodeState.NODE_STATE_DISCONNECTED);
    assertThat(problems()).isEmpty();
    edit(
        "n2",
        node ->
            node.getStatusBuilder()
                .setState(NodeState.NODE_STATE_READY)
                .setSince(Times.timestamp(world.now())));
    assertThat(problems()).isEmpty();
    world.pass(Duration.ofSeconds(20));
    assertThat(problems()).hasSize(1);
  }

  @Test
  void aSwitchThatIsStuckSaysThatNothingIsEncrypted() throws Rejection {
    set(true, 0);
    report("n1", TUNNEL_PHASE_PREPARING);
    report("n2", TUNNEL_PHASE_PREPARING);
    assertThat(problems()).isEmpty();
    world.pass(Duration.ofSeconds(20));
    assertThat(problems()).singleElement().asString().contains("Node n3", "without encryption");
  }
}
