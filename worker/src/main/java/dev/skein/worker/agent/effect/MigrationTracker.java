package dev.skein.worker.agent.effect;

import dev.skein.proto.v1.Task;
import dev.skein.worker.runtime.RunningTask;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/// Tracks the tasks that change their node while they run. Thread-safe; calls block.
public interface MigrationTracker {
  MigrationTracker NONE = new MigrationTracker() {};

  /// Announces the stop of a task that no longer belongs to this node.
  default void stopping(String taskId) {}

  /// Continues a task that its assignment shows as migrated to this node. It may have ended.
  default RunningTask takeOver(Task task) throws IOException, InterruptedException {
    throw new IOException("the node no longer has the task");
  }

  /// Waits while a migration slows or pauses the task. The result changes after each such wait.
  default @Nullable Object awaitCalm(String taskId) throws InterruptedException {
    return null;
  }
}
