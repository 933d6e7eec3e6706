package dev.skein.manager.tunnel;

import static dev.skein.proto.v1.TunnelPhase.TUNNEL_PHASE_OFF;
import static dev.skein.proto.v1.TunnelPhase.TUNNEL_PHASE_ON;
import static dev.skein.proto.v1.TunnelPhase.TUNNEL_PHASE_PREPARING;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.migration.Migration;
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
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.IssueCertificateRequest;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeTunnel;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.UpdateClusterRequest;
import dev.skein.state.ChangeSets;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// How a new cluster whose founder can't encrypt, and an upgraded cluster, come to encrypt.
class DefaultEncryptionTest {
  private static final int OLD_LEVEL = Feature.FEATURE_SAFE_DEFAULTS_VALUE - 1;
  private static final Capability ABLE =
      Capability.newBuilder().setName(Tunnels.CAPABILITY).setAvailable(true).build();
  private static final Capability UNABLE =
      ABLE.toBuilder().setAvailable(false).setReason("install wireguard-tools").build();

  private final World world = new World();

  private void cluster(int level, String text) throws IOException {
    var cluster = TextFormat.parse(text, Cluster.class).toBuilder();
    world.change(ChangeSets.create(cluster.setId("c").setFeatureLevel(level).build()));
  }

  private void node(String name, String address, Capability capability) {
    var node = World.aNode(name).toBuilder();
    node.getStatusBuilder().setAddr(address);
    node.getDescriptionBuilder().addCapabilities(0, capability);
    if (name.equals("n1")) {
      node.getSpecBuilder().setRole(NodeRole.NODE_ROLE_MANAGER);
    }
    world.change(ChangeSets.create(node.build()));
  }

  private void found(String address) throws IOException {
    cluster(FeatureLevels.PROGRAM, "spec { tunnel { enabled: true } }");
    node("n1", address, UNABLE);
    world.pass(Duration.ofMinutes(1));
  }

  /// The leader raises the level, as after an upgrade.
  private void upgrade(String cluster) throws IOException {
    cluster(OLD_LEVEL, cluster);
    node("n1", "192.0.2.1", ABLE);
    node("n2", "192.0.2.2", ABLE);
    world.settle();
  }

  private void edit(String name, Consumer<Node.Builder> edit) {
    var node = requireNonNull(world.state().node(name)).toBuilder();
    edit.accept(node);
    world.change(ChangeSets.update(node.build()));
    world.settle();
  }

  private void report(String name, NodeTunnel.Builder tunnel) {
    edit(name, node -> node.getDescriptionBuilder().setTunnel(tunnel));
  }

  private static NodeTunnel.Builder prepared() {
    return NodeTunnel.newBuilder().setPhase(TUNNEL_PHASE_PREPARING);
  }

  private void update(String spec) throws IOException, Rejection {
    var request =
        UpdateClusterRequest.newBuilder()
            .setSpec(TextFormat.parse(spec, ClusterSpec.class))
            .setKeepBeyondDocker(true);
    var admitted =
        new Admission(List::of, new SecureRandom())
            .admit(world.state(), new Mutation.UpdateCluster(request.build(), world.now()));
    world.store().commit(ChangeSets.of(world.now(), admitted.changes()));
    world.settle();
  }

  private void join(String address, Capability capability) throws Rejection {
    var request = IssueCertificateRequest.newBuilder().setAddr(address).setTunnel(capability);
    TunnelRules.checkJoin(world.state(), "new", request.build());
  }

  private TunnelPhase phase() {
    return ClusterTunnel.phase(world.state());
  }

  private List<String> problems() {
    return ProblemFinder.ofState(world.state(), world.now()).stream()
        .filter(problem -> problem.getId().matches("(encryption|peers)-.*"))
        .map(Problem::getText)
        .toList();
  }

  private void assertHeldBack(TunnelPhase phase, String reason) {
    world.pass(Duration.ofMinutes(1));
    assertThat(phase()).isEqualTo(phase);
    assertThat(ClusterTunnel.settings(world.state()).getEnabled()).isFalse();
    assertThat(problems())
        .singleElement()
        .asString()
        .contains(reason, "\"skein swarm update --encrypt\"", Tunnels.OPT_OUT);
  }

