package dev.skein.manager.stack.weakpoint;

import static dev.skein.proto.v1.WeakPointKind.WEAK_POINT_KIND_ONE_NODE;
import static dev.skein.proto.v1.WeakPointKind.WEAK_POINT_KIND_PINNED;
import static dev.skein.proto.v1.WeakPointKind.WEAK_POINT_KIND_SHARED_NODE;

import dev.skein.common.text.UserText;
import dev.skein.manager.plan.schedule.NodeFilter;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.service.state.TaskChangeRules;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.SharedNamespaces;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.PlacementStrategy;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.WeakPoint;
import dev.skein.proto.v1.Workload;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Finds why a service depends on one node, apart from its volumes.
final class PlacementWeakPoints {
  private static final int NODES_NAMED = 5;

  private PlacementWeakPoints() {}

  static List<WeakPoint.Builder> of(ExaminedService service) {
    if (service.isMember()) {
      // A member may depend on its node, as long as no other member does.
      return sharedNode(service).stream().toList();
    }
    var found = new ArrayList<WeakPoint.Builder>();
    pinnedByScheduler(service).ifPresent(found::add);
    pinnedByHost(service).ifPresent(found::add);
    if (found.isEmpty()) {
      oneNode(service).ifPresent(found::add);
    }
    return found;
  }

  private static Optional<WeakPoint.Builder> pinnedByScheduler(ExaminedService service) {
    var constraints = service.task.getPlacement().getConstraintsList();
    var suitable = suitable(service, constraints);
    if (suitable.size() != 1 || service.state.nodes().size() == 1) {
      return Optional.empty();
    }
    var node = suitable.getFirst().getDescription().getHostname();
    var isConstrained = suitable(service, List.of()).size() > 1;
    var point =
        service
            .weakPoint(
                WEAK_POINT_KIND_PINNED,
                "%s can run only on %s because of %s, so it is down for as long as that node is."
                    .formatted(
                        service.name,
                        node,
                        isConstrained ? "its constraints" : "what the other nodes lack"))
            .addNodes(node);
    if (!isConstrained) {
      var unconstrained = requirements(service, List.of());
      var refusals =
          service.state.nodes().values().stream()
              .map(other -> lastingRefusal(unconstrained, other))
              .filter(Objects::nonNull)
              .distinct()
              .sorted()
              .map(NodeFilter::text)
              .toList();
      return Optional.of(
          point.setAdvice(
              "Add or equip a second node. The others refuse the service: %s."
                  .formatted(String.join("; ", refusals))));
    }
    var kept = new ArrayList<String>();
    for (var constraint : constraints) {
      kept.add(constraint);
      if (suitable(service, kept).size() < 2) {
        kept.removeLast();
      }
    }
    var dropped = constraints.stream().filter(each -> !kept.contains(each)).toList();
    var list = String.join(", ", kept.stream().map(ExaminedService::quoted).toList());
    return Optional.of(
        point
            .addCompose(service.line("deploy.placement.constraints", "[" + list + "]"))
            .setCondition("Safe only if %s can run on the other nodes.".formatted(service.name))
            .setAdvice(
                "If the service needs %s, let a second node satisfy that instead."
                    .formatted(String.join(" and ", dropped))));
  }

  /// The nodes that the scheduler accepts with these constraints, once they are up and active.
  private static List<Node> suitable(ExaminedService service, List<String> constraints) {
    var requirements = requirements(service, constraints);
    return service.state.nodes().values().stream()
        .filter(node -> lastingRefusal(requirements, node) == null)
        .toList();
  }

  private static NodeRequirements requirements(ExaminedService service, List<String> constraints) {
    var revision = TaskChangeRules.revision(service.spec).toBuilder();
    revision
        .getTaskBuilder()
        .getPlacementBuilder()
        .clearConstraints()
        .addAllConstraints(constraints);
    return NodeRequirements.of(revision.build());
  }

  private static @Nullable NodeFilter lastingRefusal(NodeRequirements requirements, Node node) {
    return requirements.hasGenericResources(node)
        ? requirements.refusalOf(available(node))
        : NodeFilter.RESOURCES;
  }

  private static Node available(Node node) {
    if (NodeStates.isReady(node)
        && NodeStates.isActive(node)
        && !node.getStatus().getShuttingDown()) {
      return node;
    }
    var copy = node.toBuilder();
    copy.getStatusBuilder().setState(NodeState.NODE_STATE_READY).clearShuttingDown();
    copy.getSpecBuilder().setAvailability(NodeAvailability.NODE_AVAILABILITY_ACTIVE);
    return copy.build();
  }

