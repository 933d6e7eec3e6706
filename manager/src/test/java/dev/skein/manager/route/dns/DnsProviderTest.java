package dev.skein.manager.route.dns;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.skein.model.route.DnsZone;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Credentials, and Cloudflare's API as a stand-in: the real one needs an account.
class DnsProviderTest {
  private static final String TOKEN = "0123456789abcdefghij_-0123456789abcdefgh";
  private static final String NAME = "_acme-challenge.example.com";

  private final List<JsonObject> records = new CopyOnWriteArrayList<>();
  private HttpServer api;
  private int ids;

  @BeforeEach
  void start() throws IOException {
    api = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    api.createContext("/client/v4/", this::answer);
    api.start();
  }

  @AfterEach
  void stop() {
    api.stop(0);
  }

  private void answer(HttpExchange exchange) throws IOException {
    var login = exchange.getRequestHeaders().getFirst("Authorization");
    var isKnown = login.equals("Bearer " + TOKEN);
    var text =
        isKnown
            ? "{\"success\": true, \"result\": " + result(exchange) + "}"
            : "{\"errors\": [{\"code\": 9109, \"message\": \"Invalid " + login + "\"}]}";
    try (exchange) {
      exchange.sendResponseHeaders(isKnown ? 200 : 403, 0);
      exchange.getResponseBody().write(text.getBytes(UTF_8));
    }
  }

  private String result(HttpExchange exchange) throws IOException {
    var call = exchange.getRequestMethod() + " " + exchange.getRequestURI();
    var body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
    return switch (call.replace("/client/v4", "")) {
      case "GET /zones?name=example.com" -> "[{\"id\": \"z\"}]";
      case "GET /zones/z/dns_records?type=TXT&name=" + NAME -> records.toString();
      case "POST /zones/z/dns_records" -> {
        var record = JsonParser.parseString(body).getAsJsonObject();
        record.addProperty("id", "r" + ids++);
        records.add(record);
        yield record.toString();
      }
      case String other -> {
        records.removeIf(
            it -> other.equals("DELETE /zones/z/dns_records/" + it.get("id").getAsString()));
        yield "[]";
      }
    };
  }

  private DnsProvider cloudflare(String zone, String token) {
    var url = "http://127.0.0.1:" + api.getAddress().getPort() + "/client/v4";
    return provider(zone + ",cloudflare=" + url, token);
  }

  private static DnsProvider provider(String zone, String credentials) {
    return DnsProvider.of(DnsZone.parse(zone + ",secret=s"), credentials, Map.of());
  }

  @Test
  void cloudflareAddsAndRemovesSingleValuesAlsoTwice() throws Exception {
    var provider = cloudflare("example.com", TOKEN);
    for (var value : List.of("one", "two", "one")) {
      provider.set(NAME, value, true);
    }
    assertThat(records).hasSize(2);
    provider.set(NAME, "one", false);
    provider.set(NAME, "one", false);
    var left = "{id: r1, type: TXT, name: " + NAME + ", content: '\"two\"', ttl: 120}";
    assertThat(records).containsExactly(JsonParser.parseString(left).getAsJsonObject());
  }

  @Test
  void cloudflaresRefusalsAreToldWithoutTheToken() {
    assertThatIOException()
        .isThrownBy(() -> cloudflare("example.com", "x" + TOKEN).set(NAME, "one", true))
        .withMessageContainingAll("HTTP 403", "9109")
        .withMessageNotContaining(TOKEN);
    assertThatIOException()
        .isThrownBy(() -> cloudflare("example.org", TOKEN).set(NAME, "one", true))
        .withMessageContaining("sees no zone example.org");
  }

  @Test
  void theKeysOfBindAndKnotAreRead() {
    for (var key :
        List.of(
            "key \"a.b\" {\n\talgorithm hmac-sha512;\n\tsecret \"c2VjcmV0\";\n};",
            "# hmac-sha256:a:c2VjcmV0\nkey:\n  - id: a\n    algorithm: hmac-sha256\n"
                + "    secret: c2VjcmV0")) {
      assertThat(provider("example.com,rfc2136=ns.test", key)).isInstanceOf(Rfc2136Provider.class);
    }
  }

  @Test
  void unsuitableCredentialsAreRefusedWithoutBeingQuoted() {
    for (var kind : List.of("rfc2136=ns.test", "cloudflare", "webhook=https://dns.test")) {
      for (var text :
          List.of(
              "",
              "hunter2",
              "key a { algorithm hunter2; secret \"c2VjcmV0\"; };",
              "key hunter2..a { algorithm hmac-sha256; secret \"c2VjcmV0\"; };",
              "key a { algorithm hmac-sha256; secret \"hunter2\"; };")) {
        assertThatIllegalArgumentException()
            .as("%s with %s", kind, text)
            .isThrownBy(() -> provider("example.com," + kind, text))
            .withMessageContaining("it must hold")
            .withMessageNotContaining("hunter2");
      }
    }
  }
}
