package dev.skein.worker;

import dev.skein.common.time.Times;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.worker.agent.Agent;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.volume.store.VolumeInventory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Applies the leader's decision on each replica's anonymous volumes: the replica adopts those that
/// would end with a task, or gives up its own. Thread-safe; calls block.
final class ReplicaVolumes {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaVolumes.class);

  private final ContainerRuntime containers;
  private final Agent agent;

  ReplicaVolumes(ContainerRuntime containers, Agent agent) {
    this.containers = containers;
    this.agent = agent;
  }

  /// Returns the replica whose anonymous volumes a task gets, or "".
  String findReplica(String taskId) {
    var task = agent.task(taskId);
    var replica = task == null ? "" : task.assignment().getReplica();
    // The predecessor's volume must have its name before this task asks for it.
    adopt(replica::equals);
    return replica;
  }

  void reconcile() {
    adopt(_ -> true);
    for (var task : agent.tasks().values()) {
      // The volume may have come back by a move or restore since an earlier task ended.
      if (!TaskStates.isTerminal(task.state())) {
        discard(task, this::isActive);
      } else {
        adoptDisk(task);
      }
    }
  }

  /// Call this when a task's processes have ended. Returns its replica's volumes that have data.
  List<String> examine(String taskId) {
    var task = agent.task(taskId);
    if (task == null) {
      return List.of();
    }
    if (!task.assignment().getReplica().isEmpty()) {
      adopt(task.assignment().getReplica()::equals);
    }
    adoptDisk(task);
    discard(task, id -> !id.equals(taskId) && isActive(id));
    try {
      return List.copyOf(VolumeInventory.handedOn(containers.volumes(), taskId).keySet());
    } catch (IOException | UncheckedIOException e) {
      LOG.warn("the volumes of task {} can't be examined: {}", taskId, e.toString());
      return List.of();
    }
  }

  private boolean isActive(String id) {
    var task = agent.task(id);
    return (task != null && !TaskStates.isTerminal(task.state())) || containers.runsOrStarts(id);
  }

  private void discard(WorkerTask task, Predicate<String> isActive) {
    var replica = task.assignment().getDiscardingReplica();
    if (replica.isEmpty()) {
      return;
    }
    var store = containers.volumes();
    try {
      for (var name : store.names()) {
        if (AnonymousVolumes.isOfReplica(name, replica)
            && store.users(name).stream().noneMatch(isActive)) {
          store.setAside(name, isActive, Duration.ofDays(Vms.DISCARDED_DAYS));
        }
      }
    } catch (IOException e) {
      LOG.warn("the volumes of {} can't be set aside: {}", replica, e.toString());
    }
  }

  private void adoptDisk(WorkerTask task) {
    var volume = task.assignment().getAdoptingVolume();
    try {
      if (!volume.isEmpty()) {
        containers.volumes().disks().adoptDiskOf(task.id(), volume);
      }
    } catch (IOException e) {
      LOG.warn("volume {} can't adopt the disk of task {}: {}", volume, task.id(), e.toString());
    }
  }

  /// Each task in a replica's history may have a volume, and the newest one that has run counts.
  private synchronized void adopt(Predicate<String> replicas) {
    var tasks =
        agent.tasks().values().stream()
            .filter(task -> !task.assignment().getReplica().isEmpty())
            .filter(task -> replicas.test(task.assignment().getReplica()))
            .sorted(
                Comparator.comparing(
                        (WorkerTask task) -> task.assignment().getTask().getCreatedAt(),
                        Times::compare)
                    .reversed())
            .toList();
    var adopted = new HashSet<String>();
    for (var task : tasks) {
      var container = containers.access().find(task.id()).map(run -> run.spec().container());
      if (container.isPresent() && adopted.add(task.assignment().getReplica())) {
        container.get().spec().getMountsList().stream()
            .filter(AnonymousVolumes::isAnonymous)
            .forEach(mount -> adopt(task, mount.getTarget()));
      }
    }
  }

  private void adopt(WorkerTask task, String target) {
    var replica = task.assignment().getReplica();
    try {
      containers.volumes().makeWayForSubstitute(task.id(), target, replica, this::isActive);
      containers.volumes().handOn(task.id(), target, replica);
    } catch (IOException e) {
      LOG.warn("task {} can't hand on {}: {}", task.id(), target, e.toString());
    }
  }
}
