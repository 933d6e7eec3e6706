package dev.skein.manager.capacity.usage;

import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/// Averages samples into the finest steps, and those into the coarser ones. Lives for one
/// leadership. Not thread-safe.
final class UsageRecorder {
  /// The maximum number of samples that a new leader skips while nodes are missing from its sums.
  private static final int PATIENCE = 5;

  /// The maximum number of coarser steps that are computed between two samples.
  private static final int ROLL_UPS_MAX = 20;

  private final UsageStore store;

  /// The means of the step that begins at [#step], by key.
  private final Map<Long, UsageRow.Mean> means = new HashMap<>();

  private long step;
  private int patience = PATIENCE;

  UsageRecorder(UsageStore store) {
    this.store = store;
  }

  /// Takes a sample, and stores the previous step if this sample begins a new step.
  ///
  /// @param now seconds since 1970, which may jump
  /// @param reports the nodes' fresh reports, by node id
  void sample(long now, ClusterState state, Map<String, NodeStats> reports) {
    if (patience > 0 && UsageSample.silentNodes(state, reports).findAny().isPresent()) {
      patience--;
      return;
    }
    patience = 0;
    if (RetentionTier.FINE.stepAt(now) != step && !means.isEmpty()) {
      var live = liveKeys(state);
      finishStep(live);
      rollUp(now, live);
    }
    step = RetentionTier.FINE.stepAt(now);
    UsageSample.of(state, reports)
        .forEach((id, values) -> add(means, new UsageRow(UsageRow.key(id), 1, values, values)));
  }

  /// Records omit removed objects, so that no record has more rows than the state has objects.
  static long[] liveKeys(ClusterState state) {
    var services = state.services().values().stream().map(Service::getId);
    var nodes = state.nodes().values().stream().map(Node::getId);
    var cluster = Optional.ofNullable(state.cluster()).map(Cluster::getId).stream();
    return UsageRow.keys(Stream.concat(cluster, Stream.concat(services, nodes)));
  }

  private void finishStep(long[] live) {
    means.keySet().removeIf(key -> Arrays.binarySearch(live, key) < 0);
    // After the clock was set back, the step outranks the earlier record for the same time.
    var former = 0;
    for (var tier : RetentionTier.ALL) {
      var parts = tier.step / RetentionTier.FINE.step;
      former = Math.max(former, Math.ceilDiv(store.rank(tier, tier.stepAt(step)), parts));
    }
    store.put(UsageRecord.encode(RetentionTier.FINE, step, former + 1, rows(means)));
    means.clear();
  }

  /// A coarse step's rank is the sum of its parts' ranks. So it is computed when it has ended, and
  /// again if another manager supplies a missing part.
  private void rollUp(long now, long[] live) {
    var left = ROLL_UPS_MAX;
    for (var tier : RetentionTier.ALL.subList(1, RetentionTier.ALL.size())) {
      var finer = tier.finer();
      for (var start = tier.stepAt(finer.oldestStep(now));
          start + tier.step <= now;
          start += tier.step) {
        var ranks = 0;
        for (var part = start; part < start + tier.step; part += finer.step) {
          ranks += store.rank(finer, part);
        }
        if (ranks > store.rank(tier, start) && left-- > 0) {
          combine(tier, start, live);
        }
      }
    }
  }

  private void combine(RetentionTier tier, long start, long[] live) {
    var byKey = new HashMap<Long, UsageRow.Mean>();
    var finer = tier.finer();
    var ranks = 0;
    for (var part = start; part < start + tier.step; part += finer.step) {
      store.read(finer, part, record -> record.rows(live).forEach(row -> add(byKey, row)));
      ranks += store.rank(finer, part);
    }
    store.put(UsageRecord.encode(tier, start, ranks, rows(byKey)));
  }

  static void add(Map<Long, UsageRow.Mean> byKey, UsageRow row) {
    byKey.computeIfAbsent(row.key(), _ -> new UsageRow.Mean()).add(row);
  }

  static List<UsageRow> rows(Map<Long, UsageRow.Mean> byKey) {
    return byKey.entrySet().stream().map(each -> each.getValue().row(each.getKey())).toList();
  }
}
