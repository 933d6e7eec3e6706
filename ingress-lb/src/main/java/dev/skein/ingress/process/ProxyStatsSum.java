package dev.skein.ingress.process;

import dev.skein.common.time.Times;
import dev.skein.ingress.http.HttpProxy;
import dev.skein.proto.v1.GatewayFailure;
import dev.skein.proto.v1.HttpCounters;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.ProxyStats;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Adds up the counters of several proxies. Not thread-safe.
final class ProxyStatsSum {
  private record Key(String serviceId, String host, String path, int port) {}

  private final Map<Key, HttpCounters.Builder> counters = new HashMap<>();
  private final ProxyStats.Builder rest = ProxyStats.newBuilder();

  /// Adds the counters, the gauges and the recent failures of a proxy that runs.
  void add(ProxyStats stats) {
    addCounters(stats, 1);
    rest.setOpenConnections(rest.getOpenConnections() + stats.getOpenConnections());
    for (var each : stats.getCountersList()) {
      var sum = sumOf(each);
      sum.setOpenConnections(sum.getOpenConnections() + each.getOpenConnections())
          .setActive(sum.getActive() + each.getActive())
          .setHeld(sum.getHeld() + each.getHeld());
      var failures = merged(sum.getFailuresList(), each.getFailuresList());
      sum.clearFailures().addAllFailures(failures);
      var ejected =
          Stream.concat(sum.getEjectedTaskIdsList().stream(), each.getEjectedTaskIdsList().stream())
              .distinct()
              .limit(HttpProxy.EJECTED_MAX)
              .toList();
      sum.clearEjectedTaskIds().addAllEjectedTaskIds(ejected);
    }
  }

  private static List<GatewayFailure> merged(List<GatewayFailure> some, List<GatewayFailure> more) {
    var byKind = new LinkedHashMap<String, GatewayFailure>();
    Stream.concat(some.stream(), more.stream())
        .sorted(Comparator.comparing(each -> Times.duration(each.getAge())))
        .forEachOrdered(each ->
            byKind.merge(
                each.getCause() + each.getStatus(),
                each,
                (a, b) -> a.toBuilder().setCount(a.getCount() + b.getCount()).build()));
    return byKind.values().stream().limit(HttpProxy.FAILURES_MAX).toList();
  }

  /// @param sign -1 subtracts them
  void addCounters(ProxyStats stats, int sign) {
    stats
        .getRefusedMap()
        .forEach(
            (why, count) -> rest.putRefused(why, rest.getRefusedOrDefault(why, 0) + sign * count));
    for (var each : stats.getCountersList()) {
      var sum = sumOf(each);
      var answers = plus(sum.getAnswersList(), each.getAnswersList(), sign);
      var buckets = plus(sum.getLatencyBucketsList(), each.getLatencyBucketsList(), sign);
      sum.setConnections(sum.getConnections() + sign * each.getConnections())
          .setRequests(sum.getRequests() + sign * each.getRequests())
          .setBytesFromClients(sum.getBytesFromClients() + sign * each.getBytesFromClients())
          .setBytesToClients(sum.getBytesToClients() + sign * each.getBytesToClients())
          .setRetries(sum.getRetries() + sign * each.getRetries())
          .setRefused(sum.getRefused() + sign * each.getRefused())
          .setDenied(sum.getDenied() + sign * each.getDenied())
          .setLatencyNanos(sum.getLatencyNanos() + sign * each.getLatencyNanos())
          .clearAnswers()
          .addAllAnswers(answers)
          .clearLatencyBuckets()
          .addAllLatencyBuckets(buckets);
    }
  }

  private static List<Long> plus(List<Long> sums, List<Long> more, int sign) {
    return IntStream.range(0, Math.max(sums.size(), more.size()))
        .mapToObj(
            i -> (i < sums.size() ? sums.get(i) : 0) + (i < more.size() ? sign * more.get(i) : 0))
        .toList();
  }

  private HttpCounters.Builder sumOf(HttpCounters each) {
    return counters.computeIfAbsent(
        new Key(each.getServiceId(), each.getHost(), each.getPath(), each.getPort()),
        key ->
            HttpCounters.newBuilder()
                .setServiceId(key.serviceId())
                .setHost(key.host())
                .setPath(key.path())
                .setPort(key.port()));
  }

  /// Forgets the routes and ports that the table lacks.
  void retain(ServiceTable table) {
    counters.keySet().removeIf(key -> !has(table.get(key.serviceId()), key));
  }

  private static boolean has(@Nullable MeshService service, Key key) {
    return service != null
        && (service.getPortsList().stream().anyMatch(port -> port.getPublishedPort() == key.port())
            || service.getRoutesList().stream()
                .anyMatch(route ->
                    route.getHost().equals(key.host()) && route.getPath().equals(key.path())));
  }

  ProxyStats build() {
    var stats = rest.clone();
    counters.values().forEach(stats::addCounters);
    return stats.build();
  }
}
