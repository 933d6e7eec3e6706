package dev.skein.worker.agent.log;

import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogPosition;
import dev.skein.worker.runtime.log.LogEntry;
import dev.skein.worker.runtime.log.LogReader;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// One task's log in its published form, with the next entry. Confined to one thread.
final class TaskLogCursor {

  private final String taskId;
  private final String nodeId;
  private final LogReader reader;
  private @Nullable LogEntry head;
  private Instant at = Instant.EPOCH;

  TaskLogCursor(String taskId, String nodeId, LogReader reader) {
    this.taskId = taskId;
    this.nodeId = nodeId;
    this.reader = reader;
  }

  LogReader reader() {
    return reader;
  }

  String taskId() {
    return taskId;
  }

  /// Where the reading of each stream began.
  List<LogPosition> starts() {
    var task = LogPosition.newBuilder().setTaskId(taskId);
    return reader.starts().entrySet().stream()
        .map(start -> task.setStream(start.getKey().proto()).setOffset(start.getValue()).build())
        .toList();
  }

  /// When the next line was written.
  Instant at() {
    return at;
  }

  /// Waits for the next line; false at the end of the log.
  boolean advance() throws IOException, InterruptedException {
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
