package dev.skein.manager.admission;

import dev.skein.state.Limits;
import java.time.Duration;

/// Limits on specs.
///
/// @param replicasMax maximum replicas of one service
public record SpecLimits(long replicasMax) {
  /// The limits that managers use.
  public static final SpecLimits DEFAULT = new SpecLimits(100_000);

  /// Maximum tasks that all services together may ask for. The rest of the state's capacity is for
  /// tasks that are being replaced, and for history.
  static final long TASKS_OF_ALL = Limits.TASKS / 4;

  /// Maximum characters of a name; a service's name is a DNS label.
  static final int NAME_CHARACTERS = 63;

  /// Maximum serialized size of a spec in bytes; a service object holds several specs.
  static final int SPEC_BYTES = 64 << 10;

  static final int LABELS = 256;
  static final int LABEL_KEY_CHARACTERS = 256;
  static final int LABEL_VALUE_CHARACTERS = 4_096;
  static final int ARGUMENTS = 1_024;
  static final int ENVIRONMENT = 1_024;
  static final int CONSTRAINTS = 64;
  static final int PREFERENCES = 16;
  static final int PORTS = 256;

  /// Longest duration in a spec.
  static final Duration DURATION = Duration.ofDays(365);

  /// Shortest interval and timeout of a health check: each probe may start a process.
  static final Duration PROBE_MIN = Duration.ofMillis(100);

  /// Maximum failures of a health check before a task is unhealthy.
  static final int PROBE_RETRIES = 1_000;

  /// Maximum kinds of generic resources per task.
  static final int GENERIC_RESOURCES = 64;
  /// Shortest progress deadline of an update.
  static final Duration PROGRESS_DEADLINE_MIN = Duration.ofSeconds(1);

  /// Smallest CPU limit or reservation, in billionths of a CPU (SwarmKit's).
  static final long NANO_CPUS_MIN = 1_000_000;

  /// Smallest memory limit or reservation, in bytes (SwarmKit's).
  static final long MEMORY_BYTES_MIN = 4L << 20;

  public SpecLimits {
    if (replicasMax < 1) {
      throw new IllegalArgumentException("replicasMax " + replicasMax + " is less than 1");
    }
  }
}
