package dev.skein.tools.verify;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/// Decides which part starts next. It runs nothing, and reads no clock.
final class Schedule {
  /// Every allowed value of [Part#parallel] divides this.
  private static final int MACHINE = 60;

  private static final int IDLE_PARTS_MAX = 2;

  private final List<Part> waiting;
  private final Map<String, Part> known = new HashMap<>();
  private final Function<Part, Duration> estimate;
  private final List<Part> running = new ArrayList<>();
  private final Map<Part, Boolean> passed = new HashMap<>();

  /// @param due the parts to run, in their order
  /// @param all includes the parts that those need
  Schedule(List<Part> due, List<Part> all, Function<Part, Duration> estimate) {
    this.waiting = new ArrayList<>(due);
    this.estimate = estimate;
    all.forEach(part -> known.put(part.name(), part));
  }

  /// Returns a part that can start now and should end within `left`, and counts it as running.
  Optional<Part> start(Duration left) {
    var machineIsClaimed = false;
    for (var part : List.copyOf(waiting)) {
      var next = part;
      var time = estimate.apply(part);
      var need = known.get(part.needs());
      if (need != null && !passed.getOrDefault(need, false)) {
        next = need;
        time = time.plus(estimate.apply(need));
      }
      if (running.contains(next) || passed.containsKey(next) || time.compareTo(left) > 0) {
        continue;
      }
      var isIdle = next.parallel() == Part.IDLE;
      if (isIdle ? idleParts() < IDLE_PARTS_MAX : !machineIsClaimed && hasRoomFor(next)) {
        waiting.remove(next);
        running.add(next);
        return Optional.of(next);
      }
      // Otherwise small parts would overtake a large one for ever.
      machineIsClaimed |= !isIdle;
    }
    return Optional.empty();
  }

  private long idleParts() {
    return running.stream().filter(part -> part.parallel() == Part.IDLE).count();
  }

  private boolean hasRoomFor(Part part) {
    return running.stream().mapToInt(Schedule::share).sum() + share(part) <= MACHINE;
  }

  private static int share(Part part) {
    return part.parallel() == Part.IDLE ? 0 : MACHINE / part.parallel();
  }

  void end(Part part, boolean hasPassed) {
    running.remove(part);
    passed.put(part, hasPassed);
  }

  boolean isBusy() {
    return !running.isEmpty();
  }

  /// Returns the parts that have not started.
  List<Part> waiting() {
    return List.copyOf(waiting);
  }
}
