package dev.skein.ingress.http;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.GatewayFailure;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;

/// The latest causes of the statuses 502, 503 and 504 at one route or port. Thread-safe.
final class RecentFailures {
  private static final long AGE_NANOS_MAX = TimeUnit.MINUTES.toNanos(10);

  private record Kind(String word, int status) {}

  private record Seen(GatewayCause.At latest, long count, long nanos) {}

  /// The latest first.
  private final SequencedMap<Kind, Seen> seen = new LinkedHashMap<>();

  synchronized void add(GatewayCause.At failure, int status, long nowNanos) {
    expire(nowNanos);
    var kind = new Kind(failure.cause().word, status);
    var before = seen.get(kind);
    seen.putFirst(kind, new Seen(failure, before == null ? 1 : before.count + 1, nowNanos));
    if (seen.size() > HttpProxy.FAILURES_MAX) {
      seen.pollLastEntry();
    }
  }

  synchronized List<GatewayFailure> list(long nowNanos) {
    expire(nowNanos);
    return seen.entrySet().stream()
        .map(each -> report(each.getKey(), each.getValue(), nowNanos))
        .toList();
  }

  private void expire(long nowNanos) {
    seen.values().removeIf(each -> nowNanos - each.nanos > AGE_NANOS_MAX);
  }

  private static GatewayFailure report(Kind kind, Seen seen, long nowNanos) {
    var replica = seen.latest.replica();
    return GatewayFailure.newBuilder()
        .setCause(kind.word)
        .setDetail(seen.latest.detail())
        .setStatus(kind.status)
        .setTaskId(replica == null ? "" : replica.taskId)
        .setCount(seen.count)
        .setAge(Times.proto(Duration.ofNanos(Math.max(0, nowNanos - seen.nanos))))
        .build();
  }
}
