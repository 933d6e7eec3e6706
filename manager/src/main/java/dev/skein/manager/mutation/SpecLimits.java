package dev.skein.manager.mutation;

import com.google.protobuf.Message;
import dev.skein.manager.rpc.Rejection;
import dev.skein.state.StateLimits;
import java.time.Duration;
import java.util.Map;

/// Limits on specs.
public final class SpecLimits {
  /// Maximum replicas of one service.
  public static final long REPLICAS = 100_000;

  /// Maximum tasks that all services together may ask for. The rest of the state's capacity is for
  /// tasks that are being replaced, and for history.
  public static final long TASKS_OF_ALL = StateLimits.TASKS / 4;

  /// Maximum characters of a name; a service's name is a DNS label.
  public static final int NAME_CHARACTERS = 63;

  /// Maximum serialized size of a spec in bytes; a service object holds several specs.
  public static final int SPEC_BYTES = 64 << 10;

  static final int LABELS = 256;
  static final int LABEL_KEY_CHARACTERS = 256;
  static final int LABEL_VALUE_CHARACTERS = 4_096;
  public static final int ARGUMENTS = 1_024;
  public static final int ENVIRONMENT = 1_024;
  public static final int CONSTRAINTS = 64;
  public static final int PREFERENCES = 16;
  public static final int PORTS = 256;
  public static final int ROUTES = 500;

  /// Longest duration in a spec.
  static final Duration DURATION = Duration.ofDays(365);

  /// Shortest interval and timeout of a health check: each probe may start a process.
  public static final Duration PROBE_MIN = Duration.ofMillis(100);

  /// Maximum failures of a health check before a task is unhealthy.
  public static final int PROBE_RETRIES = 1_000;

  /// Maximum kinds of generic resources per task.
  public static final int GENERIC_RESOURCES = 64;

  /// Shortest progress deadline of an update.
  public static final Duration PROGRESS_DEADLINE_MIN = Duration.ofSeconds(1);

  /// Smallest CPU limit or reservation, in billionths of a CPU (SwarmKit's).
  public static final long NANO_CPUS_MIN = 1_000_000;

  /// Smallest memory limit or reservation, in bytes (SwarmKit's).
  public static final long MEMORY_BYTES_MIN = 4L << 20;

  private SpecLimits() {}

  /// Refuses a count above the limit.
  ///
  /// @param what a plural, such as `networks`
  public static void checkCount(int count, String what, int limit) throws Rejection {
    if (count > limit) {
      throw Rejection.invalid("%d %s exceed the limit of %d", count, what, limit);
    }
  }

  /// Refuses a spec above [#SPEC_BYTES].
  ///
  /// @param whose `node` or `cluster`
  public static void checkSize(String whose, Message spec) throws Rejection {
    if (spec.getSerializedSize() > SPEC_BYTES) {
      throw Rejection.invalid(
          "the %s's spec of %d bytes exceeds the limit of %d",
          whose, spec.getSerializedSize(), SPEC_BYTES);
    }
  }

  /// Checks a field that is unsigned on the wire: a client's -1 is a huge number, negative in Java.
  public static void checkUnsigned(String name, long value) throws Rejection {
    if (value < 0) {
      throw Rejection.invalid("%s %s is too large", name, Long.toUnsignedString(value));
    }
  }

  /// Refuses an unsigned number of replicas below `least` or above [#REPLICAS].
  public static void checkReplicas(String name, long value, int least) throws Rejection {
    if (value < least || value > REPLICAS) {
      throw Rejection.invalid(
          "%s %s must be between %d and %d", name, Long.toUnsignedString(value), least, REPLICAS);
    }
  }

  public static void checkLabels(String whose, Map<String, String> labels) throws Rejection {
    checkCount(labels.size(), whose + " labels", LABELS);
    for (var label : labels.entrySet()) {
      var key = label.getKey();
      if (key.isBlank() || key.length() > LABEL_KEY_CHARACTERS || key.contains("=")) {
        throw Rejection.invalid(
            "%s label key '%s' must have 1 to %d characters and no '='",
            whose, key, LABEL_KEY_CHARACTERS);
      }
      if (label.getValue().length() > LABEL_VALUE_CHARACTERS) {
        throw Rejection.invalid(
            "the value of %s label '%s' has %d characters, more than %d",
            whose, key, label.getValue().length(), LABEL_VALUE_CHARACTERS);
      }
    }
  }
}
