package dev.skein.manager.session.dispatch;

import dev.skein.common.time.Times;
import dev.skein.manager.service.state.FirewallPolicies;
import dev.skein.manager.session.feed.AssignmentBuilder;
import dev.skein.manager.session.feed.FeedOutput;
import dev.skein.manager.session.feed.SecretDelivery;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Assignments;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SessionAccepted;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TasksDrained;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The open sessions, and the effects that the current event has caused so far. Changes of
/// assignments are collected, so that an agent gets one message for a commit.
///
/// Not thread-safe: owned by the dispatcher's core.
final class SessionTable implements FeedOutput {
  private final Map<Long, NodeSession> byKey = new HashMap<>();
  private final Map<String, NodeSession> byNode = new HashMap<>();
  private final Set<NodeSession> touched = new LinkedHashSet<>();
  private final List<DispatchEffect> effects = new ArrayList<>();
  private long proposals;

  void open(NodeSession session) {
    byKey.put(session.key, session);
    byNode.put(session.nodeId, session);
    touched.add(session);
  }

  void close(NodeSession session) {
    byKey.remove(session.key);
    byNode.remove(session.nodeId, session);
    touched.remove(session);
  }

  @Nullable NodeSession get(long key) {
    return byKey.get(key);
  }

  @Nullable NodeSession of(String nodeId) {
    return byNode.get(nodeId);
  }

  Collection<NodeSession> all() {
    return byKey.values();
  }

  /// Passes a task's change on to its node, and to the node that it has migrated from.
  void taskChanged(ObjectChange<Task> change, ClusterState state) {
    var before = change.before();
    var left =
        before == null || before.getNodeId().equals(change.object().getNodeId())
            ? null
            : byNode.get(before.getNodeId());
    if (left != null) {
      left.remove(change.id());
      touched.add(left);
    }
    var session = byNode.get(change.object().getNodeId());
    if (session == null) {
      return;
    }
    var update = AssignmentBuilder.update(state, change);
    if (update != null) {
      session.update(update);
      touched.add(session);
    } else if (change.isRemove()) {
      session.remove(change.id());
      touched.add(session);
    }
  }

  /// Tells the nodes when a service has moved to another stack, whose users may then read its logs,
  /// and when its workload, its shares or the firewall policy of its tasks have changed.
  void serviceChanged(ObjectChange<Service> change, ClusterState state) {
    var before = change.before();
    var after = change.object();
    if (before == null) {
      return;
    }
    var concernsAll =
        !Stacks.owner(Kinds.SERVICE, before).equals(Stacks.owner(Kinds.SERVICE, after))
            || AnonymousVolumes.areDiscarded(before.getSpec())
                != AnonymousVolumes.areDiscarded(after.getSpec())
            || before.getSpec().getWorkload() != after.getSpec().getWorkload()
            || !before.getSharesList().equals(after.getSharesList());
    var revisions = FirewallPolicies.changed(state.clusterOrEmpty(), before, after);
    if (!concernsAll && revisions.isEmpty()) {
      return;
    }
    for (var task : state.tasksOfService(change.id())) {
      var session = byNode.get(task.getNodeId());
      if (session != null
          && AssignmentBuilder.isAssigned(task)
          && (concernsAll || revisions.contains(task.getSpecVersion()))) {
        session.update(AssignmentBuilder.brief(state, task).build());
        touched.add(session);
      }
    }
  }

  /// Sends every task's firewall policy once an upgrade has recorded the exceptions.
  void clusterChanged(ObjectChange<Cluster> change, ClusterState state) {
    var before = change.before();
    if (before == null
        || FirewallExceptions.areRecorded(before)
            == FirewallExceptions.areRecorded(change.object())) {
      return;
    }
    for (var session : byNode.values()) {
      state.tasksOfNode(session.nodeId).stream()
          .filter(AssignmentBuilder::isAssigned)
          .forEach(task -> session.update(AssignmentBuilder.brief(state, task).build()));
      touched.add(session);
    }
  }

  void mayBeSignalled(String nodeId, String taskId) {
    var session = byNode.get(nodeId);
    if (session != null) {
      session.drained(taskId);
      touched.add(session);
    }
  }

  /// Tells the agent its session's id and the period of heartbeats.
  void accept(NodeSession session, Duration period) {
    send(
        session,
        DispatcherMessage.newBuilder()
            .setAccepted(
                SessionAccepted.newBuilder()
                    .setSessionId(session.id)
                    .setHeartbeatPeriod(Times.proto(period))
                    // Release 0.9.0 takes a leader without these two for an older one.
                    .setTakesLeaving(true)
                    .setTakesRestarting(true)
                    .setFeatureLevel(FeatureLevels.PROGRAM)));
  }

  /// Sends all tasks of the session's node.
  void assignAll(NodeSession session, ClusterState state) {
    var assigned =
        state.tasksOfNode(session.nodeId).stream()
            .filter(AssignmentBuilder::isAssigned)
            .map(task -> AssignmentBuilder.full(state, task))
            .toList();
    assign(session, session.complete(assigned), state);
  }

  /// Sends the changes of assignments, and the tasks that may be signalled.
  void assignChanges(ClusterState state) {
    for (var session : touched) {
      if (session.hasIncrement()) {
        assign(session, session.increment(), state);
      }
      var drained = session.takeDrained();
      if (!drained.isEmpty()) {
        send(
            session,
            DispatcherMessage.newBuilder()
                .setDrained(TasksDrained.newBuilder().addAllTaskIds(drained)));
      }
    }
    touched.clear();
  }

  private void assign(NodeSession session, Assignments assignments, ClusterState state) {
    for (var files : SecretDelivery.before(assignments, state)) {
      send(session, DispatcherMessage.newBuilder().setFiles(files));
    }
    send(session, DispatcherMessage.newBuilder().setAssignments(assignments));
  }

  void sendMesh(NodeSession session, MeshTable table, List<MeshUpdate> parts) {
    for (var whole : parts) {
      var part = session.hasRoutes ? whole : MeshTable.withoutRoutes(whole);
      var message = DispatcherMessage.newBuilder().setMesh(part);
      if (!part.getMore()) {
        message.setTableVersion(table.version(session.hasRoutes));
      }
      send(session, message);
    }
  }

  void send(NodeSession session, DispatcherMessage.Builder message) {
    add(new DispatchEffect.Send(session.key, message.build()));
  }

  @Override
  public void send(String nodeId, DispatcherMessage.Builder message) {
    var session = byNode.get(nodeId);
    if (session != null) {
      send(session, message);
    }
  }

  @Override
  public long propose(ChangeSet set) {
    var number = nextProposal();
    add(new DispatchEffect.Propose(number, set));
    return number;
  }

  /// Returns a proposal number that was not used before.
  long nextProposal() {
    return ++proposals;
  }

  void warn(String nodeId, String message) {
    add(new DispatchEffect.Warn(nodeId, message));
  }

  void add(DispatchEffect effect) {
    effects.add(effect);
  }

  /// Removes and returns the effects, in order.
  List<DispatchEffect> takeEffects() {
    var taken = List.copyOf(effects);
    effects.clear();
    return taken;
  }
}
