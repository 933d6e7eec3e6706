package dev.skein.manager.route.session;

import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.session.feed.FeedOutput;
import dev.skein.manager.session.feed.NodeFeed;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.RoutingUpdate;
import dev.skein.proto.v1.TableVersion;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;

/// Sends [RoutingContent] to the nodes that serve routes, and keeps their confirmations.
///
/// What is new goes out before the mesh's table of the same commit, and removals and the index
/// follow that table. So a node never has a route without its certificate or its password file. Not
/// thread-safe: owned by the dispatcher's core.
public final class RoutingFeed implements NodeFeed {

  private static final RoutingUpdate NOTHING = RoutingUpdate.newBuilder().setComplete(true).build();

  private final FeedOutput output;
  private final BooleanSupplier isMeshSent;
  private final Set<String> subscribed = new HashSet<>();
  private final Map<String, Progress> serving = new TreeMap<>();

  /// The nodes that have had an update since their last index, or have stopped serving.
  private final Set<String> unsettled = new TreeSet<>();

  private ClusterState state;
  private RoutingContent content;

  private static final class Progress {
    private long sent;
    private long applied;
  }

  /// @param isMeshSent tells whether the nodes have been sent the mesh's latest table
  public RoutingFeed(FeedOutput output, ClusterState state, BooleanSupplier isMeshSent) {
    this.state = state;
    this.output = output;
    this.isMeshSent = isMeshSent;
    content = new RoutingContent(state);
  }

  @Override
  public void reset(ClusterState from) {
    state = from;
    content = new RoutingContent(from);
  }

  /// Sends a node what it lacks, and the changes from now on.
  public void subscribe(String nodeId, TableVersion known) {
    subscribed.add(nodeId);
    if (serves(nodeId)) {
      begin(nodeId, known);
    } else {
      send(nodeId, NOTHING);
    }
  }

  @Override
  public void closed(String nodeId) {
    subscribed.remove(nodeId);
    serving.remove(nodeId);
    unsettled.remove(nodeId);
  }

  private void begin(String nodeId, TableVersion known) {
    serving.put(nodeId, new Progress());
    tell(nodeId, content.since(known));
  }

  private boolean serves(String nodeId) {
    var node = state.node(nodeId);
    return node != null && ClusterRoutes.isChosen(state, node);
  }

  private void tell(String nodeId, List<RoutingUpdate> parts) {
    parts.forEach(part -> send(nodeId, part));
    unsettled.add(nodeId);
  }

  private void send(String nodeId, RoutingUpdate update) {
    var message = DispatcherMessage.newBuilder().setRouting(update);
    if (!update.getMore() && serving.containsKey(nodeId)) {
      message.setTableVersion(content.version());
    }
    output.send(nodeId, message);
  }

  private void broadcast(List<RoutingUpdate> parts) {
    if (!parts.isEmpty()) {
      serving.keySet().forEach(nodeId -> tell(nodeId, parts));
    }
  }

  /// Sends the entries that a commit adds or changes. Must come before the mesh's update.
  @Override
  public void committed(Commit commit) {
    state = commit.after();
    var added = content.committed(commit);
    var turned = new TreeSet<String>();
    for (var change : commit.changes()) {
      if (change.is(Kinds.CLUSTER)) {
        turned.addAll(subscribed);
      } else if (change.is(Kinds.NODE) && subscribed.contains(change.id())) {
        turned.add(change.id());
      }
    }
    turned.removeIf(nodeId -> serves(nodeId) == serving.containsKey(nodeId));
    // A node that stops serving must not get this commit's keys.
    serving.keySet().removeAll(turned);
    broadcast(added);
    turned.stream()
        .filter(this::serves)
        .forEach(id -> begin(id, TableVersion.getDefaultInstance()));
    unsettled.addAll(turned);
  }

  /// Sends removals, and asks for confirmations, once the nodes have the mesh's latest table.
  @Override
  public void flush(Instant now) {
    if (!isMeshSent.getAsBoolean()) {
      return;
    }
    broadcast(content.dropUnused());
    for (var nodeId : unsettled) {
      var progress = serving.get(nodeId);
      if (progress == null) {
        send(nodeId, NOTHING);
      } else {
        progress.sent = state.index();
        send(nodeId, RoutingUpdate.newBuilder().setIndex(state.index()).build());
      }
    }
    unsettled.clear();
  }

  /// Records a node's confirmation of an index, unless the node was not sent that index yet.
  @Override
  public void received(String nodeId, AgentMessage message) {
    var index = message.getRoutingApplied().getIndex();
    var progress = serving.get(nodeId);
    if (message.hasRoutingApplied() && progress != null && index <= progress.sent) {
      progress.applied = Math.max(progress.applied, index);
    }
  }

  /// The connected serving nodes that may not yet serve what the commit at `index` changed.
  public List<String> unconfirmed(long index) {
    var behind = new ArrayList<String>();
    serving.forEach((nodeId, progress) -> {
      var hasAll =
          state.index() >= index
              && progress.applied == progress.sent
              && !unsettled.contains(nodeId);
      if (!hasAll && progress.applied < index) {
        behind.add(nodeId);
      }
    });
    return behind;
  }
}
