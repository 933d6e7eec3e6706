package dev.skein.manager.singleton.lease;

import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.service.restart.RestartPlanner;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.singleton.state.LeaseHolders;
import dev.skein.model.replica.Singletons;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.SingletonLease;
import dev.skein.proto.v1.SingletonLeaseTable;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Gives the lease of each singleton to one task at a time. A lease is free again when its node has
/// reported the task's end, or when it was revoked and has then certainly expired.
///
/// No renewal follows the commit of a revocation. So a wait that begins when a leader sees the
/// revocation outlasts every renewal, whichever leader granted it. The waits run on a steady clock
/// and are not stored: a new leader starts them again.
///
/// Every round examines all leases, because admission limits their number.
public final class SingletonLeasePlanner implements Planner {
  private enum Phase {
    HELD,
    STOPPING,
    REVOKED,
    INCOMPLETE
  }

  private record Timer(Phase phase, String taskId) {}

  private final LeaseGrants grants;

  /// When this leader first saw each phase, on the steady clock.
  private Map<Timer, Instant> timers = Map.of();

  /// The services that may have a task without its lease. Derived from the state.
  private final Set<String> candidates = new TreeSet<>();

  public SingletonLeasePlanner(LeaseGrants grants) {
    this.grants = grants;
  }

  /// Takes the renewals that the planner is to know of.
  public LeaseGrants grants() {
    return grants;
  }

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    for (var id : dirty.tasks()) {
      var task = state.task(id);
      if (task != null && task.getSingleton()) {
        candidates.add(task.getServiceId());
      }
    }
    var round = new Round(state, now);
    var cluster = state.cluster();
    if (cluster != null) {
      var table = round.next(cluster);
      if (!table.equals(cluster.getSingletonLeases())) {
        round.plan.update(cluster.toBuilder().setSingletonLeases(table).build());
      }
    }
    timers = round.running;
    grants.retain(LeaseHolders.all(state).stream().map(SingletonLease::getTaskId).toList());
    return round.plan.build();
  }

  private final class Round {
    private final ClusterState state;
    private final Instant now;
    private final Instant steady;
    private final Plan.Builder plan = Plan.builder();
    private final Map<Timer, Instant> running = new HashMap<>();

    Round(ClusterState state, Instant now) {
      this.state = state;
      this.now = now;
      steady = grants.steady(now);
    }

    SingletonLeaseTable next(Cluster cluster) {
      var table = cluster.getSingletonLeases().toBuilder().clearLeases();
      var isIncomplete = LeaseHolders.isIncomplete(cluster);
      var byName = new TreeMap<String, SingletonLease>();
      for (var lease : LeaseHolders.all(state)) {
        var next = next(lease, isIncomplete);
        if (next != null) {
          byName.put(next.getServiceName(), next);
        }
      }
      var longest = StandbySettings.LONG_LEASE.plus(StandbySettings.MARGIN);
      if (!isIncomplete) {
        candidates.removeIf(id -> !grant(id, byName));
      } else if (isOver(since(Phase.INCOMPLETE, ""), longest)) {
        table.setSettledRestoration(cluster.getRestoration().getIndex());
      }
      return table.addAllLeases(byName.values()).build();
    }

    /// Returns null if the lease is free.
    private @Nullable SingletonLease next(SingletonLease lease, boolean isIncomplete) {
      var found = state.task(lease.getTaskId());
      var task = found != null && found.getNodeId().equals(lease.getNodeId()) ? found : null;
      if (task != null && hasStopped(task)) {
        return null;
      }
      var length = LeaseHolders.length(lease);
      if (task != null && TaskStates.isRunning(task) && !task.getLeaseWithheld()) {
        var renewedAt = grants.latest(task.getId(), since(Phase.HELD, task.getId()));
        if (isIncomplete || lease.getRevoked() || isOver(renewedAt, length)) {
          plan.update(task.toBuilder().setLeaseWithheld(true).build());
        }
      }
      if (lease.getRevoked()) {
        var revokedAt = since(Phase.REVOKED, lease.getTaskId());
        return isOver(revokedAt, length.plus(StandbySettings.MARGIN)) ? null : lease;
      }
      return task == null || isGivenUp(task) ? lease.toBuilder().setRevoked(true).build() : lease;
    }

    /// Only a node's report proves that: the leader orphans a task without knowing.
    private static boolean hasStopped(Task task) {
      var observed = task.getStatus().getState();
      return TaskStates.isTerminal(observed) && observed != TaskState.TASK_STATE_ORPHANED;
    }

    /// A lost task keeps its lease while it may continue, and a stopping one for its grace period.
    private boolean isGivenUp(Task task) {
      var service = state.service(task.getServiceId());
      if (service == null || TaskStates.isTerminal(task.getStatus().getState())) {
        return true;
      } else if (TaskStates.wantsToRun(task) || TaskStates.standsBy(task)) {
        return false;
      } else if (SlotHistory.isLost(task, state)) {
        return true;
      }
      // The drain of its connections and the stop itself may each take the grace period.
      var grace = Defaults.stopGracePeriod(SpecRevisions.template(service, task.getSpecVersion()));
      return isOver(
          since(Phase.STOPPING, task.getId()),
          grace.multipliedBy(2).plus(RestartPlanner.PREDECESSOR_WAIT_MAX));
    }

    /// Gives each free lease to the service's oldest task that wants one. Returns whether a task
    /// may still wait for it.
    private boolean grant(String serviceId, SortedMap<String, SingletonLease> byName) {
      var service = state.service(serviceId);
      if (service == null) {
        return false;
      }
      var wanting =
          state.tasksOfService(serviceId).stream()
              .filter(task -> task.getSingleton() && TaskStates.isPlaced(task))
              .filter(task -> !LeaseHolders.holds(state, task))
              .toList();
      var name = service.getSpec().getName();
      if (!wanting.isEmpty()
          && ServiceStates.getsTasks(service)
          && (!Singletons.isDeclared(service.getSpec())
              || LeaseHolders.unfenced(state, service) == null)) {
        for (var task : SlotHistory.of(wanting).tasks()) {
          var own = LeaseHolders.nameOf(service, task);
          if (!SlotHistory.isLost(task, state) && !isTaken(own, byName)) {
            byName.put(own, leaseFor(own, task));
          }
        }
      }
      return !wanting.isEmpty() || isTaken(name, byName);
    }

    /// The names that begin with a service's name are adjacent.
    private static boolean isTaken(String name, SortedMap<String, SingletonLease> byName) {
      var service = name.split("/", -1)[0];
      return byName.tailMap(service).keySet().stream()
          .takeWhile(taken -> taken.startsWith(service))
          .anyMatch(taken -> LeaseHolders.exclude(taken, name));
    }

    private static SingletonLease leaseFor(String serviceName, Task task) {
      return SingletonLease.newBuilder()
          .setServiceName(serviceName)
          .setTaskId(task.getId())
          .setNodeId(task.getNodeId())
          .build();
    }

    /// Starts a timer, or keeps it. A timer that a round does not ask for ends.
    private Instant since(Phase phase, String taskId) {
      return running.computeIfAbsent(
          new Timer(phase, taskId), timer -> timers.getOrDefault(timer, steady));
    }

    /// The alarm is on the wall clock, so it only causes another look at the steady clock.
    private boolean isOver(Instant since, Duration length) {
      var left = Duration.between(steady, since.plus(length));
      if (left.isPositive()) {
        plan.wake(new DirtyKey.OfLeases(), now.plus(left));
      }
      return !left.isPositive();
    }
  }
}