  /// Runs a replica that the mesh reaches at a port of its node.
  private void publish(Protocol protocol, int published, int assigned) {
    var spec = World.replicated("web", 1);
    var port = spec.getEndpointSpecBuilder().addPortsBuilder();
    port.setProtocol(protocol).setPublishedPort(published).setTargetPort(80);
    world.create(spec).work();
    var task = world.running("web").getFirst().toBuilder();
    task.getStatusBuilder()
        .clearPorts()
        .addPorts(port.build().toBuilder().setPublishedPort(assigned));
    world.change(ChangeSets.update(task.build()));
    world.settle();
  }

  @Test
  void noOtherMachineJoinsUntilTheFounderEncrypts() throws Exception {
    found("192.0.2.1");
    var founder = requireNonNull(world.state().node("n1"));
    assertThat(ClusterTunnel.refusal(world.state(), founder.getDescription())).isNull();
    assertThat(problems()).isEmpty();
    assertThat(TunnelProgress.waits(world.state())).containsExactly("n1: install wireguard-tools");
    assertThatThrownBy(() -> join("192.0.2.2", ABLE))
        .hasMessageContainingAll("n1: install wireguard-tools", Tunnels.OPT_OUT);
    join("192.0.2.1", UNABLE);

    edit("n1", node -> node.getDescriptionBuilder().setCapabilities(0, ABLE));
    report("n1", NodeTunnel.newBuilder().setError("cannot listen on UDP port 2377"));
    assertThatThrownBy(() -> join("192.0.2.2", ABLE)).hasMessageContaining("UDP port 2377");

    report("n1", prepared());
    assertThat(phase()).isEqualTo(TUNNEL_PHASE_ON);
    join("192.0.2.2", ABLE);
    assertThatThrownBy(() -> join("192.0.2.2", UNABLE)).hasMessageContaining(Tunnels.OPT_OUT);
  }

  @Test
  void aClusterOnLoopbackTakesOtherMachinesOnlyAfterTheOptOut() throws Exception {
    found("127.0.0.1");
    join("127.0.0.2", UNABLE);
    assertThatThrownBy(() -> join("192.0.2.2", ABLE)).hasMessageContaining(Tunnels.OPT_OUT);
    update("tunnel { enabled: false }");
    join("192.0.2.2", UNABLE);
  }

  @Test
  void anUpgradedClusterEncryptsOnceAllNodesReachEachOther() throws Exception {
    upgrade("");
    publish(Protocol.PROTOCOL_TCP, 8080, 20_123);
    assertThat(phase()).isEqualTo(TUNNEL_PHASE_PREPARING);
    assertThat(problems()).isEmpty();
    report("n1", prepared());
    report("n2", prepared());
    assertThat(phase()).isEqualTo(TUNNEL_PHASE_ON);
    assertThat(ClusterTunnel.settings(world.state()).getEnabled()).isTrue();
    assertThat(world.state().clusterOrEmpty().getEncryptionUndecided()).isFalse();

    world.nodeState("n2", NodeState.NODE_STATE_DOWN).settle();
    assertThat(phase()).isEqualTo(TUNNEL_PHASE_ON);
  }

  @ParameterizedTest
  @CsvSource({
    "'', true",
    "spec { tunnel { port: 5000 } }, true",
    "spec { tunnel {} }, false",
    "spec { tunnel { port: 5000 } } tunnel_since { seconds: 1 }, false",
    "spec { tunnel { enabled: true } }, false"
  })
  void aChoiceFromBeforeTheUpgradeStands(String cluster, boolean undecided) throws Exception {
    cluster(OLD_LEVEL, cluster);
    var restored = Migration.toCurrentLevel(world.state(), world.now());
    assertThat(restored.clusterOrEmpty().getEncryptionUndecided()).isEqualTo(undecided);
    node("n1", "192.0.2.1", ABLE);
    world.settle();
    assertThat(world.state().clusterOrEmpty().getEncryptionUndecided()).isEqualTo(undecided);
  }

