package dev.skein.worker.runtime.log;

import dev.skein.host.file.ChecksummedFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;

/// The log of one task. Thread-safe.
public final class TaskLog {

  /// A follower checks the log itself after this time, in case a notification was lost.
  private static final long LOOK_AGAIN_MILLIS = 1000;

  private static final String TIMES = "times";
  private static final String FORWARDED = "forwarded";

  private final Path directory;
  private final Path lossFile;
  private final InstantSource clock;
  private final Map<LogStream, LogStreamFile> streams = new EnumMap<>(LogStream.class);
  private final AtomicReference<CountDownLatch> change =
      new AtomicReference<>(new CountDownLatch(1));
  private volatile boolean ended;
  private volatile boolean relayed;
  private volatile boolean moved;
  // Guarded by this.
  private Path forwardedFile;

  TaskLog(Path directory, Path indexDirectory, LogPolicy policy, InstantSource clock)
      throws IOException {
    this.directory = directory;
    this.clock = clock;
    lossFile = indexDirectory.resolve("lost");
    forwardedFile = indexDirectory.resolve(FORWARDED);
    for (var stream : LogStream.values()) {
      streams.put(
          stream,
          new LogStreamFile(
              directory.resolve(stream.fileName()),
              indexDirectory.resolve(stream.fileName()),
              policy));
    }
  }

  /// Opens a log that was [moved](#moveTo) to this directory.
  public static TaskLog moved(Path directory) throws IOException {
    // Lines without a time, as after a crash, get the directory's.
    var movedAt = InstantSource.fixed(Files.getLastModifiedTime(directory).toInstant());
    var log = new TaskLog(directory, directory.resolve(TIMES), LogPolicy.MAX, movedAt);
    log.end();
    return log;
  }

  /// Moves the files of an ended log into an empty directory of the same file system. Readers go
  /// on.
  public synchronized void moveTo(Path target) throws IOException {
    moved = true;
    var times = Files.createDirectory(target.resolve(TIMES));
    for (var each : streams.entrySet()) {
      var name = each.getKey().fileName();
      each.getValue().moveTo(target.resolve(name), times.resolve(name));
    }
    if (Files.exists(forwardedFile)) {
      Files.move(forwardedFile, times.resolve(FORWARDED));
    }
    forwardedFile = times.resolve(FORWARDED);
  }

  public boolean isMoved() {
    return moved;
  }

  /// All bytes that the task is known to have written. Reads no file.
  public long length() {
    return streams.values().stream().mapToLong(LogStreamFile::end).sum();
  }

  public long diskBytes() {
    return streams.values().stream().mapToLong(LogStreamFile::diskBytes).sum();
  }

  /// The times of the first and the last line of each stream that has any, in order.
  public List<Instant> span() throws IOException {
    var times = new ArrayList<Instant>();
    for (var stream : streams.values()) {
      times.addAll(stream.span());
    }
    return times.stream().sorted().toList();
  }

  /// How far each stream was forwarded; empty if that is unknown.
  public synchronized Map<LogStream, Long> forwarded() {
    try {
      var stored = ByteBuffer.wrap(ChecksummedFile.read(forwardedFile));
      var offsets = new EnumMap<LogStream, Long>(LogStream.class);
      streams.keySet().forEach(stream -> offsets.put(stream, stored.getLong()));
      offsets.values().removeIf(offset -> offset < 0);
      return offsets;
    } catch (IOException e) {
      return Map.of();
    }
  }

  /// Stores the offsets for [#forwarded].
  public synchronized void noteForwarded(Map<LogStream, Long> offsets) throws IOException {
    if (!offsets.equals(forwarded())) {
      var stored = ByteBuffer.allocate(streams.size() * Long.BYTES);
      streams.keySet().forEach(stream -> stored.putLong(offsets.getOrDefault(stream, -1L)));
      ChecksummedFile.write(forwardedFile, stored.array(), false);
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

  /// Whether the task writes no more.
  public boolean ended() {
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
