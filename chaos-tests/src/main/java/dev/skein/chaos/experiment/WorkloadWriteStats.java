package dev.skein.chaos.experiment;

import dev.skein.chaos.experiment.ExperimentRecord.Second;
import dev.skein.chaos.history.OperationOutcome;
import dev.skein.chaos.history.RecordedOperation;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.IntStream;

/// Statistics of writes for each second. Pure.
final class WorkloadWriteStats {

  private static final double NANOS_PER_MILLI = 1e6;

  private WorkloadWriteStats() {}

  /// One entry per second, from the first write to the last.
  ///
  /// @param begin start of the run, in monotonic nanoseconds
  static List<Second> of(List<RecordedOperation> operations, long begin) {
    var bySecond = new TreeMap<Integer, List<RecordedOperation>>();
    for (var operation : operations) {
      if (operation.kind().mutates()) {
        var second = (int) Math.floorDiv(operation.invokedNanos() - begin, 1_000_000_000L);
        bySecond.computeIfAbsent(second, key -> new ArrayList<>()).add(operation);
      }
    }
    if (bySecond.isEmpty()) {
      return List.of();
    }
    return IntStream.rangeClosed(bySecond.firstKey(), bySecond.lastKey())
        .mapToObj(second -> second(second, bySecond.getOrDefault(second, List.of())))
        .toList();
  }

  private static Second second(int number, List<RecordedOperation> writes) {
    var took =
        writes.stream()
            .filter(write -> write.outcome() == OperationOutcome.DONE)
            .map(write -> write.returnedNanos() - write.invokedNanos())
            .sorted()
            .toList();
    return new Second(
        number,
        took.size(),
        (int) writes.stream().filter(RecordedOperation::isPossibleChange).count(),
        Percentile.of(took, 50) / NANOS_PER_MILLI,
        Percentile.of(took, 99) / NANOS_PER_MILLI);
  }
}
