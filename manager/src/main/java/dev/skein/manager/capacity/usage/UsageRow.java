package dev.skein.manager.capacity.usage;

import dev.skein.common.crypto.Sha256;
import dev.skein.model.capacity.UsageMetric;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;

/// The usage of one service, one node or the cluster during one step. The arrays have a value for
/// each [UsageMetric] and then those of the [#PART], and NaN where nothing was measured.
///
/// @param steps the number of measured steps of [RetentionTier#FINE] behind it
/// @param peak the highest of those steps
@SuppressWarnings("ArrayRecordComponent") // Rows are never compared or changed.
record UsageRow(long key, int steps, double[] average, double[] peak) {
  /// The index of four values for planning: CPUs, memory, and disk and network in both directions.
  /// A service's values are those of one replica. A node's CPUs and memory exclude its tasks.
  static final int PART = UsageMetric.ALL.size();

  static final int VALUES = PART + 4;

  /// The key of the service, node or cluster with this id.
  static long key(String id) {
    return ByteBuffer.wrap(Sha256.of(id.getBytes(StandardCharsets.UTF_8))).getLong();
  }

  static long[] keys(Stream<String> ids) {
    return ids.mapToLong(UsageRow::key).sorted().toArray();
  }

  static UsageRow mean(List<UsageRow> rows) {
    var mean = new Mean();
    rows.forEach(mean::add);
    return mean.row(0);
  }

  static double[] gaps() {
    var values = new double[VALUES];
    Arrays.fill(values, Double.NaN);
    return values;
  }

  /// Sums rows of the same step. A value is missing only if it is missing in all rows.
  static UsageRow sum(List<UsageRow> rows) {
    var average = gaps();
    var peak = gaps();
    var steps = 0;
    for (var row : rows) {
      steps = Math.max(steps, row.steps);
      addKnown(average, row.average);
      addKnown(peak, row.peak);
    }
    return new UsageRow(0, steps, average, peak);
  }

  private static void addKnown(double[] sum, double[] values) {
    for (var i = 0; i < VALUES; i++) {
      if (!Double.isNaN(values[i])) {
        sum[i] = Double.isNaN(sum[i]) ? values[i] : sum[i] + values[i];
      }
    }
  }

  /// Combines consecutive rows into one for their whole time. Not thread-safe.
  static final class Mean {
    private final double[] sum = new double[VALUES];
    private final int[] weight = new int[VALUES];
    private final double[] peak = gaps();
    private int steps;

    void add(UsageRow row) {
      steps += row.steps;
      for (var i = 0; i < VALUES; i++) {
        if (!Double.isNaN(row.average[i])) {
          peak[i] = peak[i] > row.peak[i] ? peak[i] : row.peak[i];
          sum[i] += row.average[i] * row.steps;
          weight[i] += row.steps;
        }
      }
    }

    UsageRow row(long key) {
      var average = new double[VALUES];
      Arrays.setAll(average, i -> weight[i] == 0 ? Double.NaN : sum[i] / weight[i]);
      return new UsageRow(key, steps, average, peak.clone());
    }
  }
}
