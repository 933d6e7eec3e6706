package dev.skein.chaos.experiment;

import java.util.List;
import java.util.Objects;

/// The stored record of a run. All times are milliseconds since the run's start.
///
/// @param id the name of the run's directory
/// @param startedMillis Unix time of the start
/// @param why the reason for the outcome, in a sentence
/// @param acknowledged number of acknowledged operations
/// @param writeGapMillis longest time without an acknowledged write
/// @param recoveredMillis time from the end of the last fault until the cluster was healthy; -1 if
///   it was not
/// @param visitors one lane for each probe of the application
/// @param costs the rows of a drill; empty for an experiment
public record ExperimentRecord(
    String id,
    String title,
    long seed,
    long startedMillis,
    long lengthMillis,
    Outcome outcome,
    String why,
    long acknowledged,
    long writeGapMillis,
    long recoveredMillis,
    List<Bar> faults,
    List<Lead> leaders,
    List<Second> writes,
    List<Span> unconverged,
    List<Judged> verdicts,
    List<TimelineEntry> lines,
    List<Lane> visitors,
    List<FaultCost> costs) {

  /// The records of earlier releases lack the last two lists.
  public ExperimentRecord {
    visitors = Objects.requireNonNullElse(visitors, List.of());
    costs = Objects.requireNonNullElse(costs, List.of());
  }

  /// Whether this is the record of a drill, which has no clients of the cluster's own state.
  public boolean isDrill() {
    return !costs.isEmpty();
  }

  /// What the visitors of one probe saw from the first fault on.
  ///
  /// @param why what was wrong with the first request that failed
  /// @param gaps the times without an answer
  /// @param intervalMillis the time between two requests; 0 in the records of earlier releases
  public record Lane(
      String probe, int requests, int failed, String why, List<Span> gaps, long intervalMillis) {

    /// The longest time without an answer.
    public long longestMillis() {
      return gaps.stream().mapToLong(gap -> gap.toMillis() - gap.fromMillis()).max().orElse(0);
    }

    /// The lane in one line.
    public String summary() {
      var total = gaps.stream().mapToLong(gap -> gap.toMillis() - gap.fromMillis()).sum();
      return "%s: %d of %d requests failed, %s%s"
          .formatted(
              probe,
              failed,
              requests,
              total == 0 ? "no outage" : TimeFormat.seconds(total) + " without an answer",
              why.isEmpty() ? "" : "; the first: " + why);
    }
  }

  /// The outcome of a run.
  public enum Outcome {
    /// Everything that was checked held.
    PASSED,
    /// Something did not hold.
    FAILED,
    /// Something could not be decided, injected or undone.
    UNDECIDED,
    /// An abort condition was reached.
    ABORTED,
    /// A person ended the run.
    INTERRUPTED,
    /// The cluster was not healthy before the first fault.
    NOT_STEADY
  }

  /// A fault of the run.
  ///
  /// @param node the affected node; empty if the fault was not injected
  /// @param state `done`, or why not: `skipped: …`, `failed: …`
  public record Bar(
      int number,
      String fault,
      String target,
      String node,
      String options,
      long beginMillis,
      long endMillis,
      String state) {}

  /// The start of a manager's leadership.
  ///
  /// @param term 0 if unknown
  public record Lead(String node, long term, long fromMillis) {}

  /// The clients' writes in one second.
  ///
  /// @param unknown number of writes of unknown outcome
  public record Second(
      int second, int acknowledged, int unknown, double p50Millis, double p99Millis) {}

  /// A period in which services lacked tasks, or visitors got no answer.
  public record Span(long fromMillis, long toMillis, String what) {}

  /// The result of a check.
  ///
  /// @param verdict `held`, `violated`, `undecided`, `skipped`
  public record Judged(String check, String verdict, String text) {}

  /// A line of the timeline.
  public record TimelineEntry(long atMillis, String text) {}
}
