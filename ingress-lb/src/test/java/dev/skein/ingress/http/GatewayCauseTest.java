package dev.skein.ingress.http;

import static dev.skein.ingress.http.Replicas.LOOPBACK;
import static dev.skein.ingress.http.Replicas.OK;
import static dev.skein.ingress.http.Replicas.head;
import static dev.skein.ingress.http.Replicas.send;
import static dev.skein.ingress.http.TestProxy.endpoint;
import static dev.skein.ingress.http.TestProxy.route;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import com.google.gson.JsonParser;
import dev.skein.ingress.Await;
import dev.skein.ingress.TestClient;
import dev.skein.proto.v1.GatewayFailure;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.NoRouteToHostException;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

class GatewayCauseTest {
  private static final String TLS_ALERT = "\25\3\3\0\2\2\120";
  private static final String SETTINGS = "\0\0\0\4\0\0\0\0\0";
  private static final int HEADERS = 1;

  private final TestProxy front = new TestProxy(1);
  private final Replicas replicas = new Replicas();

  GatewayCauseTest() throws Exception {
    front.serve(route().setAccessLog(true), replicas.scripted);
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    replicas.close();
    front.close();
  }

  static Stream<Arguments> answers() {
    return Stream.of(
        Arguments.of("", 502, "closed"),
        Arguments.of("HTTP/1.1 200 OK\r\nX: 1\r\n", 502, "closed"),
        Arguments.of(TLS_ALERT, 502, "tls"),
        Arguments.of("-ERR unknown command\r\n", 502, "malformed"),
        Arguments.of(OK.replace("200", "99"), 502, "malformed"),
        Arguments.of(OK.replace("200", "502"), 502, "replica"),
        Arguments.of(OK.replace("200", "504"), 504, "replica"));
  }

  @ParameterizedTest
  @MethodSource("answers")
  void aBadAnswerNamesItsCauseAndItsReplica(String answer, int status, String cause)
      throws IOException {
    assertThat(exchange(answer)).startsWith("HTTP/1.1 " + status);
    assertCause(status, cause, "scripted");
  }

  @Test
  void aResetIsNoClose() throws IOException {
    post();
    try (var replica = replicas.accept()) {
      head(replica);
      replica.setSoLinger(true, 0);
    }
    assertCause(502, "reset", "scripted");
  }

