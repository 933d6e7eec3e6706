package dev.skein.ingress.http;

import static dev.skein.ingress.http.Replicas.LOOPBACK;
import static dev.skein.ingress.http.Replicas.head;
import static dev.skein.ingress.http.Replicas.rest;
import static dev.skein.ingress.http.Replicas.send;
import static dev.skein.ingress.http.TestProxy.HOST;
import static dev.skein.ingress.http.TestProxy.route;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.ingress.Await;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.RoutingConfig;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class BalancerHeaderTest {
  private static final String V1 = "PROXY TCP4 192.0.2.7 192.0.2.1 4000 80\r\n";
  private static final String GET =
      "GET / HTTP/1.1\r\nHost: localhost\r\nX-Forwarded-For: 203.0.113.9\r\n\r\n";

  private final TestProxy front = new TestProxy();
  private final Replicas replicas = new Replicas();

  BalancerHeaderTest() throws Exception {
    front.certify(HOST);
    front.configure(RoutingConfig.newBuilder().addProxyProtocolFrom("127.0.0.1"));
    front.serve(route(), replicas.scripted);
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    replicas.close();
    front.close();
  }

  static Stream<Arguments> headers() {
    var mapped = "00000000000000000000ffffc0000207";
    return Stream.of(
        Arguments.of(V1, "192.0.2.7"),
        Arguments.of("PROXY TCP6 2001:db8::7 2001:db8::1 4000 80\r\n", "2001:db8::7"),
        Arguments.of("PROXY UNKNOWN\r\n", "127.0.0.1"),
        Arguments.of(v2("2111000c c0000207 c0000201 0fa0 0050"), "192.0.2.7"),
        Arguments.of(v2("21110011 c0000207 c0000201 0fa0 0050 ea00020161"), "192.0.2.7"),
        Arguments.of(v2("21210024" + mapped + mapped + "0fa0 0050"), "192.0.2.7"),
        Arguments.of(v2("20000000"), "127.0.0.1"));
  }

  @ParameterizedTest
  @MethodSource("headers")
  void theReplicaLearnsTheNamedClientAndNoForgedOne(String header, String client)
      throws IOException {
    connect(front.http, header + GET);
    var piecemeal = connect(front.http, "");
    for (var each : (header + GET).getBytes(StandardCharsets.ISO_8859_1)) {
      piecemeal.getOutputStream().write(each);
    }
    for (int i = 0; i < 2; i++) {
      assertThat(head(replicas.accept()))
          .contains("X-Forwarded-For: " + client + "\r\n", "X-Real-IP: " + client + "\r\n");
    }
  }

  @Test
  void theNamedClientCountsForAllowedAddressesAndTheLogOverTls() throws Exception {
    front.serve(route().addAllow("192.0.2.7").setAccessLog(true), replicas.server("a"));
    assertThat(get(tls(V1))).startsWith("HTTP/1.1 200");
    assertThat(get(tls(V1.replace(".7", ".8")))).startsWith("HTTP/1.1 403");
    assertThat(front.log).anyMatch(line -> line.contains("\"client\":\"192.0.2.8\""));
  }

  @Test
  void aNamedClientMayBeATrustedProxy() throws IOException {
    front.configure(
        RoutingConfig.newBuilder()
            .addProxyProtocolFrom("127.0.0.1")
            .addTrustedProxies("192.0.2.7"));
    connect(front.http, V1 + GET);
    assertThat(head(replicas.accept())).contains("X-Real-IP: 203.0.113.9");
  }

  @Test
  void tlsPassesThroughWithoutTheHeaderAndOnlyForAnAllowedClient() throws Exception {
    var route = route().setTls(RouteTls.ROUTE_TLS_PASSTHROUGH).addAllow("192.0.2.7");
    front.serve(route.addAllow("127.0.0.1"), replicas.scripted);
    for (var header : List.of("", V1.replace(".7", ".8"))) {
      assertThatThrownBy(tls(header)::startHandshake).hasMessageContaining("unrecognized_name");
    }
    var client = tls(V1);
    var answer = new FutureTask<>(() -> get(client));
    Thread.startVirtualThread(answer);
    assertThat(replicas.accept().getInputStream().read()).as("a handshake record").isEqualTo(22);
  }

  @Test
  void withoutAHeaderOnlyThePingAnswers() throws Exception {
    var ping = "GET /_skein/ping HTTP/1.0\r\n\r\n";
    assertThat(rest(connect(front.http, ping))).startsWith("HTTP/1.1 200");
    assertThat(rest(connect(front.http, GET.replace("1.1", "1.0"))))
        .startsWith("HTTP/1.1 400")
        .contains("must begin with a header of the PROXY protocol");
    assertThat(get(tls(""))).startsWith("HTTP/1.1 400");
  }

  @ParameterizedTest
  @ValueSource(strings = {"PROXY TCP4 shop.test 192.0.2.1 1 1\r\n", "PROXY TCP4 192.0.2.7\r\n"})
  void anInvalidHeaderEndsTheConnection(String header) throws IOException {
    assertThat(rest(connect(front.http, header + GET))).isEmpty();
    Await.until("it is counted", () -> front.proxy.stats().getRefusedCount() > 0);
    assertThat(front.proxy.stats().getRefused(0).getReason()).isEqualTo("proxy-protocol");
    assertThat(front.counters().getRequests()).isZero();
  }

  @Test
  void anotherAddressIsNeverBelieved() throws IOException {
    front.configure(RoutingConfig.newBuilder().addProxyProtocolFrom("127.0.0.2"));
    assertThat(rest(connect(front.http, V1 + GET))).startsWith("HTTP/1.1 400");
    connect(front.http, GET);
    assertThat(head(replicas.accept())).contains("X-Real-IP: 127.0.0.1");
  }

  @Test
  void theNamedClientHasAQuotaOfItsOwn() throws IOException {
    var large = V1 + "GET / HTTP/1.1\r\nHost: other\r\nX: " + "x".repeat(60_000) + "\r\n\r\n";
    // Each of these connections takes 16 of a client's 4,096 units.
    for (int i = 0; i < 256; i++) {
      assertThat(head(connect(front.http, large))).startsWith("HTTP/1.1 404");
    }
    assertThatThrownBy(() -> rest(connect(front.http, V1))).hasMessageContaining("reset");
    connect(front.http, V1.replace(".7", ".8") + GET);
    assertThat(head(replicas.accept())).contains("X-Real-IP: 192.0.2.8");
  }

  private static String v2(String hex) {
    var bytes = HexFormat.of().parseHex(hex.replace(" ", ""));
    return "\r\n\r\n\0\r\nQUIT\n" + new String(bytes, StandardCharsets.ISO_8859_1);
  }

  private Socket connect(int port, String bytes) throws IOException {
    var client = replicas.closing(new Socket(LOOPBACK, port));
    client.setSoTimeout(60_000);
    client.setTcpNoDelay(true);
    client.getOutputStream().write(bytes.getBytes(StandardCharsets.ISO_8859_1));
    return client;
  }

  private SSLSocket tls(String header) throws Exception {
    var plain = connect(front.https, header);
    var socket = (SSLSocket) front.tls().getSocketFactory().createSocket(plain, HOST, 443, false);
    var parameters = socket.getSSLParameters();
    parameters.setServerNames(List.of(new SNIHostName(HOST)));
    socket.setSSLParameters(parameters);
    return socket;
  }

  private static String get(Socket client) throws IOException {
    send(client, GET);
    return head(client);
  }
}
