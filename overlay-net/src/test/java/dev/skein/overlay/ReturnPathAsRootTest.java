package dev.skein.overlay;

import static dev.skein.overlay.Hosts.ask;
import static dev.skein.overlay.Hosts.await;
import static dev.skein.overlay.Hosts.get;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.net.Namespace;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.overlay.wiring.Uplinks;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.PublishMode;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/// Clients of published ports whose addresses lie in the task's overlay subnets.
@Tag("root")
final class ReturnPathAsRootTest {
  private static final int UDP_PORT = 81;

  @RegisterExtension final Hosts hosts = new Hosts();
  private Hosts.Host host;
  private TaskAddressAndPorts web;
  private Namespace task;

  @BeforeEach
  void publishBothProtocols() throws IOException {
    hosts.network("net", "10.0.1.0/24", "10.0.2.0/24", "fd00:1::/64");
    hosts.service("net", "web", "10.0.1.9");
    hosts.service("net", "unready", "10.0.1.10");
    host = hosts.host();
    web =
        host.attach(
            "web",
            Mode.OVERLAY,
            List.of(host.allocate("web", "net", "10.0.1.2/24", "fd00:1::2/64")),
            port(Protocol.PROTOCOL_TCP, 80),
            port(Protocol.PROTOCOL_UDP, UDP_PORT));
    task = hosts.serve(web, "web");
    task.sysctl("net.ipv4.conf.all.rp_filter", "1");
    var udp =
        hosts.closeLater(
            task.call(() -> DatagramChannel.open().bind(new InetSocketAddress(UDP_PORT))));
    Hosts.repeat(
        udp,
        () -> {
          var client = (InetSocketAddress) udp.receive(ByteBuffer.allocate(1));
          return udp.send(UTF_8.encode("web " + client.getHostString()), client);
        });
    host.own().ip(List.of("route add default via " + Hosts.STRANGER));
  }

  @Test
  void aClientInTheTasksSubnetsIsAnsweredAndKeepsItsAddress() throws IOException {
    var peer = host.task("peer", "net", "10.0.1.3/24", "fd00:1::3/64");

    // A free address, a peer's, two virtual IPs, and one of the second subnet.
    for (var client : List.of("10.0.1.77", "10.0.1.3", "10.0.1.9", "10.0.1.10", "10.0.2.7")) {
      assertThat(answersTo(client)).containsOnly("web " + client);
    }
    assertThat(get(peer, "10.0.1.2")).isEqualTo("web 10.0.1.3");
    assertThat(ask(hosts.flow(peer, "10.0.1.9", UDP_PORT))).isEqualTo("web 10.0.1.3");
    assertThat(get(task, "10.0.1.3")).isEqualTo("peer 10.0.1.2");
  }

  @Test
  void aClientWithTheTasksOwnOrBroadcastAddressAppearsAsTheNode() throws IOException {
    for (var client : List.of("10.0.1.2", "10.0.1.255", "10.0.1.0")) {
      assertThat(answersTo(client)).containsOnly("web " + Uplinks.GATEWAY);
    }
  }

  @Test
  void aNetworkThatIsJoinedLaterMayCoverTheNodesOwn() throws IOException {
    hosts.network("wide", "192.0.2.0/24").setInternal(true);
    host.networks.reconnect(
        "web", List.of(host.allocate("web", "wide", "192.0.2.50/24")), List.of());

    assertThat(answersTo(Hosts.STRANGER)).containsOnly("web " + Hosts.STRANGER);
    assertThat(get(host.own(), host.address(), web.ports().getFirst().getPublishedPort()))
        .isEqualTo("web " + host.address());
  }

  @Test
  void anAdoptedTaskAndARestoredUplinkGetTheReturnPath() throws IOException {
    host.networks.close();
    // Earlier releases made none of it.
    task.ip(List.of("rule flush", "rule add pref 32766 lookup main"));
    task.sysctl("net.ipv4.conf.gw0.rp_filter", "0");
    task.nft("flush ruleset");
    host.own().nft("flush ruleset");
    host.start("web");
    await("the name server", () -> task.run("ss", "-ltn").contains("127.0.0.11"));
    hosts.publish();
    assertThat(answersTo("10.0.1.77")).containsOnly("web 10.0.1.77");

    task.ip(List.of("link delete gw0"));
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    assertThat(answersTo("10.0.1.78")).containsOnly("web 10.0.1.78");
    assertThat(task.run("ip", "rule")).containsOnlyOnce("fwmark");
  }

  /// What a client outside the cluster gets by TCP and by UDP.
  private List<String> answersTo(String client) throws IOException {
    hosts.wire.ip(
        List.of(
            "address replace %s/32 dev br0".formatted(client),
            "route replace %s dev br0 src %s".formatted(host.address(), client)));
    return List.of(
        get(hosts.wire, host.address(), web.ports().getFirst().getPublishedPort()),
        ask(hosts.flow(hosts.wire, host.address(), web.ports().getLast().getPublishedPort())));
  }

  private static PortConfig port(Protocol protocol, int target) {
    return PortConfig.newBuilder()
        .setProtocol(protocol)
        .setTargetPort(target)
        .setPublishMode(PublishMode.PUBLISH_MODE_HOST)
        .build();
  }
}
