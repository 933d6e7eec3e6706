package dev.skein.worker.agent.log.forward;

import dev.skein.worker.agent.log.LogStore;
import dev.skein.worker.agent.log.StoredLog;
import dev.skein.worker.runtime.log.LogEntry;
import dev.skein.worker.runtime.log.LogOptions;
import dev.skein.worker.runtime.log.LogStream;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Tracks how far each log was forwarded. Lines that were taken count as sent only after
/// [#confirm], which stores the positions with the logs. Confined to one thread.
final class UnsentLines {

  private static final Logger LOG = LoggerFactory.getLogger(UnsentLines.class);

  /// About the size of a record's header.
  private static final int HEADER_BYTES = 150;

  private static final Mark UNREAD = new Mark(Map.of(), -1, false, 0);

  private final LogStore store;
  private final Map<StoredLog, Mark> confirmed = new WeakHashMap<>();
  private final Map<StoredLog, Mark> taken = new HashMap<>();
  private long turns;

  /// How far one log was read.
  ///
  /// @param length the log's length when it had no further line; -1 if it may have one
  /// @param done whether the log has ended and has no further line
  /// @param turn when it was read, by [#turns]
  private record Mark(Map<LogStream, Long> offsets, long length, boolean done, long turn) {}

  UnsentLines(LogStore store) {
    this.store = store;
  }

  /// The logs that may have unsent lines, those first that have waited longest. Reads no file.
  List<StoredLog> waiting() {
    return store.all().stream()
        .filter(this::mayHaveLines)
        .sorted(Comparator.comparingLong(log -> mark(log).turn))
        .toList();
  }

  private boolean mayHaveLines(StoredLog log) {
    var mark = mark(log);
    var live = log.live();
    return log.isWanted()
        && !mark.done
        && (live == null || live.ended() || live.length() != mark.length);
  }

  private Mark mark(StoredLog log) {
    return taken.getOrDefault(log, confirmed.getOrDefault(log, UNREAD));
  }

  /// Takes a log's next lines, as many as make about so many bytes of records.
  List<LogEntry> take(StoredLog stored, long bytesMax) throws IOException {
    var entries = new ArrayList<LogEntry>();
    try {
      var log = stored.open();
      var before = mark(stored).offsets;
      var offsets = new HashMap<>(before.isEmpty() ? log.forwarded() : before);
      var ended = log.ended();
      var length = log.length();
      var bytes = 0L;
      try (var reader = log.read(LogOptions.FOLLOW.from(offsets))) {
        for (var entry = reader.poll();
            entry != null;
            entry = bytes < bytesMax ? reader.poll() : null) {
          entries.add(entry);
          offsets.put(entry.stream(), entry.end());
          bytes += entry.bytes().size() + HEADER_BYTES;
        }
      }
      var all = bytes < bytesMax;
      taken.put(stored, new Mark(offsets, all ? length : -1, all && ended, ++turns));
    } catch (NoSuchFileException e) {
      // It has just expired, or a crash has left its directory without the files.
      LOG.debug("the log of task {} is gone", stored.origin().getTaskId(), e);
      if (stored.live() == null) {
        taken.put(stored, new Mark(mark(stored).offsets, -1, true, ++turns));
      }
    }
    return entries;
  }

  /// The receiver has all lines that were taken.
  void confirm() {
    for (var each : taken.entrySet()) {
      try {
        each.getKey().open().noteForwarded(each.getValue().offsets);
      } catch (IOException e) {
        // The log has expired, or the disk is full: at worst the next daemon repeats lines.
        LOG.debug(
            "the position in the log of task {} is not stored",
            each.getKey().origin().getTaskId(),
            e);
      }
    }
    confirmed.putAll(taken);
    taken.clear();
  }

  /// The lines that were taken since the last confirmation must be sent again.
  void rewind() {
    taken.clear();
  }
}
