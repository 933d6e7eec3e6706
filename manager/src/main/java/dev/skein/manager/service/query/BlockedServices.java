package dev.skein.manager.service.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_TASK_BLOCKED;

import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.service.state.FirewallPolicies;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Ports;
import dev.skein.model.network.TaskFirewallMode;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.BlockedConnection;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskFirewallPolicy;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Finds the services whose connections the task firewall has refused lately, and still would.
/// Pure.
public final class BlockedServices {
  /// The length of a standalone container's id. Those of tasks are shorter.
  private static final int CONTAINER_ID_CHARS = 64;

  private BlockedServices() {}

  /// A port that the firewall closes.
  ///
  /// @param place its description for the user
  /// @param isProtected whether the exception `ports` leaves it closed
  private record Target(String place, boolean isProtected) {}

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
      places.add(target.place);
      advice.add(
          "The exception \"ports\" doesn't open that port: if it may bypass that protection, attach"
              + " both services to one overlay network, and connect by service name.");
    } else if (target != null) {
      places.add(target.place);
      advice.add(
          "To reach only that port, attach both to one overlay network. If it must reach all"
              + " unprotected ports, as Prometheus does, even those published on 127.0.0.1, run %s."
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
      return onBridge(state, blocked).stream();
    }
    var client = state.task(blocked.getTaskId());
    var isSameNode = client != null && client.getNodeId().equals(blocked.getNodeId());
    return state.tasksOfNode(blocked.getNodeId()).stream()
        .flatMap(task ->
            task.getStatus().getPortsList().stream()
                .filter(port ->
                    port.getPublishedPort() == blocked.getPort()
                        && Ports.protocol(port) == blocked.getProtocol()
                        && !ServicePorts.isHostMode(port))
                .flatMap(port -> behindInternalPort(state, task, port, isSameNode).stream()));
  }

  private static Optional<Target> onBridge(ClusterState state, BlockedConnection blocked) {
    var port = Ports.text(blocked.getProtocol(), blocked.getPort());
    if (blocked.getTargetTaskId().length() == CONTAINER_ID_CHARS) {
      var id = Networks.shortId(blocked.getTargetTaskId());
      return Optional.of(new Target("port %s of container %s".formatted(port, id), false));
    }
    return replica(state, state.task(blocked.getTargetTaskId()))
        .filter(replica -> !replica.policy.getOpenOnBridge())
        .filter(replica -> replica.protects(port) || replica.confines(port))
        .map(replica -> replica.target("port", port, replica.protects(port)));
  }

  private static Optional<Target> behindInternalPort(
      ClusterState state, Task task, PortConfig internal, boolean isSameNode) {
    var port = Ports.text(internal.getProtocol(), internal.getTargetPort());
    var isClosed = isSameNode && Ports.hasSpecificAddress(internal);
    return replica(state, task)
        .map(replica ->
            replica.target("the internal port for", port, isClosed || replica.protects(port)));
  }

  private static Optional<Replica> replica(ClusterState state, @Nullable Task task) {
    var service = task == null ? null : state.service(task.getServiceId());
    if (task == null || service == null || TaskStates.isTerminal(task.getStatus().getState())) {
      return Optional.empty();
    }
    var policy = FirewallPolicies.of(state.clusterOrEmpty(), service, task.getSpecVersion());
    return Optional.of(
        new Replica(
            service.getSpec().getName(),
            policy == null ? TaskFirewallPolicy.getDefaultInstance() : policy));
  }

  /// A running task. Its methods take a target port, such as `80/tcp`.
  private record Replica(String service, TaskFirewallPolicy policy) {
    boolean protects(String port) {
      return policy.getProtectedTargetsList().contains(port);
    }

    boolean confines(String port) {
      return policy.getConfinedTargetsList().contains(port);
    }

    Target target(String kind, String port, boolean isProtected) {
      var words = isProtected ? "the protected port" : kind;
      return new Target("%s %s of service %s".formatted(words, port, service), isProtected);
    }
  }
}
