package dev.skein.worker.agent.log.request;

import dev.skein.common.time.Times;
import dev.skein.ingress.requestlog.RequestLogFiles.Segment;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogPosition;
import dev.skein.proto.v1.RequestFilter;
import dev.skein.worker.agent.log.request.RequestMatcher.Gap;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Finds the matching requests in a period, forward or from the end. Owned by one thread.
final class RequestScanner {
  /// Lines with the same time keep their order in the log.
  static final Comparator<LogLine> BY_TIME =
      Comparator.comparing(LogLine::getTimestamp, Times::compare)
          .thenComparing(LogLine::getTaskId)
          .thenComparingLong(LogLine::getSegment)
          .thenComparingLong(LogLine::getEndOffset);

  private static final int GAP_BYTES_MAX = 256;

  private final SegmentReader reader;
  private final RouteIndex index;
  private final RequestFilter filter;
  private final RequestMatcher matcher;
  private final MissingRequests missing;
  private final Instant since;
  private final Instant until;

  RequestScanner(
      SegmentReader reader,
      RouteIndex index,
      RequestFilter filter,
      RequestMatcher matcher,
      MissingRequests missing,
      Instant since,
      Instant until) {
    this.reader = reader;
    this.index = index;
    this.filter = filter;
    this.matcher = matcher;
    this.missing = missing;
    this.since = since;
    this.until = until;
  }

  /// Whether the segment may have requests of the route, or their gaps. False if it was deleted.
  boolean hasRoute(WriterLog log, Segment segment) throws IOException {
    try {
      return isRelevant(log, segment);
    } catch (NoSuchFileException _) {
      return false;
    }
  }

  /// A gap names no route, so the index can't rule out a segment of the route's own service.
  private boolean isRelevant(WriterLog log, Segment segment) throws IOException {
    return filter.getServiceIdsList().contains(log.serviceId())
        || index.mayMatch(segment, filter, reader);
  }

  /// Notes the gaps that reach into the period, but end in a later segment. A gap is written when
  /// it ends, so it is that segment's first line.
  void findLaterGaps(WriterLog log) throws IOException {
    for (var segment : log.segments()) {
      var gap = segment.first().isAfter(until) ? leadingGap(segment) : null;
      if (gap != null && !gap.since().isAfter(until) && hasRoute(log, segment)) {
        missing.dropped(gap);
      }
    }
  }

  private @Nullable Gap leadingGap(Segment segment) throws IOException {
    try {
      var lines = reader.read(segment, 0, Math.min(GAP_BYTES_MAX, segment.bytes()));
      return lines.next() ? RequestMatcher.gap(lines) : null;
    } catch (NoSuchFileException _) {
      return null;
    }
  }

  /// Reads one log forward, and holds the matches of at most one block.
  final class Cursor {
    private final WriterLog log;
    private final @Nullable LogPosition start;
    private final Instant from;
    private final Iterator<Segment> segments;
    private final ArrayDeque<LogLine> matches = new ArrayDeque<>();
    private @Nullable Segment segment;
    private long offset;
    private long end;

    /// @param start null to begin at `since`
    Cursor(WriterLog log, @Nullable LogPosition start) {
      this.log = log;
      this.start = start;
      from = start == null ? since : Instant.MIN;
      segments =
          log.segments().stream()
              .filter(each -> start == null || WriterLog.number(each) >= start.getSegment())
              .filter(each -> each.overlaps(from, until))
              .iterator();
    }

    /// Reads on until there is a [#head]; false at the end of the log.
    boolean advance() throws IOException {
      while (matches.isEmpty()) {
        try {
          if (segment != null && offset < end) {
            readBlock(segment);
          } else if (segments.hasNext()) {
            enter(segments.next());
          } else {
            return false;
          }
        } catch (NoSuchFileException _) {
          missing.deletedUnread();
          segment = null;
        }
      }
      return true;
    }

    LogLine head() {
      return matches.element();
    }

    LogLine take() {
      return matches.remove();
    }

