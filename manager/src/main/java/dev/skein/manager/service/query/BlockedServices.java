package dev.skein.manager.service.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_TASK_BLOCKED;

import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.service.state.FirewallPolicies;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.model.network.Ports;
import dev.skein.model.network.TaskFirewallMode;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.BlockedConnection;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/// Finds the services whose connections the task firewall has refused lately, and still would.
/// Pure.
public final class BlockedServices {
  private BlockedServices() {}

  /// A target port of a service.
  ///
  /// @param port such as `80/tcp`
  private record Target(String service, String port, boolean isProtected) {}

  public static List<Problem> of(Observation seen) {
    var state = seen.state();
    var byService = new HashMap<String, List<BlockedConnection>>();
    for (var stats : seen.stats().values()) {
      for (var blocked : stats.getOutlook().getBlockedConnectionsList()) {
        var task = state.task(blocked.getTaskId());
        if (task != null) {
          byService.computeIfAbsent(task.getServiceId(), _ -> new ArrayList<>()).add(blocked);
        }
      }
    }
    var problems = new ArrayList<Problem>();
    byService.forEach((id, blocked) -> {
      var service = state.service(id);
      if (service != null) {
        problem(state, service, blocked).ifPresent(problems::add);
      }
    });
    return problems;
  }

  private static Optional<Problem> problem(
      ClusterState state, Service service, List<BlockedConnection> blocked) {
    var name = service.getSpec().getName();
    var places = new ArrayList<String>();
    var advice = new ArrayList<>(List.of("If the service works, do nothing."));
    if (lacks(state, service, FirewallExceptions.METADATA)
        && blocked.stream().anyMatch(BlockedConnection::getMetadata)) {
      places.add("cloud metadata, which many programs only probe for");
      advice.add(
          "If it needs the node's cloud credentials, and you trust it with them, run %s."
              .formatted(command(FirewallExceptions.METADATA, name)));
    }
    var lacksPorts = lacks(state, service, FirewallExceptions.PORTS);
    var target =
        blocked.stream()
            .flatMap(each -> targets(state, each))
            .filter(each -> each.isProtected || lacksPorts)
            .min(Comparator.comparing(Target::isProtected).thenComparing(Target::toString))
            .orElse(null);
    if (target != null && target.isProtected) {
      places.add("the protected port %s of service %s".formatted(target.port, target.service));
      advice.add(
          "A protected port has no exception: if it may bypass that protection, attach both"
              + " services to one overlay network, and connect by service name.");
    } else if (target != null) {
      places.add("the internal port for %s of service %s".formatted(target.port, target.service));
      advice.add(
          "If it must reach all unprotected replicas, as Prometheus does, run %s."
              .formatted(command(FirewallExceptions.PORTS, name)));
    }
    if (places.isEmpty()) {
      return Optional.empty();
    }
    var cause =
        "The task firewall blocked service %s from %s."
            .formatted(name, String.join(", and from ", places));
    return Optional.of(
        Problems.degraded(
                PROBLEM_TYPE_TASK_BLOCKED, "service", name, cause, String.join(" ", advice))
            .setService(name)
            .build());
  }

  private static boolean lacks(ClusterState state, Service service, String exception) {
    return TaskFirewallMode.of(state.clusterOrEmpty()).isOn()
        && !service.getSpec().getTaskFirewallAllowList().contains(exception);
  }

  private static String command(String exception, String service) {
    return "\"skein service update --task-firewall-allow-add %s %s\"".formatted(exception, service);
  }

  /// A node can't tell why another one has refused a connection, so most ports lead to no task.
  private static Stream<Target> targets(ClusterState state, BlockedConnection blocked) {
    if (blocked.getMetadata()) {
      return Stream.empty();
    }
    if (blocked.getNodeId().isEmpty()) {
      var task = state.task(blocked.getTargetTaskId());
      var port = Ports.text(blocked.getProtocol(), blocked.getPort());
      return task == null ? Stream.empty() : target(state, task, port).filter(Target::isProtected);
    }
    return state.tasksOfNode(blocked.getNodeId()).stream()
        .flatMap(task ->
            task.getStatus().getPortsList().stream()
                .filter(port ->
                    port.getPublishedPort() == blocked.getPort()
                        && Ports.protocol(port) == blocked.getProtocol()
                        && !ServicePorts.isHostMode(port))
                .map(port -> Ports.text(port.getProtocol(), port.getTargetPort()))
                .flatMap(port -> target(state, task, port)));
  }

  private static Stream<Target> target(ClusterState state, Task task, String port) {
    var service = state.service(task.getServiceId());
    if (service == null || TaskStates.isTerminal(task.getStatus().getState())) {
      return Stream.empty();
    }
    var policy = FirewallPolicies.of(state.clusterOrEmpty(), service, task.getSpecVersion());
    var isProtected = policy != null && policy.getProtectedTargetsList().contains(port);
    return Stream.of(new Target(service.getSpec().getName(), port, isProtected));
  }
}
