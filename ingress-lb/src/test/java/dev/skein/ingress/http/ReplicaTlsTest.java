package dev.skein.ingress.http;

import static dev.skein.ingress.http.Replicas.LOOPBACK;
import static dev.skein.ingress.http.Replicas.OK;
import static dev.skein.ingress.http.Replicas.head;
import static dev.skein.ingress.http.Replicas.rest;
import static dev.skein.ingress.http.Replicas.send;
import static dev.skein.ingress.http.TestProxy.route;
import static dev.skein.ingress.http.TestProxy.service;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import java.io.IOException;
import java.net.Socket;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.FutureTask;
import javax.net.ssl.ExtendedSSLSession;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// The replica's certificate is self-signed, and for another host.
class ReplicaTlsTest {
  private static final String GET = "GET / HTTP/1.1\r\nHost: a.shop.test\r\n\r\n";

  private final TestProxy front = new TestProxy();
  private final Replicas replicas = new Replicas();
  private final SSLContext tls = SSLContext.getInstance("TLS");

  ReplicaTlsTest() throws Exception {
    front.certify("replica.test");
    tls.init(front.keys(), null, null);
    serve(false);
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    replicas.close();
    front.close();
  }

  @Test
  void eachHostGetsAConnectionWithItsOwnName() throws IOException {
    var client = connect(GET.replace("a.shop.test", "A.shop.test.:8080"));
    var first = accept();
    answer(first, client);
    assertThat(((ExtendedSSLSession) first.getSession()).getRequestedServerNames())
        .containsExactly(new SNIHostName("a.shop.test"));

    var other = connect(GET.replace("a.shop", "b.shop"));
    var second = accept();
    answer(second, other);
    assertThat(((ExtendedSSLSession) second.getSession()).getRequestedServerNames())
        .containsExactly(new SNIHostName("b.shop.test"));
  }

  @Test
  void theNextRequestForAHostNeedsNoHandshake() throws IOException {
    var client = connect(GET + GET);
    var replica = accept();
    answer(replica, client);
    assertThat(head(replica)).startsWith("GET / ");
  }

  @Test
  void aHostThatIsNoValidServerNameIsServed() throws IOException {
    var client = connect(GET.replace("a.shop", "a_b.shop"));
    answer(accept(), client);
  }

  @Test
  void aPlainRouteGetsNoConnectionWithTls() throws IOException {
    var secure = route().setHost("a.shop.test").setHttps(true);
    front.apply(service(replicas.scripted).addRoutes(secure).addRoutes(route()));
    var client = connect(GET);
    answer(accept(), client);
    var plain = connect(GET.replace("a.shop.test", TestProxy.HOST));
    answer(replicas.accept(), plain);
  }

  @ParameterizedTest
  @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
  void theEndOfTlsEndsAnAnswerWithoutALength(String version) throws IOException {
    var client = connect("GET / HTTP/1.0\r\nHost: a.shop.test\r\n\r\n");
    var replica = accept();
    replica.setEnabledProtocols(new String[] {version});
    head(replica);
    send(replica, "HTTP/1.0 200 OK\r\n\r\n" + "x".repeat(40_000));
    replica.shutdownOutput();
    assertThat(rest(client)).endsWith("\r\n\r\n" + "x".repeat(40_000));
  }

  @Test
  void aClientThatEndsItsOutputAtOnceIsAnswered() throws IOException {
    var client = connect(GET);
    client.shutdownOutput();
    var replica = accept();
    assertThat(rest(replica)).startsWith("GET / ");
    send(replica, "HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n" + "x".repeat(100_000));
    assertThat(rest(client)).endsWith("x".repeat(100_000));
  }

  @Test
  void anUpgradedConnectionCarriesMoreThanAnyBuffer() throws Exception {
    var upgrade = "Connection: Upgrade\r\nUpgrade: echo\r\n\r\n";
    var client = connect(GET.strip() + "\r\n" + upgrade);
    var replica = accept();
    head(replica);
    send(replica, "HTTP/1.1 101 Switching Protocols\r\n" + upgrade);
    assertThat(head(client)).startsWith("HTTP/1.1 101");
    var bytes = new byte[8_000_000];
    new Random(1).nextBytes(bytes);
    Thread.startVirtualThread(
        new FutureTask<>(() -> replica.getInputStream().transferTo(replica.getOutputStream())));
    Thread.startVirtualThread(
        new FutureTask<>(() -> {
          client.getOutputStream().write(bytes);
          return null;
        }));
    assertThat(client.getInputStream().readNBytes(bytes.length)).isEqualTo(bytes);
  }

  @ParameterizedTest
  @CsvSource({"false, ''", "false, HTTP/1.1 400 Bad", "true, ''", "true, HTTP/1.1 400 Bad"})
  void aReplicaWithoutTlsIsNamed(boolean h2c, String answer) throws IOException {
    var route = route().setHost("a.shop.test").setHttps(true).setH2C(h2c);
    front.apply(
        service(replicas.scripted).addRoutes(route).setHoldTime(Times.proto(Duration.ZERO)));
    var client = connect(GET);
    var replica = replicas.accept();
    assertThat(replica.getInputStream().read()).as("a handshake record").isEqualTo(22);
    send(replica, answer);
    replica.shutdownOutput();
    assertThat(head(client)).startsWith("HTTP/1.1 503");
    assertCause("tls", "the option https");
  }

  @Test
  void aReplicaThatDemandsACertificateIsNamed() throws IOException {
    var client = connect(GET.replace("GET", "POST"));
    var replica = accept();
    replica.setNeedClientAuth(true);
    assertThatThrownBy(replica::startHandshake).isInstanceOf(IOException.class);
    assertThat(head(client)).startsWith("HTTP/1.1 502");
    assertCause("tls", "the option https");
  }

  @Test
  void aReplicaWithoutHttp2IsNamed() throws IOException {
    serve(true);
    var client = connect(GET);
    var replica = accept();
    replica.setHandshakeApplicationProtocolSelector((_, offered) -> offered.getLast());
    assertThat(head(replica)).startsWith("PRI * HTTP/2.0");
    send(replica, "HTTP/1.1 400 Bad Request\r\n\r\n");
    assertThat(head(client)).startsWith("HTTP/1.1 502");
    assertCause("no-http2", "speaks TLS, but not HTTP/2");
  }

  private void serve(boolean h2c) {
    front.serve(route().setHost("*.shop.test").setHttps(true).setH2C(h2c), replicas.scripted);
  }

  private void assertCause(String word, String detail) {
    assertThat(front.counters().getFailuresList())
        .singleElement()
        .satisfies(each -> assertThat(each.getCause()).isEqualTo(word))
        .satisfies(each -> assertThat(each.getDetail()).contains(detail));
  }

  private Socket connect(String request) throws IOException {
    var client = replicas.closing(new Socket(LOOPBACK, front.http));
    client.setSoTimeout(60_000);
    send(client, request);
    return client;
  }

  private SSLSocket accept() throws IOException {
    return (SSLSocket) tls.getSocketFactory().createSocket(replicas.accept(), null, false);
  }

  private static void answer(Socket replica, Socket client) throws IOException {
    assertThat(head(replica)).startsWith("GET / ");
    send(replica, OK);
    assertThat(head(client)).startsWith("HTTP/1.1 200");
  }
}
