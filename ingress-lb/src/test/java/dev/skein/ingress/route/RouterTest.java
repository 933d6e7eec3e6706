package dev.skein.ingress.route;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import dev.skein.ingress.requestlog.RequestLine;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.RoutingConfig;
import dev.skein.proto.v1.RoutingUpdate;
import dev.skein.proto.v1.ServedCertificate;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpVersion;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RouterTest extends RouterFixture {
  @ParameterizedTest
  @CsvSource(
      delimiter = ' ',
      textBlock =
          """
          a.test / root
          A.Test.:8080 / root
          b.test / wild
          x.b.test / 404
          test / 404
          [::1]:80 / 404
          *.test / 400
          a..test / 400
          a.test:65536 / 400
          a.test@b.test / 400
          b.test HTTP://a.test:80/api?x api
          b.test http://a.test?x root
          b.test http://u@a.test/ 400
          a.test api 400
          a.test * 400
          a.test /api api
          a.test /api/?/admin api
          a.test /apix root
          a.test /API root
          a.test /api/v2/x v2
          a.test /api/group%2Fproject;v=1//x api
          a.test /.well-known/a..b/100% root
          a.test /admin/x 403
          a.test /%61dmin 403
          a.test /Admin 400
          a.test //admin 400
          a.test //x/admin 400
          a.test /\\/x\\admin/y 400
          a.test //x/api root
          a.test //x root
          a.test /admin;x 400
          a.test /;x/admin 400
          a.test /;x%2Fy/admin 400
          a.test /admin%2Fx 400
          a.test /admin\\x 400
          a.test /admin#x 400
          a.test /admin%00 400
          a.test /api/../admin 400
          a.test /api/..;/x 400
          a.test /api/%252e%2E%5Cx 400
          b.test /x/../y wild
          """)
  void hostAndPathChooseTheRoute(String host, String target, String expected) {
    serve("root", route("a.test", ""));
    serve("api", route("a.test", "/api"));
    serve("v2", route("a.test", "/api/v2"));
    serve("admin", route("a.test", "/admin").addAllow("10.0.0.0/8"));
    serve("wild", route("*.test", ""));
    assertThat(outcome(host, target)).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"/api,/", "/api?q=1,/?q=1", "/api/,/", "/%61pi/a%2Fb?c,/a%2Fb?c"})
  void aStrippedPrefixMovesToItsHeader(String target, String stripped) {
    serve("api", route("a.test", "/api").setStripPrefix(true));
    var request = get("a.test", target, "X-Forwarded-Prefix: /forged");
    visit(request);
    assertThat(request.uri()).isEqualTo(stripped);
    assertThat(request.headers().getAll("X-Forwarded-Prefix")).containsExactly("/api");
  }

  @Test
  void aRouteThatMovesSurvivesTheRemovalOfItsFormerOwner() {
    serve("old", route("a.test", ""), route("b.test", ""));
    serve("new", route("a.test", ""));
    apply(MeshUpdate.newBuilder().addRemoved("old"));
    assertThat(outcome("a.test", "/")).isEqualTo("new");
    assertThat(outcome("b.test", "/")).isEqualTo("404");
    apply(MeshUpdate.newBuilder().setComplete(true));
    assertThat(outcome("a.test", "/")).isEqualTo("404");
  }

  @Test
  void plainRequestsAreRedirectedExceptChallenges() {
    serve("web", route("a.test", "").setAllowHttp(false));
    serve("off", route("b.test", "").setAllowHttp(false).setTls(RouteTls.ROUTE_TLS_OFF));
    serve("own", route("c.test", "").setTls(RouteTls.ROUTE_TLS_PASSTHROUGH));
    var order = ServedCertificate.newBuilder().setName("a.test").setToken("t");
    router.apply(
        RoutingUpdate.newBuilder().addCertificates(order.setKeyAuthorization("t.key")).build());
    assertThat(answer(get("a.test:80", "//x?y")).headers().get("Location"))
        .isEqualTo("https://a.test//x?y");
    assertThat(answer(get("a.test", "/.well-known/acme-challenge/t")).content().toString(UTF_8))
        .isEqualTo("t.key");
    assertThat(outcome("a.test", "/.well-known/acme-challenge/u")).isEqualTo("308");
    assertThat(outcome("a.test", "/", "X-Forwarded-Proto: https")).isEqualTo("308");
    assertThat(outcome("b.test", "/")).isEqualTo("off");
    assertThat(outcome("c.test", "/")).isEqualTo("308");

    configure(RoutingConfig.newBuilder().setHttpsPort(8443).addTrustedProxies("192.0.2.1"));
    assertThat(answer(get("a.test", "/")).headers().get("Location"))
        .isEqualTo("https://a.test:8443/");
    assertThat(answer(get("a.test", "/", "X-Forwarded-Proto: http")).headers().get("Location"))
        .isEqualTo("https://a.test/");
    assertThat(outcome("a.test", "/", "X-Forwarded-Proto: https")).isEqualTo("web");
  }

  @Test
  void aClientCannotForgeForwardedHeaders() {
    serve("web", route("a.test", ""));
    var request = get("a.test:81", "/");
    for (var name :
        "Forwarded x-forwarded-for X_Forwarded-Host X-Forwarded-Ssl X-Real-IP x_real_ip"
            .split(" ", -1)) {
      request.headers().add(name, "10.0.0.1");
    }
    var id = visit(request).id;
    assertThat(request.headers().entries())
        .map(each -> each.getKey() + ": " + each.getValue())
        .containsExactlyInAnyOrder(
            "Host: a.test:81",
            "X-Request-Id: " + id,
            "X-Forwarded-For: 192.0.2.1",
            "X-Real-IP: 192.0.2.1",
            "X-Forwarded-Proto: http",
            "X-Forwarded-Host: a.test:81",
            "X-Forwarded-Port: 81");
  }

  @ParameterizedTest
  @CsvSource({
    "'10.0.0.1, 203.0.113.5, 192.0.2.9', 203.0.113.5",
    "203.0.113.5:4711, 203.0.113.5",
    "2001:db8::1, 2001:db8::1",
    "[2001:db8::1]:80, 2001:db8::1",
    "'10.0.0.1, unknown', 192.0.2.1"
  })
  void behindTrustedProxiesTheClientIsTheLastUntrustedHop(String hops, String real) {
    configure(RoutingConfig.newBuilder().addTrustedProxies("192.0.2.0/24"));
    serve("web", route("a.test", "").addAllow(real));
    var request = get("a.test", "/", "X-Forwarded-For: " + hops, "X_Forwarded_Host: b");
    visit(request);
    assertThat(request.headers().get("X-Real-IP")).isEqualTo(real);
    assertThat(request.headers().get("X-Forwarded-For")).isEqualTo(hops + ", 192.0.2.1");
    assertThat(request.headers().contains("X_Forwarded_Host")).isFalse();
  }

  @Test
  void theCookieNamesATaskUntilAnotherAnswers() {
    serve("web", route("a.test", "/app").setStickyCookie("id"));
    var response = new DefaultHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.OK);
    visit(get("a.test", "/app")).answering(response, "task1");
    var cookie = response.headers().get("Set-Cookie");
    assertThat(cookie).matches("id=[0-9a-f]{24}; Path=/app; HttpOnly; SameSite=Lax");

    var again = visit(get("a.test", "/app", "Cookie: id=other; " + cookie.split(";", -1)[0]));
    assertThat(again.preferredTask()).isEqualTo("task1");
    again.answering(response, "task1");
    assertThat(response.headers().getAll("Set-Cookie")).hasSize(1);
    again.answering(response, "task2");
    assertThat(response.headers().getAll("Set-Cookie")).hasSize(2).doesNotHaveDuplicates();
  }

  @Test
  void theRateIsForEachClientAndOutlastsUpdates() {
    var route = route("a.test", "").setMaxRate(2);
    serve("web", route);
    client = client("2001:db8::1");
    assertThat(List.of(outcome("a.test", "/"), outcome("a.test", "/"))).containsOnly("web");
    serve("web", route);
    client = client("2001:db8::2");
    assertThat(answer(get("a.test", "/")).headers().get("Retry-After")).isEqualTo("1");
    nanos += 500_000_000;
    assertThat(List.of(outcome("a.test", "/"), outcome("a.test", "/")))
        .containsExactly("web", "429");
    client = client("2001:db8:0:1::1");
    assertThat(outcome("a.test", "/")).isEqualTo("web");
  }

  @Test
  void theOldestBucketIsForgotten() {
    var rates = new ClientRateLimiter();
    for (int i = 0; i <= ClientRateLimiter.BUCKETS_MAX; i++) {
      rates.take("scope" + i, client.peer, 1, 1, 1, 0);
    }
    assertThat(rates.take("scope1", client.peer, 1, 1, 1, 0)).isFalse();
    assertThat(rates.take("scope0", client.peer, 1, 1, 1, 0)).isTrue();
  }

  @Test
  void refusalsFitTheCaller() {
    serve("web", route("a.test", "").setMaxBodyBytes(10));
    assertThat(outcome("a.test", "/", "Content-Length: 10")).isEqualTo("web");
    assertThat(outcome("a.test", "/", "Content-Length: 11")).isEqualTo("413");
    assertThat(answer(get("b.test", "/x")).content().toString(UTF_8)).isEqualTo("404 Not Found\n");
    assertThat(answer(get("b.test", "/").setMethod(HttpMethod.HEAD)).content().isReadable())
        .isFalse();
    var call = answer(get("b.test", "/", "Content-Type: application/grpc+proto"));
    assertThat(call.status().code()).isEqualTo(200);
    assertThat(call.headers().get("grpc-status")).isEqualTo("12");
  }

  @Test
  void aLogLineIsOneLineWithoutTheQuery() {
    serve("web", route("a.test", "/a").setStripPrefix(true));
    var agent = "x\"}\t\u0085\u2028";
    var encoded = new RequestLine();
    var outcome = new RoutedRequest.Outcome(200, 5, "task1", null, null, null);
    visit(get("a.test", "/a/b?token=secret", "User-Agent: " + agent))
        .describe(encoded, client, outcome, Instant.EPOCH, nanos + 1_500_000);
    var line = encoded.toString();
    assertThat(line).matches("[ -~]+").doesNotContain("secret");
    var json = JsonParser.parseString(line).getAsJsonObject();
    assertThat(json.get("user_agent").getAsString()).isEqualTo(agent);
    assertThat(json.get("path").getAsString()).isEqualTo("/a/b");
    assertThat(json.get("duration_ms").getAsDouble()).isEqualTo(1.5);
  }
}
