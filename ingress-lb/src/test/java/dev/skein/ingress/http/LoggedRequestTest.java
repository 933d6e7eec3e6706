package dev.skein.ingress.http;

import static dev.skein.ingress.http.Replicas.LOOPBACK;
import static dev.skein.ingress.http.Replicas.OK;
import static dev.skein.ingress.http.Replicas.head;
import static dev.skein.ingress.http.Replicas.send;
import static dev.skein.ingress.http.TestProxy.route;
import static dev.skein.ingress.http.TestProxy.service;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.ingress.Await;
import dev.skein.ingress.TestClient;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.Route;
import java.io.IOException;
import java.net.Socket;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/// What the proxy logs about a request, and the ID that ties the line to the request.
@Timeout(120)
final class LoggedRequestTest {
  private static final Pattern ID = Pattern.compile("(?im)^x.request.id: (.*)$");

  private final TestProxy front = new TestProxy();
  private final Replicas replicas = new Replicas();

  LoggedRequestTest() throws Exception {
    front.serve(route(), replicas.scripted);
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    replicas.close();
    front.close();
  }

  private static Route.Builder parsed(String text) {
    return RouteText.parse(text).toBuilder().setAllowHttp(true);
  }

  private Socket get(String target, String headers) throws IOException {
    var client = replicas.closing(new TestClient(LOOPBACK, front.http)).socket;
    send(client, "GET " + target + " HTTP/1.1\r\nHost: localhost\r\n" + headers + "\r\n");
    return client;
  }

  /// Returns the head of the request.
  private String answer(String response) throws IOException {
    try (var replica = replicas.accept()) {
      var request = head(replica);
      send(replica, response);
      return request;
    }
  }

  private static List<String> ids(String head) {
    return ID.matcher(head).results().map(each -> each.group(1)).toList();
  }

  private JsonObject line() {
    Await.until("it is logged", () -> !front.log.isEmpty());
    assertThat(front.log).hasSize(1);
    return JsonParser.parseString(front.log.element()).getAsJsonObject();
  }

  private String loggedId() {
    return line().get("request_id").getAsString();
  }

  @Test
  void aLineHasTheCommitOfItsTaskAndNoSecrets() throws IOException {
    front.serve(route(), replicas.scripted.toBuilder().setCommit("3f2a9c1d-dirty").build());
    get("/cart?token=secret", "Cookie: a=secret\r\nAuthorization: Bearer secret\r\n");
    answer(OK);

    assertThat(String.join(" ", line().keySet()))
        .isEqualTo(
            "time client scheme method host path status bytes duration_ms route service stack task"
                + " user_agent request_id commit");
    assertThat(line().toString())
        .contains("\"path\":\"/cart\"", "\"commit\":\"3f2a9c1d-dirty\"")
        .doesNotContain("secret");
  }

  @ParameterizedTest
  @EnumSource(names = {"HTTP_1_1", "HTTP_2"})
  void theClientTheReplicaAndTheLogHaveTheSameId(HttpClient.Version version) throws Exception {
    front.certify(TestProxy.HOST);
    var client = replicas.closing(front.client(version));
    var request = HttpRequest.newBuilder(front.uri("/")).build();
    var response = client.sendAsync(request, BodyHandlers.discarding());
    var seen = answer("HTTP/1.1 204 No Content\r\n\r\n");

    assertThat(UUID.fromString(loggedId()).version()).isEqualTo(4);
    assertThat(ids(seen)).containsExactly(loggedId());
    assertThat(response.get().headers().allValues("X-Request-Id")).containsExactly(loggedId());
  }

  /// Some webhooks sign this header.
  @ParameterizedTest
  @CsvSource({
    "bb56a2f1-6aae-46ac, 1, 18",
    "'{\"},\"status\":1,\\', 1, 16",
    "a, 5000, 256",
    "a b, 1, 1"
  })
  void aClientsIdReachesTheReplicaUnchangedAndForgesNoField(String part, int times, int logged)
      throws IOException {
    var id = part.repeat(times);
    var client = get("/", "x-request-id: " + id + "\r\n");

    assertThat(ids(answer(OK))).containsExactly(id);
    assertThat(ids(head(client))).containsExactly(loggedId());
    assertThat(loggedId()).isEqualTo(id.substring(0, logged));
    assertThat(line().get("status").getAsInt()).isEqualTo(200);
  }

  @Test
  void anEmptyIdIsReplaced() throws IOException {
    get("/", "X-Request-Id:\r\n");

    assertThat(ids(answer(OK))).containsExactly(loggedId());
    assertThat(UUID.fromString(loggedId()).version()).isEqualTo(4);
  }

  @Test
  void aReplicasOwnIdReachesTheClientUnchanged() throws IOException {
    var client = get("/", "");
    var seen = answer("HTTP/1.1 204 No Content\r\nx-request-id: own\r\n\r\n");

    assertThat(ids(head(client))).containsExactly("own");
    assertThat(ids(seen)).containsExactly(loggedId());
  }

  @Test
  void aRetryAndTheErrorPageKeepTheId() throws IOException {
    var client = get("/", "");
    var first = answer("");
    var second = answer("");

    assertThat(ids(first + second + head(client))).hasSize(3).containsOnly(loggedId());
    assertThat(line().get("status").getAsInt()).isEqualTo(502);
  }

  @Test
  void aWebSocketHasAnId() throws IOException {
    var upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\n";
    try (var client = get("/", upgrade)) {
      var seen = answer("HTTP/1.1 101 Switching Protocols\r\n" + upgrade + "\r\n") + head(client);
      client.shutdownOutput();
      assertThat(ids(seen)).hasSize(2).containsOnly(loggedId());
    }
  }

  @Test
  void theAuthenticatorGetsTheSameId() throws IOException {
    var asked = new CopyOnWriteArrayList<String>();
    var authenticator =
        replicas.server(
            "auth",
            exchange -> {
              try (exchange) {
                asked.addAll(exchange.getRequestHeaders().get("X-Request-Id"));
                exchange.sendResponseHeaders(204, -1);
              }
            });
    front.apply(
        service(replicas.scripted).addRoutes(parsed("localhost:80,forward-auth=auth.test")),
        service(authenticator).setServiceId("auth").addRoutes(parsed("auth.test:80")));
    get("/", "");

    assertThat(ids(answer(OK))).containsExactly(loggedId()).isEqualTo(asked);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "localhost,redirect=other.test,redirect-status=302 | 302",
        "localhost:80,allow=192.0.2.1 | 403",
        "localhost:80,maintenance | 503"
      })
  void theProxysOwnResponsesAreLogged(String route, int status) throws IOException {
    front.serve(parsed(route));

    assertThat(ids(head(get("/", "")))).containsExactly(loggedId());
    assertThat(line().get("status").getAsInt()).isEqualTo(status);
  }

  @Test
  void aRouteCanSwitchOffTheLogAndTheId() throws IOException {
    front.serve(parsed("localhost:80,access-log=false"), replicas.scripted);
    var client = get("/", "X-Request-Id: mine\r\n");

    assertThat(ids(answer(OK))).containsExactly("mine");
    assertThat(ids(head(client))).isEmpty();
    front.proxy.sweep();
    assertThat(front.log).isEmpty();
  }

  @Test
  void aRequestWithoutARouteIsNotLogged() throws IOException {
    front.serve(parsed("other.test:80"));

    assertThat(head(get("/", ""))).startsWith("HTTP/1.1 404");
    assertThat(front.log).isEmpty();
  }
}
