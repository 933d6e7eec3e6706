package dev.skein.ingress.requestlog;

import static dev.skein.ingress.requestlog.RequestLogFormat.instant;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE_NEW;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Writes the segments of one [LogDestination], and keeps the promises of [RequestLogFiles] about
/// them. It never continues a segment that may end in a torn line. It keeps no file open, because a
/// proxy may serve thousands of services. Not thread-safe.
final class SegmentWriter {
  static final FileAttribute<?> PRIVATE_FILE = mode("rw-------");
  private static final FileAttribute<?> PRIVATE_DIRECTORY = mode("rwx------");

  private static final int BUFFER_BYTES = 64 << 10;
  private static final long MICROS_PER_SECOND = 1_000_000;
  private static final long SPAN_MICROS =
      TimeUnit.MICROSECONDS.convert(RequestLogFiles.SEGMENT_SPAN);
  private static final int PREFIX_BYTES = RequestLogFormat.TIME_PREFIX.length();
  private static final int HEAD_BYTES = PREFIX_BYTES + RequestLogFormat.TIME_LENGTH;
  private static final int FRACTION_DIGITS = 6;

  /// A line that is at most this much older than the previous one gets the previous one's time:
  /// event loops race. An older line means that the clock was set back.
  private static final long REORDERING_MICROS_MAX = MICROS_PER_SECOND;

  /// What all writers of a proxy share.
  ///
  /// @param names returns a name that no writer has had
  record Context(
      RequestLogFiles files,
      SpaceBudget budget,
      AccessLog accessLog,
      Supplier<String> names,
      Consumer<IOException> failures) {}

  private final Context context;
  private final LogDestination destination;
  private String name;
  private @Nullable Path segment;
  private long segmentMicros;
  private long segmentBytes;
  private long lastMicros;

  /// The beginning of a line, for the second `headSecond`.
  private byte[] head = {};

  private long headSecond = -1;
  private byte[] buffer = {};
  private int buffered;
  private long bufferMicros;

  /// Lines that were dropped, and that no segment mentions yet.
  private @Nullable Gap gap;

  SegmentWriter(Context context, LogDestination destination) {
    this.context = context;
    this.destination = destination;
    name = newName();
  }

  /// Buffers a line.
  ///
  /// @param bytes has the line from the end of its time
  void add(long micros, byte[] bytes, int offset, int length) {
    int size = HEAD_BYTES + length;
    if (buffered + size > BUFFER_BYTES || micros - bufferMicros > SPAN_MICROS) {
      writeLines();
    }
    if (micros < lastMicros - REORDERING_MICROS_MAX) {
      writeLines();
      name = newName();
      segment = null;
      lastMicros = micros;
    }
    if (buffered == 0) {
      writeGap();
      bufferMicros = Math.max(lastMicros, micros);
    }
    lastMicros = Math.max(lastMicros, micros);
    if (buffered + size > buffer.length) {
      buffer = Arrays.copyOf(buffer, Math.min(BUFFER_BYTES, 2 * (buffered + size)));
    }
    System.arraycopy(head(lastMicros), 0, buffer, buffered, HEAD_BYTES);
    System.arraycopy(bytes, offset, buffer, buffered + HEAD_BYTES, length);
    if (destination.exported()) {
      context.accessLog.add(buffer, buffered, size);
    }
    buffered += size;
  }

  private byte[] head(long micros) {
    if (micros / MICROS_PER_SECOND != headSecond) {
      headSecond = micros / MICROS_PER_SECOND;
      var text = RequestLogFormat.TIME_PREFIX + RequestLogFormat.time(instant(micros));
      head = text.getBytes(US_ASCII);
    }
    int fraction = HEAD_BYTES - "Z".length() - FRACTION_DIGITS;
    RequestLine.writeDigits(micros % MICROS_PER_SECOND, FRACTION_DIGITS, head, fraction);
    return head;
  }

  void dropped(Gap more) {
    gap = gap == null ? more : gap.plus(more);
  }

  /// Writes all that it can. Returns whether it had nothing to write.
  boolean flush() {
    if (buffered == 0 && gap == null) {
      buffer = new byte[0];
      return true;
    }
    writeLines();
    writeGap();
    return false;
  }

  /// Whether a gap could not be written yet.
  boolean hasGap() {
    return gap != null;
  }

  /// Whether a line of this time would need a new segment, so that a new writer would do as well.
  boolean isExpired(long micros) {
    return micros - segmentMicros > SPAN_MICROS;
  }

  private void writeLines() {
    if (buffered == 0) {
      return;
    }
    var lines = ByteBuffer.wrap(buffer, 0, buffered);
    if (!write(lines, bufferMicros)) {
      int lost = 0;
      for (int i = lines.position(); i < buffered; i++) {
        lost += buffer[i] == '\n' ? 1 : 0;
      }
      dropped(new Gap(bufferMicros, lastMicros, lost));
    }
    buffered = 0;
  }

  private void writeGap() {
    if (gap == null) {
      return;
    }
    lastMicros = Math.max(lastMicros, gap.untilMicros());
    var line = RequestLogFormat.gap(instant(gap.sinceMicros()), instant(lastMicros), gap.dropped());
    if (write(ByteBuffer.wrap(line.getBytes(US_ASCII)), lastMicros)) {
      gap = null;
    }
  }

  /// Appends lines whose times are from `firstMicros` to `lastMicros`. Returns whether all arrived.
  private boolean write(ByteBuffer lines, long firstMicros) {
    try (var out = open(firstMicros)) {
      while (lines.hasRemaining()) {
        out.write(lines);
      }
    } catch (IOException e) {
      context.failures.accept(e);
    }
    if (segment != null && lines.position() > 0) {
      segmentBytes += lines.position();
      context.budget.wrote(destination.serviceId(), segment, lines.position());
      if (lines.hasRemaining()) {
        segment = null;
      }
    }
    return !lines.hasRemaining();
  }

  private FileChannel open(long firstMicros) throws IOException {
    if (segment != null
        && segmentBytes < context.budget.limits().segmentBytes()
        && !isExpired(lastMicros)) {
      try {
        return FileChannel.open(segment, APPEND);
      } catch (NoSuchFileException e) {
        // It was deleted to make room.
        segment = null;
      }
    }
    if (firstMicros == segmentMicros) {
      name = newName();
    }
    segment = null;
    segmentMicros = firstMicros;
    segmentBytes = 0;
    return create(instant(firstMicros));
  }

  private FileChannel create(Instant first) throws IOException {
    var path = context.files.segment(destination.serviceId(), first, name);
    Files.createDirectories(
        context.files.directory().resolve(destination.serviceId()), PRIVATE_DIRECTORY);
    var out = FileChannel.open(path, Set.of(CREATE_NEW, APPEND), PRIVATE_FILE);
    segment = path;
    return out;
  }

  private String newName() {
    return (destination.exported() ? RequestLogFiles.EXPORTED : "") + context.names.get();
  }

  private static FileAttribute<?> mode(String permissions) {
    return PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(permissions));
  }
}
