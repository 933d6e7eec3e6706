package dev.skein.manager.volume.service;

import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.notFound;
import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.StoredVolume;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Finds the node that has a volume. A node's own answer counts; for a silent node, its claims do.
public record VolumeFinder(VolumeQueries questions) {
  /// The timeout for an inventory without measurements, well below the deadline of a call.
  static final Duration PATIENCE = Duration.ofSeconds(5);

  /// Returns the only member that has the volume, or else the only one on which it is in use. That
  /// node may be down.
  ///
  /// @param nodeRef the node that the user has named, or empty
  /// @param flag with which the user can name one
  public Node find(ClusterState state, String name, String nodeRef, String flag)
      throws Rejection, InterruptedException {
    var nodes = nodes(state, nodeRef);
    return among(
        state, nodes, questions.inventories(nodes, List.of(), PATIENCE), name, nodeRef, flag);
  }

  /// Returns the node that a user has named, or else all nodes.
  static List<Node> nodes(ClusterState state, String nodeRef) throws Rejection {
    return nodeRef.isEmpty()
        ? List.copyOf(state.nodes().values())
        : List.of(ObjectLookup.node(state, nodeRef));
  }

  /// Works like [#find], once the nodes have answered.
  static Node among(
      ClusterState state,
      List<Node> nodes,
      VolumeQueries.Inventories found,
      String name,
      String nodeRef,
      String flag)
      throws Rejection {
    var holders = new ArrayList<Node>();
    for (var node : nodes) {
      var inventory = found.byNode().get(node.getId());
      if (inventory == null ? claims(state, node, name) : stored(inventory, name) != null) {
        holders.add(node);
      }
    }
    var used = findInUse(state, name).stream().map(VolumeGroup::nodeId).toList();
    if (used.size() == 1 && holders.stream().anyMatch(node -> used.contains(node.getId()))) {
      holders.removeIf(node -> !used.contains(node.getId()));
    }
    if (holders.size() > 1) {
      var names = holders.stream().map(NodeNames::of).sorted().toList();
      throw invalid(
          "the nodes %s each have a volume %s: choose one with %s",
          String.join(", ", names), name, flag);
    }
    if (!holders.isEmpty()) {
      return holders.getFirst();
    }
    for (var former : VolumeClaimHolders.of(state)) {
      if (nodeRef.isEmpty() && state.node(former.getId()) == null && claims(state, former, name)) {
        throw precondition(
            "volume %s is on node %s, which was removed: let that machine join again with its"
                + " volumes, or restore a backup",
            name, NodeNames.of(former));
      }
    }
    throw notFound(
        "volume %s not found on %s%s",
        name,
        nodeRef.isEmpty() ? "any node" : "node " + nodeRef,
        found.problems().values().stream().findFirst().map(why -> " (" + why + ")").orElse(""));
  }

  /// Returns the volume's groups on the nodes where a service uses it, even a stopped one.
  public static List<VolumeGroup> findInUse(ClusterState state, String name) {
    return VolumeClaimHolders.of(state).stream()
        .map(node -> VolumeGroup.of(state, node.getId(), name))
        .filter(group ->
            group.tasks().stream().anyMatch(TaskStates::wantsToRun)
                || group.claims().stream().anyMatch(claim -> isMounted(state, claim)))
        .toList();
  }

  /// Claims outlive their services and their mounts.
  private static boolean isMounted(ClusterState state, VolumeClaim claim) {
    var service = state.serviceByName(claim.getService());
    return service != null && VolumeLocator.mounts(service, claim.getVolume());
  }

  private static boolean claims(ClusterState state, Node node, String name) {
    return !VolumeGroup.of(state, node.getId(), name).claims().isEmpty();
  }

  /// The volume of that name; null if there is none.
  public static @Nullable StoredVolume stored(VolumeInventory inventory, String name) {
    return inventory.getVolumesList().stream()
        .filter(volume -> volume.getName().equals(name))
        .findFirst()
        .orElse(null);
  }
}
