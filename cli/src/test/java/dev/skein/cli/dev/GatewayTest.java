package dev.skein.cli.dev;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.dev.PortForwarder.Place;
import dev.skein.host.net.Namespace;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// The parts of the way between a local cluster and its host that need no root.
@Timeout(60)
class GatewayTest {

  /// The port of a server at this address is free at its neighbours.
  private static final InetAddress SERVER = InetAddress.ofLiteral("127.79.0.1");

  private static Place neighbour(int number, int port) {
    return new Place(Namespace.HOST, new InetSocketAddress("127.79.0." + number, port));
  }

  @Test
  void aConnectionSkipsATargetThatRefusesAndKeepsItsHalves() throws IOException {
    try (var server = new ServerSocket(0, 1, SERVER)) {
      var port = server.getLocalPort();
      try (var _ =
              PortForwarder.tcp(
                  neighbour(3, port), () -> List.of(neighbour(2, port), neighbour(1, port)));
          var client = new Socket("127.79.0.3", port);
          var served = server.accept()) {
        client.getOutputStream().write("question".getBytes(UTF_8));
        client.shutdownOutput();
        assertThat(served.getInputStream().readAllBytes()).asString(UTF_8).isEqualTo("question");
        served.getOutputStream().write("answer".getBytes(UTF_8));
        served.shutdownOutput();
        assertThat(client.getInputStream()).hasContent("answer");
      }
    }
  }

  @Test
  void aSlowReaderGetsEveryByte() throws IOException {
    var sent = new byte[16 << 20];
    new Random(1).nextBytes(sent);
    try (var server = new ServerSocket(0, 1, SERVER)) {
      server.setReceiveBufferSize(16 << 10);
      var port = server.getLocalPort();
      try (var _ = PortForwarder.tcp(neighbour(3, port), () -> List.of(neighbour(1, port)));
          var client = new Socket("127.79.0.3", port);
          var served = server.accept()) {
        Thread.startVirtualThread(
            new FutureTask<>(() -> {
              client.getOutputStream().write(sent);
              client.shutdownOutput();
              return true;
            }));
        var received = new ByteArrayOutputStream();
        var piece = new byte[64];
        for (int count; (count = served.getInputStream().read(piece)) >= 0; ) {
          received.write(piece, 0, count);
        }
        assertThat(Arrays.mismatch(received.toByteArray(), sent)).isEqualTo(-1);
      }
    }
  }

  @Test
  void aDatagramSkipsATargetThatRefusesAndIsAnswered() throws IOException {
    try (var server = new DatagramSocket(0, SERVER);
        var client = new DatagramSocket(0, SERVER)) {
      server.setSoTimeout(30_000);
      client.setSoTimeout(30_000);
      var port = server.getLocalPort();
      try (var _ =
          PortForwarder.udp(
              neighbour(3, port), () -> List.of(neighbour(2, port), neighbour(1, port)))) {
        for (var size : List.of(1, 9000)) {
          client.send(new DatagramPacket(new byte[size], size, neighbour(3, port).address()));
          var question = new DatagramPacket(new byte[10_000], 10_000);
          server.receive(question);
          server.send(question);
          var answer = new DatagramPacket(new byte[10_000], 10_000);
          client.receive(answer);
          assertThat(answer.getLength()).isEqualTo(size);
        }
      }
    }
  }

  @Test
  void subnetsWithARouteAreAvoided() {
    assertThat(HostUplink.freeSubnets("[{dst: default}, {dst: '0.0.0.0/1'}]"))
        .startsWith("10.77.0.");
    assertThat(HostUplink.freeSubnets("[{dst: '10.77.0.0/23'}, {dst: '10.77.2.9'}]"))
        .startsWith("10.77.3.");
    assertThat(HostUplink.freeSubnets("[{dst: '10.0.0.0/8'}]")).startsWith("172.29.0.");
  }

  @Test
  void onlyProxiesOnLoopbackAreRelayed() {
    assertThat(
            HostDnsAndProxies.localProxies(
                Map.of(
                    "https_proxy", "localhost:3128",
                    "HTTP_PROXY", "http://[::1]",
                    "HTTPS_PROXY", "http://proxy.example:8080",
                    "http_proxy", "http://127.0.0.1:99999",
                    "NO_PROXY", "127.0.0.1")))
        .containsExactlyInAnyOrder(
            new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 3128),
            new InetSocketAddress(InetAddress.ofLiteral("::1"), 80));
  }

  @Test
  void portsForRoutesAvoidServersAndOtherClustersButStayOpenToServers() throws IOException {
    try (var server = new ServerSocket(0, 1, SERVER);
        var gateway = new RoutePortLocks();
        var other = new RoutePortLocks()) {
      var taken = server.getLocalPort();
      int chosen;
      try (var starting = new RoutePortLocks()) {
        chosen = starting.choose(taken, taken);
        assertThat(chosen).isGreaterThan(taken);
        assertThat(other.choose(chosen, chosen)).isGreaterThan(chosen);
        gateway.keep(chosen);
      }

      assertThat(other.choose(chosen, chosen)).isGreaterThan(chosen);
      try (var listener = new ServerSocket(chosen, 1, InetAddress.ofLiteral("127.77.255.254"))) {
        assertThat(listener.isBound()).isTrue();
      }
    }
  }
}
