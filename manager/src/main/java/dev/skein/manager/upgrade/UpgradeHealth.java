package dev.skein.manager.upgrade;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Mode;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodePart;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.UpgradeBaseline;
import dev.skein.state.ClusterState;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Judges the cluster before and after one node's upgrade or reboot. Problems that existed before
/// don't count against the node.
///
/// @param reachable Raft ids of the managers that answer the leader, its own included
record UpgradeHealth(ClusterState state, Set<String> reachable, Node node) {
  /// The maximum number of tasks that a baseline names. The rest count only through their services.
  private static final int TASKS_MAX = 500;

  private record Problem(long size, String text) {}

  /// Returns why the cluster can't risk restarting the node now.
  Optional<String> obstacle() {
    if (!NodeStates.isReady(node)) {
      return Optional.of("it is not ready");
    }
    var managers = state.managers();
    var away = managers.stream().filter(this::isUnreachable).map(NodeNames::of).toList();
    if (node.hasManagerStatus()
        && !away.isEmpty()
        && managers.size() - away.size() - 1 <= managers.size() / 2) {
      return Optional.of(
          "restarting it would lose the quorum; unreachable managers: " + String.join(", ", away));
    }
    return replicas()
        .map(Task::getServiceId)
        .distinct()
        .map(state::service)
        .filter(Objects::nonNull)
        .filter(this::hasSpentItsBudget)
        .findFirst()
        .map(service ->
            (WorkloadGroups.isClustered(service)
                    ? "service %s is clustered, and a member of its cluster is down"
                    : "service %s has used up its --max-unavailable")
                .formatted(service.getSpec().getName()));
  }

  private boolean hasSpentItsBudget(Service service) {
    var budget = DisruptionBudget.of(state, service);
    return budget.unavailable() > 0 && budget.left() == 0;
  }

  UpgradeBaseline baseline() {
    var baseline = UpgradeBaseline.newBuilder();
    troubles().forEach((key, trouble) -> baseline.putTroubles(key, trouble.size()));
    tunnelTroubles().keySet().forEach(key -> baseline.putTroubles(key, 1));
    replicas()
        .filter(task -> task.getRestartStreak() == 0)
        .limit(TASKS_MAX)
        .forEach(task -> baseline.addTaskIds(task.getId()));
    node.getDescription().getCapabilitiesList().stream()
        .filter(Capability::getAvailable)
        .forEach(capability -> baseline.addCapabilities(capability.getName()));
    return baseline.build();
  }

  /// Returns a task of the node that has failed since the baseline. Waiting does not fix that.
  Optional<String> lostTask(UpgradeBaseline before) {
    for (var id : before.getTaskIdsList()) {
      var task = state.task(id);
      if (task != null && task.getStatus().getState() == TaskState.TASK_STATE_FAILED) {
        return Optional.of("task %s failed (%s)".formatted(id, task.getStatus().getErr()));
      }
    }
    return Optional.empty();
  }

  /// Describes a capability that the node had in the baseline, and lacks now.
  Optional<String> lostCapability(UpgradeBaseline before) {
    for (var capability : node.getDescription().getCapabilitiesList()) {
      if (!capability.getAvailable()
          && before.getCapabilitiesList().contains(capability.getName())) {
        return Optional.of(lacks(capability));
      }
    }
    return Optional.empty();
  }

  /// Describes a part of the node's tunnel that worked in the baseline, and does not now.
  Optional<String> lostTunnel(UpgradeBaseline before) {
    var troubles = tunnelTroubles();
    troubles.keySet().removeAll(before.getTroublesMap().keySet());
    return troubles.values().stream().findFirst();
  }

  boolean isEncrypted() {
    return ClusterTunnel.phase(state) == TunnelPhase.TUNNEL_PHASE_ON;
  }

  private Map<String, String> tunnelTroubles() {
    var found = new TreeMap<String, String>();
    if (!isEncrypted()) {
      return found;
    }
    var tunnel = node.getDescription().getTunnel();
    if (!tunnel.getError().isEmpty()) {
      found.put("tunnel error", "it does not encrypt: " + tunnel.getError());
    }
    for (var peer : ClusterTunnel.liveNodes(state)) {
      if (tunnel.getUnreachedNodeIdsList().contains(peer.getId())
          || peer.getDescription().getTunnel().getUnreachedNodeIdsList().contains(node.getId())) {
        var text = "it exchanges no encrypted packets with " + NodeNames.of(peer);
        found.put("tunnel peer " + peer.getId(), text);
      }
    }
    if (tunnel.getMtu() == 0) {
      found.put("tunnel silent", "no node has answered its encrypted packets yet");
    }
    return found;
  }

  /// Describes something that is worse than in the baseline, such as a new condition of the node.
  Optional<String> regression(UpgradeBaseline before) {
    return lostCapability(before).or(() -> lostTunnel(before)).or(() -> newTrouble(before));
  }

  private Optional<String> newTrouble(UpgradeBaseline before) {
    return troubles().entrySet().stream()
        .filter(now -> now.getValue().size() > before.getTroublesOrDefault(now.getKey(), 0))
        .map(now -> now.getValue().text())
        .findFirst();
  }

  private Map<String, Problem> troubles() {
    var found = new TreeMap<String, Problem>();
    for (var each : state.nodes().values()) {
      if (!NodeStates.isReady(each)) {
        found.put(each.getId(), new Problem(2, "node " + NodeNames.of(each) + " is not ready"));
      } else if (isUnreachable(each)) {
        found.put(
            each.getId(), new Problem(1, "manager " + NodeNames.of(each) + " is unreachable"));
      }
    }
    for (var service : state.services().values()) {
      var missing = isLasting(service) ? DisruptionBudget.missing(state, service) : 0;
      if (missing > 0) {
        found.put(
            service.getId(),
            new Problem(
                missing,
                "service %s lacks %d of its replicas"
                    .formatted(service.getSpec().getName(), missing)));
      }
    }
    for (var condition : NodeConditions.acute(node)) {
      // An upgrade may take the node down and back up again.
      if (condition.getType() != NodePart.NODE_PART_SESSION) {
        found.put(condition.getType().name(), new Problem(1, condition.getMessage()));
      }
    }
    // An ordinary start of the proxy is no condition, but the next node must wait for it.
    if (node.getDescription().hasProxyOutage()) {
      var reason = node.getDescription().getProxyOutage().getReason();
      found.put(NodePart.NODE_PART_PROXY.name(), new Problem(1, "it serves no routes: " + reason));
    }
    // A node lists a port only while it can't serve it.
    for (var capability : node.getDescription().getCapabilitiesList()) {
      if (!capability.getAvailable() && capability.getName().startsWith("published port ")) {
        found.put(capability.getName(), new Problem(1, lacks(capability)));
      }
    }
    return found;
  }

  private static String lacks(Capability capability) {
    return "it lacks '%s' (%s)".formatted(capability.getName(), capability.getReason());
  }

  private Stream<Task> replicas() {
    return state.tasksOfNode(node.getId()).stream()
        .filter(task -> DisruptionBudget.isAvailable(task, state))
        .filter(task -> isLasting(state.service(task.getServiceId())));
  }

  /// Whether the service keeps its tasks running.
  static boolean isLasting(@Nullable Service service) {
    return service != null
        && ServiceStates.getsTasks(service)
        && !Mode.of(service.getSpec()).isJob();
  }

  private boolean isUnreachable(Node some) {
    return some.hasManagerStatus() && !reachable.contains(some.getManagerStatus().getRaftId());
  }
}
