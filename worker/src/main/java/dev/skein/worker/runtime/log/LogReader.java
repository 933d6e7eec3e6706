package dev.skein.worker.runtime.log;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Reads one task's log line by line, both streams in the order of arrival.
///
/// Confined to one thread, which [#next] may block. Any thread may call [#close], which ends a
/// waiting [#next]. Memory is bounded: 64 KiB for each stream, and the index of its times.
public final class LogReader implements AutoCloseable {

  /// How long an unfinished line must not have grown, for a follower that asks for such lines.
  static final Duration UNFINISHED_AFTER = Duration.ofSeconds(1);

  /// The limits of [#nextEntries]; the last entry may exceed the bytes.
  private static final int ENTRIES_MAX = 1_024;

  private static final int BYTES_MAX = 128 << 10;

  private static final int SEARCH_GROWTH = 16;

  private final TaskLog log;
  private final LogOptions options;
  private final List<LogCursor> cursors = new ArrayList<>();
  private final Map<LogCursor, Long> limits = new HashMap<>();
  private final Map<LogStream, Long> starts = new EnumMap<>(LogStream.class);

  /// Where each cursor's latest matching line begins, so that no line is matched twice.
  private final Map<LogCursor, Long> matches = new HashMap<>();

  private int tailLines;
  private volatile boolean closed;

  // Whether the cursors know all that is to be read.
  private boolean complete;
  private boolean over;

  LogReader(TaskLog log, LogOptions options) throws IOException {
    this.log = log;
    this.options = options;
    complete = log.ended() || !options.follow();
    try {
      open();
    } catch (IOException e) {
      close();
      throw e;
    }
  }

  private void open() throws IOException {
    log.observe();
    for (var stream : LogStream.values()) {
      if (options.streams().contains(stream)) {
        var cursor = new LogCursor(stream, log.stream(stream));
        cursors.add(cursor);
        limits.put(cursor, cursor.end());
      }
    }
    if (options.tail() >= 0 && options.offsets().isEmpty()) {
      seekToTail(options.tail());
    }
    for (var cursor : cursors) {
      var offset = options.offsets().get(cursor.stream());
      if (offset != null) {
        cursor.resumeAt(offset);
      }
      cursor.keep();
      starts.put(cursor.stream(), cursor.taken());
    }
  }

  /// The offset at which the reading of each stream began.
  public Map<LogStream, Long> starts() {
    return Map.copyOf(starts);
  }

  /// How many lines the tail has; 0 without a tail.
  public int tailLines() {
    return tailLines;
  }

  /// The next line or part of a line, or null at the end. A follower's end is the end of the task's
  /// output; otherwise it is the end of the log when the reader was opened, even within a line.
  public @Nullable LogEntry next() throws IOException, InterruptedException {
    var entry = poll();
    while (entry == null && !over && !closed) {
      var change = log.nextChange();
      refresh();
      entry = poll();
      if (entry == null && !over && !closed) {
        TaskLog.await(change);
      }
    }
    return entry;
  }

  /// As [#next], together with following entries that need no waiting. Empty at the end.
  public List<LogEntry> nextEntries() throws IOException, InterruptedException {
    var entries = new ArrayList<LogEntry>();
    var bytes = 0;
    var entry = next();
    while (entry != null) {
      entries.add(entry);
      bytes += entry.bytes().size();
      entry = entries.size() < ENTRIES_MAX && bytes < BYTES_MAX ? poll() : null;
    }
    return entries;
  }

  /// Looks for new output. This costs several system calls, so it is not done for each line.
  private void refresh() throws IOException {
    complete = log.ended();
    log.observe();
    for (var cursor : cursors) {
      cursor.refresh();
    }
  }