  @Test
  void aSilentReplicaTimesOut() throws IOException {
    post();
    head(replicas.accept());
    front.hurryUntil("it is logged", () -> !front.log.isEmpty());
    assertCause(504, "timeout", "scripted");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aWrongPortIsRefused(boolean h2c) throws IOException {
    var bound = replicas.closing(new Socket());
    bound.bind(new InetSocketAddress(LOOPBACK, 0));
    front.serve(route().setAccessLog(true).setH2C(h2c), endpoint("deaf", bound.getLocalPort()));
    post();
    Await.until("it is held", () -> front.counters().getHeld() == 1);
    front.skip(Duration.ofHours(2));
    assertCause(503, "refused", "deaf");
    assertThat(front.counters().getFailures(0).getDetail())
        .isEqualTo("the replica at 127.0.0.1:%d refused the connection", bound.getLocalPort());
  }

  @Test
  void aServiceWithoutReplicasSaysSo() throws IOException {
    front.serve(route().setAccessLog(true));
    post();
    Await.until("it is held", () -> front.counters().getHeld() == 1);
    front.skip(Duration.ofHours(2));
    assertCause(503, "no-replica", "");
  }

  @Test
  void aReplicaWithoutHttp2SaysSo() throws IOException {
    front.serve(route().setAccessLog(true).setH2C(true), replicas.scripted);
    post();
    send(replicas.accept(), OK.replace("200", "400"));
    assertCause(502, "no-http2", "scripted");
  }

  @Test
  void aRequestThatFindsNoRoomToWaitMeetsALimit() throws IOException {
    front.serve(route().setAccessLog(true));
    post();
    Await.until("it is held", () -> front.counters().getHeld() == 1);
    assertThat(head(post())).startsWith("HTTP/1.1 503");
    assertCause(503, "limit", "");
    front.skip(Duration.ofHours(2));
  }

  @Test
  void aRefusedStreamIsDeclined() throws IOException {
    front.serve(route().setAccessLog(true).setH2C(true), replicas.scripted);
    var client = post();
    var replica = replicas.accept();
    assertThat(head(replica) + head(replica)).startsWith("PRI");
    send(replica, SETTINGS);
    var frames = new DataInputStream(replica.getInputStream());
    int type;
    int stream;
    do {
      int lengthAndType = frames.readInt();
      type = lengthAndType & 0xff;
      frames.skipNBytes(1);
      stream = frames.readInt();
      frames.skipNBytes(lengthAndType >>> 8);
    } while (type != HEADERS);
    // RST_STREAM with REFUSED_STREAM.
    send(replica, "\0\0\4\3\0\0\0\0" + (char) stream + "\0\0\0\7");

    assertThat(head(client)).startsWith("HTTP/1.1 502");
    assertCause(502, "declined", "scripted");
  }

  @Test
  void aRemovedReplicaSaysSo() throws IOException {
    post();
    head(replicas.accept());
    front.serve(route().setAccessLog(true));
    assertCause(502, "replica-gone", "scripted");
  }

  @Test
  void theErrorsOfConnectingAreToldApart() {
    assertThat(List.of(new ConnectException("timed out"), new NoRouteToHostException()))
        .map(each -> GatewayCause.of(each).word)
        .containsExactly("connect-timeout", "unreachable");
  }

  @Test
  void theLatestFourCausesAreKeptForTenMinutesAlsoWithoutALog() throws IOException {
    front.serve(route(), replicas.scripted);
    var closing = OK.replace("OK", "OK\r\nConnection: close");
    for (var answer : List.of("x\r\n", TLS_ALERT, "", closing.replace("200", "503"), TLS_ALERT)) {
      exchange(answer);
    }
    front.skip(Duration.ofMinutes(6));
    for (var status : List.of("504", "500", "200")) {
      exchange(closing.replace("200", status));
    }

    var failures = front.counters().getFailuresList();
    assertThat(failures)
        .extracting(GatewayFailure::getCause, GatewayFailure::getStatus, GatewayFailure::getCount)
        .containsExactly(
            tuple("replica", 504, 1L),
            tuple("tls", 502, 2L),
            tuple("replica", 503, 1L),
            tuple("closed", 502, 1L));
    assertThat(failures.getLast().getAge().getSeconds()).isGreaterThanOrEqualTo(360);
    front.skip(Duration.ofMinutes(5));
    assertThat(front.counters().getFailuresList()).hasSize(1);
  }

  private Socket post() throws IOException {
    var client = replicas.closing(new TestClient(LOOPBACK, front.http)).socket;
    send(client, "POST / HTTP/1.1\r\nHost: localhost\r\n\r\n");
    return client;
  }

  private String exchange(String answer) throws IOException {
    var client = post();
    try (var replica = replicas.accept()) {
      head(replica);
      send(replica, answer);
    }
    return head(client);
  }

  private void assertCause(int status, String cause, String task) {
    Await.until("it is logged", () -> !front.log.isEmpty());
    var line = JsonParser.parseString(front.log.element()).getAsJsonObject();
    assertThat(line.get("status").getAsInt()).isEqualTo(status);
    assertThat(line.get("cause").getAsString()).isEqualTo(cause);
    assertThat(line.get("task").isJsonNull() ? "" : line.get("task").getAsString()).isEqualTo(task);
    assertThat(front.counters().getFailuresList())
        .extracting(
            GatewayFailure::getStatus,
            GatewayFailure::getCause,
            GatewayFailure::getTaskId,
            GatewayFailure::getDetail)
        .containsExactly(tuple(status, cause, task, line.get("detail").getAsString()));
  }
}
