package dev.skein.manager.session.feed;

import dev.skein.proto.v1.AgentMessage;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// One feature's part of the nodes' sessions. The dispatcher passes each event to all feeds, in a
/// fixed order and on one thread. A feed has no thread, clock or I/O: it acts through [FeedOutput].
public interface NodeFeed {

  /// Handles a new session, before the node gets its tasks.
  default void opened(String nodeId) {}

  /// Handles a new session, after the node has got its tasks and the mesh's table.
  default void assigned(String nodeId, ClusterState state) {}

  /// Handles a node's message. A feed ignores the messages of other features.
  default void received(String nodeId, AgentMessage message) {}

  /// Handles the end of a node's session.
  default void closed(String nodeId) {}

  /// Handles a commit, before the nodes get its changes of tasks and of the mesh's table.
  void committed(Commit commit);

  /// Starts over from a state, because commits were missed. All sessions end afterwards.
  default void reset(ClusterState state) {}

  /// Handles a proposal that was not committed, or may not have been. It may be another feed's.
  default void proposalFailed(long proposal, Instant now) {}

  /// Sends and proposes what is pending. The dispatcher calls this at the end of every event, after
  /// the update of the mesh's table and before the changes of tasks.
  default void flush(Instant now) {}

  /// Returns the latest time for the next [#flush], or null if only an event can cause work.
  default @Nullable Instant wakeAt() {
    return null;
  }
}
