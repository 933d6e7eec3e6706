package dev.skein.state.ratis.commit;

import dev.skein.state.StoreException;
import dev.skein.state.StoreException.TooLargeException;
import dev.skein.state.StoreException.UnavailableException;
import dev.skein.state.ratis.RaftLimits;
import dev.skein.state.ratis.commit.ProposalBatch.Proposal;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Combines proposals into log entries.
///
/// While no entry is in flight, a proposal goes out at once, on its caller's thread; otherwise it
/// shares the next entry with the others that wait. An entry costs as much as a dozen proposals,
/// however small it is. So a second entry is in flight only if the proposals fill two.
///
/// Entries keep the order of the proposals. Thread-safe; futures complete on the given executor
/// only.
public final class GroupCommit {
  /// Takes the entries.
  public interface Log {
    /// Whether the log takes entries now.
    Readiness readiness();

    /// Hands over an entry. Must lead to exactly one call of [GroupCommit#finished] for it.
    void append(ProposalBatch batch);
  }

  /// Whether the log takes entries.
  public enum Readiness {
    READY,
    /// Leading, but older entries are still being applied: proposals wait.
    SOON,
    NOT_LEADER
  }

  private final Log log;
  private final Supplier<StoreException> notLeader;
  private final Executor completions;
  private final AtomicInteger drainRequests = new AtomicInteger();

  private final Object lock = new Object();
  // All guarded by lock.
  private final Deque<Proposal> waiting = new ArrayDeque<>();
  private final Set<ProposalBatch> inFlight = new HashSet<>();
  private int proposals;
  private long bytes;
  private @Nullable StoreException closed;

  public GroupCommit(Log log, Supplier<StoreException> notLeader, Executor completions) {
    this.log = log;
    this.notLeader = notLeader;
    this.completions = completions;
  }

  /// Queues a record for the log.
  ///
  /// @param record the record, or null for a barrier
  public CompletableFuture<AppliedRecord> submit(byte @Nullable [] record, long deadlineNanos) {
    if (record != null && record.length > RaftLimits.RECORD_BYTES_MAX) {
      return CompletableFuture.failedFuture(
          new TooLargeException(
              "record of %d bytes exceeds %d; split it"
                  .formatted(record.length, RaftLimits.RECORD_BYTES_MAX)));
    }
    if (log.readiness() == Readiness.NOT_LEADER) {
      return CompletableFuture.failedFuture(notLeader.get());
    }
    Proposal proposal = new Proposal(record, deadlineNanos);
    synchronized (lock) {
      StoreException refused = closed != null ? closed : overload(proposal);
      if (refused != null) {
        return CompletableFuture.failedFuture(refused);
      }
      proposals++;
      bytes += proposal.bytes();
      waiting.add(proposal);
    }
    drain();
    return proposal.future;
  }

  /// Completes the proposals of an applied entry.
  ///
  /// @param results one for each record
  public void applied(ProposalBatch batch, long index, List<?> results) {
    completions.execute(() -> {
      int next = 0;
      for (Proposal proposal : batch.proposals()) {
        Object result = proposal.record == null ? index : results.get(next++);
        proposal.future.complete(new AppliedRecord(index, result));
      }
    });
  }

  /// An entry is no longer in flight; its proposals fail unless they were applied.
  public void finished(ProposalBatch batch, @Nullable Throwable failure) {
    synchronized (lock) {
      if (!inFlight.remove(batch)) {
        return;
      }
      batch.proposals().forEach(this::release);
    }
    if (failure != null) {
      fail(batch.proposals(), outcome(batch, failure));
    }
    drain();
  }

  /// Sends waiting proposals as far as possible; fails them when this member does not lead.
  public void drain() {
    // The thread that finds the counter at zero drains for all that arrive meanwhile: this keeps
    // the order without holding a lock during the append.
    if (drainRequests.getAndIncrement() != 0) {
      return;
    }
    int seen = 1;
    do {
      for (ProposalBatch batch = next(); batch != null; batch = next()) {
        log.append(batch);
      }
      seen = drainRequests.addAndGet(-seen);
    } while (seen != 0);
  }

  /// Whether no proposal waits or is in flight.
  public boolean isEmpty() {
    synchronized (lock) {
      return proposals == 0;
    }
  }

