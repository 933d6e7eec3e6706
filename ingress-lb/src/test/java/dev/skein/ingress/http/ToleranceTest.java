package dev.skein.ingress.http;

import static dev.skein.ingress.http.Replicas.LOOPBACK;
import static dev.skein.ingress.http.Replicas.head;
import static dev.skein.ingress.http.Replicas.rest;
import static dev.skein.ingress.http.Replicas.send;
import static dev.skein.ingress.http.TestProxy.HOST;
import static dev.skein.ingress.http.TestProxy.route;
import static dev.skein.ingress.http.TestProxy.service;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.ingress.TestClient;
import dev.skein.proto.v1.RouteTls;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.net.SocketException;
import java.security.cert.X509Certificate;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// What the proxy accepts although it is irregular, and where that ends.
class ToleranceTest {
  private static final String POST = "POST / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n";

  private final TestProxy front = new TestProxy();
  private final Replicas replicas = new Replicas();
  private final TestClient client;

  ToleranceTest() throws Exception {
    front.serve(route(), replicas.scripted);
    client = replicas.closing(new TestClient(LOOPBACK, front.http));
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    replicas.close();
    front.close();
  }

  @Test
  void rawUtf8InATargetArrivesEncoded() throws IOException {
    client.send("GET /é?q=à…%20 HTTP/1.1\r\nHost: localhost\r\n\r\n");
    assertThat(head(replicas.accept())).startsWith("GET /%C3%A9?q=%C3%A0%E2%80%A6%20 HTTP/1.1\r\n");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "HTTP/1.1 200 OK\nContent-Length: 2\n\nok",
        "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Length: 2\r\n\r\nok",
        "HTTP/1.1 200 OK\r\nContent-Length: 2, 2\r\n\r\nok"
      })
  void anIrregularAnswerIsWrittenAnew(String answer) throws IOException {
    answer(answer);
    assertThat(client.rest().replaceFirst("X-Request-Id: .*\r\n", ""))
        .isEqualToIgnoringCase(
            "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "Content-Length: 2\r\nContent-Length: 1\r\n\r\nok",
        "Content-Length: 2\nTransfer-Encoding: chunked\n\n0\r\n\r\n",
        "X: 1\rContent-Length: 2\r\n\r\nok"
      })
  void anAnswerWithAnUnclearLengthIsABadGateway(String rest) throws IOException {
    answer("HTTP/1.1 200 OK\r\n" + rest);
    assertThat(client.rest()).startsWith("HTTP/1.1 502");
  }

  @Test
  void aBareLineFeedEndsNoChunkHeader() throws IOException {
    answer("HTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n2;\nok\r\n0\r\n\r\n");
    assertThatThrownBy(client::rest).isInstanceOf(SocketException.class);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        POST + "X: 1\nContent-Length: 0\r\n\r\n",
        POST + "Content-Length: 0\r\nContent-Length: 0\r\n\r\n",
        "GET /é\u007f HTTP/1.1\r\nHost: localhost\r\n\r\n"
      })
  void requestsStayStrict(String request) throws IOException {
    client.send(request);
    assertThat(client.rest()).startsWith("HTTP/1.1 400");
    assertThat(front.counters().getRequests()).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "Host: 127.0.0.1:80\r\n", "Host: [::1]\r\n", "Host: node-1\r\n"})
  void aBalancerProbesWithoutAKnownHost(String host) throws IOException {
    client.send("GET /_skein/ping HTTP/1.0\r\n" + host + "\r\n");
    assertThat(client.rest()).startsWith("HTTP/1.1 200");
  }

  @Test
  void aRouteKeepsThePathOfTheProbe() throws IOException {
    client.send("GET /_skein/ping HTTP/1.1\r\nHost: localhost\r\n\r\n");
    assertThat(head(replicas.accept())).startsWith("GET /_skein/ping");
  }

  @Test
  void withoutSniTheHostHeaderChoosesTheRoute() throws Exception {
    front.certify(HOST);
    front.apply(
        service(replicas.server("a"))
            .addRoutes(route().setAllowHttp(false))
            .addRoutes(route().setHost("a_b.test").setAllowHttp(false))
            .addRoutes(route().setHost("own.test").setTls(RouteTls.ROUTE_TLS_PASSTHROUGH)));
    var context = SSLContext.getInstance("TLS");
    context.init(null, InsecureTrustManagerFactory.INSTANCE.getTrustManagers(), null);

    try (var socket = (SSLSocket) context.getSocketFactory().createSocket(LOOPBACK, front.https)) {
      socket.setSoTimeout(60_000);
      send(socket, "GET /_skein/ping HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
      send(socket, "GET / HTTP/1.1\r\nHost: own.test\r\n\r\n");
      send(socket, "GET / HTTP/1.1\r\nHost: a_b.test\r\n\r\n" + POST + "\r\n");
      assertThat(rest(socket).lines().filter(line -> !line.isEmpty() && !line.contains(":")))
          .filteredOn(line -> !line.startsWith("HTTP/"))
          .containsExactly("200 OK", "421 Misdirected Request", "a 0", "a 0");
      var certificate = (X509Certificate) socket.getSession().getPeerCertificates()[0];
      certificate.verify(certificate.getPublicKey());
      assertThat(certificate.getSubjectX500Principal().getName())
          .isEqualTo("CN=Skein default certificate");
    }
  }

  private void answer(String text) throws IOException {
    client.send(POST + "\r\n");
    var replica = replicas.accept();
    head(replica);
    send(replica, text);
  }
}
