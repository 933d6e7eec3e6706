package dev.skein.api.operation;

import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.backend.LocalNode;
import dev.skein.common.time.Wait;
import dev.skein.proto.v1.AuditRecord;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Function;

/// Records how the jobs and deployments that this node's requests began have ended. It reads this
/// manager's copy of the cluster state. Its thread runs only while such work is open. Thread-safe.
final class AuditFollowUps {
  /// Beyond this, the oldest work is recorded with an unknown outcome.
  private static final int OPEN_MAX = 1_000;

  private static final Duration INTERVAL = Duration.ofMillis(200);

  /// A follower's copy of the state gets this many intervals, one minute, to show new work.
  private static final int LAGGING_CHECKS_MAX = 300;

  private final LocalNode node;
  private final DaemonMonitor monitor;

  // Guarded by this.
  private final Deque<OpenWork> open = new ArrayDeque<>();
  private boolean isPolling;

  AuditFollowUps(LocalNode node, DaemonMonitor monitor) {
    this.node = node;
    this.monitor = monitor;
  }

  /// Records that the work has begun, and later its result. Work that has already ended gets only
  /// the record of its result.
  synchronized void record(AuditRecord request, Function<ClusterState, AuditResult> progress) {
    var work = new OpenWork(request, progress);
    var result = work.check();
    monitor.record(result.applyTo(request));
    if (!result.equals(AuditResult.BEGUN)) {
      return;
    }
    if (open.size() == OPEN_MAX) {
      monitor.record(AuditResult.NO_RESULT.applyTo(open.removeFirst().request));
    }
    open.addLast(work);
    if (!isPolling) {
      isPolling = true;
      Thread.ofVirtual().name("api-audit").start(this::poll);
    }
  }

  private void poll() {
    do {
      Wait.pauseUninterruptibly(INTERVAL);
    } while (recordEnded());
  }

  /// Returns whether any work is still open.
  private synchronized boolean recordEnded() {
    for (var each = open.iterator(); each.hasNext(); ) {
      var work = each.next();
      var result = work.check();
      if (!result.equals(AuditResult.BEGUN)) {
        each.remove();
        monitor.record(result.applyTo(work.request));
      }
    }
    isPolling = !open.isEmpty();
    return isPolling;
  }

  private final class OpenWork {
    private final AuditRecord request;
    private final Function<ClusterState, AuditResult> progress;
    private int laggingChecksLeft = LAGGING_CHECKS_MAX;

    OpenWork(AuditRecord request, Function<ClusterState, AuditResult> progress) {
      this.request = request;
      this.progress = progress;
    }

    AuditResult check() {
      var state = node.replica();
      var result =
          state == null || state.index() < request.getIndex()
              ? AuditResult.NO_RESULT
              : progress.apply(state);
      if (!result.equals(AuditResult.NO_RESULT)) {
        // The state has shown the work, so from now on its absence is no lag.
        laggingChecksLeft = 0;
        return result;
      }
      return laggingChecksLeft-- > 0 ? AuditResult.BEGUN : result;
    }
  }
}
