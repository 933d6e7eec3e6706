package dev.skein.manager.service.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_PORT_RESERVED;

import dev.skein.common.text.UserText;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.model.network.Ports;
import dev.skein.model.node.NodePorts;
import dev.skein.model.node.NodeStates;
import dev.skein.model.route.Routes;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;

/// Finds the nodes that don't serve a port because they have reserved it automatically. Pure.
public final class ReservedPortProblems {
  private static final int PORTS_NAMED = 5;

  private ReservedPortProblems() {}

  public static List<Problem> of(Observation seen) {
    var problems = new ArrayList<Problem>();
    for (var node : seen.state().nodes().values()) {
      var reserved = node.getDescription().getHost().getReservedPortsList();
      if (NodeStates.isDown(node) || reserved.stream().noneMatch(NodePorts::isAutomatic)) {
        continue;
      }
      var ports = new ArrayList<String>();
      for (var port : wantedPorts(seen.state(), node)) {
        var addresses = Ports.address(port).stream().toList();
        var found =
            NodePorts.find(reserved, port.getProtocol(), port.getPublishedPort(), addresses);
        if (found != null && NodePorts.isAutomatic(found)) {
          ports.add(NodePorts.text(found));
        }
      }
      if (!ports.isEmpty()) {
        problems.add(problem(NodeNames.of(node), ports.stream().distinct().sorted().toList()));
      }
    }
    return problems;
  }

  private static List<PortConfig> wantedPorts(ClusterState state, Node node) {
    var ports = new ArrayList<PortConfig>();
    for (var service : state.services().values()) {
      service.getEndpoint().getPortsList().stream()
          .filter(port -> !ServicePorts.isHostMode(port) || needsNode(state, service, node))
          .forEach(ports::add);
    }
    if (!ClusterRoutes.isEmpty(state) && ClusterRoutes.isChosen(state, node)) {
      var config = ClusterRoutes.config(state);
      for (var number : List.of(Routes.httpPort(config), Routes.httpsPort(config))) {
        ports.add(PortConfig.newBuilder().setPublishedPort(number).build());
      }
    }
    return ports;
  }

  /// Replicas that all have other nodes don't miss this one.
  private static boolean needsNode(ClusterState state, Service service, Node node) {
    return NodeRequirements.of(service).constraintsHold(node)
        && (service.getSpec().getMode().hasGlobal()
            || state.tasksOfService(service.getId()).stream()
                .anyMatch(task -> TaskStates.isLive(task) && task.getNodeId().isEmpty()));
  }

  private static Problem problem(String node, List<String> ports) {
    var cause =
        "Node %s doesn't serve %s, which it has reserved for another program that was listening there."
            .formatted(node, UserText.some(ports, PORTS_NAMED));
    var options = String.join(" --release-port ", ports.stream().limit(PORTS_NAMED).toList());
    var repair =
        "If that program has stopped for good, run %s. Otherwise publish another port, or add this one to reserved-port in the node's /etc/skein/daemon.yaml."
            .formatted(NodePorts.releaseCommand(options, node));
    return Problems.degraded(PROBLEM_TYPE_PORT_RESERVED, "node", node, cause, repair).build();
  }
}