  /// As [#next], but never waits: null if the output that the reader knows has no further entry.
  public @Nullable LogEntry poll() throws IOException {
    while (!closed && !over) {
      var cursor = earliest();
      if (refreshDropped()) {
        continue;
      }
      var entry = cursor == null ? null : peek(cursor);
      if (cursor == null || entry == null) {
        over = complete;
        trim();
        return null;
      }
      cursor.take();
      cursor.keep();
      matches.remove(cursor);
      over = options.isLate(entry.at());
      if (!over && !options.isEarly(entry.at())) {
        return entry;
      }
    }
    return null;
  }

  /// Moves on the cursors that were too far behind; true if there was one.
  private boolean refreshDropped() throws IOException {
    var any = false;
    for (var cursor : cursors) {
      if (!cursor.isHeld() && !closed) {
        cursor.refresh();
        any = true;
      }
    }
    return any;
  }

  /// Lets the log shrink to its limit, now that the reader has caught up.
  private void trim() throws IOException {
    for (var cursor : cursors) {
      // A search may have passed over lines.
      cursor.keep();
      if (over) {
        cursor.close();
      }
      log.stream(cursor.stream()).trim();
    }
  }

  private @Nullable LogCursor earliest() throws IOException {
    LogCursor first = null;
    LogEntry firstEntry = null;
    for (var cursor : cursors) {
      if (cursor.inLine()) {
        // The parts of a line stay together.
        return peek(cursor) == null ? null : cursor;
      }
    }
    for (var cursor : cursors) {
      var entry = peek(cursor);
      if (entry != null && (firstEntry == null || entry.at().isBefore(firstEntry.at()))) {
        first = cursor;
        firstEntry = entry;
      }
    }
    return first;
  }

  private @Nullable LogEntry peek(LogCursor cursor) throws IOException {
    var quiet = options.unfinishedLines() && cursor.quiet().compareTo(UNFINISHED_AFTER) >= 0;
    while (true) {
      var entry = cursor.peek(limit(cursor), complete || quiet);
      var filter = options.filter();
      var start = cursor.taken();
      if (entry == null
          || filter == null
          || cursor.inLine()
          || entry.bytes().equals(LogCursor.GAP_LINE)
          || options.isLate(entry.at())
          || matches.getOrDefault(cursor, -1L) == start) {
        return entry;
      }
      if (filter.stopsAt(cursor, entry, !options.isEarly(entry.at()))) {
        matches.put(cursor, start);
      }
    }
  }

  private long limit(LogCursor cursor) {
    return options.follow() ? cursor.end() : limits.getOrDefault(cursor, 0L);
  }

  /// Moves to the start of the last `lines` lines of all streams together: goes back that many in
  /// each stream, then skips the excess, oldest first.
  private void seekToTail(int lines) throws IOException {
    var total = 0L;
    for (var cursor : cursors) {
      total += goBack(cursor, lines);
    }
    tailLines = (int) Math.min(total, lines);
    for (var excess = total - lines; excess > 0; ) {
      var cursor = earliest();
      if (cursor == null) {
        return;
      }
      cursor.take();
      excess -= cursor.inLine() ? 0 : 1;
    }
  }

  /// Moves back before a stream's last `lines` lines, and returns how many lines follow. A search
  /// goes back in growing steps until it has enough matches.
  private long goBack(LogCursor cursor, int lines) throws IOException {
    var searches = options.filter() != null;
    var head = cursor.taken();
    var limit = limits.getOrDefault(cursor, 0L);
    for (long back = lines; ; back *= SEARCH_GROWTH) {
      cursor.seek(head);
      cursor.seekToTail(back, limit);
      var isAll = cursor.taken() == head || back > limit;
      var entry = peek(cursor);
      var first = cursor.taken();
      var found = 0L;
      for (; entry != null && !(searches && options.isLate(entry.at())); entry = peek(cursor)) {
        cursor.take();
        found += entry.partial() ? 0 : 1;
      }
      if (!searches || isAll || found >= lines) {
        cursor.seek(first);
        return found;
      }
    }
  }

  @Override
  public void close() throws IOException {
    closed = true;
    log.changed();
    for (var cursor : cursors) {
      cursor.close();
    }
  }
}
