package dev.skein.worker.stats;

import dev.skein.proto.v1.HttpCounters;
import dev.skein.proto.v1.ProxyStats;
import dev.skein.proto.v1.RouteTraffic;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Turns the proxy's counters into what each route has answered since the last sample. Not
/// thread-safe.
final class RouteSampler {
  static final int ROUTES_MAX = 256;

  private record Key(String serviceId, String host, String path) {}

  private Map<Key, HttpCounters> last = Map.of();

  /// Leaves out the routes without new responses, recent failures or ejected replicas.
  List<RouteTraffic> sample(ProxyStats http) {
    var seen = new HashMap<Key, HttpCounters>();
    var routes = new ArrayList<RouteTraffic>();
    for (var now : http.getCountersList()) {
      var key = new Key(now.getServiceId(), now.getHost(), now.getPath());
      if (now.getPort() == 0) {
        seen.put(key, now);
        routes.add(since(last.getOrDefault(key, HttpCounters.getDefaultInstance()), now));
      }
    }
    last = seen;
    return routes.stream()
        .filter(each ->
            each.getAnswers() > 0
                || each.getFailuresCount() > 0
                || each.getEjectedTaskIdsCount() > 0)
        .sorted(
            Comparator.comparingInt(RouteTraffic::getEjectedTaskIdsCount)
                .thenComparingLong(RouteTraffic::getErrors)
                .thenComparingInt(RouteTraffic::getFailuresCount)
                .reversed())
        .limit(ROUTES_MAX)
        .toList();
  }

  /// Counters decrease if the route was removed and added again.
  private static RouteTraffic since(HttpCounters before, HttpCounters now) {
    long answers = Math.max(0, answers(now) - answers(before));
    return RouteTraffic.newBuilder()
        .setServiceId(now.getServiceId())
        .setHost(now.getHost())
        .setPath(now.getPath())
        .setAnswers(answers)
        .setErrors(
            Math.clamp(TrafficSampler.errors(now) - TrafficSampler.errors(before), 0, answers))
        .addAllFailures(now.getFailuresList())
        .addAllEjectedTaskIds(now.getEjectedTaskIdsList())
        .build();
  }

  private static long answers(HttpCounters counters) {
    return counters.getAnswersList().stream().mapToLong(Long::longValue).sum();
  }
}
