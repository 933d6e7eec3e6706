package dev.skein.cli.command.stack;

import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.model.image.FailedLookup;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.ServiceSpec;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Decides which services keep the digest that their tag has in the running stack, so that a change
/// to one service upgrades no other. Without a `pull_policy`, only `latest` is followed. Pure.
final class DigestKeepPolicy {
  /// The label with the time at which a service with a periodic `pull_policy` got its digest.
  static final String PULLED_LABEL = "dev.skein.pulled-at";

  private final List<ServiceSpec> running;
  private final Map<String, Duration> periods;
  private final @Nullable Duration override;
  private final Instant now;

  /// @param periods how long each service with a `pull_policy` keeps a digest, by its name
  /// @param override the period that `--pull` gives all services; null if it gives none
  DigestKeepPolicy(
      List<ServiceSpec> running,
      Map<String, Duration> periods,
      @Nullable Duration override,
      Instant now) {
    this.running = running;
    this.periods = periods;
    this.override = override;
    this.now = now;
  }

  /// The running spec whose image the service keeps: its own, or else that of another service with
  /// the same `image`. Null if the tag has to be looked up.
  @Nullable ServiceSpec source(ServiceSpec wanted) {
    var period = Objects.requireNonNullElse(period(wanted), ConvertedStack.FOREVER);
    if (period.isZero() || followsByDefault(wanted)) {
      return null;
    }
    return sameTag(wanted)
        .filter(each -> Duration.between(pulledAt(each), now).compareTo(period) < 0)
        .orElse(null);
  }

  /// Whether the service follows its tag although neither the file nor the command says so.
  boolean followsByDefault(ServiceSpec wanted) {
    return period(wanted) == null && ImageName.parse(image(wanted)).reference().equals("latest");
  }

  /// Whether the file or the command says that every deployment looks up the service's tag.
  boolean mustPull(ServiceSpec wanted) {
    return Duration.ZERO.equals(period(wanted));
  }

  private @Nullable Duration period(ServiceSpec wanted) {
    return override == null ? periods.get(wanted.getName()) : override;
  }

  /// The running spec that has a digest for the service's tag, however the file spelled it: its
  /// own, or else that of another service. Null if there is none.
  @Nullable ServiceSpec pinnedToTag(ServiceSpec wanted) {
    return running.stream()
        .filter(each -> FailedLookup.isTagOf(image(wanted), image(each)))
        .min(ownFirst(wanted))
        .orElse(null);
  }

  private static Comparator<ServiceSpec> ownFirst(ServiceSpec wanted) {
    return Comparator.comparing(each -> !each.getName().equals(wanted.getName()));
  }

  /// Notes in a pinned spec since when it has its digest, if its policy needs that.
  void stamp(ServiceSpec wanted, ServiceSpec.Builder pinned) {
    var period = periods.getOrDefault(wanted.getName(), Duration.ZERO);
    if (period.isPositive() && !period.equals(ConvertedStack.FOREVER)) {
      var since =
          sameTag(wanted)
              .filter(each ->
                  each.containsLabels(PULLED_LABEL) && image(each).equals(image(pinned.build())))
              .map(DigestKeepPolicy::pulledAt);
      pinned.putLabels(PULLED_LABEL, since.orElse(now.truncatedTo(ChronoUnit.SECONDS)).toString());
    }
  }

  private Optional<ServiceSpec> sameTag(ServiceSpec wanted) {
    return image(wanted).contains("@")
        ? running.stream().filter(each -> image(each).equals(image(wanted))).min(ownFirst(wanted))
        : Optional.ofNullable(pinnedToTag(wanted));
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
}
