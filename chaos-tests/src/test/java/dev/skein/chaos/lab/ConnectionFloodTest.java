package dev.skein.chaos.lab;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.net.Namespace;
import dev.skein.ingress.Endpoint;
import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.PublishedPort;
import dev.skein.ingress.proxy.ProxyMesh;
import dev.skein.proto.v1.Protocol;
import dev.skein.testcluster.Await;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class ConnectionFloodTest {

  private static final InetAddress NODE = InetAddress.ofLiteral("127.0.0.2");

  private static final Duration SOON = Duration.ofSeconds(30);

  @Test
  void itTakesWhatAPortGivesAndLeavesNothingBehind() throws Exception {
    // The replica accepts no connections; the kernel does.
    try (var replica = new ServerSocket(0, 200, NODE);
        var mesh =
            new ProxyMesh(MeshConfig.defaults(NODE).withDescriptorsMax(200), System::nanoTime)) {
      int port = freePort();
      var endpoint = new Endpoint("a", "127.0.0.2", replica.getLocalPort(), Endpoint.State.READY);
      mesh.apply(
          new EndpointTable(
              List.of(new PublishedPort("web", port, Protocol.PROTOCOL_TCP, List.of(endpoint)))));
      try (var flood =
          new ConnectionFlood(
              Namespace.HOST, new InetSocketAddress(NODE, port), 1_000, Duration.ofMinutes(1))) {
        Await.until("some are refused", SOON, () -> assertThat(flood.refused()).isGreaterThan(10));
        Await.until("the port is full", SOON, () -> assertThat(open(mesh)).isEqualTo(88));
      }
      Await.until("all are gone", SOON, () -> assertThat(open(mesh)).isZero());
    }
  }

  private static int freePort() throws IOException {
    try (var free = new ServerSocket(0, 1, NODE)) {
      return free.getLocalPort();
    }
  }

  private static int open(ProxyMesh mesh) {
    return mesh.stats().ports().getFirst().open();
  }
}
