package dev.skein.manager.volume.state;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.service.Mode;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.DataMount.Storage;
import dev.skein.model.volume.NetworkMounts;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/// Decides whether a service's mount is a network share: the same files on every node that has it.
/// That holds for a volume whose driver options name a server, for a bind mount with
/// `--volume-roaming`, and for a path or volume that nodes report on a network file system. Pure.
public final class Shares {
  private Shares() {}

  /// The reported shares that a node must have mounted for the tasks of one revision.
  public record Required(String service, List<DataMount> mounts) {
    public static final Required NONE = new Required("", List.of());

    public static Required of(Service service, TaskSpec revision) {
      if (service.getSharesCount() == 0 || service.getSpec().getVolumeRoaming()) {
        return NONE;
      }
      var mounts =
          reportable(revision).stream()
              .filter(mount -> service.getSharesList().contains(mount.source()))
              .toList();
      return new Required(service.getSpec().getName(), mounts);
    }

    /// Leaves out the data that a replica has on the node's own disk, as on the share's server. A
    /// node of the previous release can't tell, and takes every task as it did before.
    public List<DataMount> on(Node node) {
      return mounts.isEmpty() || !reports(node)
          ? List.of()
          : mounts.stream().filter(mount -> !hasClaim(node, service, mount)).toList();
    }

    /// Returns the mounts that would be empty directories on the node.
    public List<DataMount> missingOn(Node node) {
      return mounts.isEmpty()
          ? mounts
          : on(node).stream().filter(mount -> !isMounted(node, mount)).toList();
    }
  }

  /// Whether a mount of any revision of the service is a share. Reads no node.
  public static boolean isShare(Service service, DataMount mount) {
    return mount.isShare(service.getSpec().getVolumeRoaming(), service.getSharesList());
  }

  /// Answers for a spec that is not stored yet. For a mount that is new to its service, this reads
  /// all nodes, so it doesn't suit the scheduler.
  public static boolean isShare(ClusterState state, ServiceSpec spec, DataMount mount) {
    var stored = state.serviceByName(spec.getName());
    var service = stored != null ? stored : Service.newBuilder().setSpec(spec).build();
    return mount.isShare(spec.getVolumeRoaming(), service.getSharesList())
        || (isReportable(mount) && isReported(state, service, mount, _ -> true));
  }

  /// Returns the spec without the mounts that are reported as shares, which tie nothing to a node.
  public static ServiceSpec withoutReported(ClusterState state, ServiceSpec spec) {
    var shares =
        reportable(spec.getTaskTemplate()).stream()
            .filter(mount -> !spec.getVolumeRoaming() && isShare(state, spec, mount))
            .map(DataMount::spec)
            .toList();
    if (shares.isEmpty()) {
      return spec;
    }
    var rest = spec.toBuilder();
    var container = rest.getTaskTemplateBuilder().getContainerSpecBuilder();
    var mounts = new ArrayList<>(container.getMountsList());
    mounts.removeAll(shares);
    container.clearMounts().addAllMounts(mounts);
    return rest.build();
  }

  /// Whether the node has the mount's files on a network file system.
  public static boolean isMounted(Node node, DataMount mount) {
    return NetworkMounts.contains(node.getDescription().getShares(), mount);
  }

  /// Whether the state has the node's report of its shares. Otherwise, any path may be one.
  public static boolean areReportedBy(ClusterState state, Node node) {
    return reports(node)
        && FeatureLevels.level(state.cluster()) >= Feature.FEATURE_SAFE_DEFAULTS_VALUE;
  }

  private static boolean reports(Node node) {
    return FeatureLevels.level(node) >= Feature.FEATURE_SAFE_DEFAULTS_VALUE;
  }

  /// Returns the mounts that would tie a replica to its node, unless nodes report them as shares.
  public static List<DataMount> reportable(TaskSpec revision) {
    return DataMount.of(revision).stream().filter(Shares::isReportable).toList();
  }

  private static boolean isReportable(DataMount mount) {
    return !mount.isPerNode()
        && (mount.storage() == Storage.NODE_VOLUME
            || (mount.storage() == Storage.HOST_PATH && mount.isWrittenAndLasting()));
  }

  /// Whether the nodes' reports make the mount a share of the service. The nodes on which the
  /// service uses it decide. Before the first start, any node that the service may use does, or
  /// else [SharePaths], unless such a node has local data there.
  ///
  /// A share stays one when nodes lose it. Only `--volume-roaming` lets a replica start on a local
  /// directory instead, and that start ends it.
  public static boolean isReported(
      ClusterState state, Service service, DataMount mount, Predicate<Node> allowed) {
    var wasReported = service.getSharesList().contains(mount.source());
    if (Mode.of(service.getSpec()).isPerNode()) {
      return false;
    } else if (wasReported && !service.getSpec().getVolumeRoaming()) {
      return true;
    }
    var mounted = state.nodes().values().stream().filter(it -> isMounted(it, mount)).toList();
    var isKnown = SharePaths.contains(state, mount);
    if (mounted.isEmpty() && !wasReported && !isKnown) {
      return false;
    }
    var users = users(state, service, mount);
    if (!users.isEmpty()) {
      return users.stream().anyMatch(node -> isMounted(node, mount));
    }
    return wasReported
        || ((isKnown || mounted.stream().anyMatch(allowed))
            && VolumeClaimHolders.of(state).stream()
                .noneMatch(node -> hasLocalData(node, mount) && allowed.test(node)));
  }

  /// Whether the node has data of its own there, for example from the service's former name.
  private static boolean hasLocalData(Node node, DataMount mount) {
    var source = mount.source();
    return !isMounted(node, mount)
        && (node.getDescription().getVolumes().getWithDataList().contains(source)
            || node.getVolumeClaimsList().stream()
                .anyMatch(claim -> NodePaths.overlap(claim.getVolume(), source)));
  }

  /// Returns the nodes on which the service has a claim or a task with the mount.
  private static List<Node> users(ClusterState state, Service service, DataMount mount) {
    var nodes = new ArrayList<>(VolumeClaimHolders.of(state));
    nodes.removeIf(node -> !hasClaim(node, service.getSpec().getName(), mount));
    for (var task : state.tasksOfService(service.getId())) {
      var node = state.node(task.getNodeId());
      if (node != null
          && TaskStates.isLive(task)
          && reportable(SpecRevisions.template(service, task.getSpecVersion())).stream()
              .anyMatch(used -> used.source().equals(mount.source()))) {
        nodes.add(node);
      }
    }
    return nodes;
  }

  private static boolean hasClaim(Node node, String service, DataMount mount) {
    var source = mount.source();
    return node.getVolumeClaimsList().stream()
        .anyMatch(claim -> claim.getService().equals(service) && claim.getVolume().equals(source));
  }
}
