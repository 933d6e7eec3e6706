package dev.skein.ingress.http;

import static dev.skein.ingress.http.Replicas.LOOPBACK;
import static dev.skein.ingress.http.Replicas.head;
import static dev.skein.ingress.http.Replicas.send;
import static dev.skein.ingress.http.TestProxy.HOST;
import static dev.skein.ingress.http.TestProxy.route;
import static dev.skein.ingress.http.TestProxy.service;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.ingress.Await;
import dev.skein.ingress.TestClient;
import dev.skein.proto.v1.AppProtocol;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PortOptions;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Peers that pause or read slowly, as media players do, with the kernel's real buffers.
class SlowReaderTest {
  private static final String GET = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";

  /// More than any buffers hold. No test reads to the end.
  private static final int LARGE = 1_000_000_000;

  private static final int PIECE = 100_000;
  private static final int QUIET_TURNS = 10;

  private final TestProxy front = new TestProxy();
  private final Replicas replicas = new Replicas();

  /// The bytes that the sender has written, and that the receiver has not read.
  private final AtomicInteger underWay = new AtomicInteger();

  SlowReaderTest() throws Exception {
    front.serve(route(), replicas.scripted);
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    replicas.close();
    front.close();
  }

  @ParameterizedTest
  @ValueSource(strings = {"HTTP_1_1", "HTTP_2"})
  void aDownloadOverTlsSurvivesAPause(HttpClient.Version version) throws Exception {
    front.certify(HOST);
    var client = front.client(version);
    replicas.closing(client::shutdownNow);
    var request = HttpRequest.newBuilder(front.uri("/")).build();
    var answer = client.sendAsync(request, BodyHandlers.ofInputStream());
    answer(LARGE);
    var body = answer.get().body();

    pause(Duration.ofMinutes(50));
    catchUp(body);
  }

  @Test
  void aPortAllowsAPauseToo() throws IOException {
    var options = PortOptions.newBuilder().setApp(AppProtocol.APP_PROTOCOL_HTTP);
    var port = PortConfig.newBuilder().setPublishedPort(front.port).setTargetPort(80);
    front.apply(service(replicas.scripted).addPorts(port.setOptions(options)));
    var body = download(front.port, LARGE).getInputStream();

    pause(Duration.ofMinutes(50));
    catchUp(body);
  }

  @Test
  void withoutAnIdleTimeoutAPauseEndsAfterADay() throws IOException {
    front.serve(route().setIdleTimeout(Times.proto(Duration.ZERO)), replicas.scripted);
    var body = download(front.http, LARGE).getInputStream();

    pause(Duration.ofHours(23));
    assertThat(front.counters().getActive()).isEqualTo(1);
    front.hurryUntil(
        "it is let go", Duration.ofMinutes(10), () -> front.counters().getActive() == 0);
    assertThatThrownBy(() -> catchUp(body)).isInstanceOf(SocketException.class);
  }

  @Test
  void aSteadyReaderIsNotIdle() throws IOException {
    front.serve(route().setIdleTimeout(Times.proto(Duration.ofSeconds(30))), replicas.scripted);
    var body = download(front.http, LARGE).getInputStream();

    for (int i = 0; i < 6; i++) {
      pause(Duration.ofSeconds(25));
      read(body, 2 * PIECE);
    }
    catchUp(body);
  }

  @Test
  void aConnectionIsNotIdleWhileTheKernelHasItsAnswer() throws IOException {
    var client = download(front.http, 2 * PIECE);
    Await.until("the replica is done", () -> front.counters().getActive() == 0);

    pause(Duration.ofMinutes(10));
    read(client.getInputStream(), 2 * PIECE);
    send(client, GET.replace(HOST, "unknown.test"));
    assertThat(head(client)).startsWith("HTTP/1.1 404");
  }

  @Test
  void aReplicaThatReadsAnUploadSteadilyDoesNotTimeOut() throws IOException {
    replicas.limitReceiveBuffers(PIECE / 4);
    var client = replicas.closing(new TestClient(LOOPBACK, front.http)).socket;
    stream(client, "POST / HTTP/1.1\r\nHost: localhost\r\n", LARGE);
    var replica = replicas.accept();
    head(replica);

    for (int i = 0; i < 6; i++) {
      pause(Duration.ofSeconds(20));
      read(replica.getInputStream(), 2 * PIECE);
    }
    catchUp(replica.getInputStream());
    assertThat(front.counters().getActive()).isEqualTo(1);
  }

  /// First lets the buffers fill. A sender that is merely slow is no failure: each pause is shorter
  /// than the time for which it may be silent.
  private void pause(Duration time) {
    for (int quiet = 0; quiet < QUIET_TURNS; ) {
      int before = underWay.get();
      front.pass(Duration.ZERO);
      quiet = underWay.get() == before ? quiet + 1 : 0;
    }
    front.pass(time);
  }

  /// A client with a small buffer, so that the proxy's kernel learns of each read.
  private Socket download(int port, int bytes) throws IOException {
    var client = replicas.closing(new Socket());
    client.setReceiveBufferSize(PIECE / 4);
    client.setSoTimeout(60_000);
    client.connect(new InetSocketAddress(LOOPBACK, port));
    send(client, GET);
    answer(bytes);
    head(client);
    return client;
  }

  private void answer(int bytes) throws IOException {
    var replica = replicas.accept();
    head(replica);
    stream(replica, "HTTP/1.1 200 OK\r\n", bytes);
  }

  private void stream(Socket to, String start, int bytes) {
    Thread.startVirtualThread(
        new FutureTask<>(() -> {
          send(to, start + "Content-Length: " + bytes + "\r\n\r\n");
          for (int sent = 0; sent < bytes; sent += PIECE) {
            to.getOutputStream().write(new byte[PIECE]);
            underWay.addAndGet(PIECE);
          }
          return to;
        }));
  }

  /// Reads beyond all that was written so far, which shows that the whole way is still open.
  private void catchUp(InputStream from) throws IOException {
    read(from, underWay.get() + 3 * PIECE);
  }

  private void read(InputStream from, int bytes) throws IOException {
    for (int got = 0; got < bytes; got += PIECE) {
      assertThat(from.readNBytes(PIECE).length).as("the piece at %d", got).isEqualTo(PIECE);
      underWay.addAndGet(-PIECE);
    }
  }
}
