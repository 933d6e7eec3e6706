package dev.skein.manager.plan;

import dev.skein.state.ClusterState;
import java.time.Instant;

/// Decides one aspect of the cluster. Level-triggered: it examines the current state of keys that
/// may have changed and returns the changes needed. The same state, keys and time give the same
/// plan, except for the ids of new tasks. It may cache what it derives from the state, but keeps
/// nothing else. Owned by one thread.
public interface Planner {
  /// Plans the changes for the keys that may have changed.
  ///
  /// @param state the state to plan on
  /// @param dirty every key that may have changed since this planner's last call
  /// @param now the time, read once per round
  Plan plan(ClusterState state, DirtyKeys dirty, Instant now);
}
