package dev.skein.node.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.ProxyStats;
import dev.skein.proto.v1.Route;
import dev.skein.worker.route.RouteMetrics;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

final class RouteScrapeTest {
  @Test
  void aRoutesCountersBecomeItsSeries() throws IOException {
    var stats = ProxyStats.newBuilder().setOpenConnections(9).putRefused("slow", 2);
    var route = stats.addCountersBuilder().setServiceId("s1").setHost("a.test").setPath("/v1");
    route.addAllAnswers(List.of(0L, 7L, 0L, 0L, 1L)).setActive(3);
    route.addAllLatencyBuckets(List.of(5L, 3L)).setLatencyNanos(4_000_000);
    stats.addCountersBuilder().setServiceId("s1").setPort(80).addAnswers(99);
    var web = MeshService.newBuilder().setServiceId("s1").setServiceName("web");
    web.addRoutes(Route.newBuilder().setHost("a.test").setPath("/v1"));

    var scrape = new MetricsScrape();
    RouteMetrics.report(scrape, stats.build(), List.of(web.build()));

    var labels = "route=\"a.test/v1\",service=\"web\"} ";
    assertThat(scrape.text())
        .contains(
            "skein_route_requests_total{code=\"2xx\"," + labels + "7.0",
            "skein_route_requests_total{code=\"5xx\"," + labels + "1.0",
            "skein_route_active_requests{" + labels + "3.0",
            "skein_route_latency_seconds_count{" + labels + "8",
            "skein_route_open_connections 9.0",
            "skein_route_unrouted_total{reason=\"slow\"} 2.0")
        .doesNotContain("99");
  }
}
