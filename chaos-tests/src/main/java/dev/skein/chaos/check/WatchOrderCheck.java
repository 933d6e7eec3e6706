package dev.skein.chaos.check;

import dev.skein.chaos.history.OperationKind;
import dev.skein.chaos.history.RecordedOperation;
import dev.skein.chaos.history.WatchEvent;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Checks that every watcher received every acknowledged change once and in order, from the start
/// of its watch to its last event, and no changes that did not happen.
///
/// A watcher that was told of lost events starts again; the gap is not checked. Nor is the last
/// index of a stretch, since some of its events may be missing.
public final class WatchOrderCheck {
  /// This check's name in verdicts.
  public static final String CHECK = "watch";

  private WatchOrderCheck() {}

  /// Checks the watchers' notices.
  ///
  /// @param history operations of every client that creates or removes these objects
  /// @param notices in the order in which each watcher received them
  /// @param upTo index that every watcher must have reached; 0 for no requirement
  public static Verdict check(
      List<RecordedOperation> history, List<WatchEvent> notices, long upTo) {
    var stretches = stretches(notices);
    if (stretches.isEmpty()) {
      return new Verdict.Undecided(CHECK, "nobody watched");
    }
    var changes = changes(history);
    var events = 0L;
    var matched = 0L;
    var ends = new TreeMap<String, Long>();
    for (var stretch : stretches) {
      var disorder = stretch.disorder();
      if (disorder.isPresent()) {
        return disorder.get();
      }
      var covered = changes.subMap(stretch.after, false, stretch.end(), false);
      var missing =
          covered.values().stream()
              .flatMap(List::stream)
              .filter(change -> !stretch.told.contains(SnapshotSource.of(change)))
              .findFirst();
      if (missing.isPresent()) {
        return violated(
            stretch.watcher + " was not told of an acknowledged change",
            stretch.around(missing.get().index()),
            missing.get().line(missing.get().invokedNanos()));
      }
      events += stretch.events.size();
      matched += covered.values().stream().mapToLong(List::size).sum();
      ends.merge(stretch.watcher, stretch.end(), Math::max);
    }
    var phantom = phantom(history, stretches).or(() -> differing(stretches));
    if (phantom.isPresent()) {
      return phantom.get();
    }
    for (var end : ends.entrySet()) {
      if (end.getValue() < upTo) {
        return violated(
            "%s has events up to index %d only, and there are some up to %d"
                .formatted(end.getKey(), end.getValue(), upTo),
            List.of());
      }
    }
    return new Verdict.Held(
        CHECK,
        Map.of(
            "watchers",
            (long) ends.size(),
            "stretches",
            (long) stretches.size(),
            "events",
            events,
            "acknowledged-changes-seen",
            matched));
  }

  private static NavigableMap<Long, List<RecordedOperation>> changes(
      List<RecordedOperation> history) {
    return history.stream()
        .filter(RecordedOperation::isAcknowledgedChange)
        .filter(change -> change.index() > 0)
        .collect(
            Collectors.groupingBy(RecordedOperation::index, TreeMap::new, Collectors.toList()));
  }

  /// Identifies an event: a log entry changes an object at most once.
  private record SnapshotSource(long index, String action, String name) {
    static SnapshotSource of(RecordedOperation change) {
      return new SnapshotSource(change.index(), told(change.kind()), change.key());
    }

    static SnapshotSource of(WatchEvent event) {
      return new SnapshotSource(event.index(), event.action(), event.name());
    }
  }

  private static String told(OperationKind kind) {
    return switch (kind) {
      case CREATE -> "create";
      case WRITE, COMPARE_AND_SET, SCALE -> "update";
      case REMOVE -> "remove";
      case READ -> throw new IllegalArgumentException("a read is no event");
    };
  }

  /// A watcher's events after one start.
  private static final class Stretch {
    private final String watcher;
    private final long after;
    private final List<WatchEvent> events = new ArrayList<>();
    private final Set<SnapshotSource> told = new HashSet<>();
    private @Nullable WatchEvent twice;

    Stretch(String watcher, long after) {
      this.watcher = watcher;
      this.after = after;
    }

    void add(WatchEvent event) {
      events.add(event);
      if (!told.add(SnapshotSource.of(event)) && twice == null) {
        twice = event;
      }
    }

