package dev.skein.worker.runtime.log;

import dev.skein.proto.v1.DriverConfig;
import java.io.IOException;
import java.nio.file.ClosedWatchServiceException;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.nio.file.StandardWatchEventKinds;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Records when the logs of running tasks grow, limits their size and wakes their followers. One
/// thread, which sleeps while nothing is written, unless [FullDiskWatch] has a log to look after.
///
/// File notifications tell which log grew. A busy log would cause one for each write, so its
/// notifications are turned off, and its size is checked every [#NOTE_PERIOD] until it has been
/// quiet for a while.
public final class LogRotator implements AutoCloseable {

  /// The shortest time between two records of one log, and so the precision of a line's time.
  public static final Duration NOTE_PERIOD = Duration.ofMillis(20);

  private static final Logger LOG = LoggerFactory.getLogger(LogRotator.class);

  /// From this number of notifications in one period on, polling is cheaper.
  private static final int BUSY_NOTICES = 16;

  /// A busy log counts as quiet after this number of periods without growth.
  private static final int QUIET_PERIODS = 50;

  private final LogPolicy policy;
  private final InstantSource clock;
  private final WatchService watches;
  private final Set<TaskLog> running = ConcurrentHashMap.newKeySet();

  /// This map's lock also guards `keys`, `asleep` and changes of `running`.
  private final Map<WatchKey, TaskLog> watched = new HashMap<>();

  private final Map<TaskLog, WatchKey> keys = new HashMap<>();

  /// Polled logs, with the number of periods that they have been quiet.
  private final Map<TaskLog, Integer> polled = new ConcurrentHashMap<>();

  private final FullDiskWatch fullDisk = new FullDiskWatch();
  private final CountDownLatch closing = new CountDownLatch(1);
  private final Thread thread;

  /// Whether the thread waits without a limit. Only then may it be interrupted, because an
  /// interrupt also closes a file that it writes.
  private boolean asleep;

  /// Starts the rotator's thread.
  public LogRotator(LogPolicy policy, InstantSource clock) throws IOException {
    this.policy = policy;
    this.clock = clock;
    watches = FileSystems.getDefault().newWatchService();
    thread = Thread.ofPlatform().daemon().name("task-logs").start(this::run);
  }

  /// Opens the log of a task that is about to start, or that has run without a rotator.
  ///
  /// @param directory where the task writes `stdout` and `stderr`
  /// @param indexDirectory where the keeper records times; a different directory
  /// @param driver the task's log options, which may ask for another size
  public TaskLog follow(Path directory, Path indexDirectory, DriverConfig driver)
      throws IOException {
    var log = new TaskLog(directory, indexDirectory, policy.with(driver), clock);
    observeUnseen(log);
    running.add(log);
    fullDisk.resume(log);
    watch(log);
    synchronized (watched) {
      if (asleep) {
        thread.interrupt();
      }
    }
    return log;
  }

  /// Opens the log of a task that has ended.
  public TaskLog ended(Path directory, Path indexDirectory) throws IOException {
    var log = new TaskLog(directory, indexDirectory, policy, clock);
    observeUnseen(log);
    try {
      log.end();
    } catch (IOException e) {
      LOG.warn("cannot note the times of the log in {}: {}", log.directory(), e.toString());
    }
    return log;
  }

  private static void observeUnseen(TaskLog log) {
    try {
      log.observeUnseen();
    } catch (IOException e) {
      LOG.warn("cannot note the times of the log in {}: {}", log.directory(), e.toString());
    }
  }

  /// Ends the log of a task that has ended and writes no more.
  public void end(TaskLog log) throws IOException {
    synchronized (watched) {
      running.remove(log);
      polled.remove(log);
      unwatch(log);
    }
    log.end();
  }

  private void unwatch(TaskLog log) {
    var key = keys.remove(log);
    if (key != null) {
      key.cancel();
      watched.remove(key);
    }
  }

  private void watch(TaskLog log) {
    synchronized (watched) {
      if (running.contains(log)) {
        register(log);
      }
    }
    // Output from before the registration caused no notification.
    observe(log);
  }

  private void register(TaskLog log) {
    try {
      var key = log.directory().register(watches, StandardWatchEventKinds.ENTRY_MODIFY);
      watched.put(key, log);
      keys.put(log, key);
      polled.remove(log);
    } catch (ClosedWatchServiceException e) {
      // The rotator is closing.
    } catch (IOException e) {
      // The system's limit of watches is reached.
      LOG.debug("{}: looking at it instead of watching it", log.directory(), e);
      polled.put(log, 0);
    }
  }

  private void run() {
    try {
      while (closing.getCount() > 0) {
        for (var log : noticed(polled.isEmpty() ? awaitNotice() : watches.poll())) {
          observe(log);
        }
        for (var log : polled.keySet()) {
          look(log);
        }
        fullDisk.check(running, clock.instant());
        if (closing.await(NOTE_PERIOD.toMillis(), TimeUnit.MILLISECONDS)) {
          return;
        }
      }
    } catch (ClosedWatchServiceException | InterruptedException e) {
      // The rotator was closed.
    }
  }

  /// Null when it is time to look at the disk, or at a new log.
  private @Nullable WatchKey awaitNotice() {
    boolean unlimited;
    synchronized (watched) {
      unlimited = polled.isEmpty() && running.stream().allMatch(TaskLog::isRelayed);
      asleep = unlimited;
    }
    try {
      return unlimited ? watches.take() : watches.poll(1, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      return null;
    } finally {
      synchronized (watched) {
        asleep = false;
        var _ = Thread.interrupted();
      }
    }
  }

  private Set<TaskLog> noticed(@Nullable WatchKey first) {
    var grown = new HashSet<TaskLog>();
    for (var key = first; key != null; key = watches.poll()) {
      var notices = 0;
      for (var event : key.pollEvents()) {
        notices += event.count();
      }
      synchronized (watched) {
        var log = watched.get(key);
        if (log == null) {
          continue;
        }
        grown.add(log);
        if (notices >= BUSY_NOTICES) {
          unwatch(log);
          polled.put(log, 0);
        } else {
          key.reset();
        }
      }
    }
    return grown;
  }

  private void look(TaskLog log) {
    if (!running.contains(log)) {
      polled.remove(log);
      return;
    }
    var quiet = observe(log) ? 0 : polled.getOrDefault(log, 0) + 1;
    polled.replace(log, quiet);
    if (quiet >= QUIET_PERIODS) {
      watch(log);
    }
  }

  private static boolean observe(TaskLog log) {
    try {
      return log.observe();
    } catch (IOException e) {
      // The disk is full or the task was removed; the next check records the missing times.
      LOG.warn("cannot note the times of the log in {}: {}", log.directory(), e.toString());
      return false;
    }
  }

  @Override
  public void close() {
    closing.countDown();
    try {
      watches.close();
      thread.join();
    } catch (IOException e) {
      LOG.warn("cannot close the log watches", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
