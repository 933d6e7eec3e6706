package dev.skein.manager.volume.state;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.CopySettings;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobCode;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.UniqueClaims;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Queries about the moves, backups and restores of volumes in a state. Pure.
public final class VolumeJobs {
  /// Orders jobs oldest first.
  public static final Comparator<VolumeJob> BY_AGE =
      Comparator.comparing(VolumeJob::getCreatedAt, Times::compare).thenComparing(VolumeJob::getId);

  /// How long the source of a move keeps its old copy, unless a user says otherwise.
  public static final Duration KEEP_OLD = Duration.ofHours(24);

  /// How long the data that a restore replaces is kept. That of a lost node stays.
  public static final Duration KEEP_REPLACED = Duration.ofDays(7);

  /// The origin of the moves that take data off a node that its replica's constraints exclude.
  public static final String CONSTRAINT_ORIGIN = "constraint";

  private VolumeJobs() {}

  public static boolean isFinished(VolumeJob job) {
    return job.getPhaseValue() >= VolumeJobPhase.VOLUME_JOB_PHASE_DONE_VALUE;
  }

  /// Whether the job can still be undone.
  public static boolean isBeforeSwitch(VolumeJob job) {
    return job.getPhaseValue() < VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING_VALUE;
  }

  /// Whether the job has a phase STOPPING, or is a migration.
  public static boolean stopsTasks(VolumeJob job) {
    return job.getType() == VolumeJobType.VOLUME_JOB_TYPE_BACKUP
        ? job.getBackup().getConsistency() == BackupConsistency.BACKUP_CONSISTENCY_STOP
        : !StandbySettings.isStandby(job)
            && job.getType() != VolumeJobType.VOLUME_JOB_TYPE_CHECKPOINT;
  }

  /// Returns the unfinished jobs except for standbys, oldest first. Finished jobs add no cost.
  public static List<VolumeJob> unfinished(ClusterState state) {
    return claiming(state).filter(job -> !isFinished(job)).toList();
  }

  private static Stream<VolumeJob> claiming(ClusterState state) {
    return state.claims().valuesWithPrefix(UniqueClaims.VOLUMES).stream()
        .distinct()
        .map(id -> Objects.requireNonNull(state.objects(Kinds.VOLUME_JOB).get(id)))
        .sorted(BY_AGE);
  }

  /// The job that has one of a node's volumes, as source or target; null if none has.
  public static @Nullable VolumeJob of(ClusterState state, String nodeId, List<String> volumes) {
    return volumes.stream()
        .flatMap(name ->
            Stream.of(UniqueClaims.lostVolume(nodeId, name), UniqueClaims.volume(nodeId, name)))
        .map(state.claims()::get)
        .filter(Objects::nonNull)
        .findFirst()
        .map(state.objects(Kinds.VOLUME_JOB)::get)
        .orElse(null);
  }

  /// Returns the jobs during which no task with their volumes may start. A target that is lost
  /// after the switch blocks nothing: its replicas wait for it like all replicas that have their
  /// data there.
  public static List<VolumeJob> holding(ClusterState state) {
    return claiming(state)
        .filter(job -> job.getPhase() != VolumeJobPhase.VOLUME_JOB_PHASE_COPYING)
        .filter(job -> !job.getUploading())
        .filter(job -> !isFinished(job) || !isLost(state, job.getTargetNodeId()))
        .filter(job -> !isFinished(job) || !hasFailedOverSince(state, job))
        .toList();
  }

  /// Whether the volumes have left an unhealthy target that never placed them.
  private static boolean hasFailedOverSince(ClusterState state, VolumeJob job) {
    return takingFrom(state, job.getTargetNodeId())
        .filter(later -> !isBeforeSwitch(later))
        .filter(later -> Times.compare(later.getCreatedAt(), job.getCreatedAt()) > 0)
        .anyMatch(later -> later.getVolumesList().containsAll(job.getVolumesList()));
  }

  /// Whether any volumes are on their way from the node.
  public static boolean isMovingFrom(ClusterState state, String nodeId) {
    return unfinished(state).stream()
        .anyMatch(job ->
            job.getType() == VolumeJobType.VOLUME_JOB_TYPE_MOVE
                && job.getSourceNodeId().equals(nodeId));
  }

