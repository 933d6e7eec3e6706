package dev.skein.manager.capacity.usage;

import dev.skein.manager.plan.MeasuredDemand;
import dev.skein.model.capacity.UsageMetric;
import dev.skein.proto.v1.Amounts;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.LongStream;

/// Folds a range of the history into profiles, one record at a time. Lives for one answer.
public final class DemandProfileReader {
  public static final Duration RANGE_MAX = Duration.ofSeconds(RetentionTier.HOUR.kept);

  private static final int DAY_HOURS = 24;
  private static final int WEEK_HOURS = 168;
  private static final double PERCENTILE = 0.9;

  private final UsageStore store;
  private final long recorded;
  private final RetentionTier tier;
  private final long begin;
  private final int steps;

  /// @param range it ends `now`; at most [#RANGE_MAX]
  public DemandProfileReader(UsageStore store, Duration range, Instant now) {
    this.store = store;
    this.recorded = RetentionTier.FINE.stepAt(now.getEpochSecond() - UsageChart.GRACE_SECONDS);
    var first = firstMeasured(recorded - range.toSeconds());
    var hours = (recorded - first) / RetentionTier.HOUR.step;
    this.tier =
        hours >= DAY_HOURS
            ? RetentionTier.HOUR
            : hours >= 2 ? RetentionTier.TEN_MINUTES : RetentionTier.MINUTE;
    this.begin = tier.stepAt(first);
    if (tier == RetentionTier.HOUR) {
      steps = hours >= WEEK_HOURS ? WEEK_HOURS : DAY_HOURS;
    } else {
      steps = (int) Math.max(1, Math.ceilDiv(recorded - begin, tier.step));
    }
  }

  private long firstMeasured(long from) {
    var first = from;
    for (var each : RetentionTier.ALL.reversed()) {
      while (first >= each.oldestStep(recorded)
          && each.stepAt(first) + each.step <= recorded
          && store.rank(each, each.stepAt(first)) == 0) {
        first = each.stepAt(first) + each.step;
      }
    }
    return first;
  }

  public UsageSummary read(ClusterState state) {
    var byKey = new HashMap<Long, History>();
    var keys = UsageRecorder.liveKeys(state);
    for (var start = begin; start < recorded; start += tier.step) {
      var step = (int) ((start - begin) / tier.step % steps);
      for (var row : rows(tier, start, keys)) {
        byKey.computeIfAbsent(row.key(), _ -> new History()).add(row, step);
      }
    }
    var nothing = new History();
    var figures = new HashMap<String, UsageSummary.Figures>();
    var replicas = new HashMap<String, MeasuredDemand.Profile>();
    var services = new HashMap<String, MeasuredDemand.Profile>();
    for (var service : state.services().values()) {
      var history = byKey.getOrDefault(UsageRow.key(service.getId()), nothing);
      history.whole.addTo(services, service.getId());
      if (history.part.addTo(replicas, service.getId())) {
        figures.put(service.getId(), history.figures(history.part));
      }
    }
    var nodes = new HashMap<String, MeasuredDemand.Profile>();
    var ownLoads = new HashMap<String, MeasuredDemand.Profile>();
    for (var node : state.nodes().values()) {
      var history = byKey.getOrDefault(UsageRow.key(node.getId()), nothing);
      history.part.addTo(ownLoads, node.getId());
      if (history.whole.addTo(nodes, node.getId())) {
        figures.put(node.getId(), history.figures(history.whole));
      }
    }
    var longest = byKey.values().stream().mapToLong(each -> each.whole.seconds).max().orElse(0);
    var measured = Duration.ofSeconds(longest);
    return new UsageSummary(
        new MeasuredDemand(
            stepNames(), measured, replicas, services, nodes, ownLoads, warnings(state)),
        figures);
  }

  private List<String> stepNames() {
    var pattern = steps == WEEK_HOURS ? "EEEE HH:mm 'UTC'" : "HH:mm 'UTC'";
    var format = DateTimeFormatter.ofPattern(pattern, Locale.US).withZone(ZoneOffset.UTC);
    return LongStream.range(0, steps)
        .mapToObj(step -> format.format(Instant.ofEpochSecond(begin + step * tier.step)))
        .toList();
  }

