package dev.skein.ingress.requestlog;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The layout of a node's request log: `SERVICE_ID/FIRST-WRITER.jsonl`, with the lines of
/// [RequestLogFormat].
///
/// `FIRST` is the time of the segment's first line, in microseconds since 1970. Times never
/// decrease within a segment, nor from one segment of a writer to its next. Segments of different
/// writers can overlap, because two proxies run during an upgrade, and a proxy has a second writer
/// for the routes that set `access-log`. A segment is only appended to, and only by the proxy that
/// created it. It is never renamed, but may be deleted at any time.
///
/// The proxy's user owns these files, so the daemon follows no symbolic link among them.
public record RequestLogFiles(Path directory) {
  /// The name of [#directory] in the proxy's log directory.
  public static final String NAME = "requests";

  /// The longest time between the first and the last line of a segment.
  public static final Duration SEGMENT_SPAN = Duration.ofHours(6);

  /// Begins the names of the writers for routes that set `access-log`, and no others.
  static final String EXPORTED = "x";

  /// An empty file among a service's segments, whose modification time is [#evictedUntil].
  private static final String EVICTED = "evicted";

  private static final Pattern SERVICE_ID = Pattern.compile("[\\w()-]{1,128}");
  private static final Pattern SEGMENT = Pattern.compile("([0-9]{16})-([0-9a-z]{1,32})\\.jsonl");

  /// One file of a service's log.
  ///
  /// @param first no line is older
  /// @param last no line is newer; the last line may be much older
  /// @param bytes the size when it was listed
  public record Segment(Path path, String writer, Instant first, Instant last, long bytes) {
    /// Whether it may have lines from `since` to `until`, both included.
    public boolean overlaps(Instant since, Instant until) {
      return !first.isAfter(until) && !last.isBefore(since);
    }

    /// Opens it for reading.
    ///
    /// @throws NoSuchFileException if it has been deleted since it was listed
    public FileChannel open() throws IOException {
      return FileChannel.open(path, StandardOpenOption.READ, NOFOLLOW_LINKS);
    }
  }

  /// The IDs of the services that have a log, including removed services.
  public List<String> serviceIds() throws IOException {
    return list(directory).stream()
        .filter(each -> Files.isDirectory(each, NOFOLLOW_LINKS))
        .map(each -> String.valueOf(each.getFileName()))
        .filter(SERVICE_ID.asMatchPredicate())
        .sorted()
        .toList();
  }

  /// A service's segments, ordered by their first lines. Empty for a service without a log.
  public List<Segment> segments(String serviceId) throws IOException {
    return segments(serviceId, "");
  }

  /// Only the segments of the routes that set `access-log`, which log forwarding includes.
  public List<Segment> exportedSegments(String serviceId) throws IOException {
    return segments(serviceId, EXPORTED);
  }

  private List<Segment> segments(String serviceId, String writerPrefix) throws IOException {
    if (!SERVICE_ID.matcher(serviceId).matches() || Files.isSymbolicLink(directory)) {
      return List.of();
    }
    var newestFirst = new ArrayList<Segment>();
    var nextOfWriter = new HashMap<String, Instant>();
    var paths = list(directory.resolve(serviceId));
    paths.sort(Comparator.reverseOrder());
    for (var path : paths) {
      var name = SEGMENT.matcher(String.valueOf(path.getFileName()));
      long bytes =
          name.matches() && name.group(2).startsWith(writerPrefix) ? regularSize(path) : -1;
      if (bytes >= 0) {
        var first = RequestLogFormat.instant(Long.parseLong(name.group(1)));
        var limit = first.plus(SEGMENT_SPAN);
        var next = nextOfWriter.put(name.group(2), first);
        var last = next != null && next.isBefore(limit) ? next : limit;
        newestFirst.add(new Segment(path, name.group(2), first, last, bytes));
      }
    }
    return List.copyOf(newestFirst.reversed());
  }

  /// The path of a segment.
  ///
  /// @param writer up to 32 digits and lowercase letters
  public Path segment(String serviceId, Instant first, String writer) {
    if (!SERVICE_ID.matcher(serviceId).matches()) {
      throw new IllegalArgumentException("not a service ID: " + serviceId);
    }
    var name = "%016d-%s.jsonl".formatted(RequestLogFormat.micros(first), writer);
    return directory.resolve(serviceId).resolve(name);
  }

  /// Deletes a segment to make room, and records that for [#evictedUntil].
  public void evict(Path segment) throws IOException {
    FileTime written;
    try {
      written = Files.getLastModifiedTime(segment, NOFOLLOW_LINKS);
      Files.delete(segment);
    } catch (NoSuchFileException e) {
      return;
    }
    var marker = segment.resolveSibling(EVICTED);
    if (!Files.exists(marker, NOFOLLOW_LINKS)) {
      Files.write(marker, new byte[0]);
    } else if (Files.getLastModifiedTime(marker).compareTo(written) > 0) {
      return;
    }
    Files.setLastModifiedTime(marker, written);
  }

  /// Returns the time of a service's newest line that was deleted to make room, or null.
  public @Nullable Instant evictedUntil(String serviceId) throws IOException {
    try {
      return Files.getLastModifiedTime(evictionMarker(serviceId), NOFOLLOW_LINKS).toInstant();
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  Path evictionMarker(String serviceId) {
    return directory.resolve(serviceId).resolve(EVICTED);
  }

  /// Returns -1 unless the path is a regular file.
  private static long regularSize(Path path) throws IOException {
    try {
      var attributes = Files.readAttributes(path, BasicFileAttributes.class, NOFOLLOW_LINKS);
      return attributes.isRegularFile() ? attributes.size() : -1;
    } catch (NoSuchFileException e) {
      return -1;
    }
  }

  private static List<Path> list(Path parent) throws IOException {
    var paths = new ArrayList<Path>();
    if (!Files.isDirectory(parent, NOFOLLOW_LINKS)) {
      return paths;
    }
    try (var entries = Files.newDirectoryStream(parent)) {
      entries.forEach(paths::add);
    } catch (NoSuchFileException e) {
      paths.clear();
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
    return paths;
  }
}
