package dev.skein.manager.route.acme;

import dev.skein.common.time.Backoff;
import dev.skein.common.time.Times;
import dev.skein.manager.route.acme.AcmeServer.Hint;
import dev.skein.proto.v1.CertificateOrder;
import dev.skein.proto.v1.IssuedCertificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// How long to wait between calls, within the limits of Let's Encrypt.
final class AcmeBackoff {
  /// 150 orders in three hours and a burst of 140 leave room below the limit of 300 for concurrent
  /// orders, and for orders that a leader placed but could not record.
  static final Duration PER_ORDER = Duration.ofSeconds(72);

  static final Duration BURST = PER_ORDER.multipliedBy(140);

  /// The pauses after the first failed checks of a name. The fifth check comes over an hour after
  /// the first.
  private static final List<Duration> AFTER_CHECKS =
      List.of(
          Duration.ofSeconds(30),
          Duration.ofMinutes(3),
          Duration.ofMinutes(15),
          Duration.ofMinutes(45));

  private static final int HOURLY_CHECKS = 24;
  private static final Duration HOUR = Duration.ofHours(1);
  private static final Duration LONGEST = Duration.ofHours(6);
  private static final Backoff QUICK = new Backoff(Duration.ofSeconds(1), Duration.ofMinutes(5));
  private static final Backoff SLOW = new Backoff(Duration.ofSeconds(30), LONGEST);

  private AcmeBackoff() {}

  /// @param order with the failure counted
  static Instant afterFailure(AcmeFailure failure, CertificateOrder order, Instant now) {
    var quick = QUICK.delay(order.getFailures() - 1);
    var slow = SLOW.delay(order.getFailures() - 1);
    var pause =
        switch (failure.kind) {
          case INVALID -> afterChecks(order.getFailedChecks());
          case DNS -> slow;
          case RATE_LIMITED -> failure.retryAt == null ? HOUR : quick;
          // A call about an open order is also refused if a former leader has just made it.
          case REFUSED -> order.getUrl().isEmpty() ? slow : quick;
          case UNAVAILABLE, UNTRUSTED, NO_ACCOUNT, NO_ORDER -> quick;
        };
    return asked(failure.retryAt, now.plus(pause), now.plus(Duration.ofDays(7)));
  }

  private static Duration afterChecks(int failed) {
    if (failed <= AFTER_CHECKS.size()) {
      return AFTER_CHECKS.get(failed - 1);
    }
    return failed < HOURLY_CHECKS ? HOUR : LONGEST;
  }

  /// Returns the least time between two requests to renew. Let's Encrypt allows a name one more
  /// certificate every 34 hours, and one more failed check every 12 minutes, after five of each.
  static Duration betweenRequests(CertificateOrder order, boolean isValid) {
    if (isValid) {
      return Duration.ofHours(36);
    }
    if (order.getFailedChecks() >= AFTER_CHECKS.size()) {
      return Duration.ofMinutes(20);
    }
    return order.getFailures() >= AFTER_CHECKS.size() ? Duration.ofMinutes(2) : Duration.ZERO;
  }

  /// Returns when to poll an order that has not changed `since`.
  static Instant nextLook(Instant since, @Nullable Instant retryAt, Instant now) {
    var millis = Math.clamp(Duration.between(since, now).toMillis() / 4, 200, 60_000);
    return asked(retryAt, now.plusMillis(millis), now.plus(HOUR));
  }

  /// Returns the earliest renewal of a new certificate, so that a wrong clock or hint can't cause a
  /// loop.
  static Instant afterSuccess(Instant notAfter, Instant now) {
    return now.plusMillis(Math.min(Duration.between(now, notAfter).toMillis() / 3, 60_000));
  }

  static Instant nextHint(Hint hint, Instant now) {
    return hint.retryAt() == null
        ? now.plus(LONGEST)
        : asked(hint.retryAt(), now.plusSeconds(5), now.plus(Duration.ofDays(1)));
  }

  /// Returns a random time in the hint's window, the same at each call. A window that is empty, or
  /// that would let the certificate expire, changes nothing.
  static Instant renewal(Hint hint, IssuedCertificate issued) {
    var random = Math.floorMod(issued.getChain().hashCode(), 256);
    var window = Duration.between(hint.start(), hint.end());
    var at = hint.start().plus(window.dividedBy(256).multipliedBy(random));
    return window.isPositive() && at.isBefore(Times.instant(issued.getNotAfter()))
        ? at
        : Times.instant(issued.getRenewAt());
  }

  /// The time that the CA has asked for, within bounds.
  private static Instant asked(@Nullable Instant retryAt, Instant earliest, Instant latest) {
    return later(earliest, retryAt != null && retryAt.isAfter(latest) ? latest : retryAt);
  }

  static Instant later(Instant a, @Nullable Instant b) {
    return b != null && b.isAfter(a) ? b : a;
  }
}
