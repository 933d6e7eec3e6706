package dev.skein.manager.service.reconcile;

import dev.skein.manager.service.state.Slot;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.IntStream;

/// The slots of a replicated service: the filled ones, the next to fill, and the first to give up
/// when there are too many.
final class ReplicaSlots {
  private final Iterable<Task> tasks;
  private final BitSet taken = new BitSet();
  private final BitSet notGivenUp = new BitSet();
  private final int filledCount;
  private int waitingCount;

  /// @param tasks all tasks of the service, including history
  ReplicaSlots(Iterable<Task> tasks) {
    this.tasks = tasks;
    for (var task : tasks) {
      if (task.getDesiredState() != TaskState.TASK_STATE_REMOVE) {
        notGivenUp.set(task.getSlot());
      }
      if (TaskStates.wantsToRun(task)) {
        taken.set(task.getSlot());
        waitingCount += task.getNodeId().isEmpty() ? 1 : 0;
      }
    }
    this.filledCount = taken.cardinality();
  }

  int filledCount() {
    return filledCount;
  }

  /// The filled slots, and those beside them that are empty only until their next task.
  IntStream inUse() {
    return filledCount == 0 ? IntStream.empty() : notGivenUp.stream();
  }

  /// The number of tasks without a node.
  int waitingCount() {
    return waitingCount;
  }

  /// Returns the preferred numbers that are free, and then the lowest free numbers.
  List<Integer> free(long count, List<Integer> preferred) {
    var free = new ArrayList<Integer>();
    var used = (BitSet) taken.clone();
    preferred.stream()
        .filter(number -> !taken.get(number))
        .limit(Math.max(0, count))
        .forEach(free::add);
    free.forEach(used::set);
    for (var number = used.nextClearBit(1); free.size() < count; ) {
      free.add(number);
      number = used.nextClearBit(number + 1);
    }
    return free;
  }

  /// The slots to give up so that `count` remain, in the ranking's order. Of equal slots, first
  /// those without a node; then, from the nodes with the most copies, those not running before
  /// those running, highest number first.
  List<Slot> surplus(String serviceId, long count, SlotRanking ranking) {
    if (filledCount <= count) {
      return List.of();
    }
    var filled = new TreeMap<Integer, Filled>();
    for (var task : tasks) {
      if (TaskStates.wantsToRun(task)) {
        filled.merge(task.getSlot(), Filled.by(task), Filled::with);
      }
    }
    var byWorth = new ArrayList<>(filled.values());
    byWorth.sort(
        Comparator.comparing((Filled slot) -> !slot.running).thenComparingInt(Filled::number));
    // The n-th copy on a node ranks the same as the n-th copy on every other node.
    var copies = new HashMap<String, Integer>();
    var rank = new HashMap<Integer, Integer>();
    for (var slot : byWorth) {
      rank.put(
          slot.number,
          slot.nodeId.isEmpty() ? Integer.MAX_VALUE : copies.merge(slot.nodeId, 1, Integer::sum));
    }
    byWorth.sort(Comparator.comparing(slot -> rank.get(slot.number)));
    return byWorth.reversed().stream()
        .map(Filled::number)
        .sorted(ranking.removalOrder())
        .limit(filledCount - count)
        .map(number -> Slot.numbered(serviceId, number))
        .toList();
  }

  private record Filled(int number, String nodeId, boolean running) {
    static Filled by(Task task) {
      return new Filled(task.getSlot(), task.getNodeId(), TaskStates.isRunning(task));
    }

    /// During a replacement, the slot counts where its task runs.
    Filled with(Filled other) {
      return running || other.nodeId.isEmpty() ? this : other;
    }
  }
}
