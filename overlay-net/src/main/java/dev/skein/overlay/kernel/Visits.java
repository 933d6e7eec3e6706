package dev.skein.overlay.kernel;

import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.DatagramChannel;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/// Runs actions that move their thread into another network namespace. They get platform threads
/// that do nothing else, and that come home after each action. Thread-safe.
final class Visits {

  private static final long IDLE_SECONDS = 10;
  private static final Executor THREADS =
      new ThreadPoolExecutor(
          0,
          Integer.MAX_VALUE,
          IDLE_SECONDS,
          TimeUnit.SECONDS,
          new SynchronousQueue<>(),
          Thread.ofPlatform().name("namespace").daemon().factory());

  /// An open file of this process's namespace; -1 before the first visit.
  private static int home = -1;

  private Visits() {}

  static <T> T run(Namespace.Action<T> action) throws IOException {
    var back = home();
    try {
      return CompletableFuture.supplyAsync(() -> visit(action, back), THREADS).join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof IOException failure) {
        throw failure;
      }
      throw e;
    }
  }

  private static <T> T visit(Namespace.Action<T> action, int back) {
    try (Closeable _ = () -> SystemCalls.enter(back)) {
      return action.run();
    } catch (IOException e) {
      throw new CompletionException(e);
    }
  }

  private static synchronized int home() throws IOException {
    if (home < 0) {
      // With its first socket the JDK starts threads and looks for IPv6; that must happen outside.
      DatagramChannel.open().close();
      home = SystemCalls.open(Namespace.HOST.file());
    }
    return home;
  }
}