    private void enter(Segment next) throws IOException {
      segment = isRelevant(log, next) ? next : null;
      if (segment == null) {
        return;
      }
      var resumes = start != null && start.getSegment() == WriterLog.number(next);
      offset = start != null && resumes ? start.getOffset() : reader.seekBefore(next, from);
      end = reader.seekAfter(next, until);
      if (start != null && start.getSegment() < WriterLog.number(log.segments().getFirst())) {
        missing.deletedUnread();
      }
    }

    private void readBlock(Segment current) throws IOException {
      var lines = reader.read(current, offset, end);
      while (lines.next()) {
        var time = candidateTime(lines, from, missing::dropped);
        var request = time == null ? null : matcher.match(RequestMatcher.text(lines), time);
        if (request != null) {
          matches.add(log.line(current, lines.endOffset(), request));
        }
      }
      // Without progress, only a torn line is left.
      offset = lines.nextOffset() > offset ? lines.nextOffset() : end;
    }
  }

  /// Returns the time of a line that may match, or else null. Passes on a gap in the period.
  private @Nullable Instant candidateTime(Lines line, Instant from, Consumer<Gap> gaps) {
    var gap = RequestMatcher.gap(line);
    if (gap != null && !gap.until().isBefore(from) && !gap.since().isAfter(until)) {
      gaps.accept(gap);
    }
    var time = gap == null && matcher.mayMatch(line) ? line.time() : null;
    return time == null || time.isBefore(from) || time.isAfter(until) ? null : time;
  }

  /// Returns the last matches of all logs, the oldest first. Reads no further back than it must.
  List<LogLine> tail(List<WriterLog> logs, int count) throws IOException {
    record Part(WriterLog log, Segment segment) {}
    var newestFirst =
        logs.stream()
            .flatMap(log -> log.segments().reversed().stream().map(each -> new Part(log, each)))
            .filter(part -> count > 0 && part.segment.overlaps(since, until))
            .sorted(Comparator.comparing((Part part) -> part.segment.last()).reversed())
            .toList();
    var tail = new Tail(count);
    for (var part : newestFirst) {
      try {
        if (tail.wants(part.segment.last()) && isRelevant(part.log, part.segment)) {
          readBackward(part.log, part.segment, tail);
        }
      } catch (NoSuchFileException _) {
        missing.deletedUnread();
      }
    }
    return tail.lines.stream().sorted(BY_TIME).toList();
  }

  /// The newest lines so far.
  private static final class Tail {
    private final PriorityQueue<LogLine> lines = new PriorityQueue<>(BY_TIME);
    private final int count;

    Tail(int count) {
      this.count = count;
    }

    boolean wants(Instant time) {
      return lines.size() < count || !time.isBefore(Times.instant(lines.element().getTimestamp()));
    }

    void add(LogLine line) {
      lines.add(line);
      if (lines.size() > count) {
        lines.remove();
      }
    }
  }

  private void readBackward(WriterLog log, Segment segment, Tail tail) throws IOException {
    record Candidate(Instant time, String text, long endOffset) {}
    var start = reader.seekBefore(segment, since);
    for (var end = reader.seekAfter(segment, until); end > start; ) {
      var from = Math.max(start, end - SegmentReader.BLOCK_BYTES);
      var lines = reader.read(segment, from, end);
      // The block's first line may begin in the block before it, which then ends after that line.
      var isCut = from > start && lines.skipLine();
      end = isCut && lines.endOffset() < end ? lines.endOffset() : from;
      var candidates = new ArrayList<Candidate>();
      var gaps = new ArrayList<Gap>();
      Instant first = null;
      while (lines.next()) {
        first = first == null ? lines.time() : first;
        var time = candidateTime(lines, since, gaps::add);
        if (time != null) {
          candidates.add(new Candidate(time, RequestMatcher.text(lines), lines.endOffset()));
        }
      }
      for (var each : candidates.reversed()) {
        var request = tail.wants(each.time) ? matcher.match(each.text, each.time) : null;
        if (request != null) {
          tail.add(log.line(segment, each.endOffset, request));
        }
      }
      gaps.stream().filter(gap -> tail.wants(gap.until())).forEach(missing::dropped);
      if (first != null && !tail.wants(first)) {
        return;
      }
    }
  }
}
