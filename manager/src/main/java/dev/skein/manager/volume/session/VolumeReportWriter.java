package dev.skein.manager.volume.session;

import dev.skein.common.time.Times;
import dev.skein.manager.session.feed.FeedOutput;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.volume.BackupSettings;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.Version;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobCode;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Writes the nodes' reports into their jobs. A report is kept until its job shows it, or has left
/// its phase.
///
/// Not thread-safe: owned by the dispatcher's core.
final class VolumeReportWriter {
  /// Pause after a refused write, unless the job or its task changes earlier.
  private static final Duration RETRY_AFTER = Duration.ofMillis(250);

  /// The pending writes by job id.
  private final Map<String, Write> writes = new TreeMap<>();

  private static final class Write {
    /// The reports by node id.
    private final Map<String, VolumeReport> reports = new TreeMap<>();

    private long proposal;

    /// The versions of the job and of its task that the proposal rests on.
    private List<Version> proposedOn = List.of();

    private @Nullable Instant retryAt;
  }

  void add(String nodeId, VolumeReport report) {
    if (isResult(report) || report.getProgress().hasFrozen()) {
      writes.computeIfAbsent(report.getJobId(), _ -> new Write()).reports.put(nodeId, report);
    }
  }

  private static boolean isResult(VolumeReport report) {
    return report.getDone() || !report.getError().isEmpty() || report.hasRound();
  }

  /// Marks the tasks of a backup as frozen, or removes their marks.
  private static List<Change> freezes(
      ClusterState state, VolumeJob job, @Nullable VolumeReport report, Instant now) {
    if (report == null || job.getType() != VolumeJobType.VOLUME_JOB_TYPE_BACKUP) {
      return List.of();
    }
    var isFrozen = report.getProgress().getFrozen() && !VolumeJobs.isFinished(job);
    var until = Times.timestamp(now.plus(BackupSettings.pauseLimit(job.getBackup())));
    return VolumeJobs.tasksOf(state, job).stream()
        .filter(task -> task.hasFrozenUntil() != isFrozen)
        .map(task ->
            isFrozen ? task.toBuilder().setFrozenUntil(until) : task.toBuilder().clearFrozenUntil())
        .map(task -> ChangeSets.update(task.build()))
        .toList();
  }

  /// Proposes the writes that are due.
  void propose(ClusterState state, FeedOutput output, Instant now) {
    for (var id : List.copyOf(writes.keySet())) {
      var write = Objects.requireNonNull(writes.get(id));
      var job = state.objects(Kinds.VOLUME_JOB).get(id);
      if (job == null) {
        writes.remove(id);
        continue;
      }
      write.reports.replaceAll((_, report) -> RoundReports.dated(job, report, now));
      var changes = changes(state, job, write.reports, now);
      if (changes.isEmpty()) {
        changes = freezes(state, job, write.reports.get(job.getSourceNodeId()), now);
      }
      if (changes.isEmpty()) {
        writes.remove(id);
      } else if (!versions(state, job).equals(write.proposedOn)
          || (write.retryAt != null && !now.isBefore(write.retryAt))) {
        write.proposal = output.propose(ChangeSets.of(now, changes));
        write.proposedOn = versions(state, job);
        write.retryAt = null;
      }
    }
  }

  private static List<Version> versions(ClusterState state, VolumeJob job) {
    var task = state.task(job.getTaskId());
    if (job.getType() == VolumeJobType.VOLUME_JOB_TYPE_BACKUP) {
      return Stream.concat(
              Stream.of(job.getVersion()),
              VolumeJobs.tasksOf(state, job).stream().map(Task::getVersion))
          .toList();
    }
    return task == null ? List.of(job.getVersion()) : List.of(job.getVersion(), task.getVersion());
  }

  /// Returns the single commit that gives a paused VM to its target, or else fails the job.
  private static List<Change> switched(
      ClusterState state, VolumeJob job, VolumeReport report, Instant now) {
    var loss = Migrations.loss(state, job);
    if (loss != null) {
      return List.of(ChangeSets.update(Kinds.VOLUME_JOB, VolumeJobs.failed(job, loss, now)));
    }
    var task =
        Migrations.onTarget(Objects.requireNonNull(state.task(job.getTaskId())), job).toBuilder();
    task.getStatusBuilder().clearPorts().addAllPorts(report.getTaskPortsList());
    var next = VolumeJobs.entering(job, VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING, now).build();
    return List.of(ChangeSets.update(Kinds.VOLUME_JOB, next), ChangeSets.update(task.build()));
  }

