package dev.skein.chaos.experiment;

import dev.skein.common.text.UserText;
import java.util.List;
import java.util.Locale;
import java.util.Objects;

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
/// @param fixes the same lines, grouped with their services and conditions
/// @param clientsNotMeasured the services that the fault hit, and that no probe used as a client
///   does throughout it
/// @param precisionMillis the longest time between two requests of a probe; 0 if unknown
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
    List<String> advice,
    List<Fix> fixes,
    List<String> clientsNotMeasured,
    long precisionMillis) {

  /// The headings of [#cells].
  public static final List<String> HEADINGS =
      List.of("No answer", "Failed", "Lost writes", "Person", "Told");

  /// The records of earlier releases lack the last three fields.
  public FaultCost {
    fixes =
        Objects.requireNonNullElse(
            fixes, compose.isEmpty() ? List.of() : List.of(new Fix("", compose, "")));
    clientsNotMeasured = Objects.requireNonNullElse(clientsNotMeasured, List.of());
  }

  /// Lines of a Compose file that belong together.
  ///
  /// @param condition what must be true for the lines to be safe; empty if they always are
  public record Fix(String service, List<String> compose, String condition) {
    /// The lines as they are printed. Only those that are safe to paste begin with `mend:`.
    ///
    /// @param mark refers to the condition, such as ` [2]`; may be empty
    public List<String> lines(String mark) {
      var prefix = condition.isEmpty() ? "mend: " : "fix if safe%s: ".formatted(mark);
      return compose.stream().map(line -> prefix + line).toList();
    }
  }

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
        List.of(), List.of(), List.of(), List.of(), 0);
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

  /// The [#why], and whose clients were not measured; empty if there is nothing to say.
  public String remark() {
    if (clientsNotMeasured.isEmpty()) {
      return why;
    }
    return "%sclients of %s were not measured"
        .formatted(why.isEmpty() ? "" : why + "; ", UserText.some(clientsNotMeasured, 5));
  }

  /// The [#advice] without the conditions of the [#fixes].
  public List<String> notes() {
    return advice.stream()
        .filter(note -> fixes.stream().noneMatch(fix -> fix.condition().equals(note)))
        .toList();
  }

  /// The row in one line.
  public String summary() {
    if (verdict == Verdict.GOOD) {
      return "%s: good, %s without an answer, %d of %d requests failed%s"
          .formatted(
              title(),
              cells().getFirst(),
              failed,
              requests,
              remark().isEmpty() ? "" : "; " + remark());
    }
    return "%s: %s, %s".formatted(title(), verdict.word(), remark());
  }
}
