package dev.skein.chaos.experiment;

import dev.skein.chaos.check.LostWrites;
import dev.skein.chaos.experiment.ExperimentRecord.Judged;
import dev.skein.chaos.experiment.ExperimentRecord.Lane;
import dev.skein.chaos.experiment.ExperimentRecord.Span;
import dev.skein.chaos.probe.LedgerClient;
import dev.skein.chaos.probe.LoadGenerator;
import dev.skein.chaos.probe.Outage;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;

/// Turns what visitors and a ledger saw into the lanes and verdicts of a run's record.
public final class ApplicationWatch {

  private ApplicationWatch() {}

  /// One lane for each probe, from a time until now.
  public static List<Lane> lanes(LoadGenerator traffic, ExperimentJournal journal, long fromNanos) {
    var untilNanos = journal.nanoTime();
    return traffic.streams().stream()
        .map(stream -> lane(stream.between(fromNanos, untilNanos), stream.interval(), journal))
        .toList();
  }

  private static Lane lane(Outage outage, Duration interval, ExperimentJournal journal) {
    var gaps =
        outage.gaps().stream()
            .map(gap ->
                new Span(
                    journal.millisOf(gap.fromNanos()),
                    journal.millisOf(gap.untilNanos()),
                    "no answer for " + TimeFormat.seconds(gap.length().toMillis())))
            .toList();
    return new Lane(
        outage.probe(),
        outage.requests(),
        outage.failed(),
        outage.why(),
        gaps,
        interval.toMillis());
  }

  /// The check that no probe went without an answer for longer than a limit.
  static Judged outage(List<Lane> lanes, Duration limit) {
    var worst = lanes.stream().max(Comparator.comparingLong(Lane::longestMillis)).orElseThrow();
    var longest = worst.longestMillis();
    return new Judged(
        "outage",
        longest > limit.toMillis() ? "violated" : "held",
        longest == 0
            ? "every probe had answers throughout"
            : "%s had no answer for %s; the limit is %s"
                .formatted(worst.probe(), TimeFormat.seconds(longest), TimeFormat.of(limit)));
  }

  /// The check that the application lists every write that it has acknowledged.
  static Judged ledger(LedgerClient ledger) {
    try {
      var acknowledged = ledger.acknowledged();
      var lost = ledger.takeLost();
      return lost.isEmpty()
          ? new Judged(
              "ledger", "held", "all %d acknowledged writes are listed".formatted(acknowledged))
          : new Judged("ledger", "violated", new LostWrites<>(acknowledged, lost).describe());
    } catch (IOException e) {
      return new Judged("ledger", "undecided", String.valueOf(e.getMessage()));
    }
  }
}
