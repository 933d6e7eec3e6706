package dev.skein.ingress.route;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.PasswordFile;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RoutingUpdate;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpVersion;
import java.util.Base64;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RouteOptionsTest extends RouterFixture {
  private static final String ORIGIN = "Origin: https://app.test";

  private void serveTexts(String... texts) {
    serve(
        "web",
        Stream.of(texts)
            .map(text -> RouteText.parse(text + ",allow-http").toBuilder())
            .toArray(Route.Builder[]::new));
  }

  private static HttpRequest preflight(String... headers) {
    var request = get("a.test", "/", headers).setMethod(HttpMethod.OPTIONS);
    request.headers().set("Access-Control-Request-Method", "PUT");
    return request;
  }

  /// The headers that the client gets, if a replica answers with `sent`.
  private List<String> answered(HttpRequest request, String... sent) {
    var headers = get("", "", sent).headers().remove("Host");
    var response = new DefaultHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.OK, headers);
    visit(request).answering(response, "task1");
    return lines(headers.remove(RequestIds.HEADER));
  }

  private static List<String> lines(HttpHeaders headers) {
    return headers.entries().stream().map(each -> each.getKey() + ": " + each.getValue()).toList();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ' ',
      textBlock =
          """
          a.test,redirect=b.test /x%2Fy?q=1 http://b.test:8880/x%2Fy?q=1
          a.test,redirect=B.test:81/new/ /x http://b.test:81/new/x
          a.test,redirect=https://b.test/new / https://b.test/new/
          a.test/old,redirect=/new /%6Fld/x? http://a.test:8880/new/x?
          a.test/old,redirect=/dav/ /old http://a.test:8880/dav/
          a.test/old,redirect=/ /old//evil.test http://a.test:8880//evil.test
          a.test/old,redirect=https://b.test /old?@evil.test https://b.test?@evil.test
          *.test,redirect=/new /x http://a.test:8880/new/x
          """)
  void aRedirectKeepsTheRestOfTheRequest(String route, String target, String location) {
    serveTexts(route);
    var answer = answer(get("a.test:8880", target));
    assertThat(answer.status().code()).isEqualTo(308);
    assertThat(answer.headers().get("Location")).isEqualTo(location);
  }

  @Test
  void aRedirectKeepsHttpsAndHasItsStatus() {
    serveTexts("a.test,redirect=b.test,redirect-status=302");
    client.serverName = "a.test";
    var answer = answer(get("a.test", "*").setMethod(HttpMethod.OPTIONS));
    assertThat(answer.status().code()).isEqualTo(302);
    assertThat(answer.headers().get("Location")).isEqualTo("https://b.test");
  }

  @Test
  void requestHeadersReplaceAllSpellingsOfTheClient() {
    serveTexts(
        "a.test:80,request-header=Host:inner,request-header=X-Forwarded-Proto:https"
            + ",request-header=X-Role:guest,request-header=Cookie:");
    var request = get("a.test", "/", "x-role: admin", "X_Role: admin", "Cookie: a=b");
    visit(request);
    assertThat(lines(request.headers()))
        .contains(
            "Host: inner", "X-Forwarded-Host: a.test", "X-Forwarded-Proto: https", "X-Role: guest")
        .noneMatch(line -> line.matches(".*(admin|a=b|: http)"));
  }

  @Test
  void noClientOfTheHostCanSendTheUserHeader() {
    serveTexts("a.test:80", "a.test/admin:80,basic-auth=staff,user-header=X-User");
    var request = get("a.test", "/", "X-User: root", "x_user: root");

    visit(request);

    assertThat(lines(request.headers())).noneMatch(line -> line.contains("root"));
  }

  @Test
  void theUsersNameIsEncodedForItsHeader() {
    var login = Base64.getEncoder().encodeToString("zoë %\r\n:secret".getBytes(UTF_8));

    assertThat(BasicAuth.userInHeader("Basic " + login)).isEqualTo("zo%C3%AB%20%25%0D%0A");
  }

  @Test
  void onlyTheBarePathGetsASlash() {
    serveTexts("a.test/app:80,add-slash");

    var answer = answer(get("a.test", "/app?x=1"));

    assertThat(answer.status().code()).isEqualTo(308);
    assertThat(answer.headers().get("Location")).isEqualTo("/app/?x=1");
    assertThat(List.of(outcome("a.test", "/app/"), outcome("a.test", "/app/x")))
        .containsOnly("web");
  }

  @Test
  void aConditionGetsTheReplicasOwnTagBack() {
    serveTexts("a.test:80,compress");
    var request = get("a.test", "/", "If-Match: " + CompressedTags.of("\"v1\"") + ", W/\"own\"");

    visit(request);

    assertThat(request.headers().get("If-Match")).isEqualTo("\"v1\", W/\"own\"");
  }

  @Test
  void hstsIsSentOnlyOverHttps() {
    serveTexts("a.test:80,hsts,response-header=Server:,response-header=X-Frame-Options:DENY");
    assertThat(
            answered(get("a.test", "/"), "Server: x", "X-Frame-Options: a", "X-Frame-Options: b"))
        .containsExactly("X-Frame-Options: DENY");
    client.serverName = "a.test";
    assertThat(answered(get("a.test", "/")))
        .contains("Strict-Transport-Security: max-age=31536000");
  }

  @Test
  void onlyTheListedOriginsGetCredentials() {
    serveTexts("a.test:80,cors=https://app.test,request-header=Origin:");
    assertThat(answered(get("a.test", "/", ORIGIN), "Vary: Accept"))
        .containsExactlyInAnyOrder(
            "Access-Control-Allow-Origin: https://app.test",
            "Access-Control-Allow-Credentials: true",
            "Vary: Accept",
            "Vary: Origin");
    assertThat(
            answered(get("a.test", "/", ORIGIN + ".evil.test"), "Access-Control-Allow-Origin: *"))
        .containsExactly("Vary: Origin");
    assertThat(answer(preflight(ORIGIN + ".evil.test")).status().code()).isEqualTo(403);
    serveTexts("a.test:80,cors");
    assertThat(answered(get("a.test", "/", ORIGIN), "Access-Control-Allow-Credentials: true"))
        .containsExactly("Access-Control-Allow-Origin: *");
  }

  @Test
  void onlyARealPreflightPassesAPassword() {
    serveTexts("a.test:80,basic-auth=staff");
    assertThat(answer(preflight(ORIGIN)).status().code()).isEqualTo(401);
    serveTexts("a.test:80,basic-auth=staff,cors");
    var answer = answer(preflight(ORIGIN, "Access-Control-Request-Headers: authorization"));
    assertThat(answer.status().code()).isEqualTo(204);
    assertThat(lines(answer.headers()))
        .contains(
            "Access-Control-Allow-Methods: PUT", "Access-Control-Allow-Headers: authorization");
    serveTexts("a.test:80,basic-auth=staff,cors=replicas");
    assertThat(answered(preflight(ORIGIN), "Access-Control-Allow-Origin: x"))
        .containsExactly("Access-Control-Allow-Origin: x");
    assertThat(
            List.of(
                preflight(),
                preflight(ORIGIN).setMethod(HttpMethod.GET),
                preflight(ORIGIN, "Content-Length: 1"),
                preflight(ORIGIN, "Transfer-Encoding: chunked"),
                preflight(ORIGIN, "Upgrade: websocket"),
                preflight(ORIGIN, "X_HTTP_Method_Override: GET")))
        .allMatch(request -> answer(request).status().code() == 401);
  }

  @Test
  void maintenanceShowsItsPageToAllButTheAllowedClients() {
    serveTexts("a.test:80", "a.test/shop:80,maintenance=page,maintenance-allow=10.0.0.0/8");
    var answer = answer(get("a.test", "/shop"));
    assertThat(answer.status().code()).isEqualTo(503);
    assertThat(answer.content().toString(UTF_8)).contains("Down for maintenance");
    assertThat(lines(answer.headers())).contains("Cache-Control: no-store", "Retry-After: 60");
    var page =
        PasswordFile.newBuilder()
            .setName("page:page")
            .setData(ByteString.copyFromUtf8("<html>Später"));
    router.apply(RoutingUpdate.newBuilder().addPasswordFiles(page).build());
    assertThat(answer(get("a.test", "/shop")).content().toString(UTF_8)).isEqualTo("<html>Später");
    assertThat(
            answer(get("a.test", "/shop", "Content-Type: application/grpc"))
                .headers()
                .get("grpc-status"))
        .isEqualTo("14");
    assertThat(outcome("a.test", "//shop")).isEqualTo("400");
    client = client("10.0.0.1");
    assertThat(outcome("a.test", "/shop")).isEqualTo("web");
  }
}