  /// Whether volumes of the service are on their way to a node that its constraints allow.
  public static boolean isMovingForConstraints(ClusterState state, Service service) {
    return unfinished(state).stream()
        .filter(job -> job.getOrigin().equals(CONSTRAINT_ORIGIN))
        .flatMap(job -> job.getClaimsList().stream())
        .anyMatch(claim -> claim.getService().equals(service.getSpec().getName()));
  }

  /// Returns the jobs that take volumes from a node without its help, and whose copies it still
  /// has. The state keeps such a job until the node has retired its copy, or is forgotten.
  public static Stream<VolumeJob> takingFrom(ClusterState state, String nodeId) {
    return state.objects(Kinds.VOLUME_JOB).values().stream()
        .filter(job -> job.getSourceLost() && job.getSourceNodeId().equals(nodeId))
        .filter(job -> job.getPhase() != VolumeJobPhase.VOLUME_JOB_PHASE_FAILED)
        .filter(job -> job.getSourceDoneValue() < VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING_VALUE);
  }

  /// Whether a drain of the node moves these volumes, now or when it begins.
  public static boolean drainMoves(ClusterState state, Node node, List<String> volumes) {
    return node.getSpec().getMoveVolumes()
        || VolumeStandbys.refuge(state, node.getId(), volumes) != null;
  }

  /// Whether the job is a failover onto a node whose drain had begun already.
  public static boolean hasSoughtShelter(ClusterState state, VolumeJob job) {
    var node = StandbySettings.isFailover(job) ? state.node(job.getTargetNodeId()) : null;
    return node != null
        && node.hasDrainStartedAt()
        && job.getPhase() != VolumeJobPhase.VOLUME_JOB_PHASE_FAILED
        && Times.compare(job.getUpdatedAt(), node.getDrainStartedAt()) >= 0;
  }

  /// Whether a replica runs on a drained node until a move takes it, because it has failed over to
  /// there.
  public static boolean shelters(ClusterState state, Node node, Task task) {
    return node.hasDrainStartedAt()
        && !node.getStatus().getShuttingDown()
        && state.objects(Kinds.VOLUME_JOB).values().stream()
            .filter(job -> job.getTargetNodeId().equals(node.getId()))
            .anyMatch(job -> hasSoughtShelter(state, job) && concerns(state, job, task));
  }

  /// Whether the node's drain lets a replica with volumes run until its move.
  public static boolean keepsReplica(ClusterState state, Node node, Task task, Instant now) {
    if (shelters(state, node, task)) {
      return true;
    }
    var drainedAt = WatchedTime.since(state.cluster(), Times.instant(node.getDrainStartedAt()));
    return node.hasDrainStartedAt()
        && task.getSlot() > 0
        && drainMoves(state, node, VolumeGroup.volumesOf(state, task, node.getId()))
        && !node.getStatus().getShuttingDown()
        && (now.isBefore(drainedAt.plus(Defaults.drainDeadline(node.getSpec())))
            || isMovingFrom(state, node.getId()));
  }

  /// Whether the node is down or has been removed.
  public static boolean isLost(ClusterState state, String nodeId) {
    var node = state.node(nodeId);
    return node == null || NodeStates.isDown(node);
  }

  /// Whether the task mounts one of the job's volumes, if it runs on one of the job's nodes.
  public static boolean concerns(ClusterState state, VolumeJob job, Task task) {
    return !Collections.disjoint(
        VolumeGroup.volumesOf(state, task, job.getSourceNodeId()), job.getVolumesList());
  }

  /// Whether an ended job on the node may have created the task, in place of a task that it
  /// stopped. The phases don't tell, because a task and its job are not committed together.
  public static boolean hasCreated(ClusterState state, Task task, String nodeId) {
    return state.objects(Kinds.VOLUME_JOB).values().stream()
        .filter(job -> nodeId.equals(job.getSourceNodeId()) || nodeId.equals(job.getTargetNodeId()))
        .filter(job ->
            (isFinished(job) || job.getUploading())
                && stopsTasks(job)
                && job.getType() != VolumeJobType.VOLUME_JOB_TYPE_MIGRATION)
        .filter(job ->
            StandbySettings.isFailover(job)
                || Times.compare(job.getCreatedAt(), task.getCreatedAt()) <= 0)
        .filter(job -> Times.compare(task.getCreatedAt(), job.getUpdatedAt()) <= 0)
        .anyMatch(job -> concerns(state, job, task));
  }

