package dev.skein.chaos.experiment;

import dev.skein.chaos.check.ClusterSnapshot;
import dev.skein.chaos.check.UniqueSlotsCheck;
import dev.skein.chaos.check.Verdict;
import dev.skein.chaos.experiment.Experiment.Step;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.Lab;
import dev.skein.chaos.workload.RunningTasks;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/// Checks that each slot has only one task, by the managers' state. If the tasks run on this
/// machine, it checks their processes too. One thread looks; any thread may ask.
final class SlotWatch {

  /// How long two tasks of a slot may run together if no node is cut off: the time until a node
  /// counts as down, plus a grace period.
  static final Duration OVERLAP_MAX = Duration.ofSeconds(30);

  /// If less than this is between two faults, a node may stay cut off.
  private static final Duration HEARS_WITHIN = Duration.ofSeconds(5);

  private static final String OVERLAP = "longest-overlap-ms";

  private final Optional<Processes> processes;
  private final UniqueSlotsCheck slots;

  /// @param processes finds the tasks that really run; empty if that is impossible
  /// @param overlapMax how long two tasks of a slot may run together
  SlotWatch(Optional<Processes> processes, Duration overlapMax) {
    this.processes = processes;
    this.slots = new UniqueSlotsCheck(overlapMax);
  }

  /// A watch for an experiment with these steps. A drill has none, and judges no slots.
  static SlotWatch of(ChaosCluster cluster, List<Step> method) {
    return new SlotWatch(
        cluster instanceof Lab && !method.isEmpty()
            ? Optional.of(RunningTasks::ids)
            : Optional.empty(),
        OVERLAP_MAX.plus(longestTrouble(method)));
  }

  /// Finds the tasks that really run.
  interface Processes {
    /// Their ids.
    Set<String> ids() throws IOException;
  }

  /// Asks the managers for their state.
  interface SnapshotSource {
    /// The current services and tasks.
    ClusterSnapshot snapshot() throws IOException;
  }

  /// The longest time for which a node may be cut off. Meanwhile it rightly keeps its tasks,
  /// although they run elsewhere too. Pure.
  static Duration longestTrouble(List<Step> method) {
    var longest = Duration.ZERO;
    var begin = Duration.ZERO;
    var end = Duration.ZERO;
    for (var step : method.stream().sorted(Comparator.comparing(Step::at)).toList()) {
      if (step.at().compareTo(end.plus(HEARS_WITHIN)) > 0) {
        begin = step.at();
      }
      end = end.compareTo(step.end()) > 0 ? end : step.end();
      var lasts = end.minus(begin);
      longest = longest.compareTo(lasts) > 0 ? longest : lasts;
    }
    return longest;
  }

  /// Checks the slots once.
  ///
  /// @return the managers' state
  ClusterSnapshot look(SnapshotSource told) throws IOException {
    if (processes.isEmpty()) {
      var snapshot = told.snapshot();
      observe(snapshot, Set.of());
      return snapshot;
    }
    var running = new HashSet<>(processes.get().ids());
    var snapshot = told.snapshot();
    // Tasks that ran both before and after the snapshot also ran during it.
    running.retainAll(processes.get().ids());
    observe(snapshot, running);
    return snapshot;
  }

  private synchronized void observe(ClusterSnapshot snapshot, Set<String> running) {
    slots.observe(snapshot, running);
  }

  /// What can't be observed from here; empty if everything can.
  Optional<String> unseen() {
    return processes.isPresent()
        ? Optional.empty()
        : Optional.of(
            "by what managers tell; whether two tasks of a slot really ran at once was not looked"
                + " at, because their processes can't be seen from here");
  }

  /// The verdict so far. Omits the overlap if it can't be observed.
  synchronized Verdict verdict() {
    var verdict = slots.verdict();
    if (processes.isEmpty() && verdict instanceof Verdict.Held held) {
      var counts = new HashMap<>(held.counts());
      counts.remove(OVERLAP);
      return new Verdict.Held(held.check(), counts);
    }
    return verdict;
  }
}
