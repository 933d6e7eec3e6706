package dev.skein.worker.runtime.log;

import dev.skein.model.container.ContainerSettingRules;
import dev.skein.proto.v1.DriverConfig;

/// Limits a task's kept output: each stream keeps between `segments - 1` and `segments` times
/// `segmentBytes`.
///
/// @param segmentBytes the bytes dropped at once, 64 KiB at least
/// @param segments 2 to 100

public record LogPolicy(long segmentBytes, int segments) {

  /// 3 segments of 10 MB.
  public static final LogPolicy DEFAULT = new LogPolicy(10_000_000, 3);

  private static final long MIN_SEGMENT_BYTES = 64 * 1024;
  private static final long MAX_SEGMENT_BYTES = 1_000_000_000;
  private static final int MIN_SEGMENTS = 2;
  private static final int MAX_SEGMENTS = 100;

  /// The largest policy.
  static final LogPolicy MAX = new LogPolicy(MAX_SEGMENT_BYTES, MAX_SEGMENTS);

  /// Checks the ranges.
  public LogPolicy {
    if (segmentBytes < MIN_SEGMENT_BYTES) {
      throw new IllegalArgumentException(
          "log size " + segmentBytes + " is below " + MIN_SEGMENT_BYTES + " bytes");
    }
    if (segments < MIN_SEGMENTS || segments > MAX_SEGMENTS) {
      throw new IllegalArgumentException(
          "log file count %s is not between %s and %s"
              .formatted(segments, MIN_SEGMENTS, MAX_SEGMENTS));
    }
  }

  /// This policy with the options `max-size` and `max-file`, brought into their ranges.
  LogPolicy with(DriverConfig driver) {
    return new LogPolicy(
        Math.clamp(
            ContainerSettingRules.logFileBytes(driver).orElse(segmentBytes),
            MIN_SEGMENT_BYTES,
            MAX_SEGMENT_BYTES),
        Math.clamp(
            ContainerSettingRules.logFiles(driver).orElse(segments), MIN_SEGMENTS, MAX_SEGMENTS));
  }

  /// The most bytes kept of one stream.
  long maxBytes() {
    return segmentBytes * segments;
  }

  /// The bytes that remain after dropping.
  long keptBytes() {
    return segmentBytes * (segments - 1);
  }
}
