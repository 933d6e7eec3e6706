package dev.skein.manager.volume.state;

import dev.skein.common.time.Times;
import dev.skein.model.node.NodeStates;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The nodes that can hold volume claims: the members, and the removed nodes whose hosts may join
/// again. Pure.
public final class VolumeClaimHolders {
  /// The room for all removed nodes in the cluster's object. The oldest are evicted, first those
  /// for which no replica waits.
  static final int REMOVED_BYTES_MAX = 192 << 10;

  /// A host that left without telling the managers may join again before they find it down.
  static final Duration OVERLAP_MAX = Duration.ofMinutes(5);

  private VolumeClaimHolders() {}

  /// The members, and then the removed nodes.
  public static List<Node> of(ClusterState state) {
    var holders = new ArrayList<>(state.nodes().values());
    var cluster = state.cluster();
    if (cluster != null) {
      holders.addAll(cluster.getRemovedNodesList());
    }
    return holders;
  }

  /// The members that have claims of a service name, and then such removed nodes.
  public static List<Node> of(ClusterState state, String service) {
    var holders = new ArrayList<>(state.nodesWithClaimsOf(service));
    for (var node : state.clusterOrEmpty().getRemovedNodesList()) {
      if (node.getVolumeClaimsList().stream().anyMatch(it -> it.getService().equals(service))) {
        holders.add(node);
      }
    }
    return holders;
  }

  /// The member or removed node with this id; null if there is none.
  public static @Nullable Node find(ClusterState state, String id) {
    var node = state.node(id);
    return node != null
        ? node
        : state.clusterOrEmpty().getRemovedNodesList().stream()
            .filter(removed -> removed.getId().equals(id))
            .findFirst()
            .orElse(null);
  }

  /// Returns the node as which the host of `former` has joined again, or null if there is none.
  public static @Nullable Node heir(ClusterState state, Node former) {
    if (NodeStates.isDown(former)) {
      for (var node : state.nodes().values()) {
        if (succeeds(node, former)) {
          return node;
        }
      }
    }
    return null;
  }

  /// Whether `heir` is the host of `former`, which left and joined again. A node that was a member
  /// beside `former` has only a copy of its disk, for example from a VM image.
  private static boolean succeeds(Node heir, Node former) {
    return NodeStates.isReady(heir)
        && heir.getDescription().getFormerNodeIdsList().contains(former.getId())
        && !Times.instant(former.getStatus().getSince())
            .isAfter(Times.instant(heir.getCreatedAt()).plus(OVERLAP_MAX));
  }

  /// Returns the cluster's object with the claims of a node that is being removed, or null if it
  /// keeps none. Ephemeral nodes come and go, so they keep claims only if a replica needs them.
  public static @Nullable Cluster afterRemoval(ClusterState state, Node node) {
    var cluster = state.cluster();
    return cluster == null || !leavesClaims(state, node) ? null : withRemoved(state, cluster, node);
  }

  /// Whether the claims of a node are kept after its removal.
  public static boolean leavesClaims(ClusterState state, Node node) {
    return node.getSpec().getEphemeral()
        ? isAwaited(state, node)
            || node.getVolumeClaimsList().stream().anyMatch(claim -> isInherited(state, claim))
        : node.getVolumeClaimsCount() > 0;
  }

  /// Whether the claim's service is gone, and another one mounts its source, as after a rename.
  private static boolean isInherited(ClusterState state, VolumeClaim claim) {
    return !AnonymousVolumes.isName(claim.getVolume())
        && state.serviceByName(claim.getService()) == null
        && state.services().values().stream()
            .filter(other -> !other.getPendingDelete() && !other.getSpec().getVolumeRoaming())
            .anyMatch(other -> VolumeLocator.mounts(other, claim.getVolume()));
  }

  private static boolean isAwaited(ClusterState state, Node node) {
    return node.getVolumeClaimsList().stream().anyMatch(claim -> isInUse(state, claim));
  }

  /// Whether the claim's service exists, and is pinned by it.
  public static boolean isInUse(ClusterState state, VolumeClaim claim) {
    var service = state.serviceByName(claim.getService());
    return service != null
        && !service.getSpec().getVolumeRoaming()
        && VolumeLocator.mounts(service, claim.getVolume());
  }

  /// The cluster's object with one more removed node.
  public static Cluster withRemoved(ClusterState state, Cluster cluster, Node node) {
    var nodes = new ArrayList<>(cluster.getRemovedNodesList());
    nodes.add(removed(node));
    while (nodes.stream().mapToInt(Node::getSerializedSize).sum() > REMOVED_BYTES_MAX) {
      nodes.remove(
          nodes.stream()
              .filter(each -> !isAwaited(state, each))
              .findFirst()
              .orElse(nodes.getFirst()));
    }
    return cluster.toBuilder().clearRemovedNodes().addAllRemovedNodes(nodes).build();
  }

  private static Node removed(Node node) {
    var description = node.getDescription();
    return Node.newBuilder()
        .setId(node.getId())
        .setSpec(node.getSpec())
        .setRole(node.getRole())
        .setStatus(node.getStatus().toBuilder().setState(NodeState.NODE_STATE_DOWN))
        .setDescription(
            NodeDescription.newBuilder()
                .setHostname(description.getHostname())
                .setPlatform(description.getPlatform())
                .setEngine(description.getEngine())
                .addAllKeptDisks(description.getKeptDisksList()))
        .addAllVolumeClaims(node.getVolumeClaimsList())
        .build();
  }
}
