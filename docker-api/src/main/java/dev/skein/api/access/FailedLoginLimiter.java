package dev.skein.api.access;

import dev.skein.api.http.ApiException;
import dev.skein.api.http.ClientIdentity;
import dev.skein.common.net.NumericAddress;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.Map;

/// Limits the failed logins of each address within a minute. Thread-safe.
final class FailedLoginLimiter {
  static final int FAILURES_MAX = 10;

  /// The maximum number of tracked addresses. Further addresses count as one.
  static final int ADDRESSES_MAX = 4_096;

  private static final Duration WINDOW = Duration.ofMinutes(1);

  private final InstantSource clock;
  private final Map<String, Integer> failures = new HashMap<>();
  private Instant since = Instant.EPOCH;

  FailedLoginLimiter(InstantSource clock) {
    this.clock = clock;
  }

  /// Counts a failure.
  ///
  /// @throws ApiException 429 if the address had used up its failures
  synchronized void add(String address, String cause) {
    if (failures.merge(key(address), 1, Integer::sum) > FAILURES_MAX) {
      var seconds = clock.instant().until(since.plus(WINDOW)).toSeconds() + 1;
      throw new ApiException(
          429,
          "too many failed logins from this address, for %d s more: %s".formatted(seconds, cause),
          Map.of("Retry-After", Long.toString(seconds)));
    }
  }

  /// Each client of the socket has another process id.
  private String key(String address) {
    var now = clock.instant();
    if (failures.isEmpty() || since.until(now).abs().compareTo(WINDOW) >= 0) {
      since = now;
      failures.clear();
    }
    var key =
        NumericAddress.parse(address.split("%", 2)[0])
            .map(ClientIdentity::network)
            .orElse("socket");
    return failures.size() < ADDRESSES_MAX || failures.containsKey(key) ? key : "others";
  }
}
