package dev.skein.ingress.http;

import static dev.skein.ingress.http.TestProxy.HOST;
import static dev.skein.ingress.http.TestProxy.route;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import dev.skein.proto.v1.MeshEndpoint;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// A failing replica behind a real proxy.
@Tag("slow")
class OutlierEjectionTest {
  private final TestProxy front = new TestProxy();
  private final Replicas replicas = new Replicas();
  private final HttpClient client =
      replicas.closing(
          HttpClient.newBuilder()
              .version(HttpClient.Version.HTTP_1_1)
              .proxy(HttpClient.Builder.NO_PROXY)
              .build());

  OutlierEjectionTest() throws Exception {}

  @AfterEach
  void nothingIsLeft() throws Exception {
    replicas.close();
    front.close();
  }

  private MeshEndpoint replica(String name, long millis, IntSupplier status) throws IOException {
    return replicas.server(
        name,
        exchange -> {
          try (exchange) {
            var delayed =
                new CompletableFuture<Integer>()
                    .completeOnTimeout(status.getAsInt(), millis, TimeUnit.MILLISECONDS);
            exchange.sendResponseHeaders(delayed.join(), -1);
          }
        });
  }

  /// Returns how many requests failed. They are POSTs, which the proxy never repeats.
  private int failures(int clients, int requestsEach) throws Exception {
    var request =
        HttpRequest.newBuilder(URI.create("http://" + HOST + ":" + front.http + "/"))
            .POST(HttpRequest.BodyPublishers.noBody())
            .build();
    Callable<Integer> one =
        () -> {
          var failed = 0;
          for (var i = 0; i < requestsEach; i++) {
            failed += client.send(request, BodyHandlers.discarding()).statusCode() >= 500 ? 1 : 0;
          }
          return failed;
        };
    var failed = 0;
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (var each : threads.invokeAll(Collections.nCopies(clients, one))) {
        failed += each.get();
      }
    }
    return failed;
  }

  @Test
  void aReplicaThatReturns503AtOnceIsEjectedAndReturnsWhenItHasRecovered() throws Exception {
    var status = new AtomicInteger(503);
    var served = new AtomicInteger();
    IntSupplier counted =
        () -> {
          served.incrementAndGet();
          return status.get();
        };
    front.serve(
        route(),
        replica("a", 100, () -> 200),
        replica("b", 100, () -> 200),
        replica("c", 0, counted));

    var _ = failures(8, 10);
    assertThat(failures(8, 25)).as("of 200 requests").isLessThan(40);

    status.set(200);
    served.set(0);
    front.skip(Duration.ofSeconds(30));
    assertThat(failures(8, 6)).isZero();
    assertThat(served.get()).isGreaterThan(8);
  }

  @Test
  void theProxyReportsAReplicaThatKeepsFailingUntilItIsRemoved() throws Exception {
    var good = replica("a", 0, () -> 200);
    front.serve(route(), good, replica("b", 0, () -> 500));
    var _ = failures(1, 30);
    assertThat(front.counters().getEjectedTaskIdsList()).isEmpty();

    for (var trial = 0; trial < 2; trial++) {
      front.skip(Duration.ofSeconds(30));
      var _ = failures(1, 30);
    }
    assertThat(front.counters().getEjectedTaskIdsList()).containsExactly("b");

    front.serve(route(), good);
    assertThat(front.counters().getEjectedTaskIdsList()).isEmpty();
  }

  @Test
  void aReplicaThatClosesItsConnectionsWithoutAResponseIsEjected() throws Exception {
    front.serve(route(), replica("a", 0, () -> 200), replicas.server("b", HttpExchange::close));

    assertThat(failures(1, 100)).isBetween(8, 25);
  }
}
