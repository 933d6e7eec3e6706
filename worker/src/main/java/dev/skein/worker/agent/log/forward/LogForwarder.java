package dev.skein.worker.agent.log.forward;

import dev.skein.common.time.Backoff;
import dev.skein.common.time.Wakeup;
import dev.skein.ingress.process.ProxyDirectory;
import dev.skein.proto.v1.LogSettings;
import dev.skein.worker.agent.log.LogStore;
import dev.skein.worker.agent.log.StoredLog;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Sends the lines of a node's logs to the cluster's syslog receiver, each at least once. These are
/// the logs of tasks, and the requests of routes that set `access-log`.
///
/// It reads the logs' files, so a receiver delays no task. Each connection carries one batch, which
/// is sent again unless the receiver confirms it. A thread runs only while a receiver is set.
/// Thread-safe.
public final class LogForwarder implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(LogForwarder.class);
  private static final Duration LOOK_AGAIN = Duration.ofMillis(500);
  private static final Duration CLOSE_PATIENCE = Duration.ofSeconds(1);
  private static final Backoff RETRY = Backoff.ofMillis(500, 10_000);

  /// How long a batch takes further lines.
  private static final Duration BATCH_TIME = Duration.ofSeconds(3);

  /// The limit of a batch begins small, and doubles while the receiver keeps up. So a slow receiver
  /// gets batches that it can read within a connection's lifetime.
  private static final long BATCH_BYTES_MIN = 64 << 10;

  private static final long BATCH_BYTES_MAX = 16 << 20;

  /// The most bytes of one log before the next has its turn.
  private static final long TURN_BYTES = 1 << 20;

  private final SyslogRecords records;
  private final Path authorities;
  private final LongSupplier nanoTime;
  private final Wakeup reconfigured = new Wakeup();
  private volatile LogSettings settings = LogSettings.getDefaultInstance();
  private volatile String error = "";
  private volatile @Nullable SyslogConnection connection;
  // Guarded by this.
  private @Nullable Thread thread;
  private boolean closed;
  // Owned by the thread.
  private final UnsentLines unsent;
  private final UnsentRequests requests;
  private long batchBytes = BATCH_BYTES_MIN;
  private String unreadable = "";
  private boolean requestsFirst;

  /// @param host the node's host name
  /// @param authorities the file with the CAs that the node trusts
  public LogForwarder(
      LogStore store,
      ProxyDirectory proxy,
      String host,
      String nodeId,
      Path authorities,
      InstantSource clock,
      LongSupplier nanoTime) {
    this.authorities = authorities;
    unsent = new UnsentLines(store);
    requests = new UnsentRequests(proxy.requestLog(), proxy.forwardedRequests(), clock);
    records = new SyslogRecords(host, nodeId);
    this.nanoTime = nanoTime;
  }

  /// Sets or removes the receiver. Does not block.
  public synchronized void configure(LogSettings changed) {
    if (closed || changed.equals(settings)) {
      return;
    }
    settings = changed;
    if (thread != null) {
      reconfigured.signal();
    } else if (!changed.getForward().isEmpty()) {
      thread = Thread.ofPlatform().daemon().name("log-forwarder").start(this::run);
    }
  }

  /// Why the last batch has failed; empty if it has not.
  public String error() {
    return error;
  }

  /// The settings for the next batch; null when the thread is to end.
  private synchronized @Nullable LogSettings next() {
    if (settings.getForward().isEmpty() || Thread.currentThread().isInterrupted()) {
      thread = null;
      error = "";
      return null;
    }
    return settings;
  }

  private void run() {
    var pause = Duration.ZERO;
    LogSettings tried = null;
    for (var now = next(); now != null; now = next()) {
      // A new receiver is tried even without lines, so that a mistake shows at once.
      if (now.equals(tried) && error.isEmpty() && waiting().isEmpty()) {
        reconfigured.pause(LOOK_AGAIN);
        continue;
      }
      tried = now;
      var failure = sendBatch(now);
      if (error.isEmpty() && !failure.isEmpty()) {
        LOG.warn("logs can't be forwarded to {}: {}", now.getForward(), failure);
      }
      error = failure;
      pause = failure.isEmpty() ? Duration.ZERO : RETRY.next(pause);
      if (now.equals(settings)) {
        reconfigured.pause(pause);
      }
    }
  }

  /// Returns why the batch has failed, or "".
  private String sendBatch(LogSettings to) {
    var began = nanoTime.getAsLong();
    unreadable = "";
    requestsFirst = !requestsFirst;
    var out = new SyslogConnection();
    try (out) {
      connection = out;
      out.open(to, authorities);
      fill(out, to);
      out.confirm();
      unsent.confirm();
      requests.confirm();
      var quick = nanoTime.getAsLong() - began < SyslogConnection.LIFETIME.toNanos() / 4;
      batchBytes =
          Math.clamp(quick ? batchBytes * 2 : batchBytes / 2, BATCH_BYTES_MIN, BATCH_BYTES_MAX);
      return unreadable;
    } catch (IOException | RuntimeException e) {
      unsent.rewind();
      requests.rewind();
      batchBytes = BATCH_BYTES_MIN;
      return out.reason(e);
    }
  }

  /// Writes lines as they come, until the batch is full or old, or the settings change.
  private void fill(SyslogConnection out, LogSettings to) throws IOException {
    var end = nanoTime.getAsLong() + BATCH_TIME.toNanos();
    var left = batchBytes;
    while (true) {
      var before = left;
      for (var log : waiting()) {
        var batch = log.apply(Math.min(left, TURN_BYTES));
        out.write(batch);
        left -= batch.length;
        if (left <= 0 || nanoTime.getAsLong() - end >= 0 || !to.equals(settings)) {
          return;
        }
      }
      if (left == batchBytes || nanoTime.getAsLong() - end >= 0 || !to.equals(settings)) {
        return;
      }
      if (before - left < BATCH_BYTES_MIN) {
        reconfigured.pause(LOOK_AGAIN);
      }
    }
  }

  /// For each log that may have unsent lines, a function that takes about so many bytes of records.
  private List<LongFunction<byte[]>> waiting() {
    var logs = new ArrayList<LongFunction<byte[]>>();
    unsent.waiting().forEach(log -> logs.add(bytesMax -> take(log, bytesMax)));
    var backlogs = new ArrayList<LongFunction<byte[]>>();
    try {
      requests.waiting().forEach(each -> backlogs.add(bytesMax -> take(each, bytesMax)));
    } catch (IOException e) {
      backlogs.add(_ -> requestsUnreadable(e));
    }
    // The two kinds take turns at being first, so that neither can fill every batch.
    logs.addAll(requestsFirst ? 0 : logs.size(), backlogs);
    return logs;
  }

  private byte[] take(UnsentRequests.Backlog backlog, long bytesMax) {
    try {
      return records.ofRequests(requests.take(backlog, bytesMax));
    } catch (IOException e) {
      return requestsUnreadable(e);
    }
  }

  private byte[] requestsUnreadable(IOException cause) {
    unreadable = "the request log can't be read: " + cause;
    return new byte[0];
  }

  /// A log that can't be read does not hold up the others.
  private byte[] take(StoredLog log, long bytesMax) {
    try {
      return records.of(log.origin(), unsent.take(log, bytesMax));
    } catch (IOException e) {
      unreadable = "the log of task %s can't be read: %s".formatted(log.origin().getTaskId(), e);
      return new byte[0];
    }
  }

  /// Gives the receiver a moment to confirm the last batch, so that the next daemon repeats no
  /// line.
  @Override
  public void close() {
    Thread last;
    synchronized (this) {
      configure(LogSettings.getDefaultInstance());
      closed = true;
      last = thread;
    }
    try {
      var open = last == null || last.join(CLOSE_PATIENCE) ? null : connection;
      if (open != null) {
        open.close();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
