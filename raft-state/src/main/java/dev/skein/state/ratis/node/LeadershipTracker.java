package dev.skein.state.ratis.node;

import dev.skein.state.ratis.RaftListener;
import dev.skein.state.ratis.RaftMember;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Turns Ratis' notifications, which come from threads that must not block and not always in order,
/// into the orderly calls that [RaftListener] promises. Its own thread owns the state.
final class LeadershipTracker implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LeadershipTracker.class);
  private static final long NONE = -1;

  private final RaftListener listener;
  private final String self;
  private final LongPredicate stillLeading;
  private final ExecutorService events;

  // Owned by the events thread; the volatile ones are also read by the watch.
  private volatile long leadingTerm = NONE;
  private volatile @Nullable String leader;
  private long membersIndex = Long.MIN_VALUE;
  private boolean member;
  private volatile boolean removed;
  private boolean failed;

  /// @param stillLeading whether this member leads in the given term right now
  LeadershipTracker(RaftListener listener, String self, LongPredicate stillLeading) {
    this.listener = listener;
    this.self = self;
    this.stillLeading = stillLeading;
    this.events =
        Executors.newSingleThreadExecutor(
            Thread.ofPlatform().daemon().name("raft-events-" + self).factory());
  }

  void ready(long term) {
    post(() -> {
      // The step-down may have been noticed before the readiness.
      if (leadingTerm != term && !failed && !removed && stillLeading.test(term)) {
        lose();
        lead(term);
      }
    });
  }

  private void lead(long term) {
    leadingTerm = term;
    try {
      listener.becameLeader(term);
    } catch (RuntimeException e) {
      if (!stillLeading.test(term)) {
        throw e;
      }
      // A leader that has begun only some of its work would look healthy, and keep others from it.
      failed(e);
    }
  }

  /// Detects a missed gain of leadership: a sole member may be elected before its start has
  /// returned, and [#stillLeading] knows of no leadership until then.
  ///
  /// @param term in which Ratis is a ready leader
  void checkReady(long term) {
    if (leadingTerm != term) {
      ready(term);
    }
  }

  void lost() {
    post(this::lose);
  }

  /// Detects a missed loss of leadership.
  void check() {
    long term = leadingTerm;
    if (term != NONE && !stillLeading.test(term)) {
      post(() -> {
        if (leadingTerm != NONE && !stillLeading.test(leadingTerm)) {
          lose();
        }
      });
    }
  }

  /// Corrects the known leader: Ratis reports no loss, and a check may have overtaken its report.
  void checkLeader(@Nullable String id) {
    if (!Objects.equals(leader, id)) {
      leader(id);
    }
  }

  void leader(@Nullable String id) {
    post(() -> {
      if (!Objects.equals(leader, id)) {
        leader = id;
        listener.leaderChanged(id);
      }
    });
  }

  /// Ignores configurations older than the latest known: after a restart, entries since the last
  /// snapshot are applied again, and could wrongly report this member as removed.
  ///
  /// @param index of the entry with this configuration
  void members(long index, List<RaftMember> now) {
    post(() -> {
      if (index < membersIndex) {
        return;
      }
      membersIndex = index;
      boolean included = now.stream().anyMatch(any -> any.id().equals(self));
      // A joining member first sees configurations from before it was added.
      if (member && !included) {
        remove();
      }
      member = included;
    });
  }

  void removed() {
    post(this::remove);
  }

  private void remove() {
    if (!removed) {
      removed = true;
      lose();
      listener.removed();
    }
  }

  boolean isRemoved() {
    return removed;
  }

  void failed(Throwable cause) {
    post(() -> {
      if (!failed && !removed) {
        failed = true;
        lose();
        listener.failed(cause);
      }
    });
  }

  private void lose() {
    if (leadingTerm != NONE) {
      long term = leadingTerm;
      leadingTerm = NONE;
      listener.lostLeadership(term);
    }
  }

  private void post(Runnable event) {
    try {
      events.execute(() -> {
        try {
          event.run();
        } catch (RuntimeException e) {
          LOG.error("a listener of Raft's events failed", e);
        }
      });
    } catch (RejectedExecutionException closed) {
      LOG.debug("event after the end", closed);
    }
  }

  /// Reports the loss of leadership, then stops. Does not wait for a slow listener.
  @Override
  public void close() {
    post(this::lose);
    events.shutdown();
  }
}
