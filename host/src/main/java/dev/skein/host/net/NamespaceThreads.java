package dev.skein.host.net;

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
/// that do nothing else, and return to the daemon's namespace after each action. Thread-safe.
final class NamespaceThreads {

  private static final long IDLE_SECONDS = 10;
  private static final Executor THREADS =
      new ThreadPoolExecutor(
          0,
          Integer.MAX_VALUE,
          IDLE_SECONDS,
          TimeUnit.SECONDS,
          new SynchronousQueue<>(),
          Thread.ofPlatform().name("namespace").daemon().factory());

  /// True on one of these threads between its visits.
  private static final ScopedValue<Boolean> AT_HOME = ScopedValue.newInstance();

  /// An open file of this process's namespace; -1 before the first visit.
  private static int home = -1;

  private NamespaceThreads() {}

  static <T> T run(Namespace.Action<T> action) throws IOException {
    var back = home();
    return together(() -> {
      try (Closeable _ = () -> SystemCalls.enter(back)) {
        return ScopedValue.where(AT_HOME, false).call(action::run);
      }
    });
  }

  /// Runs work on a thread that makes the work's visits itself.
  static <T> T together(Namespace.Action<T> work) throws IOException {
    if (AT_HOME.orElse(false)) {
      return work.run();
    }
    try {
      return CompletableFuture.supplyAsync(() -> fromHome(work), THREADS).join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof IOException failure) {
        throw failure;
      }
      throw e.getCause() instanceof RuntimeException failure ? failure : e;
    }
  }

  private static <T> T fromHome(Namespace.Action<T> work) {
    try {
      // A new thread begins in the namespace of the thread that made it.
      SystemCalls.enter(home());
      return ScopedValue.where(AT_HOME, true).call(work::run);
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
