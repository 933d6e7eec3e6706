package dev.skein.manager.usage;

import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeStats;
import dev.skein.state.ClusterState;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/// Averages samples into the finest steps, and those into the coarser ones. Lives for one
/// leadership. Not thread-safe.
public final class Recorder {
  /// The samples that a new leader skips at most, while nodes are missing from its sums.
  private static final int PATIENCE = 5;

  /// The coarser steps that are computed at most between two samples.
  private static final int ROLL_UPS_MAX = 20;

  private final UsageStore store;

  /// By id, of the step that begins at [#step].
  private final Map<String, Row.Mean> means = new HashMap<>();

  private long step;
  private int patience = PATIENCE;

  public Recorder(UsageStore store) {
    this.store = store;
  }

  /// Takes a sample, and stores the former step if this sample is in another.
  ///
  /// @param now seconds since 1970, which may jump
  /// @param reports the nodes' fresh reports, by node id
  public void sample(long now, ClusterState state, Map<String, NodeStats> reports)
      throws IOException {
    if (patience > 0 && !isComplete(state, reports)) {
      patience--;
      return;
    }
    patience = 0;
    if (Tier.FINE.stepAt(now) != step && !means.isEmpty()) {
      var live = liveKeys(state);
      finishStep(live);
      rollUp(now, live);
    }
    step = Tier.FINE.stepAt(now);
    Sample.of(state, reports)
        .forEach(
            (id, values) ->
                means.computeIfAbsent(id, _ -> new Row.Mean()).add(new Row(0, 1, values, values)));
  }

  private static boolean isComplete(ClusterState state, Map<String, NodeStats> reports) {
    return state.nodes().values().stream()
        .filter(node -> node.getStatus().getState() != NodeState.NODE_STATE_DOWN)
        .allMatch(node -> reports.containsKey(node.getId()));
  }

  /// Records leave out what has been removed, so that none has more rows than the state has
  /// objects.
  private static Set<Long> liveKeys(ClusterState state) {
    var keys = new HashSet<Long>();
    state.services().values().forEach(service -> keys.add(Row.key(service.getId())));
    state.nodes().values().forEach(node -> keys.add(Row.key(node.getId())));
    var cluster = state.cluster();
    if (cluster != null) {
      keys.add(Row.key(cluster.getId()));
    }
    return keys;
  }

  private void finishStep(Set<Long> live) {
    var rows = new ArrayList<Row>();
    means.forEach((id, mean) -> rows.add(mean.row(Row.key(id))));
    means.clear();
    rows.removeIf(row -> !live.contains(row.key()));
    // After the clock was set back, the step outranks what was recorded for its time before.
    var former = 0;
    for (var tier : Tier.ALL) {
      var parts = tier.step / Tier.FINE.step;
      former = Math.max(former, Math.ceilDiv(store.rank(tier, tier.stepAt(step)), parts));
    }
    store.put(StepRecord.encode(Tier.FINE, step, former + 1, rows), step);
  }

  /// A coarse step's rank is the sum of its parts' ranks. So it is computed when it has ended, and
  /// again if another manager supplies a missing part.
  private void rollUp(long now, Set<Long> live) throws IOException {
    var left = ROLL_UPS_MAX;
    for (var tier : Tier.ALL.subList(1, Tier.ALL.size())) {
      var finer = tier.finer();
      for (var start = tier.stepAt(finer.windowStart(now));
          start + tier.step <= now;
          start += tier.step) {
        var ranks = 0;
        for (var part = start; part < start + tier.step; part += finer.step) {
          ranks += store.rank(finer, part);
        }
        if (ranks > store.rank(tier, start)) {
          if (left-- == 0 || !store.put(combined(tier, start, live), now)) {
            return;
          }
        }
      }
    }
  }

  private byte[] combined(Tier tier, long start, Set<Long> live) throws IOException {
    var byKey = new HashMap<Long, Row.Mean>();
    var keys = StepRecord.Keys.of(live);
    var ranks =
        store.read(
            tier.finer(),
            start,
            start + tier.step,
            (record, source) -> {
              for (var row : record.rows(source, keys)) {
                byKey.computeIfAbsent(row.key(), _ -> new Row.Mean()).add(row);
              }
              return record.rank;
            });
    var rows = byKey.entrySet().stream().map(each -> each.getValue().row(each.getKey())).toList();
    return StepRecord.encode(tier, start, ranks.stream().mapToInt(rank -> rank).sum(), rows);
  }
}
