package dev.skein.ingress.http;

import static dev.skein.ingress.http.Replicas.LOOPBACK;
import static dev.skein.ingress.http.Replicas.head;
import static dev.skein.ingress.http.Replicas.rest;
import static dev.skein.ingress.http.Replicas.send;
import static dev.skein.ingress.http.TestProxy.HOST;
import static dev.skein.ingress.http.TestProxy.service;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.ingress.Await;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.ProxyUpdate;
import dev.skein.proto.v1.RoutingConfig;
import dev.skein.proto.v1.RoutingUpdate;
import java.io.IOException;
import java.net.Socket;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// The test plays the authenticator, and the application answers with the request that it got.
@Tag("slow")
class ForwardAuthTest {
  private static final String GUARDED = "localhost:80,forward-auth=auth.test/check?group=a";
  private static final String YES = "HTTP/1.1 204 No Content\r\nConnection: close\r\n";

  private final TestProxy front = new TestProxy();
  private final Replicas replicas = new Replicas();
  private final AtomicInteger reached = new AtomicInteger();
  private final MeshEndpoint application =
      replicas.server(
          "application",
          exchange -> {
            try (exchange) {
              reached.incrementAndGet();
              int length = exchange.getRequestBody().readAllBytes().length;
              var seen = new TreeMap<>(exchange.getRequestHeaders());
              var text = "%s %d %s".formatted(exchange.getRequestURI(), length, seen);
              exchange.sendResponseHeaders(200, text.length());
              exchange.getResponseBody().write(text.getBytes(US_ASCII));
            }
          });

  ForwardAuthTest() throws Exception {
    guard(GUARDED);
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    replicas.close();
    front.close();
  }

  private static MeshService.Builder named(String name, MeshEndpoint replica, String... routes) {
    var service = service(replica).setServiceId(name).setServiceName(name);
    for (var route : routes) {
      service.addRoutes(RouteText.parse(route).toBuilder().setAllowHttp(true).setAccessLog(true));
    }
    return service;
  }

  private void guard(String... routes) {
    front.apply(
        named("web", application, routes), named("auth", replicas.scripted, "auth.test:80"));
  }

  private Socket visit(String line, String... headers) throws IOException {
    var client = replicas.closing(new Socket(LOOPBACK, front.http));
    client.setSoTimeout(60_000);
    var text = new StringBuilder(line + " HTTP/1.1\r\nHost: LocalHost.\r\nConnection: close\r\n");
    for (var header : headers) {
      text.append(header).append("\r\n");
    }
    send(client, text + "\r\n");
    return client;
  }

  /// Returns the question.
  private String answer(String response) throws IOException {
    try (var authenticator = replicas.accept()) {
      var question = head(authenticator);
      send(authenticator, response);
      return question;
    }
  }