  /// The scheduler does not know which nodes have a path or a device, or which address clients use.
  /// A service that runs on two nodes shows that it does not depend on one.
  private static Optional<WeakPoint.Builder> pinnedByHost(ExaminedService service) {
    if (service.nodes().size() > 1 || !Defaults.isReplicated(service.spec)) {
      return Optional.empty();
    }
    var paths = service.paths();
    var written =
        paths.keySet().stream().filter(path -> paths.getOrDefault(path, false)).findFirst();
    if (written.isPresent()) {
      var text =
          "%s keeps data in the path %s of %s, so that data is out of reach while the node is down, and is lost with its disk."
              .formatted(service.name, written.get(), service.node());
      if (service.is(Workload.WORKLOAD_CLUSTERED)) {
        return pinned(service, text, "Keep the data in a named volume, which can have backups.");
      }
      return pinned(
          service,
          text,
          "Keep the data in a named volume, which can have a standby and backups. If all nodes"
              + " share the path, set x-skein.volume_roaming.");
    }
    var needed = new ArrayList<>(service.devices());
    needed.addAll(paths.keySet());
    if (!needed.isEmpty()) {
      return pinned(
          service,
          "%s needs %s of %s, so it fails after the loss of that node unless the next node has the same."
              .formatted(service.name, needed.getFirst(), service.node()),
          service.devices().isEmpty()
              ? "Ship the files as a config or with a relative bind. If all nodes have the path,"
                  + " set x-skein.volume_roaming."
              : "Give a second node the device, and constrain the service to the nodes that have"
                  + " it.");
    }
    return service.spec.getEndpointSpec().getPortsList().stream()
        .filter(port -> ServicePorts.isHostMode(port) && service.isSingle())
        .findFirst()
        .flatMap(port ->
            pinned(
                service,
                "%s publishes its port %d only at the address of %s, so clients lose it with that node, even if the task starts elsewhere."
                    .formatted(service.name, port.getTargetPort(), service.node()),
                "Publish the port without \"mode: host\", so that every node answers."));
  }

  private static Optional<WeakPoint.Builder> pinned(
      ExaminedService service, String text, String advice) {
    return Optional.of(
        service
            .weakPoint(WEAK_POINT_KIND_PINNED, text)
            .addAllNodes(service.nodes())
            .setAdvice(advice));
  }

  /// No line helps, because a deployment moves no running task for `max_replicas_per_node`.
  private static Optional<WeakPoint.Builder> oneNode(ExaminedService service) {
    var replicas = service.placed().stream().map(Task::getSlot).distinct().count();
    var followsOthers =
        !service.partners.isEmpty() || !SharedNamespaces.owners(service.spec).isEmpty();
    if (replicas < 2 || service.nodes().size() != 1 || followsOthers) {
      return Optional.empty();
    }
    var text =
        "All %d replicas of %s run on %s, so the loss of that node takes them down together."
            .formatted(replicas, service.name, service.node());
    return Optional.of(
        service
            .weakPoint(WEAK_POINT_KIND_ONE_NODE, text)
            .addAllNodes(service.nodes())
            .setAdvice(spreading(service)));
  }

  /// Reports the nodes on which a member of this service meets another member.
  private static Optional<WeakPoint.Builder> sharedNode(ExaminedService service) {
    var members = service.members();
    var shared =
        ExaminedService.hostnames(
            service.placed().stream()
                .filter(own -> members.stream().anyMatch(other -> meet(own, other)))
                .map(own -> service.state.node(own.getNodeId()))
                .filter(Objects::nonNull));
    if (shared.isEmpty()) {
      return Optional.empty();
    }
    var group = service.spec.getWorkloadGroup();
    var text =
        ("%s has a member that shares %s with another member%s, so the loss of one node"
                + " stops several members at once.")
            .formatted(
                service.name,
                UserText.some(shared, NODES_NAMED),
                group.isEmpty() ? "" : " of the group " + group);
    var move =
        service.homes.isEmpty()
            ? "skein service update --force " + service.name
            : "skein volume move VOLUME --to NODE";
    return Optional.of(
        service
            .weakPoint(WEAK_POINT_KIND_SHARED_NODE, text)
            .addAllNodes(shared)
            .setAdvice(
                ("Provide a node for each member, and check that the constraints allow"
                        + " it. Then move one member at a time with \"%s\".")
                    .formatted(move)));
  }

  private static boolean meet(Task one, Task other) {
    return one.getNodeId().equals(other.getNodeId())
        && (one.getSlot() != other.getSlot() || !one.getServiceId().equals(other.getServiceId()));
  }

  private static String spreading(ExaminedService service) {
    var requirements = NodeRequirements.of(TaskChangeRules.revision(service.spec));
    var takers =
        service.state.nodes().values().stream()
            .filter(node -> requirements.refusalOf(node) == null)
            .filter(node -> !service.nodes().contains(node.getDescription().getHostname()));
    var command =
        "\"skein service rebalance %s%s\""
            .formatted(service.homes.isEmpty() ? "" : "--move-volumes ", service.name);
    if (takers.findAny().isEmpty()) {
      return "Add a node or make one available, and then run %s.".formatted(command);
    }
    var strategy = Defaults.placementStrategy(service.task.getPlacement(), service.state.cluster());
    return strategy == PlacementStrategy.PLACEMENT_STRATEGY_BINPACK
        ? "Set x-skein.placement_strategy to spread, and then run %s.".formatted(command)
        : "Run %s. After \"skein swarm update --autopilot\", the cluster does so by itself."
            .formatted(command);
  }
}
