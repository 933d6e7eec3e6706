package dev.skein.manager.usage;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import java.util.zip.CRC32C;

/// The checked header of one step's rows, which have the same format in files and between managers.
///
/// ```text
/// header  int FORMAT, int length of the step, long start, int rank,
///         16 times (char number of rows, int CRC-32C of the rows), int CRC-32C of the header
/// row     long key, 8 chars averages; except in the finest tier also char steps, 8 chars peaks
/// ```
///
/// The rows follow the header in 16 buckets, by the last bits of their keys, so that a reader of
/// one key reads and checks a sixteenth of them.
final class StepRecord {
  /// Also part of the files' names.
  static final int FORMAT = 1;

  private static final int BUCKETS = 16;
  private static final int BUCKETS_AT = 20;
  private static final int BUCKET_BYTES = Character.BYTES + Integer.BYTES;
  static final int HEADER_BYTES = BUCKETS_AT + BUCKETS * BUCKET_BYTES + Integer.BYTES;

  // A value is a float without its sign, with 6 bits of exponent and 10 of mantissa. It reaches
  // from 2^-14 to 2^50, with an error below 0.05 %.
  private static final int SMALLEST = Float.floatToIntBits(0x1p-14f);
  private static final int DROPPED_BITS = 13;
  private static final char GAP = 0xffff;

  final Tier tier;
  final long start;

  /// Of two records of a step, all managers keep that of the higher rank. From 1.
  final int rank;

  private final ByteBuffer header;

  /// Gives a part of a record's bytes.
  @FunctionalInterface
  interface Source {
    byte[] read(int offset, int length) throws IOException;
  }

  /// The rows that a reader wants.
  ///
  /// @param buckets has a bit for each bucket with such rows
  record Keys(int buckets, LongPredicate has) {
    static final Keys ALL = new Keys(-1, _ -> true);

    static Keys of(Set<Long> keys) {
      var bits = keys.stream().mapToInt(key -> 1 << bucket(key));
      return new Keys(bits.reduce(0, (some, more) -> some | more), keys::contains);
    }
  }

  /// @throws IOException if the header is damaged or of another format
  StepRecord(Source source) throws IOException {
    header = ByteBuffer.wrap(source.read(0, HEADER_BYTES));
    var checked = HEADER_BYTES - Integer.BYTES;
    if (header.getInt() != FORMAT || header.getInt(checked) != crc(header.array(), 0, checked)) {
      throw new IOException("a record's header is damaged");
    }
    var step = header.getInt();
    tier =
        Tier.ALL.stream()
            .filter(each -> each.step == step)
            .findFirst()
            .orElseThrow(() -> new IOException("a record has steps of " + step + " s"));
    start = header.getLong();
    rank = header.getInt();
  }

  /// Checks all of a record.
  static StepRecord checked(byte[] bytes) throws IOException {
    // What is missing reads as zeros, which the checksums refuse.
    Source source = (offset, length) -> Arrays.copyOfRange(bytes, offset, offset + length);
    var record = new StepRecord(source);
    if (record.length() != bytes.length) {
      throw new IOException("a record is cut off");
    }
    var _ = record.rows(source, new Keys(-1, _ -> false));
    return record;
  }

  static byte[] encode(Tier tier, long start, int rank, List<Row> rows) {
    var buckets = rows.stream().collect(Collectors.groupingBy(row -> bucket(row.key())));
    var bytes = new byte[HEADER_BYTES + rows.size() * rowBytes(tier)];
    var header =
        ByteBuffer.wrap(bytes).putInt(FORMAT).putInt(tier.step).putLong(start).putInt(rank);
    var body = ByteBuffer.wrap(bytes).position(HEADER_BYTES);
    for (var bucket = 0; bucket < BUCKETS; bucket++) {
      var from = body.position();
      var members = buckets.getOrDefault(bucket, List.of());
      for (var row : members) {
        put(body.putLong(row.key()), row.average());
        if (tier != Tier.FINE) {
          put(body.putChar((char) row.steps()), row.peak());
        }
      }
      header.putChar((char) members.size()).putInt(crc(bytes, from, body.position() - from));
    }
    header.putInt(crc(bytes, 0, header.position()));
    return bytes;
  }

  /// With the header.
  int length() {
    var length = HEADER_BYTES;
    for (var bucket = 0; bucket < BUCKETS; bucket++) {
      length += bytesOf(bucket);
    }
    return length;
  }

  /// @throws IOException if a bucket that it needs is damaged
  List<Row> rows(Source source, Keys keys) throws IOException {
    var rows = new ArrayList<Row>();
    var offset = HEADER_BYTES;
    for (var bucket = 0; bucket < BUCKETS; bucket++) {
      var length = bytesOf(bucket);
      if ((keys.buckets & (1 << bucket)) != 0 && length > 0) {
        var bytes = source.read(offset, length);
        var expected = header.getInt(BUCKETS_AT + bucket * BUCKET_BYTES + Character.BYTES);
        if (crc(bytes, 0, length) != expected) {
          throw new IOException("a record's rows are damaged");
        }
        var body = ByteBuffer.wrap(bytes);
        for (var at = 0; at < length; at += rowBytes(tier)) {
          if (keys.has.test(body.getLong(at))) {
            rows.add(row(body.position(at)));
          }
        }
      }
      offset += length;
    }
    return rows;
  }

  private Row row(ByteBuffer body) {
    var key = body.getLong();
    var average = values(body);
    return tier == Tier.FINE
        ? new Row(key, 1, average, average)
        : new Row(key, body.getChar(), average, values(body));
  }

  private int bytesOf(int bucket) {
    return header.getChar(BUCKETS_AT + bucket * BUCKET_BYTES) * rowBytes(tier);
  }

  private static int rowBytes(Tier tier) {
    return Long.BYTES + Character.BYTES * (tier == Tier.FINE ? Row.MEASURES : 2 * Row.MEASURES + 1);
  }

  private static int bucket(long key) {
    return Math.floorMod(key, BUCKETS);
  }

  private static void put(ByteBuffer body, double[] values) {
    for (var value : values) {
      var rounded = (long) Float.floatToIntBits((float) value) + (1 << (DROPPED_BITS - 1));
      var code = Math.clamp((rounded - SMALLEST) >> DROPPED_BITS, 0, GAP - 1);
      body.putChar(Double.isNaN(value) ? GAP : (char) code);
    }
  }

  private static double[] values(ByteBuffer body) {
    var values = new double[Row.MEASURES];
    for (var i = 0; i < values.length; i++) {
      var code = body.getChar();
      values[i] =
          switch (code) {
            case 0 -> 0;
            case GAP -> Double.NaN;
            default -> Float.intBitsToFloat(SMALLEST + (code << DROPPED_BITS));
          };
    }
    return values;
  }

  private static int crc(byte[] bytes, int offset, int length) {
    var crc = new CRC32C();
    crc.update(bytes, offset, length);
    return (int) crc.getValue();
  }
}
