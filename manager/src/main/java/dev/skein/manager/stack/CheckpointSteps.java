package dev.skein.manager.stack;

import static dev.skein.proto.v1.LossType.LOSS_TYPE_CHECKPOINT;

import dev.skein.common.time.Times;
import dev.skein.manager.review.ChangeReview;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.admission.OmittedMounts;
import dev.skein.manager.volume.plan.CheckpointRules;
import dev.skein.manager.volume.state.OutsideMount;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.ServiceSpec;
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

  /// Adds to the response what the checkpoint of a new revision would lack. An exclusion counts if
  /// the running service or the new definition has it.
  static void review(
      ClusterState state,
      String stack,
      StackRevisionOrBuilder revision,
      List<ServiceSpec> wanted,
      DeployStackResponse.Builder answer) {
    var coverage = new CheckpointCoverage(state, stack, revision);
    var losses = new ArrayList<Loss>();
    coverage
        .omitted()
        .forEach((name, why) ->
            losses.add(
                Losses.of(
                    LOSS_TYPE_CHECKPOINT, name, "the checkpoint lacks volume %s: %s", name, why)));
    for (var service : Stacks.members(state, Kinds.SERVICE, stack).values()) {
      var name = service.getSpec().getName();
      var targets = new ArrayList<>(OmittedMounts.notExcluded(service.getSpec()));
      wanted.stream()
          .filter(spec -> spec.getName().equals(name))
          .forEach(spec -> targets.removeIf(target -> OutsideMount.isExcluded(spec, target)));
      if (!targets.isEmpty()) {
        losses.add(
            Losses.of(
                LOSS_TYPE_CHECKPOINT,
                name,
                "service %1$s: the checkpoint lacks %2$s, because it can't hold bind mounts or"
                    + " volumes with driver options. To always leave that out, add \"exclude:"
                    + " [%2$s]\" under x-skein.backup",
                name,
                String.join(", ", targets)));
      }
    }
    DeploymentReview.tell(answer, ChangeReview.requireConsent(state, losses));
    if (coverage.groups().isEmpty()) {
      answer.addWarnings(
          "no checkpoint is taken, because the stack has no volume that one could hold");
    }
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
