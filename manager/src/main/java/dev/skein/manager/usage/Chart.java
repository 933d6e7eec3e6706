package dev.skein.manager.usage;

import dev.skein.model.Measure;
import dev.skein.proto.v1.UsageHistory;
import dev.skein.proto.v1.UsageSummary;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.MathContext;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Reads the sum of some services or nodes over a range that ends now. Lives for one answer.
final class Chart {
  private static final int STEPS_MAX = 360;

  /// The time that the leader has to store a step that has ended.
  private static final int GRACE_SECONDS = 2;

  private static final MathContext DIGITS = new MathContext(3);

  private record Found(long start, Row sum) {}

  private final UsageStore store;
  private final StepRecord.Keys keys;

  Chart(UsageStore store, Collection<String> ids) {
    this.store = store;
    this.keys = StepRecord.Keys.of(ids.stream().map(Row::key).collect(Collectors.toSet()));
  }

  /// @param range seconds, at most as many as [Tier#HOUR] keeps
  UsageHistory.Builder read(long now, int range, List<Measure> measures) throws IOException {
    var wanted = Math.ceilDiv(range, STEPS_MAX);
    var tier = Tier.HOUR;
    while (tier != Tier.FINE && tier.step > wanted && tier.finer().kept >= range) {
      tier = tier.finer();
    }
    var step = Math.ceilDiv(wanted, tier.step) * tier.step;
    var steps = Math.ceilDiv(range, step);
    var recorded = Tier.FINE.stepAt(now - GRACE_SECONDS);
    var start = (Math.ceilDiv(recorded, step) - steps) * step;

    var means = Stream.generate(Row.Mean::new).limit(steps).toList();
    var whole = new Row.Mean();
    for (var found : cover(tier, start, recorded)) {
      means.get((int) ((found.start - start) / step)).add(found.sum);
      whole.add(found.sum);
    }
    var rows = means.stream().map(mean -> mean.row(0)).toList();
    var all = whole.row(0);
    var last = cover(Tier.FINE, recorded - 2L * Tier.FINE.step, recorded);
    var latest = last.isEmpty() ? Row.gaps() : last.getLast().sum.average();

    var history = UsageHistory.newBuilder().setStepSeconds(step).setSteps(steps);
    history.getStartBuilder().setSeconds(start);
    for (var measure : measures) {
      var i = Measure.ALL.indexOf(measure);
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

  /// The tier's steps in this time, and finer ones where it has none, as in its unfinished step.
  private List<Found> cover(Tier tier, long from, long to) throws IOException {
    var own =
        store.read(
            tier,
            from,
            tier.stepAt(to),
            (record, source) -> new Found(record.start, Row.sum(record.rows(source, keys))));
    if (tier == Tier.FINE) {
      return own;
    }
    var all = new ArrayList<>(own);
    var covered = from;
    for (var found : own) {
      all.addAll(cover(tier.finer(), covered, found.start));
      covered = found.start + tier.step;
    }
    all.addAll(cover(tier.finer(), covered, to));
    return all;
  }

  private static double shown(double value) {
    return Double.isNaN(value)
        ? Measure.GAP
        : BigDecimal.valueOf(value).round(DIGITS).doubleValue();
  }
}
