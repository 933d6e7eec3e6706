package dev.skein.manager.vm.plan;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The action that a node's drain takes for one of its tasks, if the task is a VM. Pure.
///
/// @param node is drained, or is about to be
public record VmDrainAction(ClusterState state, Node node, Task task, Instant now) {
  /// The `origin` of a drain's jobs.
  public static final String ORIGIN = "drain";

  /// Whether the drain migrates the VM, now or later, so that nothing else may move it. After the
  /// deadline the VM waits only for its turn, and gets no second attempt.
  public boolean stays() {
    if (!task.getStatus().hasVm() || node.getStatus().getShuttingDown()) {
      return false;
    }
    return Migrations.isMigrating(state, task)
        || (hasAttempts() && (now.isBefore(deadline()) || awaitsItsTurn()));
  }

  /// Returns when the next attempt is due, or null if there is none.
  public @Nullable Instant dueAt() {
    if (!hasAttempts() || Migrations.isMigrating(state, task)) {
      return null;
    }
    var failures = failures();
    if (failures.isEmpty()) {
      return now;
    }
    var last = failures.getLast();
    return VolumeJobs.isCancelled(last)
        ? null
        : Times.instant(last.getPhaseSince()).plus(MigrationRules.PAUSE);
  }

  private boolean hasAttempts() {
    return MigrationRules.canMigrate(state, task)
        && failures().size() < (now.isBefore(deadline()) ? MigrationRules.ATTEMPTS_MAX : 1);
  }

  private boolean awaitsItsTurn() {
    var volumes = VolumeGroup.volumesOf(state, task, node.getId());
    var other = VolumeJobs.of(state, node.getId(), volumes);
    return (other != null && other.getTargetNodeId().isEmpty())
        || Migrations.unfinished(state).stream().anyMatch(this::isRival);
  }

  private boolean isRival(VolumeJob job) {
    var target = state.node(job.getTargetNodeId());
    return job.getSourceNodeId().equals(node.getId())
        || (target != null && MigrationRules.misfit(state, task, target) == null);
  }

  /// The VM's failed migrations during this drain, oldest first.
  public List<VolumeJob> failures() {
    return Migrations.of(state, task.getId()).stream()
        .filter(job -> job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_FAILED)
        .filter(job -> job.getOrigin().equals(ORIGIN) && job.getSourceNodeId().equals(node.getId()))
        .filter(job -> !Times.instant(job.getCreatedAt()).isBefore(begunAt()))
        .toList();
  }

  public Instant deadline() {
    return WatchedTime.since(state.cluster(), begunAt())
        .plus(Defaults.drainDeadline(node.getSpec()));
  }

  private Instant begunAt() {
    if (node.hasDrainStartedAt()) {
      return Times.instant(node.getDrainStartedAt());
    }
    return NodeRequirements.isDrained(node) ? Times.instant(node.getUpdatedAt()) : now;
  }
}
