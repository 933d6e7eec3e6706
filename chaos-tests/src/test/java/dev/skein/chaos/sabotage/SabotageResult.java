package dev.skein.chaos.sabotage;

import dev.skein.chaos.check.Verdict;
import java.time.Duration;
import java.util.List;

/// The verdicts on a lab with a defect, or on the same lab without it.
///
/// @param expected the check that must catch the defect
/// @param verdicts of all checks
/// @param taken total duration
public record SabotageResult(
    Defect defect, String expected, List<Verdict> verdicts, Duration taken) {
  public SabotageResult {
    verdicts = List.copyOf(verdicts);
  }

  /// Whether the expected check caught the defect.
  public boolean isCaught() {
    return verdicts.stream()
        .anyMatch(verdict ->
            verdict instanceof Verdict.Violated violated && violated.check().equals(expected));
  }

  /// Whether all checks held, as they must without the defect.
  public boolean isHeld() {
    return verdicts.stream().allMatch(Verdict.Held.class::isInstance);
  }
}
