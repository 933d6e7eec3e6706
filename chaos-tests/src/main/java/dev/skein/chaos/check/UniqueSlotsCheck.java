package dev.skein.chaos.check;

import dev.skein.chaos.check.ClusterSnapshot.ServiceView;
import dev.skein.chaos.check.ClusterSnapshot.TaskView;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Checks that each slot had at most one wanted task in every snapshot, and that two tasks of a
/// slot never ran together for too long. Ignores services that update start-first.
///
/// Keeps only current overlaps, not past snapshots. Used by one thread.
public final class UniqueSlotsCheck {
  /// This check's name in verdicts.
  public static final String CHECK = "slots-unique";

  private final Duration overlapMax;
  // For each place whose tasks overlap: when that was first seen.
  private final Map<String, Long> overlapSince = new HashMap<>();
  private final Set<String> duplicates = new HashSet<>();
  private Verdict.@Nullable Violated violation;
  private long glimpses;
  private long tasks;
  private long longestOverlapNanos;

  /// Starts without observations.
  ///
  /// @param overlapMax how long two tasks of a slot may run together: the time until a node counts
  ///     as down, plus a task's grace period
  public UniqueSlotsCheck(Duration overlapMax) {
    this.overlapMax = overlapMax;
  }

  /// Checks one snapshot.
  ///
  /// @param running ids of the tasks that really run, regardless of the managers' state
  public void observe(ClusterSnapshot snapshot, Set<String> running) {
    glimpses++;
    tasks += snapshot.tasks().size();
    Set<String> startFirst =
        snapshot.services().stream()
            .filter(ServiceView::startFirst)
            .map(ServiceView::id)
            .collect(Collectors.toSet());
    Map<String, List<TaskView>> places =
        snapshot.tasks().stream()
            .filter(task -> !startFirst.contains(task.service()))
            .filter(task -> task.slot() > 0 || !task.node().isEmpty())
            .collect(Collectors.groupingBy(TaskView::place));
    for (var place : places.entrySet()) {
      wanted(place.getKey(), place.getValue());
      overlap(snapshot.nanos(), place.getKey(), place.getValue(), running);
    }
    overlapSince.keySet().retainAll(places.keySet());
  }

  private void wanted(String place, List<TaskView> tasks) {
    var wanted =
        tasks.stream().filter(TaskView::isWanted).filter(task -> !task.hasEnded()).toList();
    if (wanted.size() > 1) {
      violated(place, place + " has " + wanted.size() + " tasks that shall run", wanted);
    }
  }

  private void overlap(long nanos, String place, List<TaskView> tasks, Set<String> running) {
    var both = tasks.stream().filter(task -> running.contains(task.id())).toList();
    if (both.size() < 2) {
      overlapSince.remove(place);
      return;
    }
    var lasted = nanos - overlapSince.computeIfAbsent(place, _ -> nanos);
    longestOverlapNanos = Math.max(longestOverlapNanos, lasted);
    if (lasted > overlapMax.toNanos()) {
      violated(
          place,
          "%d tasks of %s run at once for %d ms, more than %d"
              .formatted(
                  both.size(), place, Duration.ofNanos(lasted).toMillis(), overlapMax.toMillis()),
          both);
    }
  }

  private void violated(String place, String what, List<TaskView> tasks) {
    duplicates.add(place);
    if (violation == null) {
      var witness = tasks.stream().map(TaskView::toString).toList();
      violation = new Verdict.Violated(CHECK, what, witness);
    }
  }

  /// The verdict so far.
  public Verdict verdict() {
    if (violation != null) {
      return new Verdict.Violated(CHECK, violation.what(), violation.witness(), duplicates.size());
    }
    return glimpses == 0
        ? new Verdict.Undecided(CHECK, "nobody looked")
        : new Verdict.Held(
            CHECK,
            Map.of(
                "glimpses", glimpses,
                "tasks", tasks,
                "longest-overlap-ms", Duration.ofNanos(longestOverlapNanos).toMillis()));
  }
}
