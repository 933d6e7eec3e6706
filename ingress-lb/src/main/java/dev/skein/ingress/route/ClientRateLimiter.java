package dev.skein.ingress.route;

import java.net.Inet6Address;
import java.net.InetAddress;
import java.util.HexFormat;
import java.util.LinkedHashMap;

/// A token bucket for each client in each scope, such as a route. An IPv6 client is its /64.
///
/// A bucket is one number, the time at which it is full again. Beyond [#BUCKETS_MAX], the one that
/// was unused for longest is forgotten. Thread-safe.
final class ClientRateLimiter {
  static final int BUCKETS_MAX = 50_000;
  private static final long SECOND = 1_000_000_000;

  private final LinkedHashMap<String, Long> fullAt = new LinkedHashMap<>(16, 0.75f, true);

  /// Takes `tokens` if the bucket has at least one. With 0, it only checks.
  synchronized boolean take(
      String scope, InetAddress client, int tokens, long perSecond, long burst, long nanos) {
    var key = key(scope, client);
    long interval = SECOND / perSecond;
    long debt = Math.max(0, fullAt.getOrDefault(key, nanos) - nanos);
    if (debt > (burst - 1) * interval) {
      return false;
    }
    if (tokens != 0) {
      fullAt.put(key, nanos + debt + tokens * interval);
      if (fullAt.size() > BUCKETS_MAX) {
        fullAt.pollFirstEntry();
      }
    }
    return true;
  }

  private static String key(String scope, InetAddress client) {
    int bytes = client instanceof Inet6Address ? 8 : 4;
    return HexFormat.of().formatHex(client.getAddress(), 0, bytes) + " " + scope;
  }
}