  private static List<Change> changes(
      ClusterState state, VolumeJob job, Map<String, VolumeReport> reports, Instant now) {
    var next = job;
    var resticId = "";
    for (var each : reports.entrySet()) {
      var report = each.getValue();
      if (isResult(report) && report.getPhase() == next.getPhase()) {
        next = applied(state, next, each.getKey(), report, now);
        resticId = report.getResticId().isEmpty() ? resticId : report.getResticId();
      }
    }
    if (next.equals(job)) {
      return List.of();
    }
    var ofTarget = reports.get(job.getTargetNodeId());
    if (Migrations.is(job)
        && ofTarget != null
        && next.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING
        && next.getTargetDone() == next.getPhase()) {
      return switched(state, next, ofTarget, now);
    }
    var update = ChangeSets.update(Kinds.VOLUME_JOB, next);
    var repository = state.byName(Kinds.REPOSITORY, job.getBackup().getRepository());
    if (resticId.isEmpty() || repository == null || !repository.getResticId().isEmpty()) {
      return List.of(update);
    }
    var identified = repository.toBuilder().setResticId(resticId).build();
    return List.of(update, ChangeSets.update(Kinds.REPOSITORY, identified));
  }

  private static VolumeJob applied(
      ClusterState state, VolumeJob job, String nodeId, VolumeReport report, Instant now) {
    var phase = job.getPhase();
    var isSource = nodeId.equals(job.getSourceNodeId());
    var isTarget = nodeId.equals(job.getTargetNodeId());
    var repository = state.byName(Kinds.REPOSITORY, job.getBackup().getRepository());
    var known = repository == null ? "" : repository.getResticId();
    var error =
        known.isEmpty() || report.getResticId().isEmpty() || known.equals(report.getResticId())
            ? report.getError()
            : "it finds another repository at the URL than the first node that used it";
    var message = "node %s: %s".formatted(VolumeJobs.nodeName(state, nodeId), error);
    if (StandbySettings.isStandby(job) && !VolumeJobs.isFinished(job)) {
      var standby = RoundReports.withRound(job, report, now);
      var code =
          report.getNoRoom()
              ? VolumeJobCode.VOLUME_JOB_CODE_NO_ROOM
              : VolumeJobCode.VOLUME_JOB_CODE_UNSPECIFIED;
      return error.isEmpty()
          ? standby
          : standby.toBuilder().setMessage(message).setMessageCode(code).build();
    }
    if (!error.isEmpty()) {
      return VolumeJobs.isBeforeSwitch(job) ? VolumeJobs.failed(job, message, now) : job;
    }
    if (report.getCopied()) {
      return job.toBuilder().setUploading(true).build();
    }
    // The results count once, or two nodes would overwrite each other's results for ever.
    if (!report.getDone() || phase == (isTarget ? job.getTargetDone() : job.getSourceDone())) {
      return job;
    }
    var next =
        (StandbySettings.isFailover(job) ? RoundReports.withRound(job, report, now) : job)
            .toBuilder();
    next.setSourceDone(isSource ? phase : job.getSourceDone());
    next.setTargetDone(isTarget ? phase : job.getTargetDone());
    if (report.getBytes() > 0) {
      next.setBytes(report.getBytes());
    }
    if (isSource && report.hasDataTime()) {
      next.setDataTime(report.getDataTime());
    }
    if (isTarget && report.hasPause()) {
      next.setPause(report.getPause());
    }
    if (report.getSnapshotsCount() > 0) {
      next.clearSnapshots().addAllSnapshots(report.getSnapshotsList());
    }
    if (!report.getWarning().isEmpty() && !job.getMessage().contains(report.getWarning())) {
      next.setMessage(
          (job.getMessage().isEmpty() ? "" : job.getMessage() + "; ") + report.getWarning());
    }
    return next.build();
  }

  /// Schedules a retry of the write that a failed proposal carried, if there is such a write.
  void failed(long number, Instant now) {
    for (var write : writes.values()) {
      if (write.proposal == number) {
        write.retryAt = now.plus(RETRY_AFTER);
      }
    }
  }

  /// The time of the next retry, or null.
  @Nullable Instant wakeAt() {
    Instant first = null;
    for (var write : writes.values()) {
      first = Times.earlier(first, write.retryAt);
    }
    return first;
  }
}
