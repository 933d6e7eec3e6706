package dev.skein.manager.volume.service;

import dev.skein.common.time.Times;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.StandbySettings;
import dev.skein.model.volume.StandbyText;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Options;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobStatus;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.TreeSet;

/// Shows a volume job to users. Pure.
public final class VolumeJobViews {
  private VolumeJobViews() {}

  private static VolumeJob.Builder withoutInternals(VolumeJob job) {
    var shown = job.toBuilder();
    job.getAllFields().keySet().stream()
        .filter(field -> field.getOptions().getExtension(Options.internal))
        .forEach(shown::clearField);
    return shown;
  }

  /// Returns the job's status, which has a progress only if the job waits for a node that is down.
  public static VolumeJobStatus.Builder of(ClusterState state, VolumeJob job) {
    var status =
        VolumeJobStatus.newBuilder()
            // An answer with an internal field travels as JSON, which a client reads more slowly.
            .setJob(withoutInternals(job))
            .setSource(VolumeJobs.nodeName(state, job.getSourceNodeId()))
            .setTarget(VolumeJobs.nodeName(state, job.getTargetNodeId()));
    if (job.hasNextStandby()) {
      status.setNextStandby(VolumeJobs.nodeName(state, job.getNextStandby().getNodeId()));
    }
    status.setTask(ServiceStates.replicaName(state, job.getTaskId()));
    if (job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_DONE && job.hasStoppedAt()) {
      addRestart(state, job, status);
    }
    for (var nodeId :
        List.of(job.getSourceLost() ? "" : job.getSourceNodeId(), job.getTargetNodeId())) {
      if (!VolumeJobs.isFinished(job) && !nodeId.isEmpty() && VolumeJobs.isLost(state, nodeId)) {
        var name = VolumeJobs.nodeName(state, nodeId);
        status
            .getProgressBuilder()
            .setActivity("waiting for node %s, which is down".formatted(name));
      }
    }
    return status;
  }

  /// The same with the age of the round that a standby or a failover has.
  public static VolumeJobStatus.Builder of(ClusterState state, VolumeJob job, Instant now) {
    var status = of(state, job);
    return job.hasRound() ? status.setRoundAge(Times.proto(StandbyText.age(job, now))) : status;
  }

  /// Shows the jobs that a request creates, in their order, with its warnings.
  public static VolumeJobList.Builder begun(ClusterState state, AdmissionResult admitted) {
    var list = VolumeJobList.newBuilder().addAllWarnings(admitted.warnings());
    admitted.changes().stream()
        .filter(Change::hasCreate)
        .forEach(change -> list.addJobs(of(state, change.getCreate().getVolumeJob())));
    return list;
  }

  private static void addRestart(
      ClusterState state, VolumeJob job, VolumeJobStatus.Builder status) {
    var waiting = new TreeSet<String>();
    var started = new TreeSet<Instant>();
    for (var claim : job.getClaimsList()) {
      var service = state.serviceByName(claim.getService());
      for (var slot : claim.getSlotsList()) {
        for (var task : state.tasksOfSlot(service == null ? "" : service.getId(), slot)) {
          var now = task.getStatus();
          if (TaskStates.isLive(task) && now.getState() == TaskState.TASK_STATE_RUNNING) {
            started.add(Times.instant(task.getUpdatedAt()));
          } else if (TaskStates.isLive(task)) {
            var why = now.getErr().isEmpty() ? now.getMessage() : now.getErr();
            waiting.add("%s.%d does not run yet: %s".formatted(claim.getService(), slot, why));
          }
        }
      }
    }
    status.addAllWaiting(waiting);
    var stopped =
        Times.instant(StandbySettings.isFailover(job) ? job.getLostAt() : job.getStoppedAt());
    if (waiting.isEmpty() && !started.isEmpty() && started.last().isAfter(stopped)) {
      status.setDowntime(Times.proto(Duration.between(stopped, started.last())));
    }
  }
}
