package dev.skein.worker.runtime.log;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;

/// The log of one task. Thread-safe.
public final class TaskLog {

  /// A follower checks the log itself after this time, in case a notification was lost.
  private static final long LOOK_AGAIN_MILLIS = 1000;

  private final Path directory;
  private final Path lossFile;
  private final InstantSource clock;
  private final Map<LogStream, LogStreamFile> streams = new EnumMap<>(LogStream.class);
  private final AtomicReference<CountDownLatch> change =
      new AtomicReference<>(new CountDownLatch(1));
  private volatile boolean ended;
  private volatile boolean relayed;

  TaskLog(Path directory, Path indexDirectory, LogPolicy policy, InstantSource clock)
      throws IOException {
    this.directory = directory;
    this.clock = clock;
    lossFile = indexDirectory.resolve("lost");
    for (var stream : LogStream.values()) {
      streams.put(
          stream,
          new LogStreamFile(
              directory.resolve(stream.fileName()),
              indexDirectory.resolve(stream.fileName()),
              policy));
    }
  }

  /// The directory that the task writes to.
  Path directory() {
    return directory;
  }

  /// An empty file whose modification time says when output was last lost; missing if none was.
  public Path lossFile() {
    return lossFile;
  }

  /// Whether output was lost that recently, because the log could not be written.
  public boolean lostOutputWithin(Duration time) {
    var millis = lossFile.toFile().lastModified();
    return millis > 0 && Instant.ofEpochMilli(millis).plus(time).isAfter(clock.instant());
  }

  /// Declares that a relay writes this log and reports its losses, so [FullDiskWatch] need not.
  public void markRelayed() {
    relayed = true;
  }

  boolean isRelayed() {
    return relayed;
  }

  /// Adds a line of the daemon to the task's standard error.
  public void say(String text) throws IOException {
    Files.writeString(
        stream(LogStream.STDERR).file(), "skein: " + text + "\n", StandardOpenOption.APPEND);
  }

  /// Opens a reader, which the caller must close.
  public LogReader read(LogOptions options) throws IOException {
    return new LogReader(this, options);
  }

  LogStreamFile stream(LogStream stream) {
    return Objects.requireNonNull(streams.get(stream));
  }

  boolean ended() {
    return ended;
  }

  /// Records new output and wakes followers; true if there was any.
  boolean observe() throws IOException {
    var grown = false;
    for (var stream : streams.values()) {
      grown |= stream.observe(clock);
    }
    if (grown) {
      changed();
    }
    return grown;
  }

  void observeUnseen() throws IOException {
    for (var stream : streams.values()) {
      stream.observeUnseen();
    }
  }

  /// Ends the log: followers stop after its last line.
  void end() throws IOException {
    try {
      observe();
    } finally {
      ended = true;
      changed();
    }
  }

  /// Counts down at the next change. A reader takes it before it looks at the log.
  CountDownLatch nextChange() {
    return change.get();
  }

  void changed() {
    change.getAndSet(new CountDownLatch(1)).countDown();
  }

  /// Waits for a result of [#nextChange], at most for [#LOOK_AGAIN_MILLIS].
  static void await(CountDownLatch change) throws InterruptedException {
    var _ = change.await(LOOK_AGAIN_MILLIS, TimeUnit.MILLISECONDS);
  }
}
