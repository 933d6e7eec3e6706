package dev.skein.chaos.gate;

import dev.skein.chaos.check.DurableWritesCheck;
import dev.skein.chaos.check.IndexOrderCheck;
import dev.skein.chaos.check.Linearizability;
import dev.skein.chaos.check.UniqueSlotsCheck;
import dev.skein.chaos.sabotage.Defect;
import java.util.List;
import java.util.Optional;

/// The end of a gate run.
///
/// @param code the process's exit code
/// @param leftOut what could not be done here, in a line
/// @param last the last line of the output
record ExitSummary(int code, Optional<String> leftOut, String last) {
  /// Everything was done, every invariant held, every defect was caught.
  static final int PASSED = 0;

  /// Something was violated, undecided or not caught.
  static final int FAILED = 1;

  /// Everything that was done passed, but some of it could not be done here.
  static final int LEFT_OUT = 3;

  static ExitSummary of(Gate.Result result, SabotageTally controls) {
    var matrix = result.matrix();
    var faults = matrix.skipped();
    var defects = controls.skipped().stream().map(Defect::label).toList();
    var complete = faults.isEmpty() && defects.isEmpty();
    var good = result.passed() && controls.missed().isEmpty();
    var last =
        ("faults=%d acked=%d lost=%d nonlinearizable=%d duplicate_slots=%d"
                + " sabotage_caught=%d/%d max_write_gap_ms=%d")
            .formatted(
                matrix.faults(),
                result.acknowledged(),
                result.broken(DurableWritesCheck.CHECK),
                result.broken(Linearizability.CHECK, IndexOrderCheck.CHECK),
                result.broken(UniqueSlotsCheck.CHECK),
                controls.caught().size(),
                controls.count(),
                matrix.worstGap().toMillis());
    return new ExitSummary(
        good ? complete ? PASSED : LEFT_OUT : FAILED,
        complete ? Optional.empty() : Optional.of(leftOut(faults, defects)),
        last);
  }

  private static String leftOut(List<String> faults, List<String> defects) {
    return "left out here: %d faults %s, %d sabotages %s"
        .formatted(faults.size(), faults, defects.size(), defects);
  }
}
