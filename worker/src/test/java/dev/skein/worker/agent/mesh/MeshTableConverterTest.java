package dev.skein.worker.agent.mesh;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.ingress.Endpoint;
import dev.skein.ingress.PublishedPort;
import dev.skein.proto.v1.AppProtocol;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import java.net.InetAddress;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

final class MeshTableConverterTest {
  private static final InetAddress ADVERTISED = InetAddress.ofLiteral("192.0.2.7");

  private static PortConfig port(int published, int target) {
    return PortConfig.newBuilder().setPublishedPort(published).setTargetPort(target).build();
  }

  private static MeshEndpoint endpoint(String task, boolean draining, PortConfig... ports) {
    return MeshEndpoint.newBuilder()
        .setTaskId(task)
        .setAddr("127.0.0.2")
        .addAllPorts(List.of(ports))
        .setDraining(draining)
        .build();
  }

  private static MeshService service(String id, List<PortConfig> ports, MeshEndpoint... endpoints) {
    return MeshService.newBuilder()
        .setServiceId(id)
        .addAllPorts(ports)
        .addAllEndpoints(List.of(endpoints))
        .build();
  }

  @Test
  void eachPublishedPortLeadsToWhatTheNodesAssignedToItsTarget() {
    var tables =
        convert(
            List.of(
                service(
                    "s1",
                    List.of(port(8080, 80), port(8443, 443)),
                    endpoint("t1", false, port(20_001, 80), port(20_002, 443)),
                    endpoint("t2", true, port(20_003, 80), port(20_004, 443)))));

    assertThat(tables.table().ports())
        .containsExactly(
            new PublishedPort(
                "s1",
                8080,
                Protocol.PROTOCOL_TCP,
                List.of(
                    new Endpoint("t1", "127.0.0.2", 20_001, Endpoint.State.READY),
                    new Endpoint("t2", "127.0.0.2", 20_003, Endpoint.State.DRAINING))),
            new PublishedPort(
                "s1",
                8443,
                Protocol.PROTOCOL_TCP,
                List.of(
                    new Endpoint("t1", "127.0.0.2", 20_002, Endpoint.State.READY),
                    new Endpoint("t2", "127.0.0.2", 20_004, Endpoint.State.DRAINING))));
    assertThat(tables.unreachable()).isEmpty();
  }

  @Test
  void aServiceThatIsBeingRemovedLeavesItsPortToItsSuccessor() {
    var old = service("old", List.of(port(8080, 80)), endpoint("t1", true, port(20_001, 80)));
    var successor =
        service("new", List.of(port(8080, 80)), endpoint("t2", false, port(20_002, 80)));

    for (var order : List.of(List.of(old, successor), List.of(successor, old))) {
      assertThat(convert(order).table().ports())
          .singleElement()
          .satisfies(published -> {
            assertThat(published.serviceId()).isEqualTo("new");
            assertThat(published.endpoints())
                .extracting(Endpoint::taskId)
                .containsExactlyInAnyOrder("t1", "t2");
          });
    }
  }

  private static MeshTableConverter convert(List<MeshService> services) {
    return MeshTableConverter.join(
        services.stream().map(each -> MeshTableConverter.of(each, ADVERTISED)).toList());
  }

  @Test
  void aPortOfTheFirstReleaseAnswersOnlyAtTheAdvertisedAddressUnlessItHasAnother() {
    var local = port(8443, 443).toBuilder().setHostAddr("127.0.0.1").build();
    var first = service("s1", List.of(port(8080, 80), local)).toBuilder().setAdvertisedOnly(true);
    var later = service("s2", List.of(port(9090, 80)));

    assertThat(convert(List.of(first.build(), later)).table().ports())
        .extracting(PublishedPort::addresses)
        .containsExactly(Set.of(ADVERTISED), Set.of(InetAddress.ofLiteral("127.0.0.1")), Set.of());
  }

  private static MeshTableConverter behindOnePort(MeshEndpoint... endpoints) {
    return convert(List.of(service("s1", List.of(port(8080, 80)), endpoints)));
  }

  @Test
  void aDrainingEndpointThatNoPortLeadsToIsLetGoAtOnce() {
    var tables =
        behindOnePort(endpoint("moved", true, port(20_001, 81)), endpoint("portless", false));

    assertThat(tables.table().ports().getFirst().endpoints()).isEmpty();
    assertThat(tables.unreachable()).containsExactly("moved");
  }

  @Test
  void anAddressThatMeansNothingHereCostsNoOtherEndpoint() {
    var elsewhere =
        endpoint("t1", true, port(20_001, 80)).toBuilder().setAddr("fe80::1%nowhere").build();
    var tables = behindOnePort(elsewhere, endpoint("t2", false, port(20_002, 80)));

    assertThat(tables.table().ports().getFirst().endpoints())
        .extracting(Endpoint::taskId)
        .containsExactly("t2");
    assertThat(tables.unreachable()).containsExactly("t1");
  }

  @Test
  void theHttpProxyGetsRoutesAndItsOwnPortsAndDecidesAboutTheirDrains() {
    var http = port(8081, 80).toBuilder();
    http.getOptionsBuilder().setApp(AppProtocol.APP_PROTOCOL_HTTP);
    var routed = service("routed", List.of(), endpoint("t1", true, port(20_001, 80))).toBuilder();
    routed.addRoutesBuilder().setHost("shop.localhost").setTargetPort(80);
    var tables =
        convert(
            List.of(
                routed.build(),
                service("both", List.of(port(8080, 80), http.build())),
                service("plain", List.of(port(8082, 80)))));

    assertThat(tables.table().http())
        .containsExactly(routed.build(), service("both", List.of(http.build())));
    assertThat(tables.table().ports()).hasSize(3);
    assertThat(tables.unreachable()).isEmpty();
  }
}