    long end() {
      return events.isEmpty() ? after : Math.max(after, events.getLast().index());
    }

    Optional<Verdict> disorder() {
      var last = after;
      for (var event : events) {
        if (event.index() < last || event.index() == after) {
          return Optional.of(
              violated(watcher + " was told of an event after a later one", around(event.index())));
        }
        last = event.index();
      }
      return Optional.ofNullable(twice)
          .map(event -> violated(watcher + " was told of an event twice", around(event.index())));
    }

    private List<String> around(long index) {
      return events.stream()
          .sorted(Comparator.comparingLong(event -> Math.abs(event.index() - index)))
          .limit(8)
          .sorted(Comparator.comparingInt(events::indexOf))
          .map(WatchEvent::toString)
          .toList();
    }
  }

  private static List<Stretch> stretches(List<WatchEvent> notices) {
    var all = new ArrayList<Stretch>();
    Map<String, Stretch> present = new LinkedHashMap<>();
    for (var notice : notices) {
      switch (notice.type()) {
        case BEGAN -> {
          var begun = new Stretch(notice.watcher(), notice.index());
          present.put(notice.watcher(), begun);
          all.add(begun);
        }
        case EVENT -> {
          var stretch = present.get(notice.watcher());
          if (stretch == null) {
            throw new IllegalArgumentException("an event before any beginning: " + notice);
          }
          stretch.add(notice);
        }
      }
    }
    return all;
  }

  /// Finds a creation or removal that no client can have requested. Ignores updates, which the
  /// leader may make itself.
  private static Optional<Verdict> phantom(
      List<RecordedOperation> history, List<Stretch> stretches) {
    Set<SnapshotSource> acknowledged = new HashSet<>();
    Map<String, Integer> possible = new HashMap<>();
    Set<String> keys = new HashSet<>();
    for (var operation : history) {
      keys.add(operation.key());
      if (operation.isAcknowledgedChange()) {
        acknowledged.add(SnapshotSource.of(operation));
      } else if (operation.isPossibleChange()) {
        possible.merge(told(operation.kind()) + " " + operation.key(), 1, Integer::sum);
      }
    }
    Map<String, Set<Long>> unexplained = new HashMap<>();
    for (var stretch : stretches) {
      for (var event : stretch.events) {
        if (keys.contains(event.name())
            && !event.action().equals("update")
            && !acknowledged.contains(SnapshotSource.of(event))) {
          var what = event.action() + " " + event.name();
          var indexes = unexplained.computeIfAbsent(what, _ -> new HashSet<>());
          indexes.add(event.index());
          if (indexes.size() > possible.getOrDefault(what, 0)) {
            return Optional.of(
                violated(
                    stretch.watcher + " was told of what nobody did", List.of(event.toString())));
          }
        }
      }
    }
    return Optional.empty();
  }

  /// Finds two watchers that received different events for the same part of the log.
  private static Optional<Verdict> differing(List<Stretch> stretches) {
    var first = Collections.max(stretches, Comparator.comparingInt(each -> each.events.size()));
    for (var stretch : stretches) {
      var after = Math.max(first.after, stretch.after);
      var end = Math.min(first.end(), stretch.end());
      var one = between(first, after, end);
      var other = between(stretch, after, end);
      for (var i = 0; i < Math.max(one.size(), other.size()); i++) {
        if (i >= one.size() || i >= other.size() || !one.get(i).equals(other.get(i))) {
          return Optional.of(
              violated(
                  "%s and %s were told differently".formatted(first.watcher, stretch.watcher),
                  List.of(
                      i < one.size() ? one.get(i).toString() : "nothing",
                      i < other.size() ? other.get(i).toString() : "nothing")));
        }
      }
    }
    return Optional.empty();
  }

  private static List<SnapshotSource> between(Stretch stretch, long after, long end) {
    return stretch.events.stream()
        .filter(event -> event.index() > after && event.index() < end)
        .map(SnapshotSource::of)
        .toList();
  }

  private static Verdict violated(String what, List<String> witness, String... more) {
    var lines = new ArrayList<>(List.of(more));
    lines.addAll(witness);
    return new Verdict.Violated(CHECK, what, lines);
  }
}
