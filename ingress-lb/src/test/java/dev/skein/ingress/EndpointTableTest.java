package dev.skein.ingress;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.proto.v1.Protocol;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class EndpointTableTest {
  @Test
  void aPortThatIsPublishedTwiceIsRefusedWithBothOwners() {
    var one = new PublishedPort("web", 80, Protocol.PROTOCOL_TCP, List.of());
    var two = new PublishedPort("shop", 80, Protocol.PROTOCOL_TCP, List.of());
    assertThatThrownBy(() -> new EndpointTable(List.of(one, two)))
        .hasMessageContainingAll("80/tcp", "web", "shop");
  }

  @Test
  void theSamePortOfTwoProtocolsIsTwoPorts() {
    var table =
        new EndpointTable(
            List.of(
                new PublishedPort("dns", 53, Protocol.PROTOCOL_TCP, List.of()),
                new PublishedPort("dns", 53, Protocol.PROTOCOL_UDP, List.of())));
    assertThat(table.ports())
        .extracting(port -> port.key().toString())
        .containsExactly("53/tcp", "53/udp");
  }

  @Test
  void theLargestServiceHasRoomForItsReplacements() {
    var endpoints =
        IntStream.range(0, 200_000)
            .mapToObj(i -> new Endpoint("t" + i, "127.0.0.1", 1, Endpoint.State.READY))
            .toList();
    assertThat(new PublishedPort("web", 80, Protocol.PROTOCOL_TCP, endpoints).endpoints())
        .hasSize(200_000);
  }

  @Test
  void badEndpointsAreRefusedWithTheirValue() {
    assertThatThrownBy(() -> new Endpoint("t", "localhost", 1, Endpoint.State.READY))
        .hasMessageContainingAll("localhost", "address");
    assertThatThrownBy(() -> new Endpoint("t", "127.0.0.1", 70_000, Endpoint.State.READY))
        .hasMessageContaining("70000");
    assertThatThrownBy(() -> new Endpoint("", "127.0.0.1", 1, Endpoint.State.READY))
        .hasMessageContaining("task id");
    var twice = new Endpoint("t", "127.0.0.1", 1, Endpoint.State.READY);
    assertThatThrownBy(
            () -> new PublishedPort("web", 80, Protocol.PROTOCOL_TCP, List.of(twice, twice)))
        .hasMessageContaining("twice");
  }
}
