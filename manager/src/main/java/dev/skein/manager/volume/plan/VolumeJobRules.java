package dev.skein.manager.volume.plan;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.vm.plan.MigrationRules;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.code.ReleasedSentences;
import dev.skein.model.node.NodeStates;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.CopySettings;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobCode;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Decides whether a job may begin or be cancelled. Of two jobs for one volume that were allowed at
/// the same time, the state takes only the first. Made for one state; owned by one thread.
public final class VolumeJobRules {
  private final ClusterState state;
  private final Instant now;
  private final MoveTargets targets;
  private final List<VolumeJob> migrations;
  private int begun;

  public VolumeJobRules(ClusterState state, Instant now) {
    this.state = state;
    this.now = now;
    this.targets = new MoveTargets(state);
    this.migrations = new ArrayList<>(Migrations.unfinished(state));
  }

  /// Returns the chooser of targets, which counts the jobs that were begun here.
  public MoveTargets targets() {
    return targets;
  }

  /// A new job, to be created in the state.
  ///
  /// @param draft has the id, the type, the target and the settings. A restore may name its own
  ///   volumes and claims; otherwise the job gets those of the group
  /// @param group on the source. For a restore without a source, on the node with the empty id
  /// @throws Rejection with a sentence for users
  public VolumeJob begin(VolumeJob.Builder draft, VolumeGroup group) throws Rejection {
    if (state.objects(Kinds.VOLUME_JOB).size() + begun >= Kinds.VOLUME_JOB.limit()) {
      throw Rejection.precondition(
          "the cluster has its limit of %d jobs on volumes: wait until some have ended",
          Kinds.VOLUME_JOB.limit());
    }
    if (draft.getVolumesCount() == 0) {
      draft.addAllVolumes(group.volumes());
    }
    if (draft.getClaimsCount() == 0) {
      draft.addAllClaims(group.claims());
    }
    if (draft.getType() == VolumeJobType.VOLUME_JOB_TYPE_MOVE) {
      chooseMethod(draft, group);
    } else {
      draft.clearSpare();
    }
    if (!draft.getTargetNodeId().isEmpty()) {
      draft.setDisk(group.disk(state));
    }
    var isRestore = draft.getType() == VolumeJobType.VOLUME_JOB_TYPE_RESTORE;
    var job =
        draft
            .setSourceNodeId(group.nodeId())
            .setSourceLost(
                isRestore
                    && !group.nodeId().isEmpty()
                    && (VolumeJobs.isLost(state, group.nodeId()) || !draft.getCause().isEmpty()))
            .setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_COPYING)
            .setPhaseSince(Times.timestamp(now))
            .build();
    var refusal = otherJob(job);
    if (refusal == null) {
      refusal = unfitSource(job);
    }
    if (refusal == null) {
      refusal = obstacle(state, job, group, targets);
    }
    if (refusal != null) {
      throw Rejection.precondition("%s", refusal);
    }
    if (changesNode(job)) {
      targets.reserve(group, job.getTargetNodeId());
    }
    begun++;
    return job;
  }

  /// A move goes on from a complete standby on its target. Before its first round the owner may
  /// have no lease, and a round of a failed move would allow a failover without one.
  private void chooseMethod(VolumeJob.Builder move, VolumeGroup group) {
    VolumeStandbys.of(state, group.nodeId(), group.volumes()).stream()
        .filter(standby -> standby.getTargetNodeId().equals(move.getTargetNodeId()))
        .filter(standby -> standby.getVolumesList().equals(move.getVolumesList()))
        .filter(VolumeJob::hasRound)
        .findFirst()
        .ifPresent(standby ->
            move.setStandbyId(standby.getId())
                .setBaseId(standby.getBaseId())
                .setPredates(standby.getPredates()));
    move.setByRounds(move.getStandbyId().isEmpty());
    move.setSpare(move.getSpare() && VolumeStandbys.settings(state, group) != null);
  }

  /// Returns a new live migration, to be created in the state. Only this method decides whether a
  /// VM can migrate to a node now. The free disk space is the only input that is not in the state.
  ///
  /// @param draft has the id and the settings. Without a target, the best one is chosen
  /// @param avoided nodes to choose only if no other can take the machine
  /// @throws Rejection with a sentence for users
  public VolumeJob migrate(VolumeJob.Builder draft, Task task, List<String> avoided)
      throws Rejection {
    var group = Migrations.group(state, task);
    var refusal =
        draft.getTargetNodeId().isEmpty()
            ? MigrationRules.whyNot(state, task)
            : MigrationRules.obstacle(state, task);
    if (refusal == null) {
      refusal = busy(task, task.getNodeId());
    }
    if (refusal == null && draft.getTargetNodeId().isEmpty()) {
      Predicate<Node> isFree = node -> busy(task, node.getId()) == null;
      var best =
          targets.best(group, Migrations.TYPE, isFree.and(node -> !avoided.contains(node.getId())));
      best = best == null ? targets.best(group, Migrations.TYPE, isFree) : best;
      if (best == null) {
        refusal = refusals(task, group);
      } else {
        draft.setTargetNodeId(best.getId());
      }
    }
    refusal = refusal == null ? busy(task, draft.getTargetNodeId()) : refusal;
    if (refusal != null) {
      throw Rejection.precondition(
          "%s can't migrate: %s", ServiceStates.replicaName(state, task.getId()), refusal);
    }
    var job = begin(draft.setType(Migrations.TYPE).setTaskId(task.getId()), group);
    migrations.add(job);
    return job;
  }

  /// Returns why the node can't begin a migration of the task now, or null if it can.
  private @Nullable String busy(Task task, String nodeId) {
    var name = VolumeJobs.nodeName(state, nodeId);
    if (migrations.stream().filter(job -> VolumeJobs.hasWork(job, nodeId)).count()
        >= MigrationRules.PER_NODE_MAX) {
      return "node %s has its limit of %d migrations at a time"
          .formatted(name, MigrationRules.PER_NODE_MAX);
    }
    for (var job : Migrations.of(state, task.getId())) {
      // A node that is lost has no part in the next migration, and may never return.
      for (var id : List.of(job.getSourceNodeId(), job.getTargetNodeId())) {
        if (VolumeJobs.hasWork(job, id) && !VolumeJobs.isLost(state, id)) {
          return "node %s has not finished %s"
              .formatted(VolumeJobs.nodeName(state, id), VolumeJobs.describe(state, job));
        }
      }
    }
    return null;
  }

  private String refusals(Task task, VolumeGroup group) {
    return state.nodes().values().stream()
        .filter(node -> !node.getId().equals(task.getNodeId()))
        .sorted(Comparator.comparing(node -> MigrationRules.misfit(state, task, node) != null))
        .limit(DrainMovePlanner.REFUSALS_MAX)
        .map(node -> {
          var refusal = targets.refusal(group, node, Migrations.TYPE);
          return refusal == null ? busy(task, node.getId()) : NodeNames.of(node) + ": " + refusal;
        })
        .collect(Collectors.joining("; ", "no node can take it now (", ")"));
  }

  /// Returns the job as cancelled.
  public static VolumeJob cancelled(VolumeJob job, Instant now) throws Rejection {
    if (StandbySettings.isStandby(job) && !VolumeJobs.isFinished(job)) {
      throw Rejection.precondition(
          "job %s is a standby, which lasts as long as its setting: end it with \"skein service"
              + " update --standby=false SERVICE\"",
          job.getId());
    }
    if (CopySettings.isCopy(job) && job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_STOPPING) {
      throw Rejection.precondition(
          "job %s can't be cancelled: its stack is switching to the copied volumes", job.getId());
    }
    if (!VolumeJobs.isBeforeSwitch(job)) {
      throw Rejection.precondition(
          "job %s can't be cancelled: %s",
          job.getId(),
          VolumeJobs.isFinished(job) ? "it has ended" : "the new copy is the volume already");
    }
    var failed = VolumeJobs.failed(job, ReleasedSentences.CANCELLED, now);
    return failed.toBuilder().setMessageCode(VolumeJobCode.VOLUME_JOB_CODE_CANCELLED).build();
  }

  private @Nullable String otherJob(VolumeJob job) {
    for (var nodeId : List.of(job.getSourceNodeId(), job.getTargetNodeId())) {
      var other = VolumeJobs.of(state, nodeId, job.getVolumesList());
      // A lost node's backup can't change anything, and a job that has switched only waits for it.
      if (other != null
          && !(job.getSourceLost()
              && nodeId.equals(job.getSourceNodeId())
              && (other.getTargetNodeId().isEmpty() || VolumeJobs.isFinished(other)))) {
        return "%s has not ended: wait for it, or cancel it"
            .formatted(VolumeJobs.describe(state, other));
      }
    }
    return unretired(
        state, List.of(job.getSourceNodeId(), job.getTargetNodeId()), job.getVolumesList());
  }

  /// Describes an old copy of the volumes that one of the nodes has yet to retire. That node could
  /// otherwise retire a new copy in place of the old one.
  static @Nullable String unretired(
      ClusterState state, List<String> nodeIds, List<String> volumes) {
    for (var other : state.objects(Kinds.VOLUME_JOB).values()) {
      if (other.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_DONE
          && changesNode(other)
          && !Collections.disjoint(other.getVolumesList(), volumes)
          && nodeIds.contains(other.getSourceNodeId())
          && VolumeJobs.hasWork(other, other.getSourceNodeId())) {
        return "node %s has yet to retire its copy after %s"
            .formatted(
                VolumeJobs.nodeName(state, other.getSourceNodeId()),
                VolumeJobs.describe(state, other));
      }
    }
    return null;
  }

  private @Nullable String unfitSource(VolumeJob job) {
    if (job.getSourceNodeId().isEmpty() || (job.getSourceLost() && changesNode(job))) {
      return null;
    }
    var source = state.node(job.getSourceNodeId());
    var name = VolumeJobs.nodeName(state, job.getSourceNodeId());
    if (source == null || NodeStates.isDown(source)) {
      return "node %s, which has the volume, %s"
          .formatted(name, source == null ? "was removed" : "is down");
    }
    if (job.getOutsideCount() > 0 && VolumeJobs.stopsTasks(job)) {
      return VolumeBackupRules.NO_STOP_WITH_INCLUDE;
    }
    // A source that only gives up its copy runs no program.
    var isPassive = job.getType() == VolumeJobType.VOLUME_JOB_TYPE_RESTORE && changesNode(job);
    var lack = isPassive ? null : MoveTargets.lack(source, method(job));
    return lack == null ? null : "node %s has the volume, but %s".formatted(name, lack);
  }

  /// Returns the type of job whose programs copy this job's data.
  private static VolumeJobType method(VolumeJob job) {
    if (!job.getCheckpointId().isEmpty()) {
      return VolumeJobType.VOLUME_JOB_TYPE_CHECKPOINT;
    }
    return job.getStandbyId().isEmpty() ? job.getType() : StandbyTargets.TYPE;
  }

  /// Whether the job gives its volumes to a node that did not have them.
  static boolean changesNode(VolumeJob job) {
    return job.getType() == VolumeJobType.VOLUME_JOB_TYPE_MOVE
        || Migrations.is(job)
        || (job.getType() == VolumeJobType.VOLUME_JOB_TYPE_RESTORE
            && !job.getTargetNodeId().equals(job.getSourceNodeId()));
  }

  /// Returns why the job can't go on with the group as it is now, or null if it can. The planner
  /// asks again before it stops the tasks, and before the switch.
  static @Nullable String obstacle(
      ClusterState state, VolumeJob job, VolumeGroup group, MoveTargets targets) {
    if (!changesNode(job)) {
      return group.obstacle(
          VolumeJobs.stopsTasks(job) ? VolumeGroup.Need.STOP : VolumeGroup.Need.READ);
    }
    var obstacle = group.obstacle(VolumeGroup.Need.MOVE);
    if (obstacle != null) {
      return obstacle;
    }
    for (var volume : group.volumes()) {
      if (!job.getVolumesList().contains(volume)
          && !(job.getSourceLost() && AnonymousVolumes.isName(volume))) {
        return "the replicas also need volume %s, which would stay behind".formatted(volume);
      }
    }
    var target = state.node(job.getTargetNodeId());
    var refusal = target == null ? "it was removed" : refusal(job, group, target, targets);
    return refusal == null
        ? null
        : "node %s can't take %s: %s"
            .formatted(
                VolumeJobs.nodeName(state, job.getTargetNodeId()),
                Migrations.is(job)
                    ? ServiceStates.replicaName(state, job.getTaskId())
                    : "volume " + String.join(", ", job.getVolumesList()),
                refusal);
  }

  private static @Nullable String refusal(
      VolumeJob job, VolumeGroup group, Node target, MoveTargets targets) {
    var node = StandbySettings.isFailover(job) ? NodeStates.asActive(target) : target;
    var refusal = targets.refusal(group, node, method(job));
    return refusal != null || job.getVolumesCount() == 0
        ? refusal
        : MoveTargets.lack(node, method(job));
  }
}
