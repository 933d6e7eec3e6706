package dev.skein.manager.stack;

import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.manager.volume.plan.CheckpointRules;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.StackRevisionOrBuilder;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/// Takes the checkpoint of a deployment, before that changes anything. All progress is in the
/// revision and its jobs.
final class CheckpointSteps {
  /// Eleven revisions must fit into the stack's object.
  private static final int JOBS_BYTES = 24 << 10;

  private CheckpointSteps() {}

  /// Says what the checkpoint of a new revision would lack.
  static List<String> warnings(ClusterState state, String stack, StackRevisionOrBuilder revision) {
    var coverage = new CheckpointCoverage(state, stack, revision);
    var warnings = new ArrayList<String>();
    coverage
        .omitted()
        .forEach((name, why) -> warnings.add("the checkpoint lacks volume " + name + ": " + why));
    for (var service : Stacks.members(state, Kinds.SERVICE, stack).values()) {
      for (var mount : VolumeBackupRules.omitted(service.getSpec())) {
        warnings.add(
            "service %s: the checkpoint lacks %s".formatted(service.getSpec().getName(), mount));
      }
    }
    if (coverage.groups().isEmpty()) {
      warnings.add("no checkpoint is taken, because the stack has no volume that one could hold");
    }
    return warnings;
  }

  /// Returns the revision after the step. Throws if the checkpoint has failed.
  static StackRevision.Builder next(
      TrialState trial, String stack, StackRevision revision, IdSource ids) throws Rejection {
    var state = trial.state();
    var next = revision.toBuilder();
    var checkpoint = next.getCheckpointBuilder();
    if (checkpoint.getJobsCount() > 0) {
      var taken = checkpoint.getJobsList().stream().map(VolumeJob::getId).toList();
      return next.setAwaited(awaited(state, taken, VolumeJobs::isFinished));
    }
    var rules = new CheckpointRules(state, trial.now());
    var groups = new CheckpointCoverage(state, stack, revision).groups();
    for (var group : groups) {
      var other = VolumeJobs.of(state, group.nodeId(), group.volumes());
      if (other != null) {
        return next.setAwaited(VolumeJobs.describe(state, other));
      }
    }
    var name = "before-revision-" + revision.getNumber();
    for (var group : groups) {
      checkpoint.addJobs(rules.take(ids.next(), group, name, Times.duration(checkpoint.getKeep())));
    }
    if (checkpoint.build().getSerializedSize() > JOBS_BYTES) {
      throw Rejection.exhausted(
          "the list of the stack's volumes exceeds the limit of %d KiB", JOBS_BYTES >> 10);
    }
    checkpoint.setBegunAt(Times.timestamp(trial.now()));
    create(trial, checkpoint.getJobsList());
    return next.setAwaited(groups.isEmpty() ? "" : "the checkpoint");
  }

  static void create(TrialState trial, List<VolumeJob> jobs) throws Rejection {
    trial.apply(jobs.stream().map(job -> ChangeSets.create(Kinds.VOLUME_JOB, job)).toList());
  }

  /// Describes the first of the jobs that is not ready, or returns "". Throws if one has failed.
  static String awaited(ClusterState state, List<String> ids, Predicate<VolumeJob> isReady)
      throws Rejection {
    var awaited = "";
    for (var id : ids.reversed()) {
      var job = state.objects(Kinds.VOLUME_JOB).get(id);
      if (job == null) {
        throw Rejection.precondition("job %s is gone", id);
      } else if (job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_FAILED) {
        throw Rejection.precondition(
            "%s has failed: %s", VolumeJobs.describe(state, job), job.getMessage());
      } else if (!isReady.test(job)) {
        awaited = VolumeJobs.describe(state, job);
      }
    }
    return awaited;
  }

  /// Whether the revision has a complete checkpoint, which may have expired.
  static boolean isTaken(StackRevision revision) {
    return revision.getCheckpoint().getJobsCount() > 0 && revision.getAwaited().isEmpty();
  }

  /// No node removes its part of a checkpoint by itself before this time.
  static Instant expiry(StackRevision revision) {
    var checkpoint = revision.getCheckpoint();
    return Times.instant(checkpoint.getBegunAt()).plus(Times.duration(checkpoint.getKeep()));
  }
}
