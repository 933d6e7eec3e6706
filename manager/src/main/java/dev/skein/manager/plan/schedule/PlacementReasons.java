package dev.skein.manager.plan.schedule;

import dev.skein.common.text.UserText;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.model.container.ContainerSettingRules;
import dev.skein.model.network.Ports;
import dev.skein.model.node.NodePorts;
import dev.skein.model.node.NodeStates;
import dev.skein.model.replica.Singletons;
import dev.skein.model.service.SharedNamespaces;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRefusal;
import dev.skein.proto.v1.Platform;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Explains why nodes do not get a task, by applying the scheduler's own filters to a state. Made
/// for one state. Its cost grows with the cluster, so it only serves users' questions.
public final class PlacementReasons {
  /// Maximum nodes reported for one task.
  public static final int NODES_MAX = 100;

  private final ClusterState state;
  private final SharedVolumeAffinity affinity;
  private final ClusterOccupancy occupancy = new ClusterOccupancy();

  public PlacementReasons(ClusterState state) {
    this.state = state;
    this.affinity = new SharedVolumeAffinity(state);
    occupancy.moveTo(state, DirtyKeys.everythingIn(state));
  }

  /// The nodes that refuse the task, each with its first refusing filter; at most [#NODES_MAX]. A
  /// node that would take the task now is not among them.
  public List<NodeRefusal> refusals(Task task) {
    var requirements = occupancy.requirementsOf(task, state);
    var refusals = new ArrayList<NodeRefusal>();
    var home = requirements.homes(state, task.getServiceId()).get(task.getSlot());
    var service = state.service(task.getServiceId());
    if (new VolumeJobBlocks(state).reason(task, "") != null
        || (home != null && home.canFailOver(state, task.getSlot()))
        || (service != null && !SharedNamespaces.owners(service.getSpec()).isEmpty())) {
      // No node would do, and the task's own status says why.
      return refusals;
    }
    var shared = home == null ? affinity.choice(task, occupancy) : null;
    for (var node : candidates(task)) {
      var refusal =
          home != null && !home.node().getId().equals(node.getId())
              ? NodeFilter.VOLUME
              : requirements.refusalOf(node);
      if (refusal == null && shared != null && shared.excludes(node)) {
        refusal = NodeFilter.SHARED_VOLUME;
      }
      if (refusal == null) {
        refusal = occupancy.refusalOf(node, task, requirements);
      }
      if (refusal != null && refusals.size() < NODES_MAX) {
        refusals.add(
            NodeRefusal.newBuilder()
                .setNodeId(node.getId())
                .setNodeName(NodeNames.of(node))
                .setFilter(refusal.name().toLowerCase(Locale.ROOT).replace('_', '-'))
                .setReason(reason(refusal, node, task, requirements, occupancy))
                .build());
      }
    }
    return refusals;
  }

  private List<Node> candidates(Task task) {
    if (task.getNodeId().isEmpty()) {
      return List.copyOf(state.nodes().values());
    }
    @Nullable Node own = state.node(task.getNodeId());
    return own == null ? List.of() : List.of(own);
  }

  static String reason(
      NodeFilter refusal,
      Node node,
      Task task,
      NodeRequirements requirements,
      ClusterOccupancy occupancy) {
    return switch (refusal) {
      case NOT_READY ->
          "the node is "
              + switch (node.getStatus().getState()) {
                case NODE_STATE_DOWN -> "down";
                case NODE_STATE_DISCONNECTED ->
                    NodeStates.isRestarting(node) ? "restarting" : "disconnected";
                case NODE_STATE_READY -> "shutting down";
                case NODE_STATE_UNKNOWN, UNRECOGNIZED -> "not yet heard of";
              };
      case NOT_AVAILABLE ->
          node.getSpec().getAvailability() == NodeAvailability.NODE_AVAILABILITY_DRAIN
              ? "the node is drained"
              : "the node is paused";
      case RUNTIME ->
          "the node cannot run the runtime " + requirements.runtime() + why(node, requirements);
      case OUTDATED -> "its program would ignore settings of the service: update skein there";
      case VOLUME ->
          !NodePaths.of(requirements.task()).isEmpty() && requirements.volumes().isEmpty()
              ? "the replica's data is on another node; \"skein volume abandon\" lets it start"
                  + " without that data"
              : "the replica's volume is on another node; \"skein volume move\" brings it here, and"
                  + " \"skein volume abandon\" lets the replica start without its data";
      case SHARED_VOLUME ->
          "the services that share its volume need another node; --volume-roaming lets it start"
              + " here without their files";
      case SHARE ->
          "the %s is a network share, which this node has not mounted"
              .formatted(requirements.shares().missingOn(node).getFirst().describe());
      case RESOURCES ->
          "insufficient resources: " + occupancy.of(node.getId()).shortage(node, requirements);
      case CONSTRAINTS -> "the constraint '" + requirements.violated(node) + "' does not hold";
      case PLATFORM ->
          "its platform is %s, the service asks for %s"
              .formatted(
                  text(node.getDescription().getPlatform()),
                  requirements.platforms().stream()
                      .map(PlacementReasons::text)
                      .collect(Collectors.joining(" or ")));
      case NETWORK ->
          "the node cannot join the service's networks: " + requirements.networkLack(node);
      case SCTP -> "the service publishes an SCTP port, but " + Ports.NO_SCTP;
      case PRIVILEGED -> ContainerSettingRules.NOT_PRIVILEGED;
      case FENCING -> "the node can't fence a singleton: " + Singletons.NEEDS;
      case HARDWARE -> String.valueOf(requirements.hardwareLack(node));
      case RESERVED_PORT -> {
        var port = Objects.requireNonNull(requirements.reservedPort(node));
        yield "its port %d/%s is %s"
            .formatted(
                port.getPort(),
                port.getProtocol(),
                NodePorts.reservation(port, NodeNames.of(node)));
      }
      case HOST_PORT ->
          "a host port is in use there, one of "
              + requirements.hostPorts().stream()
                  .map(port -> Ports.text(port.protocol(), port.port()))
                  .collect(Collectors.joining(", "));
      case MAX_REPLICAS ->
          "it has %s of the service, the most that a node may have"
              .formatted(
                  UserText.count(occupancy.copiesOn(node.getId(), task.getServiceId()), "task"));
      case OTHER_REPLICA -> "another replica has the same volume or path there";
      case VOLUME_CLAIMS -> "its volume claims are at their limit, so it can't pin another replica";
      case HELD -> "its free capacity is held for the replacement of another task";
      case UNHEALTHY -> "the node is unhealthy, and can't start tasks";
      case STARTING ->
          "it is still starting %d tasks of the service".formatted(NodeReservations.STARTING_MAX);
    };
  }

  private static String why(Node node, NodeRequirements requirements) {
    return node.getDescription().getCapabilitiesList().stream()
        .filter(capability -> capability.getName().equals(requirements.runtime()))
        .map(capability -> ": " + capability.getReason())
        .findFirst()
        .orElse("");
  }

  private static String text(Platform platform) {
    return platform.getOs() + "/" + platform.getArchitecture();
  }
}
