package dev.skein.manager.plan.schedule;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.volume.state.Shares;
import dev.skein.manager.volume.state.WrittenFiles;
import dev.skein.model.replica.VolumeSharing;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Makes a task wait while a stopping task may still write to its data, whichever service or slot
/// that task belongs to. Covers the nodes that are up. Made for one state.
final class StoppingWriters {
  // Scopes of the index besides the id of a node.
  private static final String ALL = "all";
  private static final String SHARES = "shares";

  private final ClusterState state;
  private final ClusterOccupancy occupancy;
  // By a scope and the files that they write to, and by their replica's name. Built on first use.
  private @Nullable NavigableMap<String, List<Writer>> index;

  /// @param mount null for the replica's anonymous volumes, which the spec may not list
  /// @param blocksSiblings whether its own service allows no other writer there
  /// @param blocksOthers whether its service is giving up the mount
  private record Writer(
      Task task,
      Service service,
      @Nullable DataMount mount,
      boolean blocksSiblings,
      boolean blocksOthers) {}

  StoppingWriters(ClusterState state, ClusterOccupancy occupancy) {
    this.state = state;
    this.occupancy = occupancy;
  }

  /// Returns why the task must wait, or null if it need not.
  ///
  /// @param nodeId the only node that the task may have; empty if it has a choice
  @Nullable String reason(Task task, String nodeId) {
    return occupancy.stopping().isEmpty()
        ? null
        : Stream.of(SHARES, nodeId.isEmpty() ? slotScope(task) : nodeId)
            .flatMap(scope -> findWriters(task, scope))
            .filter(writer -> blocks(writer, task))
            .findFirst()
            .map(this::describe)
            .orElse(null);
  }

  /// Whether a stopping task with the same name and slot may still write to the anonymous volumes
  /// that this task would get on the node.
  boolean hasPredecessor(Task task, String nodeId) {
    var service = state.service(task.getServiceId());
    return service != null
        && !occupancy.stopping().isEmpty()
        && index().getOrDefault(replicaKey(service, task), List.of()).stream()
            .anyMatch(writer -> writer.task.getNodeId().equals(nodeId) && blocks(writer, task));
  }

  /// Returns the choice without the nodes on which one of the tasks would have to wait.
  ///
  /// @param choice null for all nodes
  SharedVolumeAffinity.@Nullable Choice narrowed(
      SharedVolumeAffinity.@Nullable Choice choice, List<Task> tasks) {
    if (occupancy.stopping().isEmpty()) {
      return choice;
    }
    var mounts = occupancy.requirementsOf(tasks.getFirst(), state).written();
    // Without a slot in a name, two tasks meet all writers that the others would.
    var blocking =
        tasks.stream()
            .limit(mounts.stream().anyMatch(DataMount::isPerSlot) ? tasks.size() : 2)
            .flatMap(task -> findWriters(task, ALL).filter(writer -> blocks(writer, task)))
            .toList();
    if (blocking.isEmpty()) {
      return choice;
    }
    var nodeIds = new HashSet<>(choice == null ? state.nodes().keys() : choice.nodeIds());
    Writer cause = null;
    for (var writer : blocking) {
      cause = nodeIds.remove(writer.task.getNodeId()) ? writer : cause;
    }
    return cause == null
        ? choice
        : new SharedVolumeAffinity.Choice(
            nodeIds, choice == null || choice.isSettled(), describe(cause));
  }

  /// A task that was removed before it reported its start has no claim yet, but may have written.
  private static boolean mayLeaveData(Task task) {
    return task.getDesiredState() == TaskState.TASK_STATE_REMOVE
        && !task.hasRunningSince()
        && !task.getStatus().hasContainerStatus();
  }

  private static boolean blocks(Writer writer, Task task) {
    if (!writer.task.getServiceId().equals(task.getServiceId())) {
      return writer.blocksOthers;
    }
    // A task that is only to be ready waits for its predecessor anyway, and may pull meanwhile.
    return writer.blocksSiblings
        && (task.getDesiredState() == TaskState.TASK_STATE_RUNNING
            || !Slot.of(writer.task).equals(Slot.of(task)));
  }

  private String describe(Writer writer) {
    var task = writer.task;
    var node = NodeNames.of(Objects.requireNonNull(state.node(task.getNodeId())));
    return "waiting for task %s.%s to stop on node %s, because it still writes to the %s"
        .formatted(
            writer.service.getSpec().getName(),
            task.getSlot() == 0 ? node : task.getSlot(),
            node,
            writer.mount == null ? "same volumes" : writer.mount.describe());
  }

  private Stream<Writer> findWriters(Task task, String scope) {
    var mounts = occupancy.requirementsOf(task, state).written();
    var service = mounts.isEmpty() ? null : state.service(task.getServiceId());
    return service == null
        ? Stream.empty()
        : mounts.stream().flatMap(mount -> findWriters(filesKey(scope, service, mount, task)));
  }

  /// Finds the writers of a directory, of those above it and of those below it.
  private Stream<Writer> findWriters(String files) {
    var index = index();
    var found = new ArrayList<>(index.subMap(files + "/", files + (char) ('/' + 1)).values());
    for (var end = files.length(); end > 0; end = files.lastIndexOf('/', end - 1)) {
      found.add(index.getOrDefault(files.substring(0, end), List.of()));
    }
    return found.stream().flatMap(List::stream);
  }

  private NavigableMap<String, List<Writer>> index() {
    if (index != null) {
      return index;
    }
    var built = new TreeMap<String, List<Writer>>();
    for (var task : occupancy.stopping()) {
      var service = state.service(task.getServiceId());
      if (service == null || !SlotHistory.mayStillRun(task, state)) {
        continue;
      }
      built
          .computeIfAbsent(replicaKey(service, task), _ -> new ArrayList<>())
          .add(new Writer(task, service, null, true, true));
      occupancy.requirementsOf(task, state).written().forEach(it -> add(built, task, service, it));
    }
    index = built;
    return built;
  }

  /// Leaves out the writers that block nobody, such as those of a rolling update on a share.
  private static void add(
      Map<String, List<Writer>> index, Task task, Service service, DataMount mount) {
    var spec = service.getSpec();
    var isShare = Shares.isShare(service, mount);
    var isShared = VolumeSharing.of(spec, mount, isShare).allowsSeveralWriters(spec);
    var writer = new Writer(task, service, mount, !isShared, !keepsWriting(service, mount));
    if (!writer.blocksSiblings && !writer.blocksOthers) {
      return;
    }
    var scopes = new ArrayList<>(List.of(ALL, isShare ? SHARES : task.getNodeId()));
    if (mayLeaveData(task)) {
      scopes.add(slotScope(task));
    }
    for (var scope : scopes) {
      index
          .computeIfAbsent(filesKey(scope, service, mount, task), _ -> new ArrayList<>())
          .add(writer);
    }
  }

  private static String slotScope(Task task) {
    return "slot " + task.getSlot();
  }

  private static String filesKey(String scope, Service service, DataMount mount, Task task) {
    return scope + ":" + WrittenFiles.of(service, mount, task.getSlot());
  }

  /// No scope begins with a space.
  private static String replicaKey(Service service, Task task) {
    return " " + service.getSpec().getName() + " " + task.getSlot();
  }

  /// Two services that both keep a mount share it on purpose, and need not wait for each other.
  private static boolean keepsWriting(Service service, DataMount mount) {
    var spec = service.getSpec();
    return ServiceStates.getsTasks(service)
        && VolumeSharing.maxSlots(spec) > 0
        && DataMount.written(spec.getTaskTemplate()).stream().anyMatch(mount::isSameAs);
  }
}
