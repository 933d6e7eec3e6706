package dev.skein.manager.stack;

import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.vm.admission.DiskWarnings;
import dev.skein.manager.volume.plan.CheckpointRules;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.StackRevisionOrBuilder;
import dev.skein.proto.v1.VolumeCheckpoint;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Returns a stack's volumes to a checkpoint, before a rollback changes any spec. The nodes copy
/// the checkpoint while the stack runs. Then all services stop, and only then the jobs may switch.
/// The rollback starts each service with its earlier spec, so no version runs on another's data.
final class RevertSteps {
  private RevertSteps() {}

  /// The revision whose checkpoint has the data that `target` has left, or null if there is none.
  private static @Nullable StackRevision after(Stack stack, StackRevision target) {
    var wanted = target.getNumber() + 1;
    for (var revision : stack.getRevisionsList()) {
      if (revision.getNumber() == wanted && CheckpointSteps.isTaken(revision)) {
        return revision;
      } else if (revision.getNumber() == wanted && StackRevisions.hasChangedNothing(revision)) {
        wanted++;
      }
    }
    return null;
  }

  /// Tells a rollback that leaves the volumes alone of a checkpoint that fits.
  static List<String> offer(Stack stack, StackRevision target, Instant now) {
    var source = after(stack, target);
    return source == null || !now.isBefore(CheckpointSteps.expiry(source))
        ? List.of()
        : List.of(
            "the volumes stay as they are. To return them too: skein stack rollback --checkpoint --to %d %s"
                .formatted(target.getNumber(), stack.getSpec().getName()));
  }

  /// Makes a rollback return the volumes too, and says what is lost.
  static List<String> admit(
      ClusterState state,
      Stack stack,
      StackRevision target,
      StackRevision.Builder rollback,
      Instant now)
      throws Rejection {
    var source = after(stack, target);
    if (source == null) {
      throw precondition(
          "no checkpoint has the data of revision %d: choose with --to the revision before one that"
              + " has a checkpoint in \"skein stack history\"",
          target.getNumber());
    } else if (!now.isBefore(CheckpointSteps.expiry(source))) {
      throw precondition(
          "the checkpoint from before revision %d has expired: roll back without it, or restore a"
              + " backup",
          source.getNumber());
    }
    // The return copies as much as the checkpoint did.
    var timeout = Times.duration(rollback.getTimeout()).plus(Times.duration(source.getTimeout()));
    rollback
        .setTimeout(Times.proto(timeout))
        .setAwaited("the return to the checkpoint")
        .setMessage(rollback.getMessage() + " with its data")
        .getRevertBuilder()
        .setCheckpoint(source.getCheckpoint());
    return losses(new TrialState(state, now), stack.getSpec().getName(), rollback);
  }

  private static List<String> losses(TrialState trial, String stack, StackRevision.Builder rollback)
      throws Rejection {
    var state = trial.state();
    var checkpoint = rollback.getRevert().getCheckpoint();
    var coverage = new CheckpointCoverage(state, stack, rollback);
    var volumes = new TreeSet<String>();
    checkpoint.getJobsList().forEach(job -> volumes.addAll(job.getVolumesList()));
    for (var volume : volumes) {
      coverage.requireRights(volume);
      var reason = coverage.omitted().get(volume);
      if (reason != null) {
        throw precondition(
            "volume %s can't return with the stack, because %s: use \"skein volume revert\"",
            volume, reason);
      }
    }
    var warnings = new ArrayList<String>();
    warnings.add(
        "the stack stops, and volume %s loses all that was written since %s. The present data stays for %d days as an old copy"
            .formatted(
                String.join(", ", volumes),
                Times.instant(checkpoint.getBegunAt()).truncatedTo(ChronoUnit.SECONDS),
                VolumeJobs.KEEP_REPLACED.toDays()));
    var others = new TreeSet<>(coverage.omitted().keySet());
    coverage.groups().forEach(group -> others.addAll(group.volumes()));
    others.removeAll(volumes);
    if (!others.isEmpty()) {
      warnings.add(
          "volume %s is not in the checkpoint, and stays as it is"
              .formatted(String.join(", ", others)));
    }
    for (var service : running(state, stack, rollback)) {
      trial.update(Kinds.SERVICE, StopStartSteps.stopped(state, service));
    }
    warnings.addAll(DiskWarnings.between(state, trial.state()));
    return warnings;
  }

  /// Returns the rollback after the step. Throws if a job has failed.
  static StackRevision.Builder next(
      TrialState trial, String stack, StackRevision revision, IdSource ids) throws Rejection {
    var state = trial.state();
    var next = revision.toBuilder();
    var revert = next.getRevertBuilder();
    if (revert.getJobIdsCount() == 0) {
      return begin(trial, next, ids);
    }
    var copying =
        CheckpointSteps.awaited(
            state,
            revert.getJobIdsList(),
            job -> job.getTargetDoneValue() >= VolumeJobPhase.VOLUME_JOB_PHASE_COPYING_VALUE);
    if (!copying.isEmpty()) {
      return next.setAwaited(copying);
    }
    revert.setStopping(true);
    var running = running(state, stack, revision);
    for (var service : running) {
      if (!service.getStopped() && trial.bytes() <= StackPlanner.STEP_BYTES) {
        trial.update(Kinds.SERVICE, StopStartSteps.stopped(state, service));
      }
    }
    if (!running.isEmpty()) {
      return next.setAwaited(running.getFirst().getSpec().getName() + " to stop");
    }
    revert.setSwitching(true);
    return next.setAwaited(
        CheckpointSteps.awaited(state, revert.getJobIdsList(), VolumeJobs::isFinished));
  }

  private static StackRevision.Builder begin(
      TrialState trial, StackRevision.Builder next, IdSource ids) throws Rejection {
    var rules = new CheckpointRules(trial.state(), trial.now());
    var jobs = new ArrayList<VolumeJob>();
    for (var taken : next.getRevert().getCheckpoint().getJobsList()) {
      var other = VolumeJobs.of(trial.state(), taken.getSourceNodeId(), taken.getVolumesList());
      if (other != null) {
        return next.setAwaited(VolumeJobs.describe(trial.state(), other));
      }
      var checkpoint =
          VolumeCheckpoint.newBuilder()
              .setId(taken.getId())
              .setName(taken.getCheckpointName())
              .setNodeId(taken.getSourceNodeId())
              .addAllVolumes(taken.getVolumesList())
              .addAllClaims(taken.getClaimsList());
      var job = rules.revert(ids.next(), checkpoint.build());
      jobs.add(job.toBuilder().setOrigin(Stacks.ROLLBACK).build());
    }
    CheckpointSteps.create(trial, jobs);
    jobs.forEach(job -> next.getRevertBuilder().addJobIds(job.getId()));
    return next;
  }

  /// The services that the rollback starts again or removes, and that have yet to stop.
  private static List<Service> running(
      ClusterState state, String stack, StackRevisionOrBuilder rollback) {
    var names = new HashSet<>(rollback.getRemovalsList());
    Stacks.definition(state, rollback)
        .getServicesList()
        .forEach(each -> names.add(each.getSpec().getName()));
    return Stacks.members(state, Kinds.SERVICE, stack).values().stream()
        .filter(service -> names.contains(service.getSpec().getName()))
        .filter(service -> !StopStartSteps.isDown(state, service))
        .toList();
  }
}
