package dev.skein.manager.session.dispatch;

import dev.skein.model.Features;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.HoldingsChanged;
import dev.skein.proto.v1.Image;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import java.util.Objects;
import java.util.TreeSet;

/// Tells nodes when to ask for the images that they are to keep.
final class HolderNudges {
  private HolderNudges() {}

  /// A session has begun. An older program would not know the message.
  static void opened(Sessions sessions, NodeSession session, AgentHello hello, ClusterState state) {
    if (hello.getDescription().getFeatureLevel() >= Feature.FEATURE_MACHINES_VALUE
        && StoredImages.holdings(state, session.nodeId).findAny().isPresent()) {
      nudge(sessions, session);
    }
  }

  /// Nudges the nodes that have gained or lost an image, or are to copy one.
  static void committed(Sessions sessions, Commit commit) {
    var nodeIds = new TreeSet<String>();
    for (var each : commit.changes()) {
      var change = each.of(Kinds.IMAGE);
      if (change != null) {
        var before = Objects.requireNonNullElse(change.before(), Image.getDefaultInstance());
        var after = Objects.requireNonNullElse(change.after(), Image.getDefaultInstance());
        before.getHoldersList().stream()
            .filter(holder -> StoredImages.holder(after, holder.getNodeId()).getNodeId().isEmpty())
            .forEach(holder -> nodeIds.add(holder.getNodeId()));
        after.getHoldersList().stream()
            .filter(holder -> holder.getState() != HolderState.HOLDER_STATE_FAILED)
            .filter(holder -> !before.getHoldersList().contains(holder))
            .forEach(holder -> nodeIds.add(holder.getNodeId()));
      }
    }
    for (var nodeId : nodeIds) {
      var session = sessions.of(nodeId);
      var node = commit.after().node(nodeId);
      if (session != null
          && node != null
          && Features.level(node) >= Feature.FEATURE_MACHINES_VALUE) {
        nudge(sessions, session);
      }
    }
  }

  private static void nudge(Sessions sessions, NodeSession session) {
    sessions.send(
        session,
        DispatcherMessage.newBuilder().setHoldingsChanged(HoldingsChanged.getDefaultInstance()));
  }
}
