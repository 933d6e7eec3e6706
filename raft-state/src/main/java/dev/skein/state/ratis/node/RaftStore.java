package dev.skein.state.ratis.node;

import dev.skein.metrics.LatencyHistogram;
import dev.skein.metrics.Metrics;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.state.ChangeOutcome;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStateMachine;
import dev.skein.state.ClusterStore;
import dev.skein.state.StoreException;
import dev.skein.state.Watch;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.LongAdder;

/// A manager's store: proposals go through Raft, and reads return the state its machine has
/// applied. Futures complete on Raft's own thread, which must not do long work.
public final class RaftStore implements ClusterStore {
  private final RaftNode node;
  private final ClusterStateMachine machine;
  private final LatencyHistogram commits = new LatencyHistogram();
  private final SlowCommits slow = new SlowCommits();
  private final LongAdder failures = new LongAdder();

  /// Wraps a running node, which its owner closes.
  ///
  /// @param machine the machine that `node` feeds
  public RaftStore(RaftNode node, ClusterStateMachine machine) {
    this.node = node;
    this.machine = machine;
  }

  @Override
  public ClusterState state() {
    return machine.state();
  }

  @Override
  public CompletableFuture<Long> propose(ChangeSet changes) {
    var set = changes.toBuilder().setFeatureLevel(FeatureLevels.PROGRAM).build();
    try {
      ChangeSets.requireWithinLimits(set);
    } catch (StoreException.TooLargeException tooLarge) {
      return CompletableFuture.failedFuture(tooLarge);
    }
    var began = node.nanoTime();
    return node.propose(set.toByteArray())
        .handle((applied, failure) -> {
          if (failure != null) {
            failures.increment();
            throw new CompletionException(failure);
          }
          var end = node.nanoTime();
          commits.addNanos(end - began);
          slow.add(began, end);
          return switch ((ChangeOutcome) applied.result()) {
            case ChangeOutcome.Accepted() -> applied.index();
            case ChangeOutcome.Conflict(var message) ->
                throw new StoreException.ConflictException(message);
          };
        });
  }

  @Override
  public CompletableFuture<ClusterState> read() {
    // The barrier completes once the machine has applied it.
    return node.readBarrier().thenApply(_ -> machine.state());
  }

  @Override
  public Watch watch(Runnable available) {
    return machine.watch(available);
  }

  @Override
  public boolean isSlow() {
    return slow.areFrequent(node.nanoTime());
  }

  /// Reports this manager's proposals.
  public void report(Metrics metrics) {
    metrics.histogram(
        "skein_raft_commit_duration_seconds",
        "Time to commit a Raft proposal and apply it on this manager.",
        commits);
    metrics.counter(
        "skein_raft_proposals_failed_total",
        "Raft proposals that were rejected or timed out.",
        failures.sum());
  }
}
