package dev.skein.worker.agent.log.request;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.skein.ingress.requestlog.RequestLogFiles.Segment;
import dev.skein.model.log.RequestFilters;
import dev.skein.proto.v1.RequestFilter;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/// Remembers which routes each segment has requests of. Any service may once have had a route, so a
/// search considers the logs of all services, and this lets it skip the unrelated ones. Each part
/// of a segment is indexed once, and only as far as a search needs. Thread-safe.
final class RouteIndex {
  /// A segment with more routes, or with a longer key, is read by every search.
  private static final int ROUTES_MAX = 64;

  private static final int KEY_BYTES_MAX = 1_024;

  private static final BytePattern ROUTE = new BytePattern(",\"route\":\"");
  private static final BytePattern TASK = new BytePattern(",\"task\":");
  private static final String STACK = ",\"stack\":\"";

  private record Source(String route, String stack) {
    boolean matches(RequestFilter filter) {
      return RequestFilters.mayMatch(filter, route) && RequestFilters.matchesStack(filter, stack);
    }
  }

  /// The sources of the lines before an offset.
  private record Entry(long offset, Set<Source> sources, boolean isUnknown) {
    boolean matches(RequestFilter filter) {
      return isUnknown || sources.stream().anyMatch(source -> source.matches(filter));
    }
  }

  private final Map<Path, Entry> entries = new ConcurrentHashMap<>();

  /// Forgets the segments that no longer exist.
  void retain(Set<Path> segments) {
    entries.keySet().retainAll(segments);
  }

  /// Whether the segment may have requests with the filter's address and stacks.
  boolean mayMatch(Segment segment, RequestFilter filter, SegmentReader reader) throws IOException {
    var entry = entries.getOrDefault(segment.path(), new Entry(0, Set.of(), false));
    while (!entry.matches(filter) && entry.offset < segment.bytes()) {
      var extended = extend(entry, reader.read(segment, entry.offset, segment.bytes()));
      if (extended.offset == entry.offset) {
        break;
      }
      entry = entries.merge(segment.path(), extended, (a, b) -> a.offset > b.offset ? a : b);
    }
    return entry.matches(filter);
  }

  private static Entry extend(Entry entry, Lines lines) {
    var sources = new HashSet<>(entry.sources);
    var bytes = lines.bytes;
    var previousFrom = 0;
    var previousTo = 0;
    while (lines.next()) {
      // The route, the service and the stack stand together.
      var from = ROUTE.endIn(bytes, lines.from + Lines.TIME_END, lines.to);
      var to = from < 0 ? -1 : TASK.endIn(bytes, from, lines.to);
      if (to >= 0 && !Arrays.equals(bytes, from, to, bytes, previousFrom, previousTo)) {
        previousFrom = from;
        previousTo = to;
        var key = new String(bytes, from, to - from, ISO_8859_1);
        var stack = key.indexOf(STACK);
        sources.add(new Source(text(key, 0), stack < 0 ? "" : text(key, stack + STACK.length())));
        if (sources.size() > ROUTES_MAX || key.length() > KEY_BYTES_MAX || key.contains("\\")) {
          return new Entry(Long.MAX_VALUE, Set.of(), true);
        }
      }
    }
    return new Entry(lines.nextOffset(), Set.copyOf(sources), false);
  }

  /// Reads up to the next quote. A key ends with a quoted name, so there is one.
  private static String text(String key, int from) {
    return key.substring(from, key.indexOf('"', from));
  }
}
