package dev.skein.ingress.http;

import static dev.skein.ingress.http.Replicas.LOOPBACK;
import static dev.skein.ingress.http.Replicas.OK;
import static dev.skein.ingress.http.Replicas.head;
import static dev.skein.ingress.http.Replicas.rest;
import static dev.skein.ingress.http.Replicas.send;
import static dev.skein.ingress.http.TestProxy.HOST;
import static dev.skein.ingress.http.TestProxy.route;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.ingress.TestClient;
import dev.skein.proto.v1.ProxyStats;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.DefaultHttp2HeadersDecoder;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2HeadersDecoder;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// A client that writes its own frames, without TLS.
@Tag("slow")
class Http2FramesTest {
  private static final int DATA = 0;
  private static final int HEADERS = 1;
  private static final int RESET = 3;
  private static final int SETTINGS = 4;
  private static final int PING = 6;
  private static final int GOAWAY = 7;
  private static final int CONTINUATION = 9;
  private static final int END_STREAM = 1;
  private static final int ACK = 1;
  private static final int END_HEADERS = 4;

  private record Frame(int type, int flags, int stream, ByteBuffer payload) {}

  private final TestProxy front = new TestProxy();
  private final Replicas replicas = new Replicas();
  private final Socket socket;
  private final Http2HeadersDecoder decoder = new DefaultHttp2HeadersDecoder();

  Http2FramesTest() throws Exception {
    front.serve(route(), replicas.scripted);
    socket = replicas.closing(new TestClient(LOOPBACK, front.http)).socket;
    send(socket, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    write(SETTINGS, 0, 0, new byte[0]);
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    replicas.close();
    front.close();
  }

  @Test
  void aRequestBecomesOneOfHttp11() throws Exception {
    request(1, 0, ":method=POST", "cookie=a=1", "host=LOCALHOST", "cookie=b=2");
    write(DATA, 0, 1, "xy".getBytes(US_ASCII));
    write(HEADERS, END_HEADERS | END_STREAM, 1, block(List.of("digest=1")));

    var replica = replicas.accept();
    assertThat(head(replica))
        .startsWith("POST / HTTP/1.1")
        .contains("cookie: a=1; b=2", "chunked")
        .containsOnlyOnce("\nhost:");
    assertThat(head(replica)).isEqualTo("2\r\nxy\r\n0\r\ndigest: 1\r\n\r\n");
    send(replica, OK);
    assertThat(status()).isEqualTo("200");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "x=a\r\nInjected: 1",
        "x=a\0",
        "x y=1",
        "X=1",
        "host=other.test",
        "transfer-encoding=chunked",
        "connection=close",
        "content-length=5",
        "content-length=+0",
        ":path=/ HTTP/1.1\r\nX: 1",
        ":path=http://other.test/",
        ":method=GET /x",
        ":method=CONNECT",
        ":authority=localhost\r\nX: 1"
      })
  void aMalformedRequestReachesNoReplica(String field) throws Exception {
    request(1, END_STREAM, field);

    var answer = next(HEADERS, RESET, GOAWAY);
    if (answer.type == HEADERS) {
      assertThat(status(answer)).isEqualTo("400");
    }
    assertThat(front.counters().getRequests()).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {":method", ":scheme", ":path"})
  void aRequestWithoutAPseudoHeaderIsResetAndTheConnectionGoesOn(String name) throws Exception {
    var fields = fields();
    fields.removeIf(each -> each.startsWith(name));
    write(HEADERS, END_HEADERS | END_STREAM, 1, block(fields));
    var reset = next(HEADERS, RESET, GOAWAY);
    assertThat(reset.type).isEqualTo(RESET);
    assertThat((long) reset.payload.getInt()).isEqualTo(Http2Error.PROTOCOL_ERROR.code());

    request(3, END_STREAM, ":authority=unknown.test");
    assertThat(status()).isEqualTo("404");
  }

