package dev.skein.worker.agent.log;

import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogPosition;
import dev.skein.worker.runtime.log.LogEntry;
import dev.skein.worker.runtime.log.LogReader;
import dev.skein.worker.runtime.log.LogStream;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// One task's log in its published form, with the next entry. Confined to one thread.
final class TaskLogCursor {

  private final String taskId;
  private final String nodeId;
  private final Opener opener;
  private final Map<LogStream, Long> starts;
  private @Nullable LogReader reader;
  private @Nullable LogEntry head;
  private Instant at;

  /// Opens a log.
  @FunctionalInterface
  interface Opener {
    LogReader open() throws IOException;
  }

  /// @param opener called by the first [#advance]
  /// @param starts where the reading of each stream begins, if that is known
  /// @param begin no line is earlier
  TaskLogCursor(
      String taskId, String nodeId, Opener opener, Map<LogStream, Long> starts, Instant begin) {
    this.taskId = taskId;
    this.nodeId = nodeId;
    this.opener = opener;
    this.starts = starts;
    at = begin;
  }

  /// Null until the log is opened.
  @Nullable LogReader reader() {
    return reader;
  }

  String taskId() {
    return taskId;
  }

  /// Where the reading of each stream began.
  List<LogPosition> starts() {
    var task = LogPosition.newBuilder().setTaskId(taskId);
    return starts.entrySet().stream()
        .map(start -> task.setStream(start.getKey().proto()).setOffset(start.getValue()).build())
        .toList();
  }

  /// When the next line was written; before the first [#advance], no later than that.
  Instant at() {
    return at;
  }

  /// Waits for the next line; false at the end of the log.
  boolean advance() throws IOException, InterruptedException {
    if (reader == null) {
      reader = opener.open();
    }
    var next = reader.next();
    head = next;
    if (next != null) {
      at = next.at();
    }
    return next != null;
  }

  /// Passes on the next line with all its parts, which are on disk already.
  void pass(Consumer<LogLine> out) throws IOException, InterruptedException {
    for (var entry = head; entry != null; entry = head) {
      var goesOn = entry.partial() && advance();
      out.accept(line(entry, goesOn));
      if (!goesOn) {
        return;
      }
    }
  }

  private LogLine line(LogEntry entry, boolean partial) {
    return entry
        .toLine()
        .setTaskId(taskId)
        .setNodeId(nodeId)
        .setPartial(partial)
        .setEndOffset(entry.end())
        .build();
  }
}
