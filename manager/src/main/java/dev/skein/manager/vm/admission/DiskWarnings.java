package dev.skein.manager.vm.admission;

import dev.skein.manager.capacity.rearrange.Rearrangements;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.reconcile.ReconcilePlanner;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.vm.plan.MigrationRules;
import dev.skein.manager.vm.state.KeptDisks;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.admission.VolumeWarnings;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Move;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Names the VMs and system containers whose disks a change discards. Pure.
public final class DiskWarnings {
  private DiskWarnings() {}

  /// Returns warnings for the tasks that continue in one state, and have to end in a later state.
  public static List<String> between(ClusterState before, ClusterState after) {
    return unkept(before).findAny().isEmpty()
        ? List.of()
        : about(before, unkept(before).filter(ending(after).and(ending(before).negate())));
  }

  /// Returns warnings for the tasks that these moves restart.
  public static List<String> ofMoves(ClusterState state, List<Move> moves) {
    return about(state, unkept(state).filter(task -> restarts(moves, task)));
  }

  /// Returns warnings for a task that is replaced.
  public static List<String> ofTask(ClusterState state, Task replaced) {
    return about(state, unkept(state).filter(replaced::equals));
  }

  /// Returns warnings for the tasks of nodes that will reboot. Whether a VM finds another node
  /// shows only in its node's turn.
  public static List<String> ofReboot(ClusterState state, List<String> nodeIds) {
    var tasks = unkept(state).filter(task -> nodeIds.contains(task.getNodeId())).toList();
    Predicate<Task> mayLeave = task -> MigrationRules.whyNot(state, task) == null;
    var warnings = new ArrayList<>(about(state, tasks.stream().filter(mayLeave.negate())));
    about(state, tasks.stream().filter(mayLeave))
        .forEach(warning -> warnings.add("without a live migration, " + warning));
    return warnings;
  }

  /// Returns warnings for the tasks that a job on their volumes stops.
  public static List<String> ofJob(ClusterState state, VolumeJob job) {
    return about(state, unkept(state).filter(task -> stops(state, job, task)));
  }

  private static Stream<Service> withDisks(ClusterState state) {
    return state.services().values().stream()
        .filter(service -> Vms.hasDisk(service.getSpec().getTaskTemplate()));
  }

  private static Stream<Task> unkept(ClusterState state) {
    return withDisks(state)
        .flatMap(service ->
            state.tasksOfService(service.getId()).stream()
                .filter(task -> KeptDisks.isUnkept(service, task)));
  }

  private static Predicate<Task> ending(ClusterState state) {
    var surplus =
        withDisks(state)
            .flatMap(service -> ReconcilePlanner.surplus(state, service).stream())
            .collect(Collectors.toSet());
    return task -> surplus.contains(Slot.of(task)) || ends(state, task);
  }

  private static boolean ends(ClusterState state, Task task) {
    var service = state.service(task.getServiceId());
    var node = state.node(task.getNodeId());
    if (service == null || service.getPendingDelete() || service.getStopped() || node == null) {
      return true;
    }
    var revisions = new RequirementsCache(service);
    var cluster = state.cluster();
    return (!revisions.isUpToDate(task, node) && !isAdopted(state, service, task))
        || (revisions.evicts(task, node)
            && !isAdopted(state, service, task)
            && !(node.hasDrainStartedAt() && MigrationRules.whyNot(state, task) == null))
        || (cluster != null
            && Rearrangements.isMoving(cluster)
            && restarts(cluster.getRearrangement().getMovesList(), task))
        || state.objects(Kinds.VOLUME_JOB).values().stream()
            .anyMatch(job -> stops(state, job, task));
  }

  private static boolean restarts(List<Move> moves, Task task) {
    return moves.stream()
        .anyMatch(move -> move.getTaskId().equals(task.getId()) && !move.getLive());
  }

  private static boolean stops(ClusterState state, VolumeJob job, Task task) {
    return !VolumeJobs.isFinished(job)
        && VolumeJobs.stopsTasks(job)
        && !Migrations.is(job)
        && job.getSourceNodeId().equals(task.getNodeId())
        && VolumeJobs.concerns(state, job, task);
  }

  /// Whether the service's next task goes on with this task's disk.
  private static boolean isAdopted(ClusterState state, Service service, Task task) {
    var revisions = new RequirementsCache(service);
    var node = state.node(task.getNodeId());
    var image = service.getSpec().getTaskTemplate().getContainerSpec().getImage();
    return !KeptDisks.volume(service).isEmpty()
        && (!KeptDisks.keepsByDefault(service) || KeptDisks.canKeepByDefault(state))
        && !KeptDisks.isExchanged(service)
        && !service.getSpec().getVolumeRoaming()
        && node != null
        && revisions.currentRequirements().constraintsHold(node)
        && VmImageRules.isSame(image, revisions.of(task).getTask().getContainerSpec().getImage())
        && KeptDisks.holders(state, service, task.getSlot()).isEmpty();
  }

  private static List<String> about(ClusterState state, Stream<Task> tasks) {
    var all = tasks.map(task -> warning(state, task)).sorted().toList();
    return VolumeWarnings.limited(
        new ArrayList<>(all), "%d more replicas lose what they have written to their disks");
  }

  private static String warning(ClusterState state, Task task) {
    var name = ServiceStates.replicaName(state, task.getId());
    var node = VolumeJobs.nodeName(state, task.getNodeId());
    return "the disk of %1$s is discarded with all that was written to it. Node %2$s keeps it for %3$d days, unless later disks of this replica displace it: \"skein volume recover %1$s VOLUME\" brings it back for --keep-disk VOLUME"
        .formatted(name, node, Vms.DISCARDED_DAYS);
  }
}
