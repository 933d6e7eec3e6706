package dev.skein.manager.volume.state;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.NetworkMounts;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import java.util.List;

/// Decides whether a service's mount is a network share: the same files on every node that has it.
/// That holds for a volume whose driver options name a server, for a bind mount with
/// `--volume-roaming`, and for a path or volume that nodes report on a network file system. Pure.
public final class Shares {
  private Shares() {}

  /// Whether a mount of any revision of the service is a share. Reads no node.
  public static boolean isShare(Service service, DataMount mount) {
    return mount.isShare(service.getSpec().getVolumeRoaming(), service.getSharesList());
  }

  /// Answers for a spec that is not stored yet. For a mount that is new to its service, this reads
  /// all nodes, so it doesn't suit the scheduler.
  public static boolean isShare(ClusterState state, ServiceSpec spec, DataMount mount) {
    var stored = state.serviceByName(spec.getName());
    var known = stored == null ? List.<String>of() : stored.getSharesList();
    return mount.isShare(spec.getVolumeRoaming(), known) || isReported(state, spec, mount);
  }

  /// Whether the node has the mount's files on a network file system.
  public static boolean isMounted(Node node, DataMount mount) {
    return NetworkMounts.contains(node.getDescription().getShares(), mount);
  }

  /// Whether the node reports its shares. On other nodes, any path may be one.
  public static boolean areReportedBy(ClusterState state, Node node) {
    return Math.min(FeatureLevels.level(state.cluster()), FeatureLevels.level(node))
        >= Feature.FEATURE_SAFE_DEFAULTS_VALUE;
  }

  /// The nodes on which the service has data decide. Before its first start, any node does.
  private static boolean isReported(ClusterState state, ServiceSpec spec, DataMount mount) {
    if (mount.isPerNode()
        || state.nodes().values().stream().noneMatch(it -> isMounted(it, mount))) {
      return false;
    }
    return VolumeClaimHolders.of(state).stream()
        .filter(node -> !isMounted(node, mount))
        .flatMap(node -> node.getVolumeClaimsList().stream())
        .noneMatch(claim ->
            claim.getService().equals(spec.getName()) && claim.getVolume().equals(mount.source()));
  }
}
