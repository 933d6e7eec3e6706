package dev.skein.chaos.check;

import dev.skein.chaos.check.ClusterSnapshot.ServiceView;
import dev.skein.chaos.check.ClusterSnapshot.TaskView;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BinaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Checks that each slot had at most one wanted task in every snapshot, and that two tasks of a
/// slot never ran together for too long. Ignores services that update start-first. Two wanted tasks
/// count as one if one of them is [yielding][TaskView#yielding].
///
/// Keeps one overlap for each slot, and no past snapshots. Used by one thread.
public final class UniqueSlotsCheck {
  /// This check's name in verdicts.
  public static final String CHECK = "slots-unique";

  /// A time in which a slot had several tasks. Its times are those of the snapshots.
  ///
  /// @param tasks as in the last snapshot that showed the overlap
  /// @param counted the last part of the time, in which no old task's node was away
  /// @param violates whether it lasted too long, or several of the tasks were wanted
  public record Overlap(
      List<TaskView> tasks, long fromNanos, long toNanos, Duration counted, boolean violates) {}

  private static final Comparator<Overlap> SEVERITY =
      Comparator.comparing(Overlap::violates).thenComparingLong(it -> it.toNanos - it.fromNanos);

  private final Duration overlapMax;
  // For each place whose tasks overlap: when that was first seen.
  private final Map<String, Long> overlapSince = new HashMap<>();
  // For each of those places without an old task on a node that is away: since when that holds.
  private final Map<String, Long> countedSince = new HashMap<>();
  private final Map<String, Overlap> worst = new TreeMap<>();
  private final Set<String> duplicates = new HashSet<>();
  private Verdict.@Nullable Violated violation;
  private long glimpses;
  private long tasks;
  private long longestOverlapNanos;

  /// Starts without observations.
  ///
  /// @param overlapMax how long two tasks of a slot may run together: the time until a node counts
  ///   as down, plus a task's grace period
  public UniqueSlotsCheck(Duration overlapMax) {
    this.overlapMax = overlapMax;
  }

  /// Checks one snapshot.
  ///
  /// @param running ids of the tasks that really run, regardless of the managers' state
  /// @param away ids of the nodes that can't learn that their tasks were replaced
  public void observe(ClusterSnapshot snapshot, Set<String> running, Set<String> away) {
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
      var rivals = withoutYielding(place.getValue());
      wanted(snapshot.nanos(), place.getKey(), rivals);
      var both = rivals.stream().filter(task -> running.contains(task.id())).toList();
      overlap(snapshot.nanos(), place.getKey(), both, away);
    }
    overlapSince.keySet().retainAll(places.keySet());
    countedSince.keySet().retainAll(overlapSince.keySet());
  }

  /// Leaves out one wanted task that yields to another.
  private static List<TaskView> withoutYielding(List<TaskView> tasks) {
    var wanted =
        tasks.stream().filter(TaskView::isWanted).filter(task -> !task.hasEnded()).toList();
    var rivals = new ArrayList<>(tasks);
    wanted.stream()
        .filter(_ -> wanted.size() > 1)
        .filter(task -> wanted.stream().anyMatch(other -> other.yielding().contains(task.id())))
        .findFirst()
        .ifPresent(rivals::remove);
    return rivals;
  }

  private void wanted(long nanos, String place, List<TaskView> tasks) {
    var wanted =
        tasks.stream().filter(TaskView::isWanted).filter(task -> !task.hasEnded()).toList();
    if (wanted.size() > 1) {
      remember(place, new Overlap(wanted, nanos, nanos, Duration.ZERO, true));
      violated(place, place + " has " + wanted.size() + " tasks that shall run", wanted);
    }
  }

  private void overlap(long nanos, String place, List<TaskView> both, Set<String> away) {
    if (both.size() < 2) {
      overlapSince.remove(place);
      return;
    }
    long from = overlapSince.computeIfAbsent(place, _ -> nanos);
    if (both.stream().filter(task -> task.isWanted() || !away.contains(task.node())).count() < 2) {
      countedSince.remove(place);
    } else {
      countedSince.putIfAbsent(place, nanos);
    }
    var lasted = nanos - countedSince.getOrDefault(place, nanos);
    longestOverlapNanos = Math.max(longestOverlapNanos, lasted);
    var tooLong = lasted > overlapMax.toNanos();
    remember(place, new Overlap(both, from, nanos, Duration.ofNanos(lasted), tooLong));
    if (tooLong) {
      violated(
          place,
          "%d tasks of %s run at once for %d ms, more than %d"
              .formatted(
                  both.size(), place, Duration.ofNanos(lasted).toMillis(), overlapMax.toMillis()),
          both);
    }
  }

  private void remember(String place, Overlap overlap) {
    worst.merge(place, overlap, BinaryOperator.maxBy(SEVERITY));
  }

  /// Returns each slot's worst overlap since the last call.
  public List<Overlap> takeOverlaps() {
    var taken = List.copyOf(worst.values());
    worst.clear();
    return taken;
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
