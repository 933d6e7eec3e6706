package dev.skein.manager.session.dispatch;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.Networks;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.Certificate;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkEndpoint;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.ServedCertificate;
import dev.skein.proto.v1.TableVersions;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

/// What a node gets that opens a session with the tables of an earlier one. Node nN has task tN.
final class ResumedSessionTest {
  private final DispatchWorld world = new DispatchWorld();
  private int nodes;

  ResumedSessionTest() {
    var cluster =
        Cluster.newBuilder()
            .setId("c")
            .setFeatureLevel(FeatureLevels.PROGRAM)
            .setTunnelPhase(TunnelPhase.TUNNEL_PHASE_ON);
    cluster.getSpecBuilder().getTunnelBuilder().setEnabled(true);
    world.change(ChangeSets.create(cluster.build()).toBuilder());
    world.change(
        ChangeSets.create(Kinds.NETWORK, Network.newBuilder().setId("net").build()).toBuilder());
    world.service("web", DispatchWorld.ingress(8080));
    var service = requireNonNull(world.store.state().service("web")).toBuilder();
    service
        .getSpecBuilder()
        .addRoutesBuilder()
        .setHost("a.test")
        .setTargetPort(80)
        .setTls(RouteTls.ROUTE_TLS_ACME);
    world.change(ChangeSets.update(service.build()).toBuilder());
    var certificate = Certificate.newBuilder().setId("a");
    certificate.getSpecBuilder().setName("a.test").setSource(RouteTls.ROUTE_TLS_ACME);
    world.change(ChangeSets.create(Kinds.CERTIFICATE, certificate.build()).toBuilder());
    growTo(9);
  }

  private void growTo(int count) {
    while (nodes < count) {
      var node = "n" + ++nodes;
      world.node(node, NodeState.NODE_STATE_READY);
      world.open(node, hello(node));
      var task = Task.newBuilder().setId("t" + nodes).setSlot(nodes).setNodeId(node);
      task.setServiceId("web").setSpecVersion(1).setDesiredState(TaskState.TASK_STATE_RUNNING);
      task.getStatusBuilder().setState(TaskState.TASK_STATE_RUNNING);
      task.addAttachmentsBuilder().setNetworkId("net").addAddresses("10.1.0." + nodes + "/16");
      world.change(ChangeSets.create(task.build()).toBuilder());
    }
    world.pass(Duration.ofMillis(200));
  }

  private static AgentHello.Builder hello(String node) {
    var hello = AgentHello.newBuilder().setAddr(DispatchWorld.addressOf(node));
    var description = hello.getDescriptionBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
    description.addCapabilitiesBuilder().setName(Networks.OVERLAY_CAPABILITY).setAvailable(true);
    description.addCapabilitiesBuilder().setName(Tunnels.CAPABILITY).setAvailable(true);
    return hello;
  }

  private List<DispatcherMessage> open(TableVersions known) {
    return world.sentTo(world.open("n1", hello("n1").setTables(known)));
  }

  /// The versions of n1 after a session that has begun without any.
  private TableVersions download() {
    return versions(open(TableVersions.getDefaultInstance()));
  }

  private static TableVersions versions(List<DispatcherMessage> sent) {
    return TableVersions.newBuilder()
        .setMesh(all(sent, DispatcherMessage::hasMesh).getLast().getTableVersion())
        .setNetworks(all(sent, DispatcherMessage::hasNetworks).getLast().getTableVersion())
        .setTunnel(all(sent, DispatcherMessage::hasTunnel).getLast().getTableVersion())
        .setRouting(all(sent, DispatcherMessage::hasRouting).getLast().getTableVersion())
        .build();
  }

  private static List<DispatcherMessage> all(
      List<DispatcherMessage> sent, Predicate<DispatcherMessage> kind) {
    return sent.stream().filter(kind).toList();
  }

  private static DispatcherMessage first(
      List<DispatcherMessage> sent, Predicate<DispatcherMessage> kind) {
    return all(sent, kind).getFirst();
  }

  private static List<String> completeTables(List<DispatcherMessage> sent) {
    return sent.stream()
        .filter(each ->
            each.getMesh().getComplete()
                || each.getNetworks().getComplete()
                || each.getTunnel().getComplete()
                || each.getRouting().getComplete())
        .map(each -> each.getMessageCase().name())
        .toList();
  }

