package dev.skein.worker.agent.log.forward;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.skein.common.file.AtomicFile;
import dev.skein.ingress.requestlog.RequestLogExpiry;
import dev.skein.ingress.requestlog.RequestLogFiles;
import dev.skein.ingress.requestlog.RequestLogFiles.Segment;
import dev.skein.ingress.requestlog.RequestLogFormat;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Tracks how far the requests of routes that set `access-log` were forwarded. Lines that were
/// taken count as sent only after [#confirm], which stores the positions. Confined to one thread.
final class UnsentRequests {
  static final String MISSING =
      "skein: lines may be missing here: the request log deleted a file that was being forwarded";

  private static final Logger LOG = LoggerFactory.getLogger(UnsentRequests.class);
  private static final String SERVICE_FIELD = ",\"service\":\"";

  /// How often the logs of all services are listed, most of which have nothing to forward.
  private static final Duration SCAN_PERIOD = Duration.ofSeconds(5);

  /// @param service its name, or its ID if the line has no name
  record Line(Instant time, String service, String text) {}

  /// The segments of one writer, which are read in order.
  private record Source(String serviceId, String writer) {}

  /// @param segment the time of the segment's first line
  /// @param examined the offset up to which the segment has no further complete line
  /// @param turn when it was read, by [#turns]
  private record Position(Instant segment, long offset, long examined, long turn) {}

  private static final Position START = new Position(Instant.MIN, 0, 0, 0);

  /// A segment that has unsent bytes.
  record Backlog(String serviceId, Segment segment) {
    private Source source() {
      return new Source(serviceId, segment.writer());
    }
  }

  private final RequestLogFiles files;
  private final Path positionsFile;
  private final InstantSource clock;
  private final Map<Source, Position> confirmed = new HashMap<>();
  private final Map<Source, Position> taken = new HashMap<>();

  /// The sources whose position is in a segment that was deleted to make room.
  private final Set<Source> evicted = new HashSet<>();

  private Set<String> exporting = Set.of();
  private Instant scanned = Instant.EPOCH;
  private long turns;

  /// @param positionsFile must be out of the proxy's reach
  UnsentRequests(RequestLogFiles files, Path positionsFile, InstantSource clock) {
    this.files = files;
    this.positionsFile = positionsFile;
    this.clock = clock;
    load();
  }

  /// The next segment of each writer that has unsent lines, those first that have waited longest.
  List<Backlog> waiting() throws IOException {
    var now = clock.instant();
    boolean scan = Duration.between(scanned, now).abs().compareTo(SCAN_PERIOD) >= 0;
    var segments = new HashMap<Source, List<Segment>>();
    for (var serviceId : scan ? files.serviceIds() : exporting) {
      for (var segment : files.exportedSegments(serviceId)) {
        var source = new Source(serviceId, segment.writer());
        segments.computeIfAbsent(source, _ -> new ArrayList<>()).add(segment);
      }
    }
    if (scan) {
      scanned = now;
      exporting = Set.copyOf(segments.keySet().stream().map(Source::serviceId).toList());
      confirmed.keySet().retainAll(segments.keySet());
    }
    evicted.clear();
    var waiting = new ArrayList<Backlog>();
    segments.forEach((source, ofSource) -> {
      var at = position(source);
      if (!RequestLogExpiry.isExpired(at.segment, now)
          && ofSource.getFirst().first().isAfter(at.segment)) {
        evicted.add(source);
      }
      ofSource.stream()
          .filter(each -> !each.first().isBefore(at.segment))
          .filter(each -> each.bytes() > (each.first().equals(at.segment) ? at.examined : 0))
          .findFirst()
          .ifPresent(each -> waiting.add(new Backlog(source.serviceId, each)));
    });
    waiting.sort(Comparator.comparingLong(each -> position(each.source()).turn));
    return waiting;
  }

  private Position position(Source source) {
    return taken.getOrDefault(source, confirmed.getOrDefault(source, START));
  }

  /// Takes the next complete lines of a backlog, about so many bytes of them.
  List<Line> take(Backlog backlog, long bytesMax) throws IOException {
    var segment = backlog.segment;
    var at = position(backlog.source());
    long offset = at.segment.equals(segment.first()) ? at.offset : 0;
    var bytes = ByteBuffer.allocate((int) Math.max(bytesMax, RequestLogFormat.LINE_BYTES_MAX));
    try (var in = segment.open()) {
      in.read(bytes, offset);
    } catch (NoSuchFileException e) {
      return List.of();
    }
    var text = new String(bytes.array(), 0, bytes.position(), US_ASCII);
    int complete = text.lastIndexOf('\n') + 1;
    var lines = new ArrayList<Line>();
    text.substring(0, complete).lines().forEach(each -> lines.add(parse(each, backlog)));
    if (evicted.contains(backlog.source())) {
      var service = lines.isEmpty() ? backlog.serviceId : lines.getFirst().service;
      lines.addFirst(new Line(segment.first(), service, MISSING));
    }
    // A full buffer without a newline is damage, such as zeros after a power failure.
    long next = offset + (complete == 0 && !bytes.hasRemaining() ? text.length() : complete);
    long examined = bytes.hasRemaining() ? offset + text.length() : next;
    taken.put(backlog.source(), new Position(segment.first(), next, examined, ++turns));
    return lines;
  }

  private static Line parse(String text, Backlog backlog) {
    int field = text.indexOf(SERVICE_FIELD);
    int start = field + SERVICE_FIELD.length();
    int end = field < 0 ? -1 : text.indexOf('"', start);
    var service = end < 0 ? backlog.serviceId : text.substring(start, end);
    int time = RequestLogFormat.TIME_PREFIX.length();
    try {
      return new Line(
          Instant.parse(text.substring(time, time + RequestLogFormat.TIME_LENGTH)), service, text);
    } catch (DateTimeParseException | IndexOutOfBoundsException damaged) {
      return new Line(backlog.segment.first(), service, text);
    }
  }

  /// The receiver has all lines that were taken.
  void confirm() {
    if (taken.isEmpty()) {
      return;
    }
    confirmed.putAll(taken);
    taken.clear();
    var text = new StringBuilder();
    confirmed.forEach((source, at) ->
        text.append(
            "%s %s %s %d\n".formatted(source.serviceId, source.writer, at.segment, at.offset)));
    try {
      AtomicFile.write(positionsFile, ".new", text.toString().getBytes(US_ASCII));
    } catch (IOException e) {
      // At worst the next daemon repeats lines.
      LOG.debug("the positions in the request log are not stored", e);
    }
  }

  /// The lines that were taken since the last confirmation must be sent again.
  void rewind() {
    taken.clear();
  }

  private void load() {
    try {
      for (var line : Files.readAllLines(positionsFile, US_ASCII)) {
        var words = line.split(" ", -1);
        long offset = Math.max(0, Long.parseLong(words[3]));
        var position = new Position(Instant.parse(words[2]), offset, offset, 0);
        confirmed.put(new Source(words[0], words[1]), position);
      }
    } catch (IOException
        | DateTimeParseException
        | NumberFormatException
        | IndexOutOfBoundsException e) {
      LOG.debug("requests without a stored position are forwarded from the oldest", e);
    }
  }
}
