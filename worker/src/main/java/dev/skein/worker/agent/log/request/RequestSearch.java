package dev.skein.worker.agent.log.request;

import dev.skein.common.time.Times;
import dev.skein.common.time.Wait;
import dev.skein.ingress.requestlog.RequestLogFiles;
import dev.skein.ingress.requestlog.RequestLogFiles.Segment;
import dev.skein.model.log.RequestFilters;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogOptions;
import dev.skein.proto.v1.LogPosition;
import dev.skein.proto.v1.LogSubscription;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;

/// One search in a node's request log. It sends the matching requests in order of time, and then
/// its positions. A follower instead keeps reading from the positions that it was given.
public final class RequestSearch {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

  /// Receives the results, and may block. Texts continue the sentence "node NAME …".
  public interface Output {
    void line(LogLine request);

    /// Where the search has stopped in one log.
    void position(LogPosition position);

    void notice(String text);

    void warning(String text);

    boolean isCancelled();
  }

  private final RequestLogFiles files;
  private final RouteIndex index;
  private final BooleanSupplier isDiskFull;
  private final LogOptions options;
  private final String nodeId;
  private final Output output;
  private final SegmentReader reader;
  private final RequestScanner scanner;
  private final Instant since;
  private final List<String> currentServiceIds;
  private final MissingRequests missing = new MissingRequests();
  private final Map<String, LogPosition> positions = new HashMap<>();

  /// The logs from which lines were sent.
  private final Set<String> sent = new HashSet<>();

  RequestSearch(
      RequestLogFiles files,
      RouteIndex index,
      BooleanSupplier isDiskFull,
      LogSubscription subscription,
      String nodeId,
      Output output) {
    this.files = files;
    this.index = index;
    this.isDiskFull = isDiskFull;
    this.nodeId = nodeId;
    this.output = output;
    options = subscription.getOptions();
    options.getPositionsList().forEach(each -> positions.put(each.getTaskId(), each));
    reader = new SegmentReader(files, output::isCancelled);
    since = Times.instant(options.getSince());
    var until = options.hasUntil() ? Times.instant(options.getUntil()) : Instant.MAX;
    var filter = subscription.getRequests();
    currentServiceIds = filter.getServiceIdsList();
    var matcher = new RequestMatcher(filter, options.getPattern());
    scanner = new RequestScanner(reader, index, filter, matcher, missing, since, until);
  }

  /// Shows that the search is making progress. Thread-safe.
  public long bytesRead() {
    return reader.bytesRead();
  }

  /// Returns when the search has ended, failed or been cancelled.
  public void run() {
    try (reader) {
      if (options.getFollow()) {
        follow();
      } else {
        searchPast();
      }
    } catch (IOException e) {
      if (!output.isCancelled()) {
        output.warning("can't read its request log: " + e);
      }
    }
  }

  private void searchPast() throws IOException {
    var logs = list();
    if (options.getTail() < 0) {
      sendForward(logs);
      findEvictions(logs, since);
    } else {
      var count = (int) Math.min(options.getTail(), RequestFilters.TAIL_MAX + 1);
      var tail = scanner.tail(logs, count);
      tail.forEach(this::send);
      if (count > 0) {
        var isFull = tail.size() == count;
        findEvictions(logs, isFull ? Times.instant(tail.getFirst().getTimestamp()) : since);
      }
    }
    for (var log : logs) {
      scanner.findLaterGaps(log);
    }
    missing.report(output);
    if (isDiskFull.getAsBoolean()) {
      // The proxy can't even record a gap.
      output.notice("has a full disk, so its latest requests may be missing");
    }
    for (var log : options.hasUntil() ? List.<WriterLog>of() : logs) {
      var newest = log.segments().getLast();
      if (sent.contains(log.id())
          || (!newest.last().isBefore(since) && scanner.hasRoute(log, newest))) {
        output.position(end(log));
      }
    }
  }

  /// Notes the route's services whose logs don't reach back to `from`.
  private void findEvictions(List<WriterLog> logs, Instant from) throws IOException {
    var byService = logs.stream().collect(Collectors.groupingBy(WriterLog::serviceId));
    for (var serviceId : files.serviceIds()) {
      var until = files.evictedUntil(serviceId);
      if (until != null
          && !until.isBefore(from)
          && (currentServiceIds.contains(serviceId)
              || hasRoute(byService.getOrDefault(serviceId, List.of())))) {
        missing.evicted(until);
      }
    }
  }

  private boolean hasRoute(List<WriterLog> logs) throws IOException {
    for (var log : logs) {
      if (scanner.hasRoute(log, log.segments().getFirst())) {
        return true;
      }
    }
    return false;
  }

  private void follow() throws IOException {
    while (!output.isCancelled()) {
      var logs = list();
      positions.keySet().retainAll(logs.stream().map(WriterLog::id).collect(Collectors.toSet()));
      var grown = logs.stream().filter(this::hasGrown).toList();
      sendForward(grown);
      for (var log : grown) {
        positions.put(log.id(), end(log));
      }
      missing.report(output);
      reader.close();
      Wait.pause(POLL_INTERVAL, "new requests");
    }
  }

  private boolean hasGrown(WriterLog log) {
    var newest = log.segments().getLast();
    return !log.position(newest, newest.bytes()).equals(positions.get(log.id()));
  }

  private List<WriterLog> list() throws IOException {
    var logs = WriterLog.list(files, nodeId);
    index.retain(
        logs.stream()
            .flatMap(log -> log.segments().stream())
            .map(Segment::path)
            .collect(Collectors.toSet()));
    return logs;
  }

  /// Merges the logs by time, up to the sizes that they had when they were listed.
  private void sendForward(List<WriterLog> logs) throws IOException {
    var cursors =
        new PriorityQueue<>(
            Comparator.comparing(RequestScanner.Cursor::head, RequestScanner.BY_TIME));
    for (var log : logs) {
      var cursor = scanner.new Cursor(log, positions.get(log.id()));
      if (cursor.advance()) {
        cursors.add(cursor);
      }
    }
    for (var cursor = cursors.poll(); cursor != null; cursor = cursors.poll()) {
      send(cursor.take());
      if (cursor.advance()) {
        cursors.add(cursor);
      }
    }
  }

  private void send(LogLine line) {
    if (!options.getFollow()) {
      sent.add(line.getTaskId());
    }
    output.line(line);
  }

  private LogPosition end(WriterLog log) throws IOException {
    var newest = log.segments().getLast();
    try {
      return log.position(newest, reader.endOfLines(newest));
    } catch (NoSuchFileException _) {
      return log.position(newest, newest.bytes());
    }
  }
}
