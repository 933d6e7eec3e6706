package dev.skein.manager.volume.plan;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.vm.plan.MigrationRules;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.stream.Stream;

/// Takes a live migration up to FINISHING. The dispatcher commits the switch, because the guest is
/// paused then, and fails a job that makes no progress, because only the dispatcher sees progress.
/// Pure.
final class MigrationSteps {
  /// FINISHING has time to copy the guest's memory this many times, at the job's rate or the rate
  /// below.
  private static final int PASSES_MAX = 10;

  private static final long BYTES_PER_SECOND = 50L << 20;

  private MigrationSteps() {}

  /// Plans the next step of a job that has not switched, and has its task and its nodes.
  static void plan(ClusterState state, VolumeJob job, Instant now, Plan.Builder plan) {

    var task = Objects.requireNonNull(state.task(job.getTaskId()));
    var phase = job.getPhase();
    if (phase == VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING) {
      var end = new RecordedWait(Times.instant(job.getPhaseSince()), timeLimit(job, task)).end(now);
      if (now.isBefore(end)) {
        plan.wake(new DirtyKey.OfVolumeJobs(), end);
      } else {
        plan.update(
            VolumeJobs.failed(job, "the guest changes its memory faster than it is copied", now));
      }

    } else if (job.getSourceDone() == phase
        && job.getTargetDone() == phase
        && isReady(state, job)) {
      var obstacle = MigrationRules.obstacle(state, task);
      if (obstacle == null) {
        var targets = new MoveTargets(state, job.getId());
        obstacle = VolumeJobRules.obstacle(state, job, Migrations.group(state, task), targets);
      }
      plan.update(
          obstacle == null
              ? VolumeJobs.entering(job, VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING, now).build()
              : VolumeJobs.failed(job, obstacle, now));
    }
  }

  /// After a change of the leader, a node's state is unknown for a moment.
  private static boolean isReady(ClusterState state, VolumeJob job) {
    return Stream.of(job.getSourceNodeId(), job.getTargetNodeId())
        .map(id -> Objects.requireNonNull(state.node(id)).getStatus().getState())
        .allMatch(NodeState.NODE_STATE_READY::equals);
  }

  private static Duration timeLimit(VolumeJob job, Task task) {
    var rate =
        job.getBytesPerSecond() > 0
            ? Math.min(job.getBytesPerSecond(), BYTES_PER_SECOND)
            : BYTES_PER_SECOND;
    var memory = task.getStatus().getVm().getHardware().getMemoryBytes();
    return VolumeJobPlanner.PATIENCE.plusSeconds(memory / rate * PASSES_MAX);
  }
}
