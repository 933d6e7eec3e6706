package dev.skein.ingress.http;

import static dev.skein.ingress.http.Replicas.LOOPBACK;
import static dev.skein.ingress.http.Replicas.head;
import static dev.skein.ingress.http.Replicas.rest;
import static dev.skein.ingress.http.Replicas.send;
import static dev.skein.ingress.http.TestProxy.HOST;
import static dev.skein.ingress.http.TestProxy.route;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpVersion;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class CompressionTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          gzip                 | true
          br, GZip ; q=0.5     | true
          gzip;q=0.001         | true
          br, *                | true
          *;q=0, gzip          | true
          gzip;q=0             | false
          *, gzip ; Q=0.000    | false
          *;q=0                | false
          identity, notgzip,,; | false
          ''                   | false
          """)
  void aClientSaysWhetherItAcceptsGzip(String value, boolean accepts) {
    var request = new DefaultHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, "/");
    request.headers().set("Accept-Encoding", value);
    assertThat(CompressionRules.acceptsGzip(request)).isEqualTo(accepts);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          GET  | 200 | Content-Type     | Text/HTML; charset=utf-8 | true
          POST | 404 | Content-Type     | application/problem+json | true
          GET  | 200 | Content-Type     | image/svg+xml            | true
          GET  | 200 | Content-Length   | 1024                     | true
          GET  | 200 | Content-Length   | 1023                     | false
          GET  | 200 | Content-Type     | image/png                | false
          GET  | 200 | Content-Type     | application/json-seq     | false
          GET  | 200 | Content-Type     | text/event-stream        | false
          POST | 200 | Content-Type     | application/grpc+json    | false
          GET  | 200 | Content-Encoding | br                       | false
          GET  | 200 | Content-Digest   | sha-256=:AA==:           | false
          GET  | 200 | Cache-Control    | public, No-Transform     | false
          HEAD | 200 | Age              | 1                        | false
          GET  | 204 | Age              | 1                        | false
          GET  | 206 | Age              | 1                        | false
          GET  | 304 | Age              | 1                        | false
          """)
  void onlyWholeTextsAreCompressed(
      String method, int status, String name, String value, boolean compressible) {
    var request = new DefaultHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.valueOf(method), "/");
    var response =
        new DefaultHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.valueOf(status));
    response.headers().set("Content-Type", "text/plain").set(name, value);
    assertThat(CompressionRules.isCompressible(request, response)).isEqualTo(compressible);
  }

  @Nested
  class InTheProxy {
    private static final String GET =
        "GET / HTTP/1.0\r\nHost: localhost\r\nAccept-Encoding: gzip\r\n\r\n";
    private static final String TEXT = "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\n";

    private final TestProxy front = new TestProxy();
    private final Replicas replicas = new Replicas();

    InTheProxy() throws Exception {
      front.certify(HOST);
      front.serve(route().setCompress(true), replicas.scripted);
    }

    @AfterEach
    void nothingIsLeft() throws Exception {
      replicas.close();
      front.close();
    }

    @ParameterizedTest
    @EnumSource
    void bodiesOfAnySizeAndEntropyArriveWhole(HttpClient.Version version) throws Exception {
      var random = new Random(1);
      var bodies = new byte[22][];
      for (int i = 0; i < bodies.length; i++) {
        bodies[i] = new byte[i == 0 ? 0 : 1024 + random.nextInt(1 << i)];
        if (i % 3 > 0) {
          random.nextBytes(bodies[i]);
        }
      }
      var replica =
          replicas.server(
              "a",
              exchange -> {
                try (exchange) {
                  int i = Integer.parseInt(exchange.getRequestURI().getQuery());
                  exchange.getResponseHeaders().set("Content-Type", "text/plain");
                  exchange.sendResponseHeaders(200, i % 2 == 0 ? 0 : bodies[i].length);
                  exchange.getResponseBody().write(bodies[i]);
                }
              });
      front.serve(route().setCompress(true), replica);
      try (var client = front.client(version)) {
        for (int i = 0; i < bodies.length; i++) {
          var request = HttpRequest.newBuilder(front.uri("/?" + i)).header("Accept-Encoding", "*");
          var packed = client.send(request.build(), BodyHandlers.ofByteArray()).body();
          assertThat(new GZIPInputStream(new ByteArrayInputStream(packed)).readAllBytes())
              .isEqualTo(bodies[i]);
        }
      }
    }

    @Test
    void theHeadSaysWhatHasChanged() throws IOException {
      var answer =
          TEXT
              + "ETag: \"a\"\r\n"
              + "Vary: Cookie\r\n"
              + "Accept-Ranges: bytes\r\n"
              + "Content-Length: 2000\r\n\r\n";
      var client = connect(GET);
      answer(answer);
      assertThat(head(client))
          .contains(
              "Content-Encoding: gzip",
              "ETag: W/\"a-skein-gzip\"",
              "Vary: Cookie",
              "Vary: Accept-Enc")
          .doesNotContain("Content-Length", "Accept-Ranges");

      var plain = connect(GET.replace("gzip", "br"));
      answer(answer);
      assertThat(head(plain))
          .contains("ETag: \"a\"", "Vary: Accept-Encoding", "Content-Length: 2000")
          .doesNotContain("Content-Encoding");
    }

    @Test
    void eachPartArrivesAtOnceAndAnAnswerThatBreaksOffHasNoEnd() throws IOException {
      var client = connect(GET);
      var replica = answer(TEXT + "Content-Length: 2000\r\n\r\nfirst");
      head(client);
      var body = new GZIPInputStream(client.getInputStream());
      assertThat(new String(body.readNBytes(5), US_ASCII)).isEqualTo("first");
      replica.close();
      assertThatThrownBy(body::read).isInstanceOf(SocketException.class);
    }

    @Test
    void aClientThatReadsNothingStopsItsReplica() throws IOException {
      connect(GET);
      var replica = answer(TEXT + "\r\n");
      var noise = new byte[100_000];
      new Random(1).nextBytes(noise);
      var sender =
          new FutureTask<>(() -> {
            for (int i = 0; i < 2_000; i++) {
              replica.getOutputStream().write(noise);
            }
            return null;
          });
      Thread.startVirtualThread(sender);
      front.hurryUntil("the request is cancelled", Duration.ofMinutes(5), sender::isDone);
      assertThatThrownBy(sender::get).hasCauseInstanceOf(SocketException.class);
    }

    @Test
    void beyondTheLimitAnswersStayPlainUntilOneEnds() throws IOException {
      var first = connect(GET);
      var firstReplica = answer(TEXT + "\r\n");
      head(first);
      for (int i = 1; i < GzipBody.OPEN_MAX; i++) {
        assertThat(nextHead()).contains("gzip");
      }
      assertThat(nextHead()).doesNotContain("gzip");
      firstReplica.close();
      rest(first);
      assertThat(nextHead()).contains("gzip");
    }

    private String nextHead() throws IOException {
      var client = connect(GET);
      answer(TEXT + "\r\n");
      return head(client);
    }

    private Socket connect(String request) throws IOException {
      var client = replicas.closing(new Socket(LOOPBACK, front.http));
      client.setSoTimeout(60_000);
      send(client, request);
      return client;
    }

    private Socket answer(String text) throws IOException {
      var replica = replicas.accept();
      head(replica);
      send(replica, text);
      return replica;
    }
  }
}
