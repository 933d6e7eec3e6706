package dev.skein.chaos.experiment;

import dev.skein.common.text.UserText;
import java.util.List;
import java.util.Locale;

/// What one fault of a drill has cost: a row of its table.
///
/// @param node empty if the fault found none
/// @param hit the stack's replicas that the fault hit
/// @param why the reason for the verdict; empty if the row is good
/// @param outageMillis time without an answer, of the probe that had the most
/// @param lost number of acknowledged writes that were lost; -1 if they were not counted
/// @param person what a person would have had to do; empty if nothing
/// @param told the channels that got a message
/// @param listed the types of the problems that the cluster listed
/// @param compose the lines of a Compose file that would mend the row
/// @param advice sentences on those lines, or in their place
public record FaultCost(
    int number,
    String fault,
    String target,
    String node,
    List<String> hit,
    Verdict verdict,
    String why,
    long lengthMillis,
    long outageMillis,
    int requests,
    int failed,
    long lost,
    String person,
    List<String> told,
    List<String> listed,
    List<String> compose,
    List<String> advice) {

  /// The headings of [#cells].
  public static final List<String> HEADINGS =
      List.of("No answer", "Failed", "Lost writes", "Person", "Told");

  /// The judgement of a row.
  public enum Verdict {
    /// The fault cost nothing, or no more than the user allows.
    GOOD,
    /// Visitors noticed the fault, or it needed a person.
    BAD,
    /// The row fails the drill.
    FAILED,
    /// The fault could not be injected, undone or measured.
    UNDECIDED,
    /// The fault was not injected.
    SKIPPED;

    /// The verdict in tables.
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /// The row of a fault that was not measured.
  public static FaultCost unmeasured(
      int number,
      String fault,
      String target,
      String node,
      List<String> hit,
      Verdict verdict,
      String why) {
    return new FaultCost(
        number, fault, target, node, hit, verdict, why, 0, 0, 0, 0, -1, "", List.of(), List.of(),
        List.of(), List.of());
  }

  /// Whether the row has figures.
  public boolean isMeasured() {
    return lengthMillis > 0;
  }

  /// The fault and its place: `crash w1 (shop_web.2)`.
  public String title() {
    return "%s%s%s"
        .formatted(
            fault,
            node.isEmpty() ? "" : " " + node,
            hit.isEmpty() ? "" : " (" + UserText.some(hit, 5) + ")");
  }

  /// The cells of the row's figures, under [#HEADINGS].
  public List<String> cells() {
    if (!isMeasured()) {
      return List.of("-", "-", "-", "-", "-");
    }
    return List.of(
        outageMillis == 0 ? "0 s" : TimeFormat.seconds(outageMillis),
        failed + " of " + requests,
        lost < 0 ? "-" : Long.toString(lost),
        person.isEmpty() ? "no" : "needed",
        told.isEmpty() ? "nobody" : String.join(", ", told));
  }

  /// The row in one line.
  public String summary() {
    if (verdict == Verdict.GOOD) {
      return "%s: good, %s without an answer, %d of %d requests failed"
          .formatted(title(), cells().getFirst(), failed, requests);
    }
    return "%s: %s, %s".formatted(title(), verdict.word(), why);
  }
}
