package dev.skein.worker.route;

import dev.skein.metrics.LatencyHistogram;
import dev.skein.metrics.Metrics;
import dev.skein.proto.v1.HttpCounters;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.ProxyStats;
import java.util.HashMap;
import java.util.List;

/// Reports the traffic of routes in a node's HTTP proxy. Stateless.
public final class RouteMetrics {
  private RouteMetrics() {}

  /// Reports nothing on a node without routes.
  public static void report(Metrics metrics, ProxyStats stats, List<MeshService> table) {
    var names = new HashMap<String, String>();
    table.stream()
        .filter(service -> service.getRoutesCount() > 0)
        .forEach(service -> names.put(service.getServiceId(), service.getServiceName()));
    if (names.isEmpty()) {
      return;
    }
    metrics.gauge(
        "skein_route_open_connections",
        "Open connections on the HTTP and HTTPS ports.",
        stats.getOpenConnections());
    for (var refused : stats.getRefusedMap().entrySet()) {
      metrics.counter(
          "skein_route_unrouted_total",
          "Connections and requests rejected before matching a route.",
          refused.getValue().longValue(),
          "reason",
          refused.getKey());
    }
    for (var counters : stats.getCountersList()) {
      var service = names.get(counters.getServiceId());
      if (service != null && counters.getPort() == 0) {
        route(metrics, counters, service, counters.getHost() + counters.getPath());
      }
    }
  }

  private static void route(Metrics metrics, HttpCounters of, String service, String route) {
    for (var i = 0; i < of.getAnswersCount(); i++) {
      String[] labels = {"service", service, "route", route, "code", (i + 1) + "xx"};
      metrics.counter(
          "skein_route_requests_total",
          "Requests that received a response.",
          of.getAnswers(i),
          labels);
    }
    String[] labels = {"service", service, "route", route};
    metrics.gauge(
        "skein_route_active_requests",
        "Active requests or TLS passthrough connections.",
        Math.max(of.getActive(), of.getOpenConnections()),
        labels);
    metrics.gauge(
        "skein_route_waiting_requests", "Requests waiting for a replica.", of.getHeld(), labels);
    metrics.counter("skein_route_refused_total", "Rejected requests.", of.getRefused(), labels);
    metrics.counter(
        "skein_route_retries_total",
        "Failed attempts to reach a replica.",
        of.getRetries(),
        labels);
    metrics.counter(
        "skein_route_received_bytes_total",
        "Bytes from clients.",
        of.getBytesFromClients(),
        labels);
    metrics.counter(
        "skein_route_sent_bytes_total", "Bytes to clients.", of.getBytesToClients(), labels);
    if (of.getLatencyNanos() > 0) {
      metrics.histogram(
          "skein_route_latency_seconds",
          "Time until a replica started its response.",
          LatencyHistogram.of(of.getLatencyBucketsList(), of.getLatencyNanos()),
          labels);
    }
  }
}
