package dev.skein.worker;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.ingress.Endpoint;
import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.PublishedPort;
import dev.skein.model.network.HostFirewalls;
import dev.skein.overlay.wiring.OpenPort;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.NodePort;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.PublishMode;
import java.net.InetAddress;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class MeshPortsTest {
  private static final InetAddress SELF = InetAddress.ofLiteral("192.0.2.1");

  private final MeshService.Builder service =
      MeshService.newBuilder()
          .setServiceId("web")
          .addPorts(PortConfig.newBuilder().setPublishedPort(8080).setTargetPort(80));

  private List<OpenPort> ports(List<MeshService> services, NodePort... reserved) {
    var config = service.getPorts(0);
    var endpoints = Endpoint.behind(service.build(), config);
    var port =
        new PublishedPort(
            "web", 8080, Protocol.PROTOCOL_TCP, endpoints, null, config.getOptions(), Set.of());
    return MeshPorts.of(
        new EndpointTable(List.of(port), List.of()), services, Set.of(), List.of(reserved), SELF);
  }

  @Test
  void aPortObeysOnceItHasAPolicyAndAlsoWhileItsServiceIsRemoved() {
    assertThat(ports(List.of(service.build()))).map(OpenPort::isExcepted).containsExactly(true);
    assertThat(ports(List.of())).map(OpenPort::isExcepted).containsExactly(false);
    service.setHostFirewall(HostFirewalls.policy(List.of()));
    assertThat(ports(List.of(service.build()))).map(OpenPort::isExcepted).containsExactly(false);
  }

  /// The copied input rules would also drop the clients of a port that Docker publishes.
  @Test
  void aPortThatIsReservedForAnotherProgramIsNotFiltered() {
    var services = List.of(service.setHostFirewall(HostFirewalls.policy(List.of())).build());
    var reserved = NodePort.newBuilder().setPort(8080);

    assertThat(ports(services, reserved.setProtocol("udp").build())).hasSize(1);
    assertThat(ports(services, reserved.setProtocol("tcp").build())).isEmpty();
  }

  @Test
  void aReplicasHostModePortDoesNotInheritTheInputRulesOfTheMeshsPort() {
    var replica = service.addEndpointsBuilder().setTaskId("t").setAddr("192.0.2.1");
    var own =
        replica
            .addPortsBuilder()
            .setPublishedPort(9090)
            .setTargetPort(80)
            .setTaskAddr("169.254.64.2");
    assertThat(ports(List.of(service.build())))
        .map(OpenPort::skipsInput)
        .containsExactly(true, true);
    own.setPublishMode(PublishMode.PUBLISH_MODE_HOST);
    assertThat(ports(List.of(service.build())))
        .map(OpenPort::skipsInput)
        .containsExactly(true, false);
  }
}
