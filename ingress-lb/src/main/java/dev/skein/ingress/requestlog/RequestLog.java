package dev.skein.ingress.requestlog;

import static java.util.Objects.requireNonNull;

import dev.skein.common.time.Wakeup;
import dev.skein.host.file.DiskSpace;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Writes a proxy's requests on a thread of its own, so that a slow disk delays no request. Lines
/// that it must drop become gaps in the log. Thread-safe.
public final class RequestLog {
  private static final Logger LOG = LoggerFactory.getLogger(RequestLog.class);

  /// How long lines are collected before they are written.
  private static final Duration DELAY = Duration.ofMillis(100);

  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);

  /// The least time between two scans of the directory, and between two warnings.
  private static final long INTERVAL_MICROS = 60_000_000;

  private final InstantSource clock;
  private final LineQueue.Pool pool;
  private final List<LineQueue> queues = new CopyOnWriteArrayList<>();

  @SuppressWarnings("ThreadLocalUsage") // Each log has its own queues, and a process has one log.
  private final ThreadLocal<LineQueue> ownQueue = ThreadLocal.withInitial(this::newQueue);

  private final Map<LogDestination, Gap> overflow = new ConcurrentHashMap<>();
  private final Wakeup wakeup = new Wakeup();

  /// Whether the thread knows that lines wait.
  private volatile boolean due;

  /// Whether the thread knows that many lines wait.
  private volatile boolean urgent;

  // Guarded by this.
  private final SegmentWriter.Context context;
  private final Map<LogDestination, SegmentWriter> writers = new HashMap<>();
  private long scannedMicros;
  private long warnedMicros;

  RequestLog(Path directory, InstantSource clock, RequestLogLimits limits, LongSupplier room) {
    this.clock = clock;
    pool = new LineQueue.Pool(limits.queueBytes());
    var files = new RequestLogFiles(directory.resolve(RequestLogFiles.NAME));
    var random = new SecureRandom();
    context =
        new SegmentWriter.Context(
            files,
            new SpaceBudget(files, limits, room),
            new AccessLog(
                directory.resolve("access.log"),
                limits.accessLogBytes(),
                e -> warn("access.log loses lines: " + e)),
            () -> HexFormat.of().toHexDigits(random.nextLong()),
            e -> warn("the request log loses lines: " + e));
  }

  /// Starts a log whose thread lasts as long as the process.
  ///
  /// @param directory the proxy's log directory
  public static RequestLog start(Path directory, InstantSource clock) {
    // A FileStore would need the real path, which the proxy's user may not enter.
    var disk = directory.toFile();
    var log =
        new RequestLog(
            directory,
            clock,
            RequestLogLimits.DEFAULT,
            () -> disk.getUsableSpace() - DiskSpace.reserve(disk.getTotalSpace()));
    Thread.ofPlatform().name("request-log").daemon().start(log::run);
    return log;
  }

  /// Copies a complete line. Does not block. Only long-lived threads may call it, because each gets
  /// a queue.
  public void add(RequestLine line) {
    if (!ownQueue.get().offer(line)) {
      overflow.merge(line.destination, new Gap(line.micros, line.micros, 1), Gap::plus);
    }
    if (!due) {
      due = true;
      wakeup.signal();
    } else if (!urgent && pool.hasBacklog()) {
      urgent = true;
      wakeup.signal();
    }
  }

  private LineQueue newQueue() {
    var queue = new LineQueue(pool);
    queues.add(queue);
    return queue;
  }

  private void run() {
    boolean complete = true;
    while (complete ? wakeup.pause() : wakeup.pause(RETRY_DELAY)) {
      if (!urgent) {
        wakeup.pause(DELAY);
      }
      try {
        complete = flush();
      } catch (RuntimeException bug) {
        // The sites matter more than their log.
        warn("the request log has failed: " + bug);
      }
    }
  }

  /// Writes the lines that were added. Returns false if a gap remains to be written.
  public synchronized boolean flush() {
    due = false;
    urgent = false;
    long now = RequestLogFormat.micros(clock.instant());
    var batch = queues.toArray(LineQueue[]::new);
    for (var queue : batch) {
      queue.beginBatch();
    }
    for (var queue = oldest(batch); queue != null; queue = oldest(batch)) {
      queue.moveTo(writer(queue.destination()));
    }
    for (var destination : List.copyOf(overflow.keySet())) {
      writer(destination).dropped(requireNonNull(overflow.remove(destination)));
      warn("the request log loses lines: the disk is too slow");
    }
    writers.values().removeIf(writer -> writer.flush() && writer.isExpired(now));
    context.accessLog().flush();
    makeRoom(now);
    return writers.values().stream().noneMatch(SegmentWriter::hasGap);
  }

  /// The queue whose next line is the oldest, or null at the end of the batch.
  private static @Nullable LineQueue oldest(LineQueue[] batch) {
    LineQueue oldest = null;
    for (var queue : batch) {
      if (queue.hasLine() && (oldest == null || queue.micros() < oldest.micros())) {
        oldest = queue;
      }
    }
    return oldest;
  }

  private SegmentWriter writer(LogDestination destination) {
    var writer = writers.get(destination);
    if (writer == null) {
      writer = new SegmentWriter(context, destination);
      writers.put(destination, writer);
    }
    return writer;
  }

  private void makeRoom(long nowMicros) {
    try {
      if (Math.abs(nowMicros - scannedMicros) >= INTERVAL_MICROS) {
        scannedMicros = nowMicros;
        context.budget().rescan();
      }
      context.budget().enforce();
    } catch (IOException e) {
      warn("old segments of the request log can't be deleted: " + e);
    }
  }

  private synchronized void warn(String message) {
    long now = RequestLogFormat.micros(clock.instant());
    if (Math.abs(now - warnedMicros) >= INTERVAL_MICROS) {
      warnedMicros = now;
      LOG.warn("{}", message);
    }
  }
}