  @Test
  void rawUtf8InAPathArrivesEncoded() throws Exception {
    request(1, END_STREAM, ":path=/?q=" + new String("à".getBytes(UTF_8), ISO_8859_1));
    assertThat(head(replicas.accept())).startsWith("GET /?q=%C3%A0 HTTP/1.1");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aBodyOfAnotherLengthIsNotCompleted(int declared) throws Exception {
    request(1, 0, ":method=POST", "content-length=" + declared);
    var replica = replicas.accept();
    head(replica);
    write(DATA, END_STREAM, 1, new byte[2]);

    assertThat(next(RESET).stream).isEqualTo(1);
    assertThat(rest(replica)).isEmpty();
  }

  @Test
  void anEarlyAnswerEndsTheRequestWithoutAnError() throws Exception {
    front.serve(route().setMaxBodyBytes(1), replicas.scripted);
    request(1, 0, ":method=POST");
    write(DATA, 0, 1, new byte[2]);

    assertThat(status()).isEqualTo("413");
    assertThat(next(DATA, RESET).flags).isEqualTo(END_STREAM);
    assertThat(next(RESET).payload.getInt()).isZero();
  }

  @Test
  void aStreamWhoseWindowStaysClosedIsLetGoAfterAnHour() throws Exception {
    request(1, END_STREAM);
    var replica = replicas.accept();
    head(replica);
    send(replica, "HTTP/1.1 200 OK\r\n\r\n");
    assertThat(status()).isEqualTo("200");
    // SETTINGS_INITIAL_WINDOW_SIZE is 0.
    write(SETTINGS, 0, 0, new byte[] {0, 4, 0, 0, 0, 0});
    next(SETTINGS);

    front.pass(Duration.ofMinutes(59));
    assertThat(front.counters().getActive()).isEqualTo(1);
    front.pass(Duration.ofMinutes(2));
    assertThat(next(RESET).stream).isEqualTo(1);
  }

  @Test
  void streamsBeyondTheLimitAreRefused() throws Exception {
    front.serve(route());
    for (int i = 0; i <= Http2Endpoint.STREAMS_MAX; i++) {
      request(2 * i + 1, END_STREAM);
    }

    var reset = next(RESET);
    assertThat(reset.stream).isEqualTo(2 * Http2Endpoint.STREAMS_MAX + 1);
    assertThat((long) reset.payload.getInt()).isEqualTo(Http2Error.REFUSED_STREAM.code());
  }

  @ParameterizedTest
  @ValueSource(ints = {RESET, PING, SETTINGS, CONTINUATION, DATA})
  void aFloodEndsTheConnection(int type) throws Exception {
    front.serve(route());
    write(HEADERS, type == CONTINUATION ? 0 : END_HEADERS, 1, block(fields(":method=POST")));
    assertThatThrownBy(
            () -> {
              for (int i = 1; i < 1_000_000; i++) {
                switch (type) {
                  case RESET -> {
                    request(2 * i + 1, END_STREAM);
                    write(RESET, 0, 2 * i + 1, new byte[] {0, 0, 0, 8});
                  }
                  case PING -> write(PING, 0, 0, new byte[8]);
                  default -> write(type, 0, type == SETTINGS ? 0 : 1, new byte[0]);
                }
              }
            })
        .isInstanceOf(SocketException.class);
    assertThat(ProxyStats.parseFrom(front.proxy.stats().toByteString()).getRefusedMap())
        .containsKey("flood");
  }

  @Test
  void aRetiredProxyServesTheStreamsThatWereOnTheirWay() throws Exception {
    next(SETTINGS);
    var retired = front.proxy.retire();
    assertThat(next(GOAWAY).payload.getInt()).isEqualTo(Integer.MAX_VALUE);
    var ping = next(PING);
    request(1, END_STREAM);
    write(PING, ACK, 0, ByteBuffer.allocate(8).put(ping.payload).array());

    assertThat(next(GOAWAY).payload.getInt()).isEqualTo(1);
    var replica = replicas.accept();
    head(replica);
    send(replica, OK);
    assertThat(status()).isEqualTo("200");
    assertThat(rest(socket)).contains("ok\n");
    socket.close();
    retired.get();
  }

  private void request(int stream, int flags, String... changes) throws IOException {
    write(HEADERS, END_HEADERS | flags, stream, block(fields(changes)));
  }

  private static List<String> fields(String... changes) {
    var fields =
        new ArrayList<>(List.of(":method=GET", ":scheme=http", ":path=/", ":authority=" + HOST));
    for (var change : changes) {
      fields.removeIf(each -> change.startsWith(":") && each.regionMatches(0, change, 0, 4));
      fields.add(change.startsWith(":") ? 0 : fields.size(), change);
    }
    return fields;
  }

  /// Literal fields of under 127 bytes, without indexing (RFC 7541, 6.2.2).
  private static byte[] block(List<String> fields) {
    var block = new StringBuilder();
    for (var field : fields) {
      block.append('\0');
      for (var text : field.split("=", 2)) {
        block.append((char) text.length()).append(text);
      }
    }
    return block.toString().getBytes(ISO_8859_1);
  }

  private void write(int type, int flags, int stream, byte[] payload) throws IOException {
    socket
        .getOutputStream()
        .write(
            ByteBuffer.allocate(9 + payload.length)
                .putInt(payload.length << 8 | type)
                .put((byte) flags)
                .putInt(stream)
                .put(payload)
                .array());
  }

  private Frame next(Integer... types) throws IOException {
    var in = new DataInputStream(socket.getInputStream());
    while (true) {
      int start = in.readInt();
      var frame =
          new Frame(
              start & 0xff, in.read(), in.readInt(), ByteBuffer.wrap(in.readNBytes(start >>> 8)));
      if (List.of(types).contains(frame.type)) {
        return frame;
      }
    }
  }

  private String status() throws Exception {
    return status(next(HEADERS));
  }

  private String status(Frame frame) throws Http2Exception {
    return decoder
        .decodeHeaders(frame.stream, Unpooled.wrappedBuffer(frame.payload))
        .status()
        .toString();
  }
}
