package dev.skein.ingress.http;

import dev.skein.ingress.requestlog.RequestLine;
import dev.skein.ingress.socket.SocketLoop;
import io.netty.channel.IoEventLoop;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.codec.TooLongFrameException;
import io.netty.util.internal.PlatformDependent;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// An event loop with its clients and its links to replicas. One sweep checks all time limits, so
/// that a request sets no timer.
final class HttpLoop extends SocketLoop {
  private static final Logger log = LoggerFactory.getLogger(HttpLoop.class);
  private static final long SWEEP_MILLIS = 250;
  private static final long WARN_NANOS_MIN = TimeUnit.SECONDS.toNanos(1);

  /// How long a client may be idle. Replicas can't limit that: they don't see such clients. Longer
  /// than load balancers keep idle connections (60 s).
  static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(75);

  private static final long SHORTAGE_PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(3);

  /// A request takes about ten short-lived buffers, and the arena takes two locks for each.
  private static final int CACHED_BUFFERS = 256;

  final ProxyTable table;
  final ClientQuota quota;
  final RequestLine line = new RequestLine();
  final UpstreamPool links = new UpstreamPool();
  final Set<ClientConnection> connections = new HashSet<>();
  private final ArrayDeque<PipelineSocket> unflushed = new ArrayDeque<>();
  private final Runnable flushAll = this::flushAll;
  private final long bufferBytesMax;
  private boolean shortage;
  private boolean sweeping;
  private long warnedNanos;

  HttpLoop(IoEventLoop io, LongSupplier nanoTime, ProxyTable table, ClientQuota quota) {
    super(io, nanoTime, CACHED_BUFFERS);
    this.table = table;
    this.quota = quota;
    bufferBytesMax = PlatformDependent.maxDirectMemory() / 2 / table.config.eventLoopThreads();
    warnedNanos = now() - WARN_NANOS_MIN;
  }

  void add(ClientConnection connection) {
    if (!sweeping) {
      sweeping = true;
      // Nobody has looked for a shortage while the loop was empty.
      sweep();
      sweepLater();
    }
    connections.add(connection);
  }

  /// Sweeps until the loop has no client, no link and no buffer but its shared one.
  private void sweepLater() {
    Runnable next =
        () -> {
          sweep();
          sweeping = !connections.isEmpty() || !links.isEmpty() || buffersInUse() > 1;
          if (sweeping) {
            sweepLater();
          }
        };
    var _ = io.schedule(next, SWEEP_MILLIS, TimeUnit.MILLISECONDS);
  }

  long now() {
    return nanoTime.getAsLong();
  }

  /// Whether descriptors or memory are running out.
  boolean hasShortage() {
    return shortage;
  }

  long patienceNanos() {
    return shortage ? SHORTAGE_PATIENCE_NANOS : PATIENCE_NANOS;
  }

  /// Flushes after the current batch of events, so that its answers to one client share a packet.
  void flushSoon(PipelineSocket socket) {
    if (unflushed.isEmpty()) {
      execute(flushAll);
    }
    unflushed.add(socket);
  }

  private void flushAll() {
    for (var socket = unflushed.poll(); socket != null; socket = unflushed.poll()) {
      socket.flushNow();
    }
  }

  void sweep() {
    long now = now();
    allocator.trimCurrentThreadCache();
    shortage = quota.isShort() || allocator.pinnedDirectMemory() > bufferBytesMax;
    links.closeIdle(now);
    for (var each : connections.toArray(ClientConnection[]::new)) {
      try {
        each.check(now);
      } catch (RuntimeException bug) {
        each.socket.failed(bug);
      }
    }
  }

  /// Logs a failure, unless the peer is to blame.
  void report(Throwable cause) {
    var reason =
        cause instanceof DecoderException && cause.getCause() != null ? cause.getCause() : cause;
    if (!(reason instanceof IOException || reason instanceof TooLongFrameException)) {
      warn("an HTTP connection failed", cause);
    }
  }

  /// Logs at most once a second, because a cause may affect every connection.
  void warn(String what, Throwable cause) {
    if (now() - warnedNanos >= WARN_NANOS_MIN) {
      warnedNanos = now();
      log.warn("{}", what, cause);
    }
  }

  @Override
  public void release() {
    List.copyOf(connections).forEach(each -> each.socket.reset());
    links.close();
    super.release();
  }
}
