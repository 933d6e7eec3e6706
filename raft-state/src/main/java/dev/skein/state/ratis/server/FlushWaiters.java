package dev.skein.state.ratis.server;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.server.RaftServer;

/// Holds back acknowledgements until their entries are flushed, without blocking a thread.
///
/// Ratis reports no flush. But it completes a write early only if another is queued behind it, so
/// the last write of each flush completes after that flush, and its caller then calls [#release].
/// Thread-safe.
final class FlushWaiters {
  private record Waiter(long term, long index, CompletableFuture<Long> currentTerm) {}

  // Guarded by this.
  private final List<Waiter> waiters = new ArrayList<>();

  /// Waits until the entry at `index` is flushed, or until the member has left `term`. No
  /// truncation of that term may be queued, because the flush index is too high until it has run.
  ///
  /// @return the member's term at that time
  CompletableFuture<Long> await(RaftServer.Division member, long term, long index) {
    var waiter = new Waiter(term, index, new CompletableFuture<>());
    synchronized (this) {
      waiters.add(waiter);
    }
    release(member);
    return waiter.currentTerm();
  }

  /// Ends the waits that are over.
  void release(RaftServer.Division member) {
    long term;
    List<Waiter> released = new ArrayList<>();
    synchronized (this) {
      // In this order: after a new term's truncation, the index stands for other entries.
      long flushed = member.getRaftLog().getFlushIndex();
      term = member.getInfo().getCurrentTerm();
      waiters.removeIf(
          each -> (each.index() <= flushed || each.term() != term) && released.add(each));
    }
    released.forEach(waiter -> waiter.currentTerm().complete(term));
  }
}
