package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.CheckpointRules;
import dev.skein.manager.volume.plan.VolumeJobRules;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.VolumeCheckpoint;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.Commit;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A user who moves, backs up and restores volumes, takes checkpoints and returns to them, and the
/// rule that one copy is the volume.
final class SimulatedVolumeJobs {
  private static final String REPOSITORY = "backups";

  private final SimulatedCluster cluster;
  private final Chance chance;
  private final IdSource ids;
  private final boolean takesCheckpoints;

  SimulatedVolumeJobs(SimulatedCluster cluster, Chance chance, IdSource ids, long seed) {
    takesCheckpoints = seed % 1_000 >= 100 && seed % 1_000 < 120;
    this.cluster = cluster;
    this.chance = chance;
    this.ids = ids;
  }

  void act() {
    var state = cluster.state();
    if (state.byName(Kinds.REPOSITORY, REPOSITORY) == null) {
      var repository = Repository.newBuilder().setId(REPOSITORY);
      repository.getSpecBuilder().setName(REPOSITORY);
      cluster.propose(ChangeSets.create(Kinds.REPOSITORY, repository.build()));
    }
    var unfinished = VolumeJobs.unfinished(state);
    var groups =
        state.nodes().keys().stream().flatMap(id -> VolumeGroup.allOn(state, id).stream()).toList();
    try {
      if (!unfinished.isEmpty() && chance.in(8)) {
        var cancelled = VolumeJobRules.cancelled(chance.of(unfinished), cluster.now());
        cluster.propose(ChangeSets.update(Kinds.VOLUME_JOB, cancelled));
      } else if (!groups.isEmpty() && chance.in(2)) {
        // Sometimes two users ask at the same time.
        var group = chance.of(groups);
        do {
          var job = new VolumeJobRules(state, cluster.now()).begin(draft(group), group);
          cluster.propose(ChangeSets.create(Kinds.VOLUME_JOB, job));
        } while (chance.in(4));
      } else if (takesCheckpoints && !groups.isEmpty() && unfinished.isEmpty() && chance.in(2)) {
        cluster.propose(ChangeSets.create(Kinds.VOLUME_JOB, checkpointOrReturn(groups)));
      }
    } catch (Rejection refused) {
      // A user whose request is rejected does something else.
    }
  }

  private VolumeJob checkpointOrReturn(List<VolumeGroup> groups) throws Rejection {
    var rules = new CheckpointRules(cluster.state(), cluster.now());
    var taken =
        cluster.state().objects(Kinds.VOLUME_JOB).values().stream()
            .filter(job -> job.getType() == VolumeJobType.VOLUME_JOB_TYPE_CHECKPOINT)
            .filter(job -> job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_DONE)
            .filter(job -> cluster.state().node(job.getSourceNodeId()) != null)
            .toList();
    if (taken.isEmpty() || chance.in(3)) {
      return rules.take(ids.next(), chance.of(groups), "", CheckpointRules.KEEP);
    }
    var job = chance.of(taken);
    var checkpoint =
        VolumeCheckpoint.newBuilder()
            .setId(job.getId())
            .setNodeId(job.getSourceNodeId())
            .addAllVolumes(job.getVolumesList())
            .addAllClaims(job.getClaimsList());
    return rules.revert(ids.next(), checkpoint.build());
  }

  private VolumeJob.Builder draft(VolumeGroup group) {
    var job = VolumeJob.newBuilder().setId(ids.next());
    var target = chance.of(List.copyOf(cluster.state().nodes().keys()));
    if (VolumeJobs.isLost(cluster.state(), group.nodeId()) || chance.in(6)) {
      job.setType(VolumeJobType.VOLUME_JOB_TYPE_RESTORE);
      job.setTargetNodeId(chance.in(3) ? group.nodeId() : target).addSnapshotsBuilder().setId("1");
      job.getBackupBuilder().setRepository(REPOSITORY);
    } else if (chance.in(5)) {
      job.setType(VolumeJobType.VOLUME_JOB_TYPE_BACKUP)
          .getBackupBuilder()
          .setRepository(REPOSITORY)
          .setConsistency(BackupConsistency.BACKUP_CONSISTENCY_STOP);
    } else {
      job.setType(VolumeJobType.VOLUME_JOB_TYPE_MOVE).setTargetNodeId(target);
    }
    return job;
  }

  /// The jobs that a commit switches.
  static List<VolumeJob> switched(Commit commit) {
    var switched = new ArrayList<VolumeJob>();
    for (var change : commit.changes()) {
      if (change.after() instanceof VolumeJob job
          && change.before() instanceof VolumeJob before
          && job.getPhase() != before.getPhase()
          && job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING) {
        switched.add(job);
      }
    }
    return switched;
  }

  /// A switch gives the data to the target, which must have all of it.
  void check(Commit commit) {
    for (var job : switched(commit)) {
      if (job.getSourceLost() || job.getSourceNodeId().isEmpty()) {
        // Nothing can keep a lost node from its copy until it returns.
        continue;
      }
      var source = cluster.worker(job.getSourceNodeId());
      for (var name : job.getVolumesList()) {
        var copy = source.volumes().volumes.get(name);
        if (copy != null) {
          require(
              !source.runsWith(name, job.getTaskId()), "volume %s was switched under a task", name);
          var moves = job.getType() != VolumeJobType.VOLUME_JOB_TYPE_RESTORE;
          copy.data.owner = moves ? job.getTargetNodeId() : "a backup";
        }
      }
      source.volumes().check();
    }
  }

  /// What is left to do; null if all jobs have ended and have left nothing behind.
  @Nullable String whyNot() {
    var state = cluster.state();
    var unfinished = VolumeJobs.unfinished(state);
    if (!unfinished.isEmpty()) {
      return VolumeJobs.describe(state, unfinished.getFirst()) + " has not ended";
    }
    for (var nodeId : state.nodes().keys()) {
      var disk = cluster.worker(nodeId).volumes();
      if (disk.volumes.values().stream().anyMatch(copy -> copy.sealedBy != null)
          || disk.staged.values().stream().anyMatch(copies -> !copies.isEmpty())) {
        return "node " + nodeId + " has a sealed volume or a staged copy";
      }
    }
    return null;
  }
}
