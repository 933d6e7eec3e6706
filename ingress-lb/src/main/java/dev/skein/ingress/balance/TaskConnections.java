package dev.skein.ingress.balance;

import java.util.function.Consumer;

/// The open connections of one task over all its published ports; reports when a draining task has
/// none.
///
/// Thread-safe: ports of one task can be on different event loops.
public final class TaskConnections {
  private final String taskId;
  private final Consumer<String> drained;
  private int open;
  private boolean draining;
  private boolean told;

  TaskConnections(String taskId, Consumer<String> drained) {
    this.taskId = taskId;
    this.drained = drained;
  }

  synchronized void opened() {
    open++;
  }

  void closed() {
    synchronized (this) {
      open--;
    }
    tellWhenDrained();
  }

  /// Starts or ends draining. Start it only after the ports have stopped choosing this task.
  void draining(boolean value) {
    synchronized (this) {
      draining = value;
      if (!value) {
        told = false;
      }
    }
    tellWhenDrained();
  }

  private void tellWhenDrained() {
    synchronized (this) {
      if (!draining || told || open > 0) {
        return;
      }
      told = true;
    }
    // Outside the monitor, so that the listener may call the mesh.
    drained.accept(taskId);
  }
}
