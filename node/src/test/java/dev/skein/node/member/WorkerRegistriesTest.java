package dev.skein.node.member;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import com.sun.net.httpserver.HttpServer;
import dev.skein.common.crypto.Sha256;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.image.outdated.UpdateChecker;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.OutdatedImage;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.Service;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import dev.skein.worker.image.registry.RegistryConfig;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// The manager's check with the worker's client, against a server on the loopback.
class WorkerRegistriesTest {
  private static final RegistryAuth LOGIN =
      RegistryAuth.newBuilder().setUsername("ann").setPassword("hunter2").build();

  private final InMemoryStore store = new InMemoryStore();
  private final List<String> requests = new CopyOnWriteArrayList<>();
  private volatile Instant now = Instant.EPOCH;
  private volatile HttpHandler handler;
  private HttpServer server;
  private String host;
  private RegistryConfig config;
  private UpdateChecker checker;

  @BeforeEach
  void start(@TempDir Path directory) throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          requests.add(exchange.getRequestURI().toString());
          handler.handle(exchange);
        });
    server.start();
    host = "127.0.0.1:" + server.getAddress().getPort();
    config =
        new RegistryConfig(
            directory.resolve("none.json"),
            Map.of(RegistryConfig.DIRECTORIES_VARIABLE, directory.toString()));
    var registries = new WorkerRegistries(() -> config, WorkerRegistries.LIMIT);
    checker = new UpdateChecker(registries, Runnable::run, () -> now);
    var service = Service.newBuilder().setId("db").putRegistryAuths(host, LOGIN);
    var task = service.getSpecBuilder().setName("db").getTaskTemplateBuilder();
    task.getContainerSpecBuilder().setImage(host + "/db:16.3@sha256:" + "a".repeat(64));
    store.commit(ChangeSets.of(now, ChangeSets.create(service.build())));
  }

  @AfterEach
  void stop() {
    server.stop(0);
  }

  private static void respond(HttpExchange exchange, int status, String body) throws IOException {
    try (exchange) {
      var isEmpty = body.isEmpty() || exchange.getRequestMethod().equals("HEAD");
      exchange.sendResponseHeaders(status, isEmpty ? -1 : 0);
      if (!isEmpty) {
        exchange.getResponseBody().write(body.getBytes(UTF_8));
      }
    }
  }

  private OutdatedImage check() {
    return checker.check(ReadScope.all(store.state()), Duration.ZERO).join().getServices(0);
  }

  @Test
  void aRateLimitOnALaterPageGivesNoPartialResultAndIsObeyed() {
    var limitEnds = now.plusSeconds(600);
    handler =
        exchange -> {
          var query = exchange.getRequestURI().getQuery();
          if (query == null) {
            respond(exchange, 200, "a manifest without a digest header");
          } else if (query.startsWith("n=")) {
            exchange.getResponseHeaders().add("Link", "<?last=16.4>; rel=\"next\"");
            respond(exchange, 200, "{\"tags\": [\"16.3\", \"16.4\"]}");
          } else if (now.isBefore(limitEnds)) {
            exchange.getResponseHeaders().add("Retry-After", "600");
            respond(exchange, 429, "");
          } else {
            respond(exchange, 200, "{\"tags\": [\"16.5\", \"17.0\"]}");
          }
        };

    var limited = check();
    assertThat(limited.getNewer()).isEmpty();
    assertThat(limited.getUnchecked()).endsWith("limits requests (429): try again in 10m0s");
    assertThat(limited.getMovedTo())
        .isEqualTo("sha256:" + Sha256.hex("a manifest without a digest header".getBytes(UTF_8)));

    requests.clear();
    now = limitEnds.minusSeconds(90);
    assertThat(check().getFailed()).isTrue();
    assertThat(requests).isEmpty();

    now = limitEnds;
    var complete = check();
    assertThat(List.of(complete.getNewer(), complete.getNewerMajor(), complete.getUnchecked()))
        .containsExactly("16.5", "17.0", "");
  }

  @Test
  void aRefusedLoginIsNamedWithItsRemedy() {
    handler =
        exchange -> {
          exchange.getResponseHeaders().add("WWW-Authenticate", "Basic realm=\"test\"");
          respond(exchange, 401, "");
        };
    assertThat(check().getUnchecked()).contains("--with-registry-auth").doesNotContain("hunter2");
  }

  @Test
  void tooManyTagsAreNoFailureAndAMovedTagIsStillFound() {
    var page = IntStream.range(0, 1_000).mapToObj("\"commit-%d\""::formatted).collect(joining(","));
    handler =
        exchange -> {
          exchange.getResponseHeaders().add("Link", "<?last=x>; rel=\"next\"");
          respond(exchange, 200, "{\"tags\": [" + page + "]}");
        };

    var row = check();

    assertThat(row.getUnchecked()).contains("more than the limit of 50000 tags");
    assertThat(row.getFailed()).isFalse();
    assertThat(row.getMovedTo()).isNotEmpty();
  }

  @Test
  void aDeletedTagIsNamed() {
    handler = exchange -> respond(exchange, 404, "");
    assertThat(check().getUnchecked()).isEqualTo(host + " no longer has this tag");
  }

  @Test
  void aRegistryThatNeverRespondsIsGivenUp() throws IOException {
    handler = _ -> {};
    var registries = new WorkerRegistries(() -> config, Duration.ofMillis(100));
    try (var repository = registries.open(new ImageName(host, "db", "", ""), LOGIN)) {
      assertThatThrownBy(repository::tags).hasMessageContaining(host + " did not respond within");
    }
  }
}
