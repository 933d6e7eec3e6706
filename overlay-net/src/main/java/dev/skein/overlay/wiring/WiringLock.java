package dev.skein.overlay.wiring;

import dev.skein.host.process.IoRunnable;
import java.io.IOException;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;

/// Guards a node's links and files. Rules take far longer, so they have locks of their own, which
/// come after this lock. The lock is fair, so that many starts don't hold up an update.
final class WiringLock {
  private final ReentrantLock lock = new ReentrantLock(true);

  void run(IoRunnable step) throws IOException {
    lock.lock();
    try {
      step.run();
    } finally {
      lock.unlock();
    }
  }

  <T> T call(Supplier<T> step) {
    lock.lock();
    try {
      return step.get();
    } finally {
      lock.unlock();
    }
  }
}
