package dev.skein.state;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.ChangeSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// A store without Raft: one change set is one entry, applied at once on the calling thread, so
/// every future it returns is complete. For the simulator and for tests.
public final class InMemoryStore implements ClusterStore {
  private final CommitFeed feed;
  private volatile boolean replaced;

  public InMemoryStore() {
    this(ClusterState.empty());
  }

  public InMemoryStore(ClusterState state) {
    this(state, StateLimits.WATCH_QUEUE);
  }

  /// Starts from a given state.
  ///
  /// @param watchQueue most commits queued per watch before it must resync
  public InMemoryStore(ClusterState state, int watchQueue) {
    this.feed = new CommitFeed(state, watchQueue);
  }

  @Override
  public ClusterState state() {
    return feed.state();
  }

  @Override
  public CompletableFuture<Long> propose(ChangeSet set) {
    try {
      return CompletableFuture.completedFuture(commit(set).index());
    } catch (StoreException refused) {
      return CompletableFuture.failedFuture(refused);
    }
  }

  /// Applies one change set and returns the state with it.
  ///
  /// @throws StoreException when the set conflicts or exceeds a limit
  /// @throws IllegalStateException when the set exceeds the cluster's feature level; check
  ///   [FeatureLevels] before proposing
  public ClusterState commit(ChangeSet set) {
    ChangeSets.requireWithinLimits(set);
    var level = FeatureLevels.level(state().cluster());
    // The set that raises the level may use it: all managers know that level by then.
    for (var change : set.getChangesList()) {
      level = Math.max(level, change.getUpdate().getCluster().getFeatureLevel());
    }
    var newer = level < FeatureLevels.PROGRAM ? FeatureLevels.beyond(level, set) : null;
    if (newer != null) {
      throw new IllegalStateException(newer + " is beyond the cluster's feature level " + level);
    }
    synchronized (this) {
      var state = feed.state();
      var applied = state.apply(state.index() + 1, List.of(set));
      if (applied.outcomes().getFirst() instanceof ChangeOutcome.Conflict(var message)) {
        throw new StoreException.ConflictException(message);
      }
      feed.publish(applied);
      return applied.state();
    }
  }

  @Override
  public CompletableFuture<ClusterState> read() {
    return replaced
        ? CompletableFuture.failedFuture(new StoreException.NotLeaderException(null))
        : CompletableFuture.completedFuture(state());
  }

  /// Lets reads fail from now on, as on a leader that another one has replaced.
  public void replaceLeader() {
    replaced = true;
  }

  @Override
  public Watch watch(Runnable available) {
    return feed.watch(available);
  }
}