  /// Fails proposals past their deadline.
  public void expire(long nowNanos) {
    List<Proposal> unsent = new ArrayList<>();
    List<Proposal> unknown = new ArrayList<>();
    synchronized (lock) {
      while (!waiting.isEmpty() && waiting.getFirst().deadlineNanos - nowNanos <= 0) {
        Proposal proposal = waiting.removeFirst();
        release(proposal);
        unsent.add(proposal);
      }
      Iterator<ProposalBatch> flying = inFlight.iterator();
      while (flying.hasNext()) {
        ProposalBatch batch = flying.next();
        boolean over = true;
        for (Proposal proposal : batch.proposals()) {
          if (proposal.deadlineNanos - nowNanos > 0) {
            over = false;
          } else if (!proposal.future.isDone()) {
            unknown.add(proposal);
          }
        }
        if (over) {
          // No caller waits for it any more. Its outcome may never come, so it must not block later
          // entries.
          flying.remove();
          batch.proposals().forEach(this::release);
        }
      }
    }
    if (unsent.isEmpty() && unknown.isEmpty()) {
      return; // Nearly always, and an exception is expensive.
    }
    fail(unsent, new UnavailableException("no quorum of managers answered in time", null, false));
    fail(unknown, new UnavailableException("no quorum of managers answered in time", null, true));
  }

  /// Fails all current and future proposals.
  public void close(String reason) {
    List<Proposal> unsent;
    List<Proposal> unknown = new ArrayList<>();
    synchronized (lock) {
      closed = new UnavailableException(reason, null, false);
      unsent = new ArrayList<>(waiting);
      waiting.clear();
      unsent.forEach(this::release);
      inFlight.forEach(batch -> unknown.addAll(batch.proposals()));
    }
    fail(unsent, new UnavailableException(reason, null, false));
    fail(unknown, new UnavailableException(reason, null, true));
  }

  private @Nullable ProposalBatch next() {
    Readiness readiness = log.readiness();
    List<Proposal> refused;
    synchronized (lock) {
      if (waiting.isEmpty()) {
        return null;
      }
      if (readiness == Readiness.NOT_LEADER) {
        refused = new ArrayList<>(waiting);
        waiting.clear();
        refused.forEach(this::release);
      } else if (readiness == Readiness.SOON || !mayFollow()) {
        return null;
      } else {
        ProposalBatch batch = take();
        inFlight.add(batch);
        return batch;
      }
    }
    fail(refused, notLeader.get());
    return null;
  }

  /// Whether the waiting proposals may follow the entries in flight.
  private boolean mayFollow() {
    if (inFlight.isEmpty()) {
      return true;
    }
    return inFlight.size() < RaftLimits.ENTRIES_IN_FLIGHT_MAX
        && (waiting.size() >= RaftLimits.ENTRY_RECORDS_MAX
            || bytes >= RaftLimits.ENTRIES_IN_FLIGHT_MAX * RaftLimits.ENTRY_BYTES_TARGET);
  }

  private ProposalBatch take() {
    List<Proposal> taken = new ArrayList<>();
    long size = 0;
    while (!waiting.isEmpty() && taken.size() < RaftLimits.ENTRY_RECORDS_MAX) {
      long grown = size + waiting.getFirst().bytes();
      if (!taken.isEmpty() && grown > RaftLimits.ENTRY_BYTES_TARGET) {
        break;
      }
      size = grown;
      taken.add(waiting.removeFirst());
    }
    return new ProposalBatch(taken);
  }

  private @Nullable StoreException overload(Proposal proposal) {
    if (proposals >= RaftLimits.PROPOSALS_MAX) {
      return new UnavailableException(
          proposals + " proposals wait already, the most allowed; try again later", null, false);
    }
    if (bytes + proposal.bytes() > RaftLimits.PROPOSAL_BYTES_MAX) {
      return new UnavailableException(
          bytes + " bytes of proposals wait already; try again later", null, false);
    }
    return null;
  }

  private void release(Proposal proposal) {
    proposals--;
    bytes -= proposal.bytes();
  }

  private StoreException outcome(ProposalBatch batch, Throwable failure) {
    if (batch.appended()) {
      return new UnavailableException(
          "leadership was lost before the change was acknowledged; it may still take effect",
          failure,
          true);
    }
    return failure instanceof StoreException known
        ? known
        : new UnavailableException("the change was not logged", failure, false);
  }

  private void fail(List<Proposal> failed, StoreException failure) {
    if (!failed.isEmpty()) {
      completions.execute(
          () -> failed.forEach(proposal -> proposal.future.completeExceptionally(failure)));
    }
  }
}
