package dev.skein.manager.singleton.state;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.model.replica.Singletons;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.NodePaths;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SingletonLease;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Reads which task holds the lease of a singleton, and what another task waits for. Pure.
public final class LeaseHolders {
  /// What every singleton does while [#isIncomplete] holds.
  public static final String AFTER_RESTORE =
      "waits %d s for the leases from before the cluster's recovery to expire"
          .formatted(StandbySettings.LONG_LEASE.plus(StandbySettings.MARGIN).toSeconds());

  /// The index of no restore.
  private static final long UNSETTLED = -1;

  private LeaseHolders() {}

  /// Whether tasks may have leases that the state lacks, because it was restored from a backup or
  /// from the log of a minority.
  public static boolean isIncomplete(Cluster cluster) {
    return cluster.getSingletonLeases().getSettledRestoration()
        != cluster.getRestoration().getIndex();
  }

  /// Marks a cluster that may lack commits, although no backup was restored.
  public static Cluster asIncomplete(Cluster cluster) {
    var marked = cluster.toBuilder();
    marked.getSingletonLeasesBuilder().setSettledRestoration(UNSETTLED);
    return marked.build();
  }

  public static List<SingletonLease> all(ClusterState state) {
    return state.clusterOrEmpty().getSingletonLeases().getLeasesList();
  }

  /// Returns the lease that the leader renews for the task on this node, or null.
  public static @Nullable SingletonLease renewable(
      ClusterState state, String taskId, String nodeId) {
    return all(state).stream()
        .filter(lease -> lease.getTaskId().equals(taskId) && lease.getNodeId().equals(nodeId))
        .filter(lease -> !lease.getRevoked() && !isIncomplete(state.clusterOrEmpty()))
        .findFirst()
        .orElse(null);
  }

  public static boolean holds(ClusterState state, Task task) {
    return renewable(state, task.getId(), task.getNodeId()) != null;
  }

  /// Whether the task has its lease by the workload `singleton`, and not as a share's sole writer.
  public static boolean isDeclared(Service service, Task task) {
    var revision = SpecRevisions.find(service, task.getSpecVersion());
    return task.getSingleton() && (revision == null || revision.getSingleton());
  }

  /// Returns the name of the task's lease: its service's, or for a share's sole writer its slot's.
  public static String nameOf(Service service, Task task) {
    var name = service.getSpec().getName();
    return isDeclared(service, task) ? name : name + "/" + task.getSlot();
  }

  /// Whether two leases can't be held at once. A service's lease covers those of its slots.
  public static boolean exclude(String one, String other) {
    return NodePaths.overlap(one, other);
  }

  /// How long the node may run the task after a renewal.
  public static Duration length(SingletonLease lease) {
    return lease.getExtendedIndex() == 0 ? StandbySettings.LEASE : StandbySettings.LONG_LEASE;
  }

  /// Returns a task that needs no lease and may still run, or null. It began before the service
  /// became a singleton, or belongs to a service of the same name that is being removed. Nothing
  /// fences it, so it counts even on a node that is down, for as long as the state has it.
  public static @Nullable Task unfenced(ClusterState state, Service service) {
    return unfencedTasks(state, service).findFirst().orElse(null);
  }

  /// Returns all tasks that [#unfenced] could return.
  public static Stream<Task> unfencedTasks(ClusterState state, Service service) {
    var name = service.getSpec().getName();
    var removed =
        state.services().values().stream()
            .filter(other -> other.getPendingDelete() && other.getSpec().getName().equals(name));
    return Stream.concat(Stream.of(service), removed)
        .flatMap(each -> state.tasksOfService(each.getId()).stream())
        .filter(task -> !task.getSingleton())
        .filter(task -> !TaskStates.isTerminal(task.getStatus().getState()));
  }

  /// Says which lease or lost writer keeps a prepared task from starting, as in `waits for …`; null
  /// if there is none.
  public static @Nullable String waitOf(ClusterState state, Task task) {
    var isPrepared =
        task.getDesiredState() == TaskState.TASK_STATE_READY && TaskStates.isPlaced(task);
    var service = isPrepared ? state.service(task.getServiceId()) : null;
    if (service == null) {
      return null;
    }
    var writers = new ShareWriters(state);
    var blocker = writers.findBlocker(task);
    if (blocker != null) {
      return writers.describe(blocker, service);
    }
    return task.getSingleton() ? waitForLease(state, service, task) : null;
  }

  /// Says what keeps the task from getting its lease; null if nothing does.
  public static @Nullable String waitForLease(ClusterState state, Service service, Task task) {
    if (isIncomplete(state.clusterOrEmpty())) {
      return AFTER_RESTORE;
    }
    for (var lease : all(state)) {
      if (exclude(lease.getServiceName(), nameOf(service, task))) {
        var node = NodeNames.ofId(state, lease.getNodeId());
        if (holds(state, task)) {
          return null;
        }
        return lease.getRevoked()
            ? waitForExpiry(lease, node)
            : "waits for the previous task on node %s to stop, because it %s"
                .formatted(node, whyLeased(service, task));
      }
    }
    var earlier = Singletons.isDeclared(service.getSpec()) ? unfenced(state, service) : null;
    if (earlier != null && !earlier.getServiceId().equals(service.getId())) {
      return "waits for the task of the removed service %s on node %s to stop"
          .formatted(service.getSpec().getName(), NodeNames.ofId(state, earlier.getNodeId()));
    }
    return earlier == null ? null : "waits for " + describeUnfenced(state, earlier);
  }

  static String waitForExpiry(SingletonLease lease, String node) {
    return "waits %d s for the lease of the previous task on node %s to expire"
        .formatted(length(lease).plus(StandbySettings.MARGIN).toSeconds(), node);
  }

  static String whyLeased(@Nullable Service service, Task task) {
    return service == null || isDeclared(service, task)
        ? "is a singleton"
        : "is the only writer of a network share";
  }

  private static String describeUnfenced(ClusterState state, Task task) {
    var name = NodeNames.ofId(state, task.getNodeId());
    return SlotHistory.isLost(task, state)
        ? ("the previous task, which has no lease and may still run on node %s: bring the node"
                + " back, or switch it off and run \"skein node rm %s\"")
            .formatted(name, name)
        : "the previous task to stop, because it is a singleton";
  }
}
