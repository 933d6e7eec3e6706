package dev.skein.host.file;

import java.io.IOException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/// One lock for each key, granted in order of arrival. An idle key takes no memory. Thread-safe.
public final class KeyedLock {
  private final Map<String, CompletableFuture<String>> last = new ConcurrentHashMap<>();

  /// What runs under the lock.
  @FunctionalInterface
  public interface Work<T> {
    T run() throws IOException;
  }

  /// Runs `work` after all earlier work of this key. Not reentrant; the wait ignores interrupts.
  public <T> T exclusively(String key, Work<T> work) throws IOException {
    var turn = new CompletableFuture<String>();
    var before = last.put(key, turn);
    try {
      if (before != null) {
        before.join();
      }
      return work.run();
    } finally {
      last.remove(key, turn);
      turn.complete(key);
    }
  }
}
