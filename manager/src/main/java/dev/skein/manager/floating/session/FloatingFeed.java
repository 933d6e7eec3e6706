package dev.skein.manager.floating.session;

import dev.skein.common.time.Times;
import dev.skein.manager.floating.state.ClusterFloating;
import dev.skein.manager.session.feed.FeedOutput;
import dev.skein.manager.session.feed.NodeFeed;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.FloatingOrder;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Sends each node its order for the floating address: when its session begins, and when the order
/// changes.
public final class FloatingFeed implements NodeFeed {
  private final FeedOutput output;
  private final Map<String, FloatingOrder> sent = new TreeMap<>();

  public FloatingFeed(FeedOutput output) {
    this.output = output;
  }

  @Override
  public void assigned(String nodeId, ClusterState state) {
    send(nodeId, state);
  }

  @Override
  public void closed(String nodeId) {
    sent.remove(nodeId);
  }

  @Override
  public void committed(Commit commit) {
    if (commit.changes().stream().anyMatch(change -> change.is(Kinds.CLUSTER))) {
      sent.keySet().forEach(nodeId -> send(nodeId, commit.after()));
    }
  }

  private void send(String nodeId, ClusterState state) {
    var order = order(state, nodeId);
    if (!order.equals(sent.put(nodeId, order))) {
      output.send(nodeId, DispatcherMessage.newBuilder().setFloating(order));
    }
  }

  private static FloatingOrder order(ClusterState state, String nodeId) {
    var cluster = state.cluster();
    var settings = ClusterFloating.settings(state);
    var holder = ClusterFloating.holder(state);
    var order =
        FloatingOrder.newBuilder()
            .setAddress(settings.getAddress())
            .setHasJob(!settings.getJob().isEmpty());
    if (cluster != null
        && holder.getNodeId().equals(nodeId)
        && holder.getAddress().equals(settings.getAddress())) {
      // Neither all zeros nor all ones, which other programs put where the claim travels.
      // A restored copy of the cluster must not take the address from the original.
      var identity = cluster.getId() + cluster.getRestoration().getIndex();
      long mark = (identity.hashCode() & 0x7cff) | 0x0200;
      var times = List.of(Defaults.restartTimeout(cluster), ClusterFloating.RESTART_TIME);
      order
          .setClaim((mark << Integer.SIZE) | Integer.toUnsignedLong(holder.getEpoch()))
          .setRestartTimeout(Times.proto(Collections.min(times)));
    }
    return order.build();
  }
}
