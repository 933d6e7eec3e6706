package dev.skein.model.log;

import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogPosition;
import dev.skein.proto.v1.LogStream;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/// How far a follower has read the logs of tasks, so that it can continue after an interruption.
/// Times would not do, because many lines have the same time. Thread-safe.
public final class LogPositions {
  /// The most tasks; their positions fit into one message.
  private static final int TASKS_MAX = 50_000;

  private final Map<String, Map<LogStream, LogPosition>> offsets = new HashMap<>();
  private boolean complete = true;

  /// Notes where a stream begins or continues.
  public synchronized void add(LogPosition position) {
    if (offsets.size() < TASKS_MAX || offsets.containsKey(position.getTaskId())) {
      offsets
          .computeIfAbsent(position.getTaskId(), _ -> new EnumMap<>(LogStream.class))
          .put(position.getStream(), position);
    } else {
      complete = false;
    }
  }

  /// Notes that a line was read.
  public synchronized void add(LogLine line) {
    if (line.hasEndOffset()) {
      add(
          LogPosition.newBuilder()
              .setTaskId(line.getTaskId())
              .setStream(line.getStream())
              .setSegment(line.getSegment())
              .setOffset(line.getEndOffset())
              .build());
    } else {
      complete = false;
    }
  }

  /// Forgets a task whose log begins anew.
  public synchronized void forget(String taskId) {
    offsets.remove(taskId);
  }

  /// False if lines would be repeated: some had no position, or there are too many tasks.
  public synchronized boolean isComplete() {
    return complete;
  }

  /// The positions of some tasks.
  public synchronized List<LogPosition> of(Predicate<String> taskIds) {
    var positions = new ArrayList<LogPosition>();
    for (var task : offsets.entrySet()) {
      if (taskIds.test(task.getKey())) {
        positions.addAll(task.getValue().values());
      }
    }
    return positions;
  }
}
