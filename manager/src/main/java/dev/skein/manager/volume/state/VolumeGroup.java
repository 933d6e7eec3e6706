package dev.skein.manager.volume.state;

import dev.skein.manager.service.state.TemplateExpander;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.Mounts;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The volumes of one node that are connected through the replicas that use them, with those
/// replicas. They can only move together. Pure.
///
/// @param volumes names as on the node, without placeholders; sorted
/// @param claims also of replicas that have been assigned but have not started, of slots that were
///   scaled away, and of removed services
/// @param tasks those that have not ended: on the node, or waiting to return to it
/// @param obstacles by the least that each prevents
public record VolumeGroup(
    String nodeId,
    List<String> volumes,
    List<VolumeClaim> claims,
    List<Task> tasks,
    Map<Need, String> obstacles) {
  /// The access that a job needs to a group. Each level includes the earlier levels.
  public enum Need {
    /// Reads the files while the tasks stay.
    READ,
    /// Stops the tasks, and starts them again on the same node.
    STOP,
    MOVE
  }

  /// A replica's use of a volume.
  ///
  /// @param source the mount's source, with its placeholders
  /// @param replica the same for all volumes that the replica needs together
  private record Use(
      Service service, String source, int slot, String replica, @Nullable Task task) {}

  /// All groups of a member or a removed node, except for the volumes that no replica uses.
  public static List<VolumeGroup> allOn(ClusterState state, String nodeId) {
    return all(new Uses(state, nodeId, false));
  }

  /// Returns a node's groups as backups see them: with each [OutsideMount] that is included, and
  /// without the other volumes that have driver options.
  public static List<VolumeGroup> ofBackups(ClusterState state, String nodeId) {
    return all(new Uses(state, nodeId, true));
  }

  private static List<VolumeGroup> all(Uses uses) {
    var groups = new ArrayList<VolumeGroup>();
    while (!uses.byVolume.isEmpty()) {
      groups.add(uses.take(List.of(uses.byVolume.firstKey())));
    }
    return groups;
  }

  /// The group of a volume, by its name on the node. A volume that no replica uses is alone in it.
  public static VolumeGroup of(ClusterState state, String nodeId, String volume) {
    return of(state, nodeId, List.of(volume));
  }

  /// Returns the groups of several volumes, merged into one group.
  public static VolumeGroup of(ClusterState state, String nodeId, List<String> volumes) {
    return new Uses(state, nodeId, false).take(volumes);
  }

  /// The group of a task's volumes on its node. It has no volumes if the task has none.
  public static VolumeGroup of(ClusterState state, Task task) {
    return of(state, task.getNodeId(), volumesOf(state, task, task.getNodeId()));
  }

  /// The names that a task's local volumes have, or would have, on a node.
  public static List<String> volumesOf(ClusterState state, Task task, String nodeId) {
    var service = state.service(task.getServiceId());
    if (service == null) {
      return List.of();
    }
    // A move takes the claims to another node before it ends.
    var holders = VolumeClaimHolders.of(state, service.getSpec().getName());
    return sources(service, task, holders).stream()
        .map(source -> name(state, nodeId, service, source, task.getSlot()))
        .toList();
  }

  /// The sources of a task's named volumes, and of the anonymous ones that its replica has claimed.
  private static List<String> sources(Service service, Task task, List<Node> holders) {
    var anonymous =
        holders.stream()
            .flatMap(node -> node.getVolumeClaimsList().stream())
            .filter(claim -> claim.getService().equals(service.getSpec().getName()))
            .filter(claim -> claim.getSlotsList().contains(task.getSlot()))
            .map(VolumeClaim::getVolume)
            .filter(source -> !awaitsAdoption(source, task))
            .filter(
                source -> AnonymousVolumes.isName(source) && VolumeLocator.mounts(service, source));
    return Stream.concat(
            VolumeLocator.volumesOf(SpecRevisions.template(service, task.getSpecVersion()))
                .stream(),
            anonymous)
        .distinct()
        .toList();
  }

  /// Whether the task has its disk outside the claimed volume, which only its successor creates.
  private static boolean awaitsAdoption(String source, Task task) {
    return AnonymousVolumes.isDisk(source) && !task.getNodeId().isEmpty() && !task.getKeepsDisk();
  }

  /// The name on a node of the volume that one slot of a claim uses.
  public static String name(ClusterState state, String nodeId, VolumeClaim claim, int slot) {
    return name(state, nodeId, serviceOf(state, claim), claim.getVolume(), slot);
  }

  static String name(ClusterState state, String nodeId, Service service, String source, int slot) {
    if (!source.contains("{{")) {
      return source;
    }
    var node =
        Objects.requireNonNullElse(
            VolumeClaimHolders.find(state, nodeId), Node.getDefaultInstance());
    var task = Task.newBuilder().setSlot(slot).setNodeId(nodeId).build();
    return TemplateExpander.expanded(source, service, node, task);
  }

  /// Returns the claim's service. A removed service has only its name.
  private static Service serviceOf(ClusterState state, VolumeClaim claim) {
    var service = state.serviceByName(claim.getService());
    return service != null
        ? service
        : Service.newBuilder()
            .setSpec(ServiceSpec.newBuilder().setName(claim.getService()))
            .build();
  }

  /// Returns a sentence on why a job with this need can't have the group, or null if it can.
  public @Nullable String obstacle(Need need) {
    return Stream.of(Need.values())
        .filter(each -> each.compareTo(need) <= 0)
        .map(obstacles::get)
        .filter(Objects::nonNull)
        .findFirst()
        .orElse(null);
  }

  /// Returns the second disk that the services name for the volumes, or "".
  public String disk(ClusterState state) {
    return claims.stream()
        .flatMap(claim ->
            serviceOf(state, claim)
                .getSpec()
                .getTaskTemplate()
                .getContainerSpec()
                .getMountsList()
                .stream()
                .filter(mount -> mount.getSource().equals(claim.getVolume())))
        .map(mount -> Mounts.disk(mount.getVolumeOptions().getLabelsMap()))
        .max(Comparator.naturalOrder())
        .orElse("");
  }

  /// Returns the path, or "", of each of a backup's volumes that is an [OutsideMount].
  public Map<String, String> outside(ClusterState state) {
    var found = new TreeMap<String, String>();
    for (var claim : claims) {
      var service = serviceOf(state, claim);
      for (var mount : OutsideMount.included(service.getSpec())) {
        for (var slot :
            mount.source().equals(claim.getVolume()) ? claim.getSlotsList() : List.<Integer>of()) {
          found.put(
              name(state, nodeId, claim, slot), name(state, nodeId, service, mount.path(), slot));
        }
      }
    }
    return found;
  }

  /// Returns the names of the claims' replicas, such as `db.1`.
  public static List<String> replicas(List<VolumeClaim> claims) {
    return claims.stream()
        .flatMap(
            claim -> claim.getSlotsList().stream().map(slot -> claim.getService() + "." + slot))
        .distinct()
        .toList();
  }

  /// The uses on one node that no group has taken yet.
  private static final class Uses {
    private final ClusterState state;
    private final String nodeId;
    private final TreeMap<String, List<Use>> byVolume = new TreeMap<>();
    private final Map<String, List<String>> volumesByReplica = new HashMap<>();

    private final boolean isForBackups;

    Uses(ClusterState state, String nodeId, boolean isForBackups) {
      this.isForBackups = isForBackups;
      this.state = state;
      this.nodeId = nodeId;
      var node = VolumeClaimHolders.find(state, nodeId);
      if (node == null) {
        return;
      }
      for (var claim : node.getVolumeClaimsList()) {
        var service = serviceOf(state, claim);
        if (!NodePaths.isPath(claim.getVolume())) {
          claim.getSlotsList().forEach(slot -> addClaim(service, claim.getVolume(), slot));
        }
      }
      for (var task : state.tasksOfNode(nodeId)) {
        var service = state.service(task.getServiceId());
        if (service != null && !TaskStates.isTerminal(task.getStatus().getState())) {
          for (var source : sources(service, task, List.of(node))) {
            add(service, source, task.getSlot(), true, task);
          }
          var hasMounted = TaskStates.isRunning(task) || task.getStatus().hasContainerStatus();
          if (isForBackups && task.getSlot() > 0 && hasMounted) {
            OutsideMount.included(service.getSpec())
                .forEach(mount -> add(service, mount.source(), task.getSlot(), true, task));
          }
        }
      }
    }

    private void addClaim(Service service, String source, int slot) {
      var isMounted = service.getId().isEmpty() || VolumeLocator.mounts(service, source);
      var live =
          state.tasksOfSlot(service.getId(), slot).stream().filter(TaskStates::isLive).toList();
      if (isMounted
          && live.stream()
              .map(Task::getNodeId)
              .anyMatch(id -> !id.isEmpty() && !id.equals(nodeId))) {
        // The replica was released, and its claim follows when it has started.
        return;
      }
      if (isMounted && live.stream().anyMatch(task -> awaitsAdoption(source, task))) {
        return;
      }
      var waiting =
          live.stream()
              .filter(task -> task.getNodeId().isEmpty() && isMounted)
              .findFirst()
              .orElse(null);
      add(service, source, slot, isMounted, waiting);
    }

    /// @param connects false for a volume that the service has had before
    private void add(
        Service service, String source, int slot, boolean connects, @Nullable Task task) {
      if (isForBackups && hasOptions(service, source) && !isIncluded(service, source)) {
        return;
      }
      var name = name(state, nodeId, service, source, slot);
      var replica = service.getSpec().getName() + "." + slot + (connects ? "" : " " + name);
      byVolume
          .computeIfAbsent(name, _ -> new ArrayList<>())
          .add(new Use(service, source, slot, replica, task));
      volumesByReplica.computeIfAbsent(replica, _ -> new ArrayList<>()).add(name);
    }

    VolumeGroup take(List<String> first) {
      var volumes = new TreeSet<String>();
      var slots = new TreeMap<String, TreeMap<String, TreeSet<Integer>>>();
      var tasks = new TreeMap<String, Task>();
      var obstacles = new EnumMap<Need, String>(Need.class);
      for (var open = new ArrayDeque<>(first); !open.isEmpty(); ) {
        var name = open.remove();
        volumes.add(name);
        for (var use : Objects.requireNonNullElse(byVolume.remove(name), List.<Use>of())) {
          open.addAll(volumesByReplica.getOrDefault(use.replica, List.of()));
          noteObstacles(use, name, obstacles);
          if (use.task != null) {
            tasks.put(use.task.getId(), use.task);
          }
          // A task that stops may belong to a replica that has left.
          if (use.slot > 0 && (use.task == null || TaskStates.wantsToRun(use.task))) {
            slots
                .computeIfAbsent(use.service.getSpec().getName(), _ -> new TreeMap<>())
                .computeIfAbsent(use.source, _ -> new TreeSet<>())
                .add(use.slot);
          }
        }
      }
      var claims = new ArrayList<VolumeClaim>();
      slots.forEach((service, sources) ->
          sources.forEach((source, numbers) ->
              claims.add(
                  VolumeClaim.newBuilder()
                      .setService(service)
                      .setVolume(source)
                      .addAllSlots(numbers)
                      .build())));
      return new VolumeGroup(
          nodeId, List.copyOf(volumes), claims, List.copyOf(tasks.values()), obstacles);
    }

    private static boolean hasOptions(Service service, String source) {
      return service.getSpec().getTaskTemplate().getContainerSpec().getMountsList().stream()
          .filter(mount -> mount.getSource().equals(source))
          .anyMatch(mount -> mount.getVolumeOptions().getDriverConfig().getOptionsCount() > 0);
    }

    private static boolean isIncluded(Service service, String source) {
      return OutsideMount.included(service.getSpec()).stream()
          .anyMatch(mount -> mount.source().equals(source));
    }

    private void noteObstacles(Use use, String name, Map<Need, String> obstacles) {
      var spec = use.service.getSpec();
      BiConsumer<Need, String> note =
          (need, reason) ->
              obstacles.putIfAbsent(
                  need, "volume %s of service %s %s".formatted(name, spec.getName(), reason));
      if (!isForBackups && hasOptions(use.service, use.source)) {
        note.accept(Need.READ, "has driver options, so its files are not Skein's to copy");
      }
      var paths = VolumeLocator.pathsOf(state, use.service, spec.getTaskTemplate());
      // The path of a lost node is lost too, and must not prevent a restore of the volumes.
      if (!paths.isEmpty()
          && !VolumeJobs.isLost(state, nodeId)
          && !spec.getVolumeRoaming()
          && VolumeLocator.mounts(use.service, use.source)) {
        note.accept(
            Need.MOVE,
            "stays with the node's path %s, which Skein can't move: put its files into a volume"
                .formatted(paths.getFirst()));
      }
      var isWanted = use.task != null && TaskStates.wantsToRun(use.task);
      if (use.slot == 0 && isWanted) {
        note.accept(Need.MOVE, "belongs to its node, because the service is global");
      } else if (spec.getVolumeRoaming() && isWanted) {
        note.accept(
            Need.STOP,
            "would be left behind by a task that stops: set --volume-roaming=false first");
      } else if (use.slot > VolumeLocator.SLOT_MAX) {
        note.accept(
            Need.STOP, "is not tied to its replica, whose slot is above " + VolumeLocator.SLOT_MAX);
      } else if (use.source.contains("{{") && use.source.contains(".Node")) {
        note.accept(Need.MOVE, "would have another name on another node");
      }
    }
  }
}
