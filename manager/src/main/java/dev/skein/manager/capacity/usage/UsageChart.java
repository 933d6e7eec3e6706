package dev.skein.manager.capacity.usage;

import dev.skein.model.capacity.UsageMetric;
import dev.skein.proto.v1.UsageHistory;
import dev.skein.proto.v1.UsageSummary;
import java.math.BigDecimal;
import java.math.MathContext;
import java.util.ArrayList;
import java.util.List;

/// Reads the sum of some services or nodes over a range that ends now. Lives for one answer.
final class UsageChart {
  private static final int STEPS_MAX = 360;

  /// The time that the leader has to store a step that has ended.
  static final int GRACE_SECONDS = 2;

  private static final MathContext DIGITS = new MathContext(3);

  private final UsageStore store;
  private final long[] keys;
  private final long recorded;

  UsageChart(UsageStore store, List<String> ids, long now) {
    this.store = store;
    this.keys = UsageRow.keys(ids.stream());
    this.recorded = RetentionTier.FINE.stepAt(now - GRACE_SECONDS);
  }

  /// @param range seconds, at most as many as [RetentionTier#HOUR] keeps
  UsageHistory.Builder read(int range, List<UsageMetric> measures) {
    var wanted = Math.ceilDiv(range, STEPS_MAX);
    var tier = RetentionTier.HOUR;
    while (tier != RetentionTier.FINE && tier.step > wanted && tier.finer().kept >= range) {
      tier = tier.finer();
    }
    var step = Math.ceilDiv(wanted, tier.step) * tier.step;
    var steps = Math.ceilDiv(range, step);
    var start = (Math.ceilDiv(recorded, step) - steps) * step;

    var rows = new ArrayList<UsageRow>();
    for (var from = start; from < recorded; from += step) {
      rows.add(mean(tier, from, Math.min(from + step, recorded)));
    }
    var all = UsageRow.mean(rows);
    var latest = mean(RetentionTier.FINE, recorded - RetentionTier.FINE.step, recorded).average();

    var history = UsageHistory.newBuilder().setStepSeconds(step).setSteps(steps);
    history.getStartBuilder().setSeconds(start);
    for (var measure : measures) {
      var i = UsageMetric.ALL.indexOf(measure);
      if (!Double.isNaN(all.average()[i])) {
        measure.addTo(history, rows.stream().map(row -> shown(row.average()[i])).toList());
        history.addSummaries(
            UsageSummary.newBuilder()
                .setMeasure(measure.jsonName())
                .setNow(shown(latest[i]))
                .setAverage(shown(all.average()[i]))
                .setPeak(shown(all.peak()[i])));
      }
    }
    return history;
  }

  /// Averages the tier's steps, using finer steps where a record is missing or unfinished.
  private UsageRow mean(RetentionTier tier, long from, long to) {
    var parts = new ArrayList<UsageRow>();
    for (var at = Math.max(from, tier.oldestStep(recorded)); at < to; at += tier.step) {
      var found =
          at + tier.step <= to
              && store.read(tier, at, record -> parts.add(UsageRow.sum(record.rows(keys))));
      if (!found && tier != RetentionTier.FINE) {
        parts.add(mean(tier.finer(), at, Math.min(at + tier.step, to)));
      }
    }
    return UsageRow.mean(parts);
  }

  static double shown(double value) {
    return Double.isNaN(value)
        ? UsageMetric.GAP
        : BigDecimal.valueOf(value).round(DIGITS).doubleValue();
  }
}
