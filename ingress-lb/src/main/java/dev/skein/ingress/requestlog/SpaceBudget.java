package dev.skein.ingress.requestlog;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongSupplier;

/// Keeps the request log within its sizes. A service above its limit loses its oldest segment. If
/// the node is above its limit, the service that uses the most does. Not thread-safe.
final class SpaceBudget {
  private static final class Usage {
    /// The sizes of the service's segments. Their names sort by age.
    final TreeMap<Path, Long> segments = new TreeMap<>();

    long bytes;
  }

  private final RequestLogFiles files;
  private final RequestLogLimits limits;
  private final LongSupplier bytesAboveReserve;
  private final Map<String, Usage> services = new HashMap<>();
  private long total;

  /// The log's size when the disk reached its reserve, or -1 while the disk has room.
  private long frozenBytes = -1;

  /// @param bytesAboveReserve the free space of the disk minus its reserve
  SpaceBudget(RequestLogFiles files, RequestLogLimits limits, LongSupplier bytesAboveReserve) {
    this.files = files;
    this.limits = limits;
    this.bytesAboveReserve = bytesAboveReserve;
  }

  RequestLogLimits limits() {
    return limits;
  }

  /// Learns of the segments that other processes have written or deleted.
  void rescan() throws IOException {
    services.clear();
    total = 0;
    for (var serviceId : files.serviceIds()) {
      files.segments(serviceId).forEach(each -> wrote(serviceId, each.path(), each.bytes()));
    }
  }

  void wrote(String serviceId, Path segment, long bytes) {
    var usage = services.computeIfAbsent(serviceId, _ -> new Usage());
    usage.segments.merge(segment, bytes, Long::sum);
    usage.bytes += bytes;
    total += bytes;
  }

  /// Deletes segments until all limits hold.
  void enforce() throws IOException {
    for (var usage : services.values()) {
      while (usage.bytes > limits.serviceBytes()) {
        deleteOldest(usage);
      }
    }
    for (long limit = nodeLimit(); total > limit; ) {
      deleteOldest(Collections.max(services.values(), Comparator.comparingLong(it -> it.bytes)));
    }
  }

  /// Within the disk reserve the log stops growing. It doesn't shrink, because the requests around
  /// the time that a disk filled up are those that someone will search.
  private long nodeLimit() {
    if (bytesAboveReserve.getAsLong() >= 0) {
      frozenBytes = -1;
      return limits.nodeBytes();
    }
    if (frozenBytes < 0) {
      frozenBytes = Math.max(total, limits.lowDiskBytes());
    }
    return Math.min(frozenBytes, limits.nodeBytes());
  }

  private void deleteOldest(Usage usage) throws IOException {
    var oldest = usage.segments.pollFirstEntry();
    usage.bytes -= oldest.getValue();
    total -= oldest.getValue();
    files.evict(oldest.getKey());
  }
}
