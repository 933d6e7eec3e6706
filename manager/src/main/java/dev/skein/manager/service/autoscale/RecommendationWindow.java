package dev.skein.manager.service.autoscale;

import dev.skein.common.time.Times;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Autoscale;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/// The recommendations for one service over time. The service grows when more replicas were needed
/// during the whole scale-up delay, and shrinks when fewer were enough during the whole scale-down
/// delay, each time by the smallest change recommended in that time. An incomplete window, because
/// the leader is new or nodes did not report, changes nothing. Not thread-safe.
final class RecommendationWindow {
  /// Maximum recorded changes of the recommendation; beyond it, the oldest are merged.
  static final int RUNS_MAX = 256;

  /// Maximum time between two recommendations of one window.
  static final Duration GAP_MAX = Duration.ofSeconds(15);

  private final ArrayDeque<Run> runs = new ArrayDeque<>();

  /// The range of recommendations between two times.
  private record Run(Instant from, Instant until, long least, long most) {
    Run joined(Run later) {
      return new Run(from, later.until, Math.min(least, later.least), Math.max(most, later.most));
    }
  }

  /// Records the current recommendation, and decides by all those in the window.
  ///
  /// @param present the replicas that the service asks for now
  /// @return the replicas that it should ask for from now on
  long decide(Autoscale spec, long present, ReplicaRecommendation recommended, Instant now) {
    var up = Times.duration(spec.getScaleUpDelay());
    var down = Defaults.autoscaleDownDelay(spec);
    add(recommended.replicas(), now, up.compareTo(down) > 0 ? up : down);
    if (present == 0) {
      // A client may be waiting, and the mesh does not hold its connection for long.
      return recommended.replicas();
    }
    var sinceUp = since(now.minus(up));
    if (sinceUp != null && sinceUp.least > present) {
      return sinceUp.least;
    }
    var sinceDown = since(now.minus(down));
    return sinceDown != null && sinceDown.most < present ? sinceDown.most : present;
  }

  /// Restarts the window, because no recommendation is possible now.
  void interrupt() {
    runs.clear();
  }

  private void add(long replicas, Instant now, Duration kept) {
    var last = runs.peekLast();
    if (last != null && last.until.plus(GAP_MAX).isBefore(now)) {
      runs.clear();
      last = null;
    }
    var fresh = new Run(now, now, replicas, replicas);
    if (last != null && last.least == replicas && last.most == replicas) {
      runs.removeLast();
      runs.addLast(last.joined(fresh));
    } else {
      runs.addLast(fresh);
    }
    var old = now.minus(kept);
    while (runs.size() > 1 && !second().from.isAfter(old)) {
      runs.removeFirst();
    }
    if (runs.size() > RUNS_MAX) {
      var first = runs.removeFirst();
      runs.addFirst(first.joined(runs.removeFirst()));
    }
  }

  private Run second() {
    var all = runs.iterator();
    all.next();
    return all.next();
  }

  /// Merges all recommendations since a time; each holds until the next. Returns null if they do
  /// not reach back that far.
  private @Nullable Run since(Instant from) {
    Run all = null;
    for (var run : runs) {
      if (!run.from.isAfter(from)) {
        all = run;
      } else if (all != null) {
        all = all.joined(run);
      }
    }
    return all;
  }
}