  private void renewCertificate() {
    var renewed =
        requireNonNull(world.store.state().byName(Kinds.CERTIFICATE, "a.test")).toBuilder();
    renewed.getIssuedBuilder().setChain("renewed").setKey("key");
    world.change(ChangeSets.update(Kinds.CERTIFICATE, renewed.build()).toBuilder());
  }

  private int bytesAfterLeaderChange() {
    var known = download();
    world.newLeader();
    var sent = open(known);
    assertThat(completeTables(sent)).isEmpty();
    assertThat(versions(sent)).isEqualTo(known);
    return sent.stream().mapToInt(DispatcherMessage::getSerializedSize).sum();
  }

  @Test
  void aNewLeaderSendsANodeNoMoreInALargerCluster() {
    var small = bytesAfterLeaderChange();
    growTo(90);

    // Indexes take a few more bytes.
    assertThat(bytesAfterLeaderChange()).isLessThan(small + 10);
  }

  @Test
  void aNodeGetsOnlyWhatHasChangedWhileItReconnected() {
    var known = download();
    world.newLeader();
    world.remove(Kinds.TASK, "t9");
    world.remove(Kinds.NODE, "n9");
    world.desire("t2", TaskState.TASK_STATE_SHUTDOWN);
    renewCertificate();

    var sent = List.copyOf(open(known));

    assertThat(completeTables(sent)).isEmpty();
    var web = first(sent, DispatcherMessage::hasMesh).getMesh().getServices(0);
    assertThat(web.getEndpointsList()).map(MeshEndpoint::getTaskId).containsExactly("t2");
    assertThat(web.getRemovedEndpointsList()).containsExactly("t9");
    var networks = first(sent, DispatcherMessage::hasNetworks).getNetworks();
    assertThat(networks.getPeersList()).isEmpty();
    assertThat(networks.getRemovedPeersList()).containsExactly("n9");
    var net = networks.getNetworks(0);
    assertThat(net.getEndpointsList()).map(NetworkEndpoint::getId).containsExactly("t2");
    assertThat(net.getRemovedEndpointsList()).containsExactly("t9");
    var tunnel = first(sent, DispatcherMessage::hasTunnel).getTunnel();
    assertThat(tunnel.getPeersList()).isEmpty();
    assertThat(tunnel.getRemovedPeersList()).containsExactly("n9");
    assertThat(first(sent, DispatcherMessage::hasRouting).getRouting().getCertificatesList())
        .map(ServedCertificate::getChain)
        .containsExactly("renewed");
    assertThat(versions(sent)).isEqualTo(download());
  }

  /// As after a restore from a backup, or when the previous leader died before its broadcast.
  @Test
  void contentThatTheLeaderNeverHadIsReplacedWhole() {
    var known = download();
    world.remove(Kinds.TASK, "t9");
    world.remove(Kinds.NODE, "n9");
    renewCertificate();
    world.newLeader();

    assertThat(completeTables(open(known)))
        .containsExactly("TUNNEL", "NETWORKS", "ROUTING", "MESH");
  }

  @Test
  void aNodeThatHasLeftANetworkMeanwhileGetsItsNetworksAnew() {
    var known = download();
    world.newLeader();
    world.remove(Kinds.TASK, "t1");

    var sent = open(known);

    assertThat(completeTables(sent)).containsExactly("NETWORKS");
    assertThat(first(sent, DispatcherMessage::hasNetworks).getNetworks().getNetworksList())
        .isEmpty();
  }

  @Test
  void aNodeThatHasCeasedToServeRoutesMeanwhileLosesThemAndTheirKeys() {
    var known = download();
    world.newLeader();
    var cluster = requireNonNull(world.store.state().cluster()).toBuilder();
    cluster.getSpecBuilder().getRoutingBuilder().setNodeLabel("edge");
    world.change(ChangeSets.update(cluster.build()).toBuilder());

    var sent = open(known);

    assertThat(completeTables(sent)).containsExactly("ROUTING", "MESH");
    assertThat(versions(sent).getRouting().getDigestsList()).isEmpty();
  }
}
