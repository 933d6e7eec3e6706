package dev.skein.model.stack;

import dev.skein.model.replica.VolumeSharing;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.volume.Mounts;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;

/// The local volumes and [NodePaths] through which the services of one stack exchange files, and
/// the services that these tie to one node.
public final class SharedVolumes {
  private final SortedMap<String, List<Use>> uses = new TreeMap<>();
  private final Map<String, List<String>> volumesOf = new HashMap<>();

  /// A service's use of a volume, or of a path that some service writes to.
  public record Use(ServiceSpec service, String volume, boolean writes) {
    /// Whether all tasks of the service may be kept on one node. Several replicas that write to a
    /// volume must declare that, but those that only read would find nothing on another node.
    private boolean mayBeTied() {
      var mode = Mode.of(service);
      if (mode.isPerNode() || service.getVolumeRoaming()) {
        return false;
      }
      return !hasSeveralTasks(service)
          || VolumeSharing.isTogether(service)
          || (!spreads(service) && (!writes || NodePaths.isPath(volume)));
    }

    /// Whether both are members of one cluster, which each need their own files.
    private boolean competesWith(Use other) {
      return writes
          && other.writes
          && !service.getWorkloadGroup().isEmpty()
          && service.getWorkloadGroup().equals(other.service.getWorkloadGroup())
          && !service.getName().equals(other.service.getName());
    }
  }

  private static boolean hasSeveralTasks(ServiceSpec service) {
    return tasks(service) > 1 || service.hasAutoscale();
  }

  /// Whether the service asks for its replicas to be on different nodes.
  public static boolean spreads(ServiceSpec service) {
    return VolumeSharing.spreads(service);
  }

  public SharedVolumes(Collection<ServiceSpec> services) {
    var written = new TreeSet<String>();
    services.forEach(service ->
        paths(service)
            .forEach((path, writes) -> {
              if (writes) {
                written.add(path);
              }
            }));
    for (var service : services) {
      var writes = new TreeMap<String, Boolean>();
      paths(service)
          .forEach((path, isWritten) ->
              written.stream()
                  .filter(other -> NodePaths.overlap(path, other))
                  .forEach(other -> writes.merge(other, isWritten, Boolean::logicalOr)));
      service.getTaskTemplate().getContainerSpec().getMountsList().stream()
          .filter(mount -> isPlain(mount) || isBound(mount))
          .forEach(
              mount -> writes.merge(mount.getSource(), !mount.getReadOnly(), (a, b) -> a || b));
      writes.forEach((volume, isWritten) ->
          uses.computeIfAbsent(volume, _ -> new ArrayList<>())
              .add(new Use(service, volume, isWritten)));
      volumesOf.put(service.getName(), List.copyOf(writes.keySet()));
    }
    uses.values().removeIf(all -> !isExchange(all));
  }

  /// The number of replicas, or of a job's completions.
  public static long tasks(ServiceSpec service) {
    return Mode.of(service).isJob()
        ? Defaults.totalCompletions(service)
        : Defaults.replicas(service);
  }

  private static Map<String, Boolean> paths(ServiceSpec service) {
    var paths = NodePaths.of(service.getTaskTemplate());
    // A roaming service says that its paths are shares, which every node has.
    paths.keySet().removeIf(path -> path.contains("{{") || service.getVolumeRoaming());
    return paths;
  }

  private static boolean isPlain(MountSpec mount) {
    return mount.getType() == MountType.MOUNT_TYPE_VOLUME
        && !mount.getSource().isEmpty()
        && !mount.getSource().contains("{{")
        && mount.getVolumeOptions().getDriverConfig().getOptionsCount() == 0;
  }

  private static boolean isBound(MountSpec mount) {
    return mount.getType() == MountType.MOUNT_TYPE_VOLUME
        && !mount.getSource().contains("{{")
        && Mounts.isBound(mount.getVolumeOptions().getDriverConfig().getOptionsMap());
  }

  private static boolean isExchange(List<Use> uses) {
    return uses.stream()
        .filter(Use::writes)
        .anyMatch(use ->
            uses.size() > 1
                || ((NodePaths.isPath(use.volume) || VolumeSharing.isTogether(use.service))
                    && hasSeveralTasks(use.service)));
  }

  /// The uses of each volume that several services mount and one of them writes to.
  public SortedMap<String, List<Use>> uses() {
    return uses;
  }

  /// The uses of a volume that belong on one node, those that write first.
  public List<Use> tied(String volume) {
    var all = uses.getOrDefault(volume, List.of());
    var tied =
        all.stream()
            .filter(use -> use.mayBeTied() && all.stream().noneMatch(use::competesWith))
            .sorted(Comparator.comparing(use -> !use.writes))
            .toList();
    return isExchange(tied) ? tied : List.of();
  }

  /// The services that belong on one node with this one, directly or through others: the nearest
  /// first, and the service itself last. Empty if it is tied to none.
  public List<Use> group(String service) {
    var group = new LinkedHashMap<String, Use>();
    var names = new ArrayList<>(List.of(service));
    var followed = new HashSet<String>();
    for (var i = 0; i < names.size(); i++) {
      var name = names.get(i);
      for (var volume : volumesOf.getOrDefault(name, List.of())) {
        var tied = followed.contains(volume) ? List.<Use>of() : tied(volume);
        if (tied.stream().anyMatch(use -> use.service.getName().equals(name))) {
          followed.add(volume);
          for (var use : tied) {
            if (group.putIfAbsent(use.service.getName(), use) == null) {
              names.add(use.service.getName());
            }
          }
        }
      }
    }
    var own = group.get(service);
    if (own != null) {
      group.putLast(service, own);
    }
    return List.copyOf(group.values());
  }
}
