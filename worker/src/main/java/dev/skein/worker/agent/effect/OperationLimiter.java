package dev.skein.worker.agent.effect;

import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;

/// Runs a few operations on files and processes at once; the others wait in order. An operation
/// that hangs (on a dead mount or a frozen disk) soon stops blocking the others. Thread-safe.
final class OperationLimiter {

  /// Operations at once. More would not end earlier, but take processors from the daemon: a leader
  /// must still lead when it gets thousands of tasks.
  static final int AT_ONCE_MAX = Math.max(2, Runtime.getRuntime().availableProcessors());

  /// Hanging operations after which no other is begun.
  static final int HANGING_MAX = 32;

  private final Semaphore turns = new Semaphore(AT_ONCE_MAX, true);
  private final AtomicInteger hanging = new AtomicInteger();
  private final Duration timeout;

  /// @param timeout time after which an operation counts as hanging
  OperationLimiter(Duration timeout) {
    this.timeout = timeout;
  }

  /// Runs an operation in its turn and returns when it has ended. Returns false, without running
  /// it, when too many others hang.
  boolean run(Runnable operation) throws InterruptedException {
    turns.acquire();
    Thread thread;
    try {
      if (hanging.get() >= HANGING_MAX) {
        return false;
      }
      // Virtual threads share a few platform threads; an operation that hangs in a file system
      // would block one of them.
      thread = Thread.ofPlatform().daemon().name("task-operation").start(operation);
      if (thread.join(timeout)) {
        return true;
      }
      hanging.incrementAndGet();
    } finally {
      turns.release();
    }
    try {
      thread.join();
    } finally {
      hanging.decrementAndGet();
    }
    return true;
  }
}
