package dev.skein.manager.session.dispatch;

import dev.skein.manager.session.network.NetworkFeed;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/// Holds back the signal to a stopping task while meshes have connections to it. The task is
/// released when no node's mesh has a connection to it and the nodes of its networks have taken it
/// out of their virtual IPs and DNS, or when its stop grace period is over.
///
/// A node may have connections until it is down or its daemon stopped in order, even without a
/// session, so a new leader waits for nodes that have yet to connect. Not thread-safe.
final class ConnectionDrains {

  private final MeshTable mesh;
  private final NetworkFeed networks;
  private final BiConsumer<String, String> release;
  private final Set<String> nodes = new HashSet<>();
  private final Map<String, Drain> drains = new HashMap<>();
  private final PriorityQueue<Drain> byDeadline =
      new PriorityQueue<>(Comparator.comparing((Drain drain) -> drain.deadline));

  /// @param mesh tells which tasks are endpoints
  /// @param release takes a node's id and the id of a task that the node may signal now
  ConnectionDrains(
      ClusterState state,
      MeshTable mesh,
      NetworkFeed networks,
      BiConsumer<String, String> release,
      Instant now) {
    this.mesh = mesh;
    this.networks = networks;
    this.release = release;
    state.nodes().values().stream()
        .filter(node -> !NodeStates.isDown(node))
        .map(Node::getId)
        .forEach(nodes::add);
    begin(state, now);
  }

  private static final class Drain {
    private final String taskId;
    private final String nodeId;
    private final Instant deadline;
    private final Set<String> letGo = new HashSet<>();
    // The network update that each node has yet to apply.
    private final Map<String, Long> unaware = new HashMap<>();
    private boolean published;
    private boolean released;

    private Drain(Task task, Instant deadline) {
      taskId = task.getId();
      nodeId = task.getNodeId();
      this.deadline = deadline;
    }
  }

  // ---- The tasks

  /// Begins the waits for all stopping tasks of a state.
  void begin(ClusterState state, Instant now) {
    for (var task : state.tasks().values()) {
      watch(state, task, now);
    }
  }

  void changed(ClusterState state, @Nullable Task before, Task after, Instant now) {
    watch(state, after, now);
    if (before != null && isToldToRun(before)) {
      releaseUnpublished(after);
    }
  }

  /// Begins or ends the wait for the meshes, as the task's state requires.
  private void watch(ClusterState state, Task task, Instant now) {
    if (isToldToRun(task)) {
      return;
    }
    if (!TaskStates.isRunning(task)) {
      end(task.getId());
    } else if (!drains.containsKey(task.getId())
        && (mesh.contains(state, task) || task.getAttachmentsCount() > 0)) {
      var drain = new Drain(task, now.plus(stopGrace(state, task)));
      drain.published = mesh.contains(state, task);
      drain.unaware.putAll(networks.unaware(task));
      drain.unaware.keySet().retainAll(nodes);
      drains.put(drain.taskId, drain);
      byDeadline.add(drain);
      releaseIfLetGo(drain);
    }
  }

  private static boolean isToldToRun(Task task) {
    return TaskStates.wantsToRun(task) || TaskStates.standsBy(task);
  }

  private static Duration stopGrace(ClusterState state, Task task) {
    var revision = SpecRevisions.of(state, task);
    return revision == null
        ? Defaults.STOP_GRACE_PERIOD
        : Defaults.stopGracePeriod(revision.getTask());
  }

  /// Releases a stopping task that no mesh knows.
  private void releaseUnpublished(Task task) {
    if (!isToldToRun(task)
        && !TaskStates.isTerminal(task.getStatus().getState())
        && !drains.containsKey(task.getId())) {
      release.accept(task.getNodeId(), task.getId());
    }
  }

  /// Drops the wait for a task that no longer runs.
  void end(String taskId) {
    var drain = drains.remove(taskId);
    if (drain != null) {
      byDeadline.remove(drain);
    }
  }

  // ---- The nodes

  /// Handles a node's new session. Repeats the releases that the node may have missed, and waits
  /// for its mesh again, since it may have restarted with an older table.
  void opened(ClusterState state, String nodeId) {
    nodes.add(nodeId);
    for (var drain : drains.values()) {
      drain.letGo.remove(nodeId);
      drain.unaware.replace(nodeId, 1L);
      if (drain.released && drain.nodeId.equals(nodeId)) {
        release.accept(nodeId, drain.taskId);
      }
    }
    state.tasksOfNode(nodeId).forEach(this::releaseUnpublished);
  }

  /// Records that a node has no connections, because it is down, stopped or removed.
  void gone(String nodeId) {
    if (nodes.remove(nodeId)) {
      for (var drain : drains.values()) {
        drain.unaware.remove(nodeId);
        drain.letGo.remove(nodeId);
        releaseIfLetGo(drain);
      }
    }
  }

  /// Records that a node's mesh has no connection to these tasks.
  void letGo(String nodeId, List<String> taskIds) {
    if (!nodes.contains(nodeId)) {
      // The node is leaving: nobody waits for it, and it must not count for another node.
      return;
    }
    for (var id : taskIds) {
      var drain = drains.get(id);
      if (drain != null && drain.letGo.add(nodeId)) {
        releaseIfLetGo(drain);
      }
    }
  }

  /// Records that a node has applied its network updates up to this sequence number.
  void applied(String nodeId, long sequence) {
    networks.applied(nodeId, sequence);
    for (var drain : drains.values()) {
      if (drain.unaware.getOrDefault(nodeId, Long.MAX_VALUE) <= sequence) {
        drain.unaware.remove(nodeId);
        releaseIfLetGo(drain);
      }
    }
  }

  private void releaseIfLetGo(Drain drain) {
    if (drain.unaware.isEmpty() && (!drain.published || drain.letGo.size() >= nodes.size())) {
      release(drain);
    }
  }

  private void release(Drain drain) {
    if (!drain.released) {
      drain.released = true;
      byDeadline.remove(drain);
      release.accept(drain.nodeId, drain.taskId);
    }
  }

  // ---- Time

  /// Releases tasks whose grace period is over.
  void tick(Instant now) {
    while (!byDeadline.isEmpty() && !now.isBefore(byDeadline.element().deadline)) {
      release(byDeadline.element());
    }
  }

  /// The next deadline, or null.
  @Nullable Instant wakeAt() {
    var next = byDeadline.peek();
    return next == null ? null : next.deadline;
  }
}
