package dev.skein.manager.singleton.admission;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.singleton.state.LeaseHolders;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.model.replica.Singletons;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.ScheduleConcurrency;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Refuses the workload `singleton` where Skein can't keep its promise.
public final class SingletonRules {
  /// Their leases are all in the cluster's own object.
  public static final int SINGLETONS_MAX = 256;

  private SingletonRules() {}

  /// Checks the rules that need no cluster state.
  public static void check(ServiceSpec spec) throws Rejection {
    var obstacle = Singletons.isDeclared(spec) ? obstacle(spec) : null;
    if (obstacle != null) {
      throw Rejection.invalid(
          "service %s can't be a singleton, because %s", spec.getName(), obstacle);
    }
  }

  private static @Nullable String obstacle(ServiceSpec spec) {
    var mode = Mode.of(spec);
    if (mode.isPerNode()) {
      return "it runs a task on every node: use the mode replicated or replicated-job";
    } else if (spec.hasAutoscale()) {
      return "it is autoscaled: turn autoscaling off";
    } else if (!mode.isJob() && Defaults.replicas(spec) > 1) {
      return "it has %d replicas: use 0 or 1".formatted(Defaults.replicas(spec));
    } else if (mode.isJob() && Defaults.maxConcurrent(spec) > 1) {
      return "it runs %d tasks at once: use --max-concurrent 1"
          .formatted(Defaults.maxConcurrent(spec));
    } else if (Defaults.concurrency(spec.getSchedule())
        == ScheduleConcurrency.SCHEDULE_CONCURRENCY_ALLOW) {
      return "its schedule lets runs overlap: use the concurrency forbid or replace";
    } else if (UpdateStates.isStartFirst(spec.getUpdateConfig())
        || UpdateStates.isStartFirst(spec.getRollbackConfig())) {
      return "start-first runs two tasks at once: use stop-first for updates and rollbacks";
    }
    return Singletons.whyNotFence(spec.getTaskTemplate());
  }

  /// Checks that a service can become a singleton now.
  ///
  /// @param before null for a new service
  public static void checkDeclaration(
      ClusterState state, @Nullable Service before, ServiceSpec spec) throws Rejection {
    if (!Singletons.isDeclared(spec)
        || (before != null && Singletons.isDeclared(before.getSpec()))) {
      return;
    }
    if (state.nodes().values().stream().noneMatch(Singletons::canFence)) {
      throw Rejection.precondition(
          "service %s can't be a singleton, because no node can fence a task. A node needs this"
              + " version of Skein, and %s",
          spec.getName(), Singletons.NEEDS);
    }
    var singletons =
        state.services().values().stream().filter(it -> Singletons.isDeclared(it.getSpec()));
    if (singletons.count() >= SINGLETONS_MAX) {
      throw Rejection.exhausted(
          "the cluster has its limit of %d singletons: remove some first", SINGLETONS_MAX);
    }
    var earlier = before == null ? Stream.<Task>empty() : LeaseHolders.unfencedTasks(state, before);
    var lost = earlier.filter(task -> SlotHistory.isLost(task, state)).findFirst();
    if (lost.isPresent()) {
      var node = NodeNames.ofId(state, lost.get().getNodeId());
      throw Rejection.precondition(
          "service %s can't become a singleton now, because one of its tasks may still run on node"
              + " %s, which is down: bring the node back, or switch it off and run \"skein node rm"
              + " %s\"",
          spec.getName(), node, node);
    }
  }

  /// Names what would freeze the singleton although its own node works.
  public static List<String> warnings(ClusterState state, ServiceSpec spec) {
    var warnings = new ArrayList<String>();
    if (!Singletons.isDeclared(spec)) {
      return warnings;
    }
    var hasNoSpare = Reboots.hasNoSpareManager(state);
    if (hasNoSpare && state.nodes().size() > 1) {
      warnings.add(
          ("the cluster has fewer than three managers, so the singleton %s is frozen within %d s"
                  + " if one of them fails")
              .formatted(spec.getName(), StandbySettings.LEASE.toSeconds()));
    }
    if (state.clusterOrEmpty().getSpec().getEncryptionConfig().getAutoLockManagers()) {
      warnings.add(
          hasNoSpare
              ? ("a locked manager renews no lease, so the singleton %s is frozen unless you unlock"
                      + " a manager within 2 minutes of its restart")
                  .formatted(spec.getName())
              : ("a locked manager renews no lease, so keep the singleton %s on workers with"
                      + " --constraint node.role==worker (--constraint-add in \"service update\")")
                  .formatted(spec.getName()));
    }
    return warnings;
  }
}
