package dev.skein.manager.mutation;

import static dev.skein.manager.rpc.Rejection.invalid;

import com.google.protobuf.Duration;
import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import java.util.Locale;

/// Validates durations in specs.
public final class DurationRules {
  private static final int NANOS_PER_SECOND = 1_000_000_000;

  private DurationRules() {}

  /// Refuses a duration that is negative, malformed or longer than [SpecLimits#DURATION]
  public static void check(String name, Duration duration) throws Rejection {
    if (duration.getSeconds() < 0 || duration.getNanos() < 0) {
      throw invalid("%s cannot be negative", name);
    }
    if (duration.getNanos() >= NANOS_PER_SECOND
        || duration.getSeconds() > SpecLimits.DURATION.toSeconds()) {
      throw invalid(
          "%s of %s is longer than %s",
          name,
          text(java.time.Duration.ofSeconds(duration.getSeconds())),
          text(SpecLimits.DURATION));
    }
  }

  /// Works like [#check], with a minimum for a duration that is `given`.
  public static void checkAtLeast(
      String name, boolean given, Duration duration, java.time.Duration least) throws Rejection {
    if (!given) {
      return;
    }
    check(name, duration);
    if (Times.duration(duration).compareTo(least) < 0) {
      throw invalid(
          "%s of %s is shorter than %s", name, text(Times.duration(duration)), text(least));
    }
  }

  /// Works like [#checkAtLeast], but 0 means unset, as in Docker.
  public static void checkZeroOrAtLeast(String name, Duration duration, java.time.Duration least)
      throws Rejection {
    checkAtLeast(name, !Times.duration(duration).isZero(), duration, least);
  }

  /// Formats a duration as users write it: `1h30m`, `0.1s`.
  public static String text(java.time.Duration duration) {
    // Java's format, PT1H30M0.5S, has the same units.
    return duration.toString().substring(2).toLowerCase(Locale.ROOT);
  }
}
