package dev.skein.cli.command.stack;

import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.proto.v1.ServiceSpec;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Decides which services keep the digest that their tag has in the running stack, so that a change
/// to one service upgrades no other. Pure.
final class DigestKeepPolicy {
  /// The label with the time at which a service with a periodic `pull_policy` got its digest.
  static final String PULLED_LABEL = "dev.skein.pulled-at";

  private final List<ServiceSpec> running;
  private final Map<String, Duration> periods;
  private final Instant now;

  /// @param periods how long each service keeps a digest, by its name; for ever if it has no entry
  DigestKeepPolicy(List<ServiceSpec> running, Map<String, Duration> periods, Instant now) {
    this.running = running;
    this.periods = periods;
    this.now = now;
  }

  /// The running spec whose image the service keeps: its own, or else that of another service with
  /// the same `image`. Null if the tag has to be looked up.
  @Nullable ServiceSpec source(ServiceSpec wanted) {
    var period = periods.get(wanted.getName());
    return sameTag(wanted)
        .filter(each ->
            period == null || (period.isPositive() && pulledAt(each).plus(period).isAfter(now)))
        .orElse(null);
  }

  /// Notes in a pinned spec since when it has its digest, if its policy needs that.
  void stamp(ServiceSpec wanted, ServiceSpec.Builder pinned) {
    if (periods.getOrDefault(wanted.getName(), Duration.ZERO).isPositive()) {
      var since =
          sameTag(wanted)
              .filter(each ->
                  each.containsLabels(PULLED_LABEL) && image(each).equals(image(pinned.build())))
              .map(DigestKeepPolicy::pulledAt);
      pinned.putLabels(PULLED_LABEL, since.orElse(now.truncatedTo(ChronoUnit.SECONDS)).toString());
    }
  }

  private Optional<ServiceSpec> sameTag(ServiceSpec wanted) {
    return running.stream()
        .filter(each ->
            written(each).equals(written(wanted))
                && (image(wanted).contains("@")
                    ? image(each).equals(image(wanted))
                    : image(each).startsWith(image(wanted) + "@")))
        .min(Comparator.comparing(each -> !each.getName().equals(wanted.getName())));
  }

  private static Instant pulledAt(ServiceSpec spec) {
    try {
      return Instant.parse(spec.getLabelsOrDefault(PULLED_LABEL, ""));
    } catch (DateTimeParseException unknown) {
      return Instant.EPOCH;
    }
  }

  static String image(ServiceSpec spec) {
    return spec.getTaskTemplate().getContainerSpec().getImage();
  }

  private static String written(ServiceSpec spec) {
    return spec.getLabelsOrDefault(ConvertedStack.IMAGE_LABEL, "");
  }
}