  private List<String> warnings(ClusterState state) {
    var warnings = new ArrayList<String>();
    if (state.nodes().values().stream().anyMatch(UsageMetric::sharesMachine)) {
      warnings.add(
          "the nodes of a local cluster share one machine, and each reports its whole size and"
              + " use: plans treat them as machines of that size that run only their tasks");
    }
    if (!store.trouble().isEmpty()) {
      warnings.add("the leader can't store the history of usage: \"skein usage\" has the cause");
    }
    return warnings;
  }

  /// Returns a step's rows. They come from finer steps if the step has no record, as before it
  /// ends.
  private List<UsageRow> rows(RetentionTier of, long start, long[] keys) {
    var rows = new ArrayList<UsageRow>();
    if (start < of.oldestStep(recorded)
        || (start + of.step <= recorded && store.read(of, start, it -> rows.addAll(it.rows(keys))))
        || of == RetentionTier.FINE) {
      return rows;
    }
    var means = new HashMap<Long, UsageRow.Mean>();
    for (var part = start; part < Math.min(start + of.step, recorded); part += of.finer().step) {
      rows(of.finer(), part, keys).forEach(row -> UsageRecorder.add(means, row));
    }
    return UsageRecorder.rows(means);
  }

  /// The usage history of one service or node.
  private final class History {
    private final UsageRow.Mean all = new UsageRow.Mean();
    private final Series whole = new Series(UsageSample.CPUS, UsageSample.MEMORY);
    private final Series part = new Series(UsageRow.PART, UsageRow.PART + 1);
    private final double[] partCpus = new double[(int) Math.ceilDiv(recorded - begin, tier.step)];
    private int count;

    void add(UsageRow row, int step) {
      if (!Double.isNaN(row.average()[UsageRow.PART])) {
        partCpus[count++] = row.average()[UsageRow.PART];
      }
      all.add(row);
      whole.add(row, step);
      part.add(row, step);
    }

    UsageSummary.Figures figures(Series of) {
      var row = all.row(0);
      Arrays.sort(partCpus, 0, count);
      var usual = count == 0 ? 0 : partCpus[(int) Math.ceil(PERCENTILE * count) - 1];
      return new UsageSummary.Figures(of.amounts(row.average()), of.amounts(row.peak()), usual);
    }
  }

  /// Accumulates one profile from the values at two indexes of the rows.
  private final class Series {
    private final int cpusAt;
    private final int memoryAt;
    private final double[] cpus = new double[steps];
    private final double[] memory = new double[steps];
    private long seconds;

    Series(int cpusAt, int memoryAt) {
      this.cpusAt = cpusAt;
      this.memoryAt = memoryAt;
      Arrays.fill(cpus, UsageMetric.GAP);
      Arrays.fill(memory, UsageMetric.GAP);
    }

    void add(UsageRow row, int step) {
      if (!Double.isNaN(row.average()[cpusAt])) {
        cpus[step] = Math.max(cpus[step], row.average()[cpusAt]);
        memory[step] = Math.max(memory[step], row.peak()[memoryAt]);
        seconds += (long) row.steps() * RetentionTier.FINE.step;
      }
    }

    /// Returns whether anything was measured.
    boolean addTo(Map<String, MeasuredDemand.Profile> profiles, String id) {
      if (seconds > 0) {
        profiles.put(
            id,
            new MeasuredDemand.Profile(filled(cpus), filled(memory), Duration.ofSeconds(seconds)));
      }
      return seconds > 0;
    }

    private static double[] filled(double[] values) {
      var highest = Arrays.stream(values).max().orElseThrow();
      return Arrays.stream(values).map(value -> value < 0 ? highest : value).toArray();
    }

    Amounts amounts(double[] values) {
      return Amounts.newBuilder()
          .setCpus(UsageChart.shown(values[cpusAt]))
          .setMemoryBytes(Math.rint(values[memoryAt]))
          .setDiskBytes(Math.rint(UsageChart.shown(values[UsageRow.PART + 2])))
          .setNetworkBytes(Math.rint(UsageChart.shown(values[UsageRow.PART + 3])))
          .build();
    }
  }
}
