package dev.skein.manager.session.feed;

import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.DispatcherMessage;

/// The effects that a [NodeFeed] can request. The dispatcher performs them in order.
public interface FeedOutput {

  /// Sends a message to a node. Does nothing if the node has no session.
  void send(String nodeId, DispatcherMessage.Builder message);

  /// Proposes a change set, and returns the number by which [NodeFeed#proposalFailed] names it.
  long propose(ChangeSet set);
}
