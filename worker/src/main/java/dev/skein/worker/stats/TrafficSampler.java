package dev.skein.worker.stats;

import dev.skein.ingress.MeshStats;
import dev.skein.proto.v1.HttpCounters;
import dev.skein.proto.v1.ProxyStats;
import dev.skein.proto.v1.ServiceTraffic;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Turns the counters of published ports and routes into each service's rates. Not thread-safe.
final class TrafficSampler {
  private static final int ANSWERS_5XX = 4;

  private Map<String, Sums> last = Map.of();

  /// The counters of all ports and routes of one service.
  private static final class Sums {
    long open;
    long held;
    long connections;
    long httpConnections;
    long requests;
    long errors;
    long refused;
    long received;
    long sent;
  }

  /// @param seconds the time since the last sample
  List<ServiceTraffic> sample(MeshStats mesh, ProxyStats http, double seconds) {
    var before = last;
    last = sums(mesh, http);
    // A new port or route counts from 0.
    return last.entrySet().stream()
        .map(each ->
            rates(before.getOrDefault(each.getKey(), new Sums()), each.getValue(), seconds)
                .setServiceId(each.getKey())
                .build())
        .toList();
  }

  private static Map<String, Sums> sums(MeshStats mesh, ProxyStats http) {
    var services = new TreeMap<String, Sums>();
    for (var port : mesh.ports()) {
      var sums = services.computeIfAbsent(port.serviceId(), _ -> new Sums());
      sums.open += port.open();
      sums.held += port.held();
      sums.connections += port.total();
      sums.refused += port.refused();
      sums.received += port.bytesFromClients();
      sums.sent += port.bytesToClients();
    }
    for (var counters : http.getCountersList()) {
      var sums = services.computeIfAbsent(counters.getServiceId(), _ -> new Sums());
      sums.requests += counters.getRequests();
      sums.errors += errors(counters);
      if (counters.getPort() != 0) {
        // The mesh's counters have the rest.
        sums.httpConnections += counters.getConnections();
      } else {
        // Only a route that passes TLS through has connections, and it has no requests.
        sums.open += Math.max(counters.getActive(), counters.getOpenConnections());
        sums.held += counters.getHeld();
        sums.connections += counters.getConnections();
        sums.received += counters.getBytesFromClients();
        sums.sent += counters.getBytesToClients();
      }
    }
    return services;
  }

  /// The answers with a status from 500.
  static long errors(HttpCounters counters) {
    return counters.getAnswersCount() > ANSWERS_5XX ? counters.getAnswers(ANSWERS_5XX) : 0;
  }

  private static ServiceTraffic.Builder rates(Sums before, Sums now, double seconds) {
    return ServiceTraffic.newBuilder()
        .setOpen(now.open)
        .setWaiting(now.held)
        .setConnectionsPerSecond(rate(before.connections, now.connections, seconds))
        .setHttpConnectionsPerSecond(rate(before.httpConnections, now.httpConnections, seconds))
        .setRequestsPerSecond(rate(before.requests, now.requests, seconds))
        .setErrorsPerSecond(rate(before.errors, now.errors, seconds))
        .setRefusedPerSecond(rate(before.refused, now.refused, seconds))
        .setReceivedBytesPerSecond((long) rate(before.received, now.received, seconds))
        .setSentBytesPerSecond((long) rate(before.sent, now.sent, seconds));
  }

  /// A sum may decrease, because the counters of a removed port or route are gone.
  private static double rate(long before, long after, double seconds) {
    return Math.max(0, after - before) / seconds;
  }
}