  private void assertFailedClosed(Socket client, int status) throws IOException {
    assertThat(rest(client)).startsWith("HTTP/1.1 " + status);
    assertThat(front.log).singleElement().asString().contains("\"cause\":\"forward-auth\"");
    assertThat(reached).hasValue(0);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theQuestionDescribesTheRequestInTheProxysOwnWords(boolean trusted) throws Exception {
    var config = RoutingConfig.newBuilder().setHttpPort(front.http).setHttpsPort(front.https);
    config.addTrustedProxies(trusted ? "127.0.0.1" : "192.0.2.200");
    var routing = RoutingUpdate.newBuilder().setConfig(config);
    front.proxy.apply(ProxyUpdate.newBuilder().setRouting(routing).build());
    front.apply(
        named("web", application, "localhost/app:80,strip-prefix,forward-auth=auth.test/a/b?c"),
        named("auth", replicas.scripted, "auth.test/a:80,strip-prefix"));

    var client =
        visit(
            "DELETE /app/x?y=1",
            "Cookie: session=1",
            "Content-Length: 0",
            "If-None-Match: forged",
            "X-Forwarded-For: 192.0.2.66, 192.0.2.1",
            "X-Forwarded-Host: forged",
            "X-Forwarded-Uri: /forged",
            "X_Forwarded_Method: forged",
            "X-Original-URL: forged",
            "Remote-User: forged");

    assertThat(answer(YES + "\r\n").split("\r\n"))
        .startsWith("GET /b?c HTTP/1.1")
        .contains("host: auth.test", "Cookie: session=1", "X-Forwarded-Method: DELETE")
        .contains("X-Forwarded-Proto: http", "X-Forwarded-Host: localhost")
        .contains("X-Forwarded-Uri: /app/x?y=1")
        .contains("X-Forwarded-For: " + (trusted ? "192.0.2.1" : "127.0.0.1"))
        .noneMatch(line -> line.contains("forged") || line.startsWith("Content-Length"));
    assertThat(rest(client)).contains("\r\n\r\n/x?y=1 0 ");
  }

  @ParameterizedTest
  @ValueSource(strings = {"HTTP_1_1", "HTTP_2"})
  void anAllowedUploadArrivesWithTheUserAndRenewsTheSession(HttpClient.Version version)
      throws Exception {
    front.certify(HOST);
    guard(GUARDED + ",auth-header=X-Forwarded-User,auth-header=X-Team,auth-header=Authorization");
    var upload =
        HttpRequest.newBuilder(front.uri("/"))
            .headers("Remote_User", "forged", "remote.groups", "forged", "X-Team", "forged")
            .headers("X-Authentik-Uid", "forged", "Authorization", "Bearer own")
            .POST(BodyPublishers.ofByteArray(new byte[3_000_000]));
    var client = replicas.closing(front.client(version));
    var pending = client.sendAsync(upload.build(), BodyHandlers.ofString());

    var question =
        answer(
            "HTTP/1.1 103 Early Hints\r\n\r\n"
                + YES
                + "Remote-User: ann\r\nX-Auth-Request-Email: a@b\r\nX-Forwarded-User: ann\r\n"
                + "X-Private: 1\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\n\r\n");

    assertThat(question).contains("Bearer own", "X-Forwarded-Proto: https");
    var response = pending.get();
    assertThat(response.version()).isEqualTo(version);
    assertThat(response.body())
        .startsWith("/ 3000000 ")
        .contains("Remote-user=[ann]", "X-auth-request-email=[a@b]", "X-forwarded-user=[ann]")
        .doesNotContain("forged", "X-private", "Bearer");
    assertThat(response.headers().allValues("Set-Cookie")).containsExactly("a=1", "b=2");
  }

  @Test
  void theOtherRoutesOfTheHostGetNoForgedUserWhileOneIsGuarded() throws Exception {
    var open = "localhost/open:80";
    String[] headers = {"Remote-User: forged", "X_Team: forged", "Authorization: own"};
    guard(GUARDED + ",auth-header=X-Team,auth-header=Authorization", open);
    assertThat(rest(visit("GET /open", headers))).contains("[own]").doesNotContain("forged");
    guard(open);
    assertThat(rest(visit("GET /open", headers))).contains("Remote-user=[forged]");
  }

  @ParameterizedTest
  @CsvSource({"GET, no", "HEAD, ''"})
  void aRefusalReachesTheClient(String method, String body) throws Exception {
    var client = visit(method + " /");
    var chunked = "Transfer-Encoding: chunked\r\n\r\n1\r\nn\r\n1\r\no\r\n0\r\n\r\n";
    answer("HTTP/1.1 302 Found\r\nLocation: https://auth.test/\r\nSet-Cookie: a=1\r\n" + chunked);
    assertThat(rest(client))
        .startsWith("HTTP/1.1 302")
        .contains("Location: https://auth.test/", "content-length: 2")
        .containsOnlyOnce("Set-Cookie: a=1")
        .endsWith("\r\n\r\n" + body);
    assertThat(reached).hasValue(0);
  }

  @ParameterizedTest
  @CsvSource({
    "401, Accept: text/html, 302, Location: /start?a=1&rd=http%3A%2F%2Flocalhost%2Fx%3Fy%3D1%26z",
    "401, Sec-Fetch-Mode: navigate, 302, Set-Cookie: a=",
    "401, Sec-Fetch-Mode: cors, 401, Set-Cookie: a=",
    "401, Accept: */*, 401, Set-Cookie: a=",
    "403, Accept: text/html, 403, Set-Cookie: a=",
    "302, Content-Type: application/grpc, 200, grpc-status: 16"
  })
  void onlyABrowsersNavigationIsSentToTheLogin(int sent, String header, int got, String expected)
      throws Exception {
    guard(GUARDED + ",auth-sign-in=/start?a=1");
    var client = visit("GET /x?y=1&z", header);
    answer("HTTP/1.1 " + sent + " No\r\nSet-Cookie: a=\r\nContent-Length: 0\r\n\r\n");
    assertThat(rest(client)).startsWith("HTTP/1.1 " + got).contains(expected);
    assertThat(reached).hasValue(0);
  }

  @ParameterizedTest
  @ValueSource(ints = {302, 401})
  void aRefusalHasTheRoutesCorsButNotItsCaching(int status) throws Exception {
    guard(GUARDED + ",cors,response-header=Cache-Control:max-age=600");
    var client = visit("GET /", "Origin: https://a.test");
    answer("HTTP/1.1 " + status + " No\r\nContent-Length: 0\r\n\r\n");
    assertThat(rest(client)).contains("Access-Control-Allow-Origin: *").doesNotContain("max-age");
  }

  @Test
  void aPreflightForTheReplicasNeedsNoCheckAndNamesNoUser() throws Exception {
    guard(GUARDED + ",cors=replicas");
    var asks = "Access-Control-Request-Method: PUT";
    assertThat(rest(visit("OPTIONS /", "Origin: https://a.test", asks, "Remote-User: forged")))
        .startsWith("HTTP/1.1 200")
        .doesNotContain("forged");
  }

  @Test
  void aWebSocketIsCheckedAndGetsTheCookies() throws Exception {
    front.apply(named("both", replicas.scripted, GUARDED, "auth.test:80"));
    var client = visit("GET /", "Connection: Upgrade", "Upgrade: websocket");
    var link = replicas.accept();
    assertThat(head(link)).doesNotContainIgnoringCase("upgrade");
    send(link, "HTTP/1.1 200 OK\r\nSet-Cookie: a=1\r\nConnection: close\r\n\r\n");
    link.close();

    var replica = replicas.accept();
    assertThat(head(replica)).contains("Upgrade: websocket");
    send(replica, "HTTP/1.1 101 Yes\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\nx");
    assertThat(head(client)).startsWith("HTTP/1.1 101").contains("Set-Cookie: a=1");
    assertThat(client.getInputStream().read()).isEqualTo('x');
  }

  /// The other service would answer every check with the status 200.
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "auth.test/check | elsewhere.test:80                        | other.test:80",
        "auth.test/check | elsewhere.test:80                        | *.test:80",
        "localhost/check | elsewhere.test:80                        | localhost:80",
        "auth.test/check | auth.test/check:80                       | auth.test:80",
        "auth.test/check | auth.test:80,basic-auth=staff            | other.test:80",
        "auth.test/check | auth.test:80,forward-auth=other.test     | other.test:80",
        "auth.test/check | auth.test:80,maintenance                 | other.test:80",
        "localhost/admin | elsewhere.test:80                        | other.test:80"
      })
  void onlyTheAuthenticatorsOwnOpenRouteIsAsked(String address, String own, String other)
      throws Exception {
    front.apply(
        named("web", application, "localhost/admin:80,forward-auth=" + address),
        named("auth", application, own),
        named("other", application, other));
    assertFailedClosed(visit("GET /admin"), 503);
  }

  @Test
  void theAllowedAddressesOfTheAuthenticatorsRouteHold() throws Exception {
    front.apply(
        named("web", application, GUARDED),
        named("auth", application, "auth.test:80,allow=192.0.2.0/24"));
    assertThat(rest(visit("GET /"))).startsWith("HTTP/1.1 403");
    assertThat(reached).hasValue(0);
  }

  @Test
  void pathsThatServersReadInDifferentWaysAreRefused() throws Exception {
    assertThat(rest(visit("GET /public/%2e%2e/admin"))).startsWith("HTTP/1.1 400");
    guard("localhost:80", "localhost/admin:80,forward-auth=auth.test");
    assertThat(rest(visit("GET //Admin"))).startsWith("HTTP/1.1 400");
  }

  @ParameterizedTest
  @CsvSource({"200, 5, 2", "200, 65537, 65537", "401, 65537, 65537", "502, 0, 0"})
  void aBrokenOrOversizedAnswerAllowsNothing(int status, int declared, int sent) throws Exception {
    var client = visit("GET /");
    answer(
        "HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%s"
            .formatted(status, declared, "x".repeat(sent)));
    assertFailedClosed(client, 502);
  }

  @Test
  void aSilentAuthenticatorIsGivenUp() throws Exception {
    var client = visit("GET /");
    var authenticator = replicas.accept();
    head(authenticator);
    front.pass(Duration.ofSeconds(31));
    assertFailedClosed(client, 504);
    assertThat(rest(authenticator)).isEmpty();
  }

  @Test
  void anAuthenticatorWithoutReplicasAllowsNothing() throws Exception {
    var idle = named("auth", application, "auth.test:80").clearEndpoints();
    idle.getHoldTimeBuilder().setNanos(1);
    front.apply(named("web", application, GUARDED), idle);
    assertFailedClosed(visit("GET /"), 503);
  }

  @Test
  void aLeavingClientCancelsItsCheck() throws Exception {
    front.certify(HOST);
    var client = front.client(HttpClient.Version.HTTP_2);
    var _ =
        client.sendAsync(HttpRequest.newBuilder(front.uri("/")).build(), BodyHandlers.ofString());
    var authenticator = replicas.accept();
    head(authenticator);
    client.shutdownNow();
    assertThat(rest(authenticator)).isEmpty();
    Await.until("it is logged", () -> front.log.size() == 1);
    assertThat(reached).hasValue(0);
  }
}
