package dev.skein.state;

import dev.skein.proto.v1.ChangeSet;
import java.util.concurrent.CompletableFuture;

/// The replicated state, independent of Raft. Safe for use from any thread.
public interface ClusterStore {
  /// The latest state applied here. On a follower it may be behind the leader's.
  ClusterState state();

  /// Proposes a change set. Completes with its log index once it is committed and applied here, or
  /// fails with a [StoreException].
  CompletableFuture<Long> propose(ChangeSet set);

  /// A linearizable read: the state includes every change that any manager acknowledged before this
  /// call. Fails with a [StoreException].
  CompletableFuture<ClusterState> read();

  /// Whether many of this manager's recent proposals were slow.
  default boolean isSlow() {
    return false;
  }

  /// Watches from the current state on.
  default Watch watch() {
    return watch(() -> {});
  }

  /// Watches from the current state on.
  ///
  /// @param available called on the applying thread whenever an event was queued; must not block
  Watch watch(Runnable available);
}
