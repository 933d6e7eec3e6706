package dev.skein.worker.runtime.log;

import com.google.protobuf.ByteString;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.LogLine;
import java.time.Instant;

/// One line of a task's output, or a part of it.
///
/// @param stream the line's stream
/// @param at when the line was complete on disk, as exactly as the daemon saw it: see
///   [LogStreamFile]
/// @param bytes the line without the newline
/// @param partial whether the reader's next entry continues the line, because it is longer than
///   [#PART_BYTES_MAX]
/// @param end the offset in the stream at which a later reader continues after this entry
public record LogEntry(LogStream stream, Instant at, ByteString bytes, boolean partial, long end) {

  /// Longer lines come in parts.
  public static final int PART_BYTES_MAX = 16 * 1024;

  /// An unfinished line of this length is returned as if it ended there. A finished line may have
  /// any length.
  public static final int UNFINISHED_BYTES_MAX = 1 << 20;

  /// The bytes as text; invalid UTF-8 becomes U+FFFD.
  public String line() {
    return bytes.toStringUtf8();
  }

  /// The entry as it is sent to clients.
  public LogLine.Builder toLine() {
    return LogLine.newBuilder()
        .setTimestamp(Times.timestamp(at))
        .setStream(stream.proto())
        .setLine(bytes)
        .setPartial(partial);
  }
}
