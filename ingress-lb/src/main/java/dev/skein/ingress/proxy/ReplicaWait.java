package dev.skein.ingress.proxy;

import dev.skein.ingress.balance.ReplicaSession;
import java.util.concurrent.TimeUnit;

/// One client's wait for a replica, between its rounds of attempts. Confined to its event loop.
final class ReplicaWait {
  private final TcpListener listener;
  private final MeshLoop loop;
  private final Runnable retry;
  private final long arrivedNanos;
  private boolean held;
  private long sinceNanos;
  private long pauseNanos;

  /// @param retry begins another round if the client still waits
  ReplicaWait(TcpListener listener, MeshLoop loop, Runnable retry) {
    this.listener = listener;
    this.loop = loop;
    this.retry = retry;
    arrivedNanos = loop.nanoTime.getAsLong();
  }

  /// Schedules the next round. Returns false, and counts the client as refused, when it may not
  /// wait.
  boolean retryLater() {
    long now = loop.nanoTime.getAsLong();
    if (!held && listener.tryHold(this)) {
      held = true;
      sinceNanos = now;
      pauseNanos = ReplicaSession.PAUSE_FIRST_NANOS;
    }
    long left = sinceNanos + listener.holdNanos() - now;
    if (!held || left <= 0 || listener.isClosed()) {
      listener.counters.refused.increment();
      return false;
    }
    var _ = loop.io.schedule(retry, Math.min(pauseNanos, left), TimeUnit.NANOSECONDS);
    pauseNanos = Math.min(pauseNanos * 2, ReplicaSession.PAUSE_MAX_NANOS);
    return true;
  }

  /// Begins the next round at once. Any thread may call this.
  void retryNow() {
    loop.execute(retry);
  }

  /// Counts the time from the client's arrival to a replica's answer.
  void answered() {
    listener.counters.latency.addNanos(loop.nanoTime.getAsLong() - arrivedNanos);
  }

  void end() {
    if (held) {
      held = false;
      listener.endHold(this);
    }
  }
}
