package dev.skein.bench.dashboard;

import dev.skein.common.crypto.Sha256;
import dev.skein.common.time.RealTime;
import dev.skein.model.capacity.UsageMetric;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.zip.CRC32;

/// Writes five weeks of random usage in the format of the manager's `UsageRecord`.
@RealTime
public final class FullHistory {
  /// The number of files by the seconds of their steps.
  private static final Map<Integer, Integer> RINGS =
      Map.of(10, 2161, 60, 1441, 600, 1009, 3600, 841);

  private FullHistory() {}

  /// Writes the records of these ids: of all services, all nodes and the cluster.
  public static void write(Path directory, List<String> ids) throws IOException {
    var keys = ids.stream().mapToLong(FullHistory::key).sorted().toArray();
    var now = Instant.now().getEpochSecond();
    var random = new Random(1);
    for (var ring : RINGS.entrySet()) {
      int step = ring.getKey();
      for (var number = now / step - ring.getValue(); number < now / step; number++) {
        var file = directory.resolve(step + "s-" + number % ring.getValue());
        Files.write(file, record(step, number * step, keys, random));
      }
    }
  }

  private static long key(String id) {
    return ByteBuffer.wrap(Sha256.of(id.getBytes(StandardCharsets.UTF_8))).getLong();
  }

  private static byte[] record(int step, long start, long[] keys, Random random) {
    var parts = step / 10;
    var measures = new ArrayList<>(UsageMetric.ALL);
    measures.addAll(
        List.of(UsageMetric.CPUS, UsageMetric.MEMORY, UsageMetric.READ, UsageMetric.RECEIVED));
    var values = ByteBuffer.allocate(2 * measures.size());
    for (var measure : measures) {
      var usual = measure == UsageMetric.MEMORY ? 4e11f : 100;
      values.putChar((char) (Float.floatToIntBits(usual * random.nextFloat(0.9f, 1.1f)) >> 15));
    }
    var rowBytes = Long.BYTES + (parts == 1 ? values.limit() : 2 * values.limit() + 2);
    var bytes = ByteBuffer.allocate(24 + keys.length * rowBytes);
    bytes.putInt(0).putInt(2).putInt(step).putLong(start).putInt(parts);
    for (var key : keys) {
      bytes.putLong(key).put(values.array());
      if (parts > 1) {
        bytes.putChar((char) parts).put(values.array());
      }
    }
    var crc = new CRC32();
    crc.update(bytes.array(), Integer.BYTES, bytes.limit() - Integer.BYTES);
    return bytes.putInt(0, (int) crc.getValue()).array();
  }
}
