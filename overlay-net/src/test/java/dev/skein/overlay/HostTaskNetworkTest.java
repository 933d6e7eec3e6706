package dev.skein.overlay;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.model.node.NodePorts;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.PublishMode;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class HostTaskNetworkTest {

  /// An address that other tests do not use.
  private final InetAddress address = InetAddress.ofLiteral("127.83.1.1");

  private final HostTaskNetwork network = network(1);

  @Test
  void aTaskGetsItsPortsOnlyOnceTheGuardHasClosedThem() throws NetworkRejection {
    var guarded = new ArrayList<PortConfig>();
    var guardedNetwork = network(1);
    guardedNetwork.guardWith(
        new HostTaskNetwork.Guard() {
          @Override
          public void assigned(List<PortConfig> ports) {
            guarded.clear();
            guarded.addAll(ports);
          }

          @Override
          public void settle() throws IOException {
            if (guarded.size() > 2) {
              throw new IOException("nft failed");
            }
          }
        });
    var assigned = ingress(80, Protocol.PROTOCOL_TCP);

    var first = attach(guardedNetwork, "a", List.of(assigned, host(81, Protocol.PROTOCOL_TCP, 0)));

    assertThatThrownBy(() -> attach(guardedNetwork, "b", List.of(assigned)))
        .hasMessage("nft failed");
    assertThat(guarded).isEqualTo(first.ports());
  }

  @Test
  void aTaskThatStartsAgainGetsItsFormerPortsOrNone() throws NetworkRejection {
    var ports = List.of(ingress(80, Protocol.PROTOCOL_TCP), ingress(53, Protocol.PROTOCOL_UDP));
    var former = attach(network, "a", ports).ports();
    var again =
        new AttachRequest("b", AttachRequest.Mode.HOST, List.of(), ports, false, List.of())
            .withFormerPorts(former);

    assertThatThrownBy(() -> network.attach(again)).hasMessageContaining("its former port");
    network.detach("a");
    assertThat(network.attach(again).ports()).isEqualTo(former);
  }

  private HostTaskNetwork network(long seed) {
    return new HostTaskNetwork(address, false, new Random(seed), port -> false);
  }

  private static PortConfig ingress(int target, Protocol protocol) {
    return port(target, protocol, PublishMode.PUBLISH_MODE_INGRESS, 0);
  }

  private static PortConfig host(int target, Protocol protocol, int published) {
    return port(target, protocol, PublishMode.PUBLISH_MODE_HOST, published);
  }

  private static PortConfig port(int target, Protocol protocol, PublishMode mode, int published) {
    return PortConfig.newBuilder()
        .setTargetPort(target)
        .setProtocol(protocol)
        .setPublishMode(mode)
        .setPublishedPort(published)
        .build();
  }

  private static TaskAddressAndPorts attach(HostTaskNetwork to, String id, List<PortConfig> ports)
      throws NetworkRejection {
    return attach(to, id, ports, false);
  }

  private static TaskAddressAndPorts attach(
      HostTaskNetwork to, String id, List<PortConfig> ports, boolean keepTargets)
      throws NetworkRejection {
    return to.attach(
        new AttachRequest(id, AttachRequest.Mode.HOST, List.of(), ports, keepTargets, List.of()));
  }

  private static int portOf(TaskAddressAndPorts attachment) {
    return attachment.ports().getFirst().getPublishedPort();
  }

  /// Free on all addresses, and none that the system gives away by itself.
  private int freePort() throws Exception {
    var anywhere = new HostTaskNetwork(address, true, new Random(2), port -> false);
    return portOf(attach(anywhere, "x", List.of(host(80, Protocol.PROTOCOL_TCP, 0))));
  }

  private static AttachRequest bridged(String id, PortConfig port) {
    return new AttachRequest(
        id, AttachRequest.Mode.BRIDGE, List.of(), List.of(port), false, List.of());
  }

  @Test
  void aHostPortOfTheFirstReleaseStaysAtTheAdvertisedAddress() throws Exception {
    var open = new HostTaskNetwork(address, true, new Random(3), _ -> false);
    var port = host(80, Protocol.PROTOCOL_TCP, freePort());
    var request =
        new AttachRequest("a", AttachRequest.Mode.HOST, List.of(), List.of(port), false, List.of());

    var elsewhere = InetAddress.ofLiteral("127.83.1.2");
    try (var _ = new ServerSocket(port.getPublishedPort(), 1, elsewhere)) {
      assertThatThrownBy(() -> open.attach(request)).hasMessageContaining("cannot have port");
      var attached = open.attach(request.withAdvertisedOnly(true));
      assertThat(attached.environment()).containsEntry("SKEIN_ADDR", "127.83.1.1");
      assertThat(attached.ports()).containsExactly(port);
    }
    open.detach("a");
    assertThat(open.forward(bridged("b", port).withAdvertisedOnly(true)))
        .extracting(PortConfig::getHostAddr)
        .containsExactly("127.83.1.1");
  }

  @Test
  void twoAddressesOfTheNodeEachHaveTheirOwnPorts() throws Exception {
    var port = host(80, Protocol.PROTOCOL_TCP, freePort());
    network.forward(bridged("a", port.toBuilder().setHostAddr("127.83.1.2").build()));
    network.forward(bridged("b", port.toBuilder().setHostAddr("127.83.1.3").build()));
    assertThatThrownBy(() -> network.forward(bridged("c", port))).hasMessageContaining("in use");
    var foreign = port.toBuilder().setHostAddr("192.0.2.1").build();
    assertThatThrownBy(() -> network.forward(bridged("d", foreign)))
        .hasMessageContaining("no such address");
  }

  @Test
  void aHostPortWithoutANumberIsAFreeOneOfTheNode() throws Exception {
    var one = attach(network, "a", List.of(host(80, Protocol.PROTOCOL_TCP, 0))).ports().getFirst();
    var other =
        attach(network, "b", List.of(host(80, Protocol.PROTOCOL_TCP, 0))).ports().getFirst();
    assertThat(one.getPublishedPort())
        .isBetween(HostTaskNetwork.FIRST_PORT, HostTaskNetwork.LAST_PORT)
        .isNotEqualTo(other.getPublishedPort());
    assertThat(one.getPublishMode()).isEqualTo(PublishMode.PUBLISH_MODE_HOST);
  }

  @Test
  void aTaskIsToldItsPorts() throws Exception {
    var attachment =
        attach(
            network,
            "a",
            List.of(
                ingress(80, Protocol.PROTOCOL_TCP),
                ingress(53, Protocol.PROTOCOL_UDP),
                ingress(80, Protocol.PROTOCOL_UDP)));
    var ports = attachment.ports().stream().map(PortConfig::getPublishedPort).toList();
    assertThat(ports)
        .doesNotHaveDuplicates()
        .allSatisfy(port ->
            assertThat(port).isBetween(HostTaskNetwork.FIRST_PORT, HostTaskNetwork.LAST_PORT));
    assertThat(attachment.environment())
        .containsExactlyInAnyOrderEntriesOf(
            Map.of(
                "SKEIN_ADDR", "127.83.1.1",
                "PORT", ports.get(0) + "",
                "SKEIN_PORT_80", ports.get(0) + "",
                "SKEIN_PORT_53", ports.get(1) + "",
                "SKEIN_PORT_80_UDP", ports.get(2) + ""));
  }

  @Test
  void noTwoLiveTasksHaveOnePort() throws Exception {
    var seen = new HashSet<Integer>();
    // Every search starts at the same place.
    var stubborn = new HostTaskNetwork(address, false, () -> 0L, port -> false);
    for (var i = 0; i < 50; i++) {
      seen.add(portOf(attach(stubborn, "t" + i, List.of(ingress(80, Protocol.PROTOCOL_TCP)))));
    }
    assertThat(seen).hasSize(50);
    stubborn.detach("t0");
    var again = portOf(attach(stubborn, "u", List.of(ingress(80, Protocol.PROTOCOL_TCP))));
    assertThat(again).isEqualTo(seen.stream().min(Integer::compare).orElseThrow());
  }

  @Test
  void adoptedAndPublishedPortsAreNotAssigned() throws Exception {
    var first = attach(network(7), "a", List.of(ingress(80, Protocol.PROTOCOL_TCP)));
    var port = portOf(first);

    var next = network(7);
    next.adopt("a", first.ports());
    assertThat(portOf(attach(next, "b", List.of(ingress(80, Protocol.PROTOCOL_TCP)))))
        .isEqualTo(port + 1);

    var published = new HostTaskNetwork(address, false, new Random(7), p -> p == port);
    assertThat(portOf(attach(published, "c", List.of(ingress(80, Protocol.PROTOCOL_TCP)))))
        .isEqualTo(port + 1);
  }

  @Test
  void boundPortsAreNotAssigned() throws Exception {
    var port = portOf(attach(network(3), "a", List.of(ingress(80, Protocol.PROTOCOL_TCP))));
    try (var onNode = new ServerSocket();
        var onAll = new ServerSocket()) {
      onNode.bind(new InetSocketAddress(address, port));
      onAll.bind(new InetSocketAddress(port + 1));
      assertThat(portOf(attach(network(3), "b", List.of(ingress(80, Protocol.PROTOCOL_TCP)))))
          .isEqualTo(port + 2);
    }
  }

  @Test
  void aHostPortIsThePublishedOneOrRefused() throws Exception {
    var port = freePort();
    var attachment = attach(network, "a", List.of(host(80, Protocol.PROTOCOL_TCP, port)));
    assertThat(attachment.environment())
        .containsEntry("SKEIN_PORT_80", port + "")
        .containsEntry("PORT", port + "");
    assertThatThrownBy(() -> attach(network, "b", List.of(host(81, Protocol.PROTOCOL_TCP, port))))
        .isInstanceOf(NetworkRejection.class)
        .hasMessage("port " + port + "/tcp of this node is in use by task a");
    network.detach("a");

    try (var socket = new ServerSocket()) {
      socket.bind(new InetSocketAddress(address, port));
      assertThatThrownBy(() -> attach(network, "b", List.of(host(81, Protocol.PROTOCOL_TCP, port))))
          .isInstanceOf(NetworkRejection.class)
          .hasMessageContaining("port " + port + "/tcp")
          .hasMessageContaining("publish another port");
    }
    try (var socket = new DatagramSocket(null)) {
      socket.bind(new InetSocketAddress(address, port));
      assertThatThrownBy(() -> attach(network, "b", List.of(host(81, Protocol.PROTOCOL_UDP, port))))
          .isInstanceOf(NetworkRejection.class)
          .hasMessageContaining(port + "/udp");
    }
    // A refused request leaves nothing behind.
    attach(network, "b", List.of(host(81, Protocol.PROTOCOL_TCP, port)));
  }

  @Test
  void aHostPortIsForAllAddressesWhenTheMachineHasNoOtherNode() throws Exception {
    var alone = new HostTaskNetwork(address, true, new Random(1), port -> false);
    var port = freePort();
    assertThat(attach(alone, "a", List.of(host(80, Protocol.PROTOCOL_TCP, port))).environment())
        .containsEntry("SKEIN_ADDR", "0.0.0.0");
    assertThat(attach(alone, "b", List.of(ingress(80, Protocol.PROTOCOL_TCP))).environment())
        .containsEntry("SKEIN_ADDR", "127.83.1.1");
    alone.detach("a");
    try (var elsewhere = new ServerSocket(port, 1, InetAddress.ofLiteral("127.0.0.1"))) {
      assertThat(elsewhere.isBound()).isTrue();
      assertThatThrownBy(() -> attach(alone, "a", List.of(host(80, Protocol.PROTOCOL_TCP, port))))
          .isInstanceOf(NetworkRejection.class)
          .hasMessageContaining("port " + port + "/tcp");
    }
  }

  @Test
  void whenAllPortsAreTakenTheTaskIsRefused() {
    var full = new HostTaskNetwork(address, false, new Random(1), port -> true);
    assertThatThrownBy(() -> attach(full, "a", List.of(ingress(80, Protocol.PROTOCOL_TCP))))
        .isInstanceOf(NetworkRejection.class)
        .hasMessage("no port between 20000 and 29999 is free on this node");
  }

  @Test
  void whoeverMayNotListenWhereItIsToldGetsItsTargetPortIfItIsFree() throws Exception {
    var port = ingress(freePort(), Protocol.PROTOCOL_TCP);
    var first = attach(network, "a", List.of(port), true);
    assertThat(portOf(first)).isEqualTo(port.getTargetPort());
    assertThat(portOf(attach(network, "b", List.of(port), true)))
        .isBetween(HostTaskNetwork.FIRST_PORT, HostTaskNetwork.LAST_PORT);
  }

  @Test
  void aTargetThatIsPublishedTwiceIsOnePort() throws Exception {
    var web = ingress(80, Protocol.PROTOCOL_TCP);
    assertThat(attach(network, "a", List.of(web, web)).ports()).hasSize(1);
  }

  @Test
  void anAddressThatTheMachineLacksIsNotMistakenForTakenPorts() {
    var moved =
        new HostTaskNetwork(InetAddress.ofLiteral("192.0.2.77"), false, new Random(1), _ -> false);
    for (var port :
        List.of(ingress(80, Protocol.PROTOCOL_TCP), host(80, Protocol.PROTOCOL_TCP, 8080))) {
      assertThatThrownBy(() -> attach(moved, "t1", List.of(port)))
          .hasMessageContaining("cannot listen on this node's advertised address 192.0.2.77");
    }
  }

  @Test
  void aReservedPortIsNeitherAssignedNorPublished() throws Exception {
    var port = portOf(attach(network(7), "a", List.of(ingress(80, Protocol.PROTOCOL_TCP))));
    var careful = network(7);
    careful.reserve(NodePorts.parse(port + "/tcp"));

    assertThat(portOf(attach(careful, "a", List.of(ingress(80, Protocol.PROTOCOL_TCP)))))
        .isNotEqualTo(port);
    assertThatThrownBy(() -> attach(careful, "b", List.of(host(80, Protocol.PROTOCOL_TCP, port))))
        .hasMessageContaining(port + "/tcp of this node is reserved by the daemon's setting");
  }
}
