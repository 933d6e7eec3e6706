package dev.skein.api.access;

import dev.skein.api.http.ApiException;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.UserRole;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.Map;

/// Limits, for each user but admins, the actions that change no workload but fill the audit log.
/// Thread-safe.
public final class UserRateLimiter {
  private final String acts;
  private final int perMinute;
  private final InstantSource clock;
  private final Map<String, Integer> counts = new HashMap<>();
  private long minute;

  public UserRateLimiter(String acts, int perMinute, InstantSource clock) {
    this.acts = acts;
    this.perMinute = perMinute;
    this.clock = clock;
  }

  /// Counts an action.
  ///
  /// @throws ApiException 429 if the user has none left in this minute
  public synchronized void take(Principal principal) {
    var now = clock.instant().getEpochSecond() / 60;
    if (now != minute) {
      minute = now;
      counts.clear();
    }
    if (!Principals.has(principal, UserRole.USER_ROLE_ADMIN)
        && counts.merge(principal.getUser(), 1, Integer::sum) > perMinute) {
      throw new ApiException(429, "a user may have %d %s a minute".formatted(perMinute, acts));
    }
  }
}
