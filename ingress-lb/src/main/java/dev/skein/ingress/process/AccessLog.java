package dev.skein.ingress.process;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;

import dev.skein.common.file.AtomicFile;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Appends lines to a file, so that a slow disk delays no request. Two proxies may share the file.
/// Thread-safe.
final class AccessLog {
  private static final Logger log = LoggerFactory.getLogger(AccessLog.class);
  private static final int QUEUED_LINES_MAX = 16_384;
  private static final Duration DELAY = Duration.ofMillis(50);
  private static final int LOST_LINES_PER_WARNING = 10_000;

  private final Path file;
  private final long bytesMax;
  private final BlockingQueue<String> queue = new LinkedBlockingQueue<>(QUEUED_LINES_MAX);
  private final AtomicBoolean due = new AtomicBoolean();
  private final AtomicLong lost = new AtomicLong();

  /// @param bytesMax the size at which the file replaces its predecessor, `FILE.1`
  AccessLog(Path file, long bytesMax) {
    this.file = file;
    this.bytesMax = bytesMax;
  }

  /// Does not block.
  void add(String line) {
    if (!queue.offer(line)) {
      lose("the disk is too slow");
    }
    if (due.compareAndSet(false, true)) {
      CompletableFuture.delayedExecutor(DELAY.toMillis(), TimeUnit.MILLISECONDS)
          .execute(this::flush);
    }
  }

  synchronized void flush() {
    due.set(false);
    var lines = new ArrayList<String>();
    if (queue.drainTo(lines) == 0) {
      return;
    }
    try {
      if (file.toFile().length() >= bytesMax) {
        AtomicFile.rename(file, Path.of(file + ".1"));
      }
      // One write, so that another proxy's lines don't end up within these.
      try (var out = FileChannel.open(file, CREATE, APPEND)) {
        out.write(StandardCharsets.UTF_8.encode(String.join("\n", lines) + "\n"));
      }
    } catch (IOException e) {
      lines.forEach(_ -> lose(e.toString()));
    }
  }

  private void lose(String why) {
    long count = lost.incrementAndGet();
    if (count % LOST_LINES_PER_WARNING == 1) {
      log.warn("the access log loses lines, {} so far: {}", count, why);
    }
  }
}