  @Test
  void aPreparationThatNeverCompletesRefusesNothing() throws Exception {
    upgrade("");
    report("n1", prepared().addUnreachedNodeIds("n2"));
    report("n2", prepared());
    assertHeldBack(TUNNEL_PHASE_PREPARING, "allow 2377/udp from 192.0.2.1 to 192.0.2.2");
    join("192.0.2.3", UNABLE);
    node("n3", "192.0.2.3", UNABLE);
    var rootless = requireNonNull(world.state().node("n3")).getDescription();
    assertThat(ClusterTunnel.refusal(world.state(), rootless)).isNull();
    assertHeldBack(TUNNEL_PHASE_OFF, "node n3 can't encrypt: install wireguard-tools");
  }

  @Test
  void aDetourThroughAManagerNeedsAnAdmin() throws Exception {
    upgrade("");
    report("n1", prepared().addRelayedNodeIds("n2"));
    report("n2", prepared());
    assertHeldBack(TUNNEL_PHASE_PREPARING, "only through a manager");
    update("tunnel { enabled: true }");
    assertThat(phase()).isEqualTo(TUNNEL_PHASE_ON);
  }

  @Test
  void aNodeThatIsDownHoldsTheSwitchBackUntilItReturns() throws Exception {
    upgrade("");
    world.nodeState("n2", NodeState.NODE_STATE_DOWN);
    report("n1", prepared());
    assertHeldBack(TUNNEL_PHASE_OFF, "node n2 is down");
    world.nodeState("n2", NodeState.NODE_STATE_READY).settle();
    assertThat(phase()).isEqualTo(TUNNEL_PHASE_PREPARING);
  }

  @ParameterizedTest
  @CsvSource({
    "'', PROTOCOL_TCP, 8080, 80, port 80/tcp of service web",
    "spec { api { port: 7443 } }, PROTOCOL_TCP, 8080, 20123, Prometheus",
    "'', PROTOCOL_UDP, 2377, 20123, service web publishes 2377/udp"
  })
  void aPortThatMayBeInUseStaysOpen(
      String cluster, Protocol protocol, int published, int assigned, String reason)
      throws Exception {
    upgrade(cluster);
    publish(protocol, published, assigned);
    report("n1", prepared());
    report("n2", prepared());
    assertHeldBack(TUNNEL_PHASE_OFF, reason);
  }

  /// After a restore or a crash, the task may still pull its image when the nodes are prepared.
  @ParameterizedTest
  @CsvSource({
    "'', host, port 80/tcp of service web",
    "spec { api { port: 7443 } }, bridge, Prometheus"
  })
  void aPortStaysOpenWhileNoTaskReportsIt(String cluster, String network, String reason)
      throws Exception {
    upgrade(cluster);
    var spec = World.replicated("web", 1);
    spec.getEndpointSpecBuilder().addPortsBuilder().setPublishedPort(8080).setTargetPort(80);
    var task = spec.getTaskTemplateBuilder().setRuntime("container");
    task.getContainerSpecBuilder().setImage("app");
    task.addNetworksBuilder().setTarget(network);
    world.create(spec).settle();
    report("n1", prepared());
    report("n2", prepared());
    assertHeldBack(TUNNEL_PHASE_OFF, reason);
  }

  @Test
  void anotherProgramKeepsItsTraffic() throws Exception {
    upgrade("");
    edit(
        "n2",
        node ->
            node.getDescriptionBuilder()
                .getHostBuilder()
                .addBusyPortsBuilder()
                .setProtocol("tcp")
                .setPort(27_017));
    assertHeldBack(TUNNEL_PHASE_OFF, "another program on n2 listens on 27017/tcp");
  }

  @Test
  void onlyTheFlagIsAChoice() throws Exception {
    upgrade("");
    update("name: 'from-docker'");
    update("tunnel { port: 5000 }");
    assertHeldBack(TUNNEL_PHASE_PREPARING, "has not applied the setting");
    update("tunnel { port: 5000 enabled: false }");
    assertThat(phase()).isEqualTo(TUNNEL_PHASE_OFF);
    assertThat(problems()).isEmpty();
  }

  @Test
  void anUpgradedLocalClusterStaysAsItIs() throws Exception {
    cluster(OLD_LEVEL, "");
    node("n1", "127.77.0.1", UNABLE);
    node("n2", "127.77.0.2", UNABLE);
    world.pass(Duration.ofMinutes(1));
    assertThat(phase()).isEqualTo(TUNNEL_PHASE_OFF);
    assertThat(problems()).isEmpty();
  }
}
