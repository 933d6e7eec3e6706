package dev.skein.ingress.requestlog;

import dev.skein.model.log.RequestFilters;
import java.time.Duration;

/// The sizes of a node's request log, in bytes.
///
/// @param segmentBytes the size from which a segment gets a successor
/// @param lowDiskBytes what the log may use even within the disk reserve
/// @param queueBytes the lines that may wait in memory for a slow disk
public record RequestLogLimits(
    long segmentBytes,
    long serviceBytes,
    long nodeBytes,
    long lowDiskBytes,
    int queueBytes,
    long accessLogBytes) {
  static final Duration AGE_MAX = RequestFilters.RETENTION;

  static final RequestLogLimits DEFAULT =
      new RequestLogLimits(4 << 20, 256 << 20, 1 << 30, 16 << 20, 16 << 20, 32 << 20);
}