  /// The tasks on the source that mount the job's volumes and have not ended.
  public static List<Task> tasksOf(ClusterState state, VolumeJob job) {
    return state.tasksOfNode(job.getSourceNodeId()).stream()
        .filter(task -> !TaskStates.isTerminal(task.getStatus().getState()))
        .filter(task -> !SlotHistory.wasNeverAssigned(task) && concerns(state, job, task))
        .toList();
  }

  /// Whether the node needs the job among its orders: the job is unfinished, or the node has not
  /// completed its last step. In DONE, that is the work of SWITCHING for a node that was away.
  public static boolean hasWork(VolumeJob job, String nodeId) {
    var isSource = !nodeId.isEmpty() && nodeId.equals(job.getSourceNodeId());
    var isTarget = !nodeId.isEmpty() && nodeId.equals(job.getTargetNodeId());
    if (!isFinished(job)) {
      return isSource || isTarget || CopySettings.isServedBy(job, nodeId);
    }
    var last =
        job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_DONE && !job.getTargetNodeId().isEmpty()
            ? VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING_VALUE
            : job.getPhaseValue();
    return (isSource && job.getSourceDoneValue() < last)
        || (isTarget && job.getTargetDoneValue() < last);
  }

  /// Returns the job in another phase.
  public static VolumeJob.Builder entering(VolumeJob job, VolumeJobPhase phase, Instant now) {
    return job.toBuilder().setPhase(phase).setPhaseSince(Times.timestamp(now));
  }

  /// Returns the job as failed, to be undone. It must be [before the switch][#isBeforeSwitch].
  public static VolumeJob failed(VolumeJob job, String reason, Instant now) {
    return entering(job, VolumeJobPhase.VOLUME_JOB_PHASE_FAILED, now)
        .setMessage(reason)
        .clearMessageCode()
        .build();
  }

  /// Whether the job has failed because a user has cancelled it.
  public static boolean isCancelled(VolumeJob job) {
    return job.getMessageCode() == VolumeJobCode.VOLUME_JOB_CODE_CANCELLED;
  }

  /// A node's name, or its id if it is forgotten.
  public static String nodeName(ClusterState state, String nodeId) {
    var node = VolumeClaimHolders.find(state, nodeId);
    return node == null ? nodeId : NodeNames.of(node);
  }

  /// Describes a job, for example `the move of volume data to node w2 (job ID)`.
  public static String describe(ClusterState state, VolumeJob job) {
    var volumes = String.join(", ", job.getVolumesList());
    return "the %s%s (job %s)"
        .formatted(
            switch (job.getType()) {
              case VOLUME_JOB_TYPE_MIGRATION ->
                  "migration of " + ServiceStates.replicaName(state, job.getTaskId());
              case VOLUME_JOB_TYPE_BACKUP -> "backup of volume " + volumes;
              case VOLUME_JOB_TYPE_STANDBY -> "standby of volume " + volumes;
              case VOLUME_JOB_TYPE_CHECKPOINT -> "checkpoint of volume " + volumes;
              case VOLUME_JOB_TYPE_RESTORE ->
                  (StandbySettings.isFailover(job)
                          ? "failover"
                          : CopySettings.isCopy(job) ? "copy" : "restore")
                      + " of volume "
                      + volumes;
              case VOLUME_JOB_TYPE_MOVE, VOLUME_JOB_TYPE_UNSPECIFIED, UNRECOGNIZED ->
                  "move of volume " + volumes;
            },
            job.getTargetNodeId().isEmpty()
                ? ""
                : (StandbySettings.isStandby(job) ? " on node " : " to node ")
                    + nodeName(state, job.getTargetNodeId()),
            job.getId());
  }
}
