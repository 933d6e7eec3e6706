package dev.skein.manager.upgrade.admission;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.schedule.TrialPlacement;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.vm.plan.VmDrainAction;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.plan.DrainMovePlanner;
import dev.skein.manager.volume.plan.MoveTargets;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.service.Mode;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/// The running replicas of a node that no other node can take. A drain would hold them until its
/// deadline, so a reboot leaves them to the machine's shutdown. Made for one state.
public final class StrandedReplicas {
  /// A replica that has found no node for this long shows that the others would find none either.
  private static final Duration UNPLACED = Duration.ofSeconds(30);

  private final ClusterState state;
  private final Node node;
  private final Instant now;
  private final TrialPlacement placement;
  private final Set<String> taskIds = new HashSet<>();
  private final Map<String, Integer> counts = new TreeMap<>();

  public StrandedReplicas(ClusterState state, Node node, Instant now) {
    this.state = state;
    this.node = node;
    this.now = now;
    placement = new TrialPlacement(state);
    for (var task : state.tasksOfNode(node.getId())) {
      var service = state.service(task.getServiceId());
      if (service != null
          && Mode.of(service.getSpec()) == Mode.REPLICATED
          && DisruptionBudget.isAvailable(task, state)
          && !canLeave(service, task)) {
        taskIds.add(task.getId());
        counts.merge(service.getSpec().getName(), 1, Integer::sum);
      }
    }
  }

  private boolean canLeave(Service service, Task task) {
    if (new VmDrainAction(state, node, task, now).stays()) {
      var group = Migrations.group(state, task);
      return new MoveTargets(state).best(group, Migrations.TYPE, _ -> true) != null;
    }
    var slot = state.tasksOfSlot(service.getId(), task.getSlot());
    if (slot.stream().anyMatch(this::startsElsewhere)) {
      return true;
    }
    var volumes = VolumeGroup.volumesOf(state, task, node.getId());
    if (VolumeStandbys.refuge(state, node.getId(), volumes) != null) {
      var group = VolumeGroup.of(state, task);
      return DrainMovePlanner.obstacle(state, node, group, now) == null;
    }
    var homes = VolumeLocator.of(state, service, service.getSpec().getTaskTemplate());
    if ((homes.containsKey(task.getSlot()) && !VolumeJobs.keepsReplica(state, node, task, now))
        || state.tasksOfService(service.getId()).stream().anyMatch(this::findsNoNode)) {
      return false;
    }
    for (var other : state.nodes().values()) {
      if (!other.getId().equals(node.getId()) && placement.whyNot(other, task) == null) {
        var _ = placement.assign(task, other);
        return true;
      }
    }
    return false;
  }

  private boolean startsElsewhere(Task task) {
    return TaskStates.isLive(task)
        && !SlotHistory.wasNeverAssigned(task)
        && !task.getNodeId().equals(node.getId());
  }

  private boolean findsNoNode(Task task) {
    return TaskStates.wantsToRun(task)
        && SlotHistory.wasNeverAssigned(task)
        && now.isAfter(Times.instant(task.getCreatedAt()).plus(UNPLACED));
  }

  public boolean contains(Task task) {
    return taskIds.contains(task.getId());
  }

  /// The names of their services.
  public Set<String> services() {
    return counts.keySet();
  }

  /// Describes a service whose budget does not cover these replicas. No budget can hold in a
  /// cluster of one node, so none counts there.
  public Optional<String> excess() {
    return counts.keySet().stream()
        .filter(name -> state.nodes().size() > 1 && exceedsBudget(name))
        .findFirst()
        .map(name ->
            "no other node can take the replicas of service %s, and %s"
                .formatted(name, whyNotStop(name)));
  }

  private String whyNotStop(String name) {
    return WorkloadGroups.isClustered(Objects.requireNonNull(state.serviceByName(name)))
        ? "too many members of its cluster would be down at once (see --max-unavailable)"
        : "its --max-unavailable does not let them stop";
  }

  private boolean exceedsBudget(String name) {
    var service = Objects.requireNonNull(state.serviceByName(name));
    var stopping =
        WorkloadGroups.members(state, service).stream()
            .mapToInt(member -> counts.getOrDefault(member.getSpec().getName(), 0))
            .sum();
    return stopping > DisruptionBudget.of(state, service).left();
  }
}
