package dev.skein.manager.admission;

import dev.skein.common.text.UserText;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.route.state.RouteProxies;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.admission.VolumeWarnings;
import dev.skein.model.network.Ports;
import dev.skein.model.node.NodePorts;
import dev.skein.model.node.NodeStates;
import dev.skein.model.route.Routes;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeHost;
import dev.skein.proto.v1.NodePort;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Warns where a service meets the other programs of the nodes' hosts: at their ports, and at
/// Docker's socket. Pure.
final class HostWarnings {
  private static final int NODES_NAMED = 5;

  private final ClusterState state;
  private final List<String> warnings = new ArrayList<>();

  private HostWarnings(ClusterState state) {
    this.state = state;
  }

  static List<String> of(ClusterState before, AdmissionResult admitted) {
    var found = new HostWarnings(before);
    for (var change : admitted.changes()) {
      var object = change.hasCreate() ? change.getCreate() : change.getUpdate();
      if (object.hasService() && !object.getService().getPendingDelete()) {
        found.check(object.getService());
      }
    }
    return VolumeWarnings.limited(found.warnings, "there are %d more such warnings");
  }

  private void check(Service service) {
    var spec = service.getSpec();
    var old = state.service(service.getId());
    var before = old == null ? ServiceSpec.getDefaultInstance() : old.getSpec();
    if (before.getTaskTemplate().equals(spec.getTaskTemplate())
        && before.getEndpointSpec().equals(spec.getEndpointSpec())
        && before.getRoutesList().equals(spec.getRoutesList())) {
      return;
    }
    var up = state.nodes().values().stream().filter(node -> !NodeStates.isDown(node)).toList();
    var allowed = up.stream().filter(NodeRequirements.of(service)::constraintsHold).toList();
    for (var port : spec.getEndpointSpec().getPortsList()) {
      var isNew = !before.getEndpointSpec().getPortsList().contains(port);
      port(port, "", ServicePorts.isHostMode(port) ? allowed : up, isNew);
    }
    if (spec.getRoutesCount() > 0 && speaksForRoutes(service)) {
      var config = ClusterRoutes.config(state);
      for (var number : List.of(Routes.httpPort(config), Routes.httpsPort(config))) {
        var port = PortConfig.newBuilder().setPublishedPort(number).build();
        port(
            port, ", which routes need,", RouteProxies.chosen(state), before.getRoutesCount() == 0);
      }
    }
    if (bindsDockerSocket(spec) && !bindsDockerSocket(before)) {
      dockerSocket(allowed);
    }
  }

  /// All routes share their ports, so one service of a new stack warns for the others.
  private boolean speaksForRoutes(Service service) {
    var stack = Stacks.owner(Kinds.SERVICE, service);
    return stack.isEmpty()
        || state.service(service.getId()) != null
        || ClusterRoutes.all(state).stream()
            .noneMatch(route -> Stacks.owner(Kinds.SERVICE, route.service()).equals(stack));
  }

  /// @param isNew whether the service did not have the port; a reservation is told only once
  private void port(PortConfig port, String remark, List<Node> nodes, boolean isNew) {
    var name = Ports.text(port.getProtocol(), port.getPublishedPort());
    var reserving = new ArrayList<Node>();
    var busy = new ArrayList<Node>();
    for (var node : nodes) {
      var reservation = find(node, NodeHost::getReservedPortsList, port);
      if (reservation != null) {
        (NodePorts.isAutomatic(reservation) ? busy : reserving).add(node);
      } else if (find(node, NodeHost::getBusyPortsList, port) != null) {
        busy.add(node);
      }
    }
    if (!busy.isEmpty()) {
      warnings.add(
          "another program has port %s%s on %s, so it stays reserved there and Skein doesn't serve it: to hand it over, stop that program and run %s"
              .formatted(
                  name,
                  remark,
                  names(busy),
                  NodePorts.releaseCommand(
                      name, busy.size() == 1 ? NodeNames.of(busy.getFirst()) : "NODE")));
    }
    if (!reserving.isEmpty() && isNew) {
      var isSshd =
          reserving.stream()
              .map(node -> find(node, NodeHost::getReservedPortsList, port))
              .allMatch(each -> Objects.requireNonNull(each).getSshd());
      var effect =
          reserving.size() == nodes.size()
              ? "no node will serve it: choose another port"
              : ServicePorts.isHostMode(port)
                  ? "no task will run there"
                  : "only the other nodes will serve it";
      warnings.add(
          "port %s%s is reserved for %s on %s, so %s"
              .formatted(
                  name, remark, isSshd ? "sshd" : "another program", names(reserving), effect));
    }
  }

  static boolean isReserved(Node node, PortConfig port) {
    return find(node, NodeHost::getReservedPortsList, port) != null;
  }

  private static @Nullable NodePort find(
      Node node, Function<NodeHost, List<NodePort>> list, PortConfig port) {
    return NodePorts.find(
        list.apply(node.getDescription().getHost()),
        port.getProtocol(),
        port.getPublishedPort(),
        Ports.address(port).stream().toList());
  }

  private static boolean bindsDockerSocket(ServiceSpec spec) {
    return spec.getTaskTemplate().getContainerSpec().getMountsList().stream()
        .anyMatch(mount -> Mounts.DOCKER_SOCKETS.contains(mount.getSource()));
  }

  private void dockerSocket(List<Node> nodes) {
    var withDocker =
        nodes.stream()
            .filter(node -> node.getDescription().getHost().getOtherDockerSocket())
            .toList();
    if (!withDocker.isEmpty()) {
      warnings.add(
          "the bind of docker.sock gets Docker's socket on %s, which controls Docker's containers and knows nothing of this cluster: for Skein's socket, add \"docker-socket: always\" to /etc/skein/daemon.yaml there and restart the daemon"
              .formatted(names(withDocker)));
    }
  }

  private static String names(List<Node> nodes) {
    var names = nodes.stream().map(NodeNames::of).sorted().toList();
    return (names.size() == 1 ? "node " : "nodes ") + UserText.some(names, NODES_NAMED);
  }
}
