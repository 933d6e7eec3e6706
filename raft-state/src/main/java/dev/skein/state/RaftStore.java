package dev.skein.state;

import dev.skein.metrics.Latency;
import dev.skein.metrics.Metrics;
import dev.skein.model.Features;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.state.ratis.RaftException;
import dev.skein.state.ratis.RaftNode;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.LongAdder;

/// A manager's store: proposals go through Raft, and reads return the state its machine has
/// applied. Futures complete on Raft's own thread, which must not do long work.
public final class RaftStore implements ClusterStore {
  private final RaftNode node;
  private final ClusterMachine machine;
  private final Latency commits = new Latency();
  private final LongAdder failures = new LongAdder();

  /// Wraps a running node, which its owner closes.
  ///
  /// @param machine the machine that `node` feeds
  public RaftStore(RaftNode node, ClusterMachine machine) {
    this.node = node;
    this.machine = machine;
  }

  @Override
  public ClusterState state() {
    return machine.state();
  }

  @Override
  public CompletableFuture<Long> propose(ChangeSet changes) {
    var set = changes.toBuilder().setFeatureLevel(Features.PROGRAM).build();
    try {
      ChangeSets.requireWithinLimits(set);
    } catch (StoreException.TooLargeException tooLarge) {
      return CompletableFuture.failedFuture(tooLarge);
    }
    var began = node.nanoTime();
    return node.propose(set.toByteArray())
        .handle(
            (applied, failure) -> {
              if (failure != null) {
                failures.increment();
                throw storeException(failure);
              }
              commits.addNanos(node.nanoTime() - began);
              return switch ((Outcome) applied.result()) {
                case Outcome.Accepted() -> applied.index();
                case Outcome.Conflict(var message) ->
                    throw new StoreException.ConflictException(message);
              };
            });
  }

  @Override
  public CompletableFuture<ClusterState> read() {
    return node.readBarrier()
        .handle(
            (_, failure) -> {
              if (failure != null) {
                throw storeException(failure);
              }
              // The barrier completes once the machine has applied it.
              return machine.state();
            });
  }

  @Override
  public Watch watch(Runnable available) {
    return machine.watch(available);
  }

  /// Reports this manager's proposals.
  public void report(Metrics metrics) {
    metrics.histogram(
        "skein_raft_commit_duration_seconds",
        "Time from a proposal until a majority stored it and this manager applied it.",
        commits);
    metrics.counter(
        "skein_raft_proposals_failed_total",
        "Proposals that Raft refused or did not commit in time.",
        failures.sum());
  }

  private static RuntimeException storeException(Throwable failure) {
    var cause = failure instanceof CompletionException wrapped ? wrapped.getCause() : failure;
    return switch (cause) {
      case RaftException.NotLeader notLeader ->
          new StoreException.NotLeaderException(notLeader.leader());
      case RaftException.TooLarge tooLarge ->
          new StoreException.TooLargeException(String.valueOf(tooLarge.getMessage()));
      case RaftException.Unavailable late ->
          new StoreException.UnavailableException(
              String.valueOf(late.getMessage()), late, late.outcomeUnknown());
      case RaftException refused ->
          new StoreException.UnavailableException(
              String.valueOf(refused.getMessage()), refused, false);
      case null, default -> new IllegalStateException("a failure that Raft does not name", cause);
    };
  }
}
