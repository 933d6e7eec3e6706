package dev.skein.manager.alert.notify;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.Problem;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Measures for one channel how long problems have lasted, and how long they have been gone. It
/// uses the steady clock, so a jump of the wall clock sends no message. Owned by one thread.
final class ProblemSightings {
  /// A new leader watches a problem for this long, however early the problem has begun.
  private static final Duration WATCHED_MIN = Duration.ofSeconds(10);

  private final Duration after;

  /// When each problem was first and last seen as a cause of its own. A gap that is shorter than
  /// `after` does not end a sighting, so a problem that comes and goes quickly counts as lasting.
  private final Map<String, Sighting> sightings = new HashMap<>();

  /// When each problem that the channel knows was first missed.
  private final Map<String, Instant> gone = new HashMap<>();

  private @Nullable Instant now;

  private record Sighting(Instant first, Instant last) {}

  ProblemSightings(Duration after) {
    this.after = after;
  }

  /// Records one look at the list.
  ///
  /// @param causes the problems that follow from no other problem
  /// @param missed the ids of the problems that the channel knows, and that are not in the list
  void see(List<Problem> causes, Set<String> missed, Instant steady, Instant wall) {
    var ids = causes.stream().map(Problem::getId).collect(Collectors.toSet());
    sightings
        .entrySet()
        .removeIf(each ->
            !ids.contains(each.getKey()) && each.getValue().last.plus(after).isBefore(steady));
    for (var cause : causes) {
      var earlier = sightings.get(cause.getId());
      var first =
          earlier != null ? earlier.first : now == null ? steady.minus(age(cause, wall)) : steady;
      sightings.put(cause.getId(), new Sighting(first, steady));
    }
    gone.keySet().retainAll(missed);
    missed.forEach(id -> gone.putIfAbsent(id, steady));
    now = steady;
  }

  /// The time that counts of what a problem has lasted before the first look.
  private Duration age(Problem problem, Instant wall) {
    var age = problem.hasSince() ? Times.instant(problem.getSince()).until(wall).toSeconds() : 0;
    return Duration.ofSeconds(Math.max(0, Math.min(age, after.minus(WATCHED_MIN).toSeconds())));
  }

  boolean hasLasted(String id, Duration length) {
    var sighting = sightings.get(id);
    return sighting != null && !sighting.first.plus(length).isAfter(sighting.last);
  }

  /// How long a problem that the channel knows has been gone; null while it is in the list.
  @Nullable Duration goneFor(String id) {
    var since = gone.get(id);
    return since == null || now == null ? null : since.until(now);
  }
}
