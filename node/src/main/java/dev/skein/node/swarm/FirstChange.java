package dev.skein.node.swarm;

import dev.skein.common.time.Wait;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.StoreException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/// Commits the change with which a cluster's only manager begins its work.
///
/// An attempt can fail although no other manager exists: the manager's planners start as soon as it
/// leads and may change the same objects, and a pause of the machine costs it the leadership until
/// it is elected again.
final class FirstChange {
  private static final int SECONDS = 20;
  private static final Wait ATTEMPTS =
      Wait.upTo(Duration.ofSeconds(SECONDS)).every(Duration.ofMillis(20));

  private FirstChange() {}

  /// Waits until the manager leads, and returns its state.
  static ClusterState awaitLeader(ClusterStore store) throws Exception {
    // The read fails while no leader is elected.
    return ATTEMPTS.retry(
        () -> store.read().get(SECONDS, TimeUnit.SECONDS), ExecutionException.class::isInstance);
  }

  /// @param change builds the change for each attempt's state, in which an earlier attempt may have
  ///   taken effect; empty if nothing is left to do
  static void commit(ClusterStore store, Function<ClusterState, Optional<ChangeSet>> change)
      throws Exception {
    var _ = awaitLeader(store);
    var _ =
        ATTEMPTS.retry(
            () -> {
              var state = store.read().get(SECONDS, TimeUnit.SECONDS);
              var set = change.apply(state);
              return set.isEmpty()
                  ? state.index()
                  : store.propose(set.get()).get(SECONDS, TimeUnit.SECONDS);
            },
            FirstChange::isTemporary);
  }

  private static boolean isTemporary(Exception failure) {
    return failure.getCause() instanceof StoreException cause
        && !(cause instanceof StoreException.TooLargeException);
  }
}
