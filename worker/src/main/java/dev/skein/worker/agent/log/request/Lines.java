package dev.skein.worker.agent.log.request;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.skein.ingress.requestlog.RequestLogFormat;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.time.DateTimeException;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Iterates over the complete lines in one block of a segment, and skips those that are too long.
/// Valid until its [SegmentReader] reads again.
final class Lines {
  private static final VarHandle LONGS =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
  private static final long ONES = 0x0101010101010101L;

  static final int TIME_END = RequestLogFormat.TIME_PREFIX.length() + RequestLogFormat.TIME_LENGTH;

  final byte[] bytes;

  /// The current line's range in [#bytes], without its newline.
  int from;

  int to = -1;

  private final int length;
  private final long offset;

  /// @param offset where the block begins in its segment
  Lines(byte[] bytes, int length, long offset) {
    this.bytes = bytes;
    this.length = length;
    this.offset = offset;
  }

  /// Moves to the next line; false if the block has no further one.
  boolean next() {
    while (skipLine()) {
      if (to - from < RequestLogFormat.LINE_BYTES_MAX) {
        return true;
      }
    }
    return false;
  }

  /// Moves past the next newline; false if there is none.
  boolean skipLine() {
    var newline = newlineFrom(to + 1);
    if (newline >= 0) {
      from = to + 1;
      to = newline;
    }
    return newline >= 0;
  }

  /// The offset in the segment after the current line, or of the block before the first line.
  long endOffset() {
    return offset + to + 1;
  }

  /// Where to read on once [#next] has returned false. Skips a full block without a newline.
  long nextOffset() {
    return to < 0 && length == bytes.length ? offset + length : endOffset();
  }

  /// The current line's time; null if the line is damaged.
  @Nullable Instant time() {
    if (to - from < TIME_END) {
      return null;
    }
    var text = new String(bytes, from, TIME_END, ISO_8859_1);
    try {
      return text.startsWith(RequestLogFormat.TIME_PREFIX)
          ? Instant.parse(text.substring(RequestLogFormat.TIME_PREFIX.length()))
          : null;
    } catch (DateTimeException _) {
      return null;
    }
  }

  /// Tests eight bytes at a time.
  private int newlineFrom(int start) {
    var at = start;
    for (; at + Long.BYTES <= length; at += Long.BYTES) {
      var word = (long) LONGS.get(bytes, at) ^ (ONES * '\n');
      var zeros = (word - ONES) & ~word & (ONES << 7);
      if (zeros != 0) {
        return at + Long.numberOfTrailingZeros(zeros) / Byte.SIZE;
      }
    }
    for (; at < length; at++) {
      if (bytes[at] == '\n') {
        return at;
      }
    }
    return -1;
  }
}
