package dev.skein.manager.capacity.usage;

import dev.skein.state.StateLimits;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.zip.CRC32;

/// The rows of one step, sorted by their keys, as a file holds them and as managers exchange them.
///
/// ```text
/// header  int CRC-32 of the rest, int FORMAT, int length of the step, long start, int rank
/// row     long key, 12 chars averages; except in the finest tier also char steps, 12 chars peaks
/// ```
///
/// Numbers are big-endian, and `start` is in seconds since 1970. A key is the first eight bytes of
/// the SHA-256 of the object's id. The first eight values follow the order of the API's lists. The
/// last four are the CPUs, memory, disk traffic and network traffic of one replica; for a node they
/// are its CPUs and memory without its tasks, and its whole traffic. NaN is a gap.
///
/// @param rank from 1; of two records of a step, all managers keep that of the higher rank. A
///   longer step's rank is the sum of its parts' ranks.
record UsageRecord(RetentionTier tier, long start, int rank, ByteBuffer bytes) {
  static final int FORMAT = 2;
  private static final int HEADER_BYTES = 24;
  static final int BYTES_MAX =
      HEADER_BYTES + (StateLimits.SERVICES + StateLimits.NODES + 1) * rowBytes(RetentionTier.HOUR);

  /// A value is stored as a float without its sign and these low bits, so it errs by 0.2 % at most.
  private static final int DROPPED_BITS = 15;

  /// Parses the first `length` bytes, without copying them.
  ///
  /// @throws IOException if they are damaged or of another format
  static UsageRecord parse(byte[] array, int length) throws IOException {
    var bytes = ByteBuffer.wrap(array, 0, length);
    if (length < HEADER_BYTES || bytes.getInt() != crc(array, length)) {
      throw new IOException("the checksum is wrong");
    }
    var format = bytes.getInt();
    var step = bytes.getInt();
    for (var tier : RetentionTier.ALL) {
      if (format == FORMAT && tier.step == step && (length - HEADER_BYTES) % rowBytes(tier) == 0) {
        return new UsageRecord(tier, bytes.getLong(), bytes.getInt(), bytes.rewind());
      }
    }
    throw new IOException("the format is unknown");
  }

  static byte[] encode(RetentionTier tier, long start, int rank, List<UsageRow> rows) {
    var bytes = ByteBuffer.allocate(HEADER_BYTES + rows.size() * rowBytes(tier));
    bytes.putInt(0).putInt(FORMAT).putInt(tier.step).putLong(start).putInt(rank);
    for (var row : rows.stream().sorted(Comparator.comparingLong(UsageRow::key)).toList()) {
      put(bytes.putLong(row.key()), row.average());
      if (tier != RetentionTier.FINE) {
        put(bytes.putChar((char) row.steps()), row.peak());
      }
    }
    return bytes.putInt(0, crc(bytes.array(), bytes.limit())).array();
  }

  /// Returns the record's rows for these sorted keys. The search for a key begins after the last
  /// row found, which is the right place for a reader of all rows.
  List<UsageRow> rows(long[] keys) {
    var rows = new ArrayList<UsageRow>();
    var size = rowBytes(tier);
    var count = (bytes.limit() - HEADER_BYTES) / size;
    var low = 0;
    for (var key : keys) {
      for (int high = count, middle = low; low < high; middle = (low + high) / 2) {
        var found = bytes.getLong(HEADER_BYTES + middle * size);
        if (found == key) {
          rows.add(row(key, HEADER_BYTES + middle * size + Long.BYTES));
        }
        low = found <= key ? middle + 1 : low;
        high = found >= key ? middle : high;
      }
    }
    return rows;
  }

  private UsageRow row(long key, int at) {
    var average = values(at);
    var steps = at + UsageRow.VALUES * Character.BYTES;
    return tier == RetentionTier.FINE
        ? new UsageRow(key, 1, average, average)
        : new UsageRow(key, bytes.getChar(steps), average, values(steps + Character.BYTES));
  }

  private static int rowBytes(RetentionTier tier) {
    return Long.BYTES
        + Character.BYTES
            * (tier == RetentionTier.FINE ? UsageRow.VALUES : 2 * UsageRow.VALUES + 1);
  }

  private static void put(ByteBuffer row, double[] values) {
    for (var value : values) {
      var rounded = Float.floatToIntBits((float) value) + (1 << (DROPPED_BITS - 1));
      row.putChar((char) (rounded >> DROPPED_BITS));
    }
  }

  /// Reads the array itself, because a plan reads 20 million values.
  @SuppressWarnings("ByteBufferBackingArray") // The buffer wraps an array from its start.
  private double[] values(int start) {
    var array = bytes.array();
    var values = new double[UsageRow.VALUES];
    for (int i = 0, at = start; i < values.length; i++, at += Character.BYTES) {
      var bits = ((array[at] & 0xff) << Byte.SIZE) | (array[at + 1] & 0xff);
      values[i] = Float.intBitsToFloat(bits << DROPPED_BITS);
    }
    return values;
  }

  private static int crc(byte[] array, int length) {
    var crc = new CRC32();
    crc.update(array, Integer.BYTES, length - Integer.BYTES);
    return (int) crc.getValue();
  }
}
