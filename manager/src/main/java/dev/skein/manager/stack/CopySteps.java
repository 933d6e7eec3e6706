package dev.skein.manager.stack;

import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.plan.VolumeJobRules;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.CopyOrigin;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackCopy;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/// Copies another stack's data, before a deployment changes anything. All progress is in the
/// revision and its jobs.
///
/// The nodes stage all data while the stack runs. Then its services stop, and the jobs seal the
/// volumes. One flag in the revision then commits all jobs to their switch, so that the stack gets
/// either all of the new data or none.

final class CopySteps {
  /// A node deletes a temporary checkpoint this long after the copy's time limit, if no leader has.
  private static final Duration CHECKPOINT_MARGIN = Duration.ofHours(1);

  private final TrialState trial;
  private final ClusterState state;
  private final Stack stack;
  private final StackRevision.Builder revision;
  private final StackCopy.Builder copy;

  private CopySteps(TrialState trial, Stack stack) {
    this.trial = trial;
    this.state = trial.state();
    this.stack = stack;
    this.revision = Stacks.latest(stack).toBuilder();
    this.copy = revision.getCopyBuilder();
  }

  /// Returns the stack after the next step. Throws if the copy has failed.
  static Stack next(TrialState trial, Stack stack) throws Rejection {
    var steps = new CopySteps(trial, stack);
    steps.revision.setAwaited(steps.advance());
    var next = StackRevisions.withLatest(stack, steps.revision);
    return steps.copy.getSwitching() ? asCopy(next, steps.copy.getOrigin()).build() : next;
  }

  /// Marks a stack as a copy, whose data goes when it expires.
  static Stack.Builder asCopy(Stack stack, CopyOrigin origin) {
    var marked = stack.toBuilder().setCopyOf(origin);
    if (marked.hasExpiry()) {
      marked.getExpiryBuilder().setVolumes(true).setErases(true);
    }
    return marked;
  }

  /// Returns what the copy waits for, or "" if it is complete.
  private String advance() throws Rejection {
    if (!copy.getHasCheckpoints() && copy.getCheckpointsCount() > 0) {
      return takeCheckpoints();
    } else if (!copy.getHasRestores()) {
      var awaited = awaited(copy.getCheckpointsList(), VolumeJobs::isFinished);
      return awaited.isEmpty() ? beginRestores() : awaited;
    } else if (copy.getSwitching()) {
      return awaited(copy.getRestoresList(), VolumeJobs::isFinished);
    }
    var copying =
        awaited(
            copy.getRestoresList(),
            job -> job.getTargetDoneValue() >= VolumeJobPhase.VOLUME_JOB_PHASE_COPYING_VALUE);
    if (!copying.isEmpty()) {
      return copying;
    }
    if (!copy.getStopping() && copy.getExtendsTimeout()) {
      var spent = Times.instant(revision.getCreatedAt()).until(trial.now());
      var timeout = StackRevisions.TIMEOUT.plusSeconds(Math.max(0, spent.toSeconds()));
      revision.setTimeout(Times.proto(timeout));
    }
    copy.setStopping(true);
    var stopping = stopServices();
    if (!stopping.isEmpty()) {
      return stopping;
    }
    copy.setSealing(true);
    var sealing =
        awaited(
            copy.getRestoresList(),
            job -> job.getSourceDone() == VolumeJobPhase.VOLUME_JOB_PHASE_STOPPING);
    copy.setSwitching(sealing.isEmpty());
    return sealing.isEmpty() ? "the switch to the copied volumes" : sealing;
  }

  private String awaited(List<VolumeJob> drafts, Predicate<VolumeJob> isReady) throws Rejection {
    return CheckpointSteps.awaited(state, drafts.stream().map(VolumeJob::getId).toList(), isReady);
  }

  private String takeCheckpoints() throws Rejection {
    var rules = new VolumeJobRules(state, trial.now());
    var keep = Times.proto(Times.duration(revision.getTimeout()).plus(CHECKPOINT_MARGIN));
    var jobs = new ArrayList<VolumeJob>();
    for (var draft : copy.getCheckpointsList()) {
      var other = VolumeJobs.of(state, draft.getSourceNodeId(), draft.getVolumesList());
      if (other != null) {
        return VolumeJobs.describe(state, other);
      }
      var present = VolumeGroup.of(state, draft.getSourceNodeId(), draft.getVolumesList());
      if (!VolumeGroup.replicas(present.claims())
          .containsAll(VolumeGroup.replicas(draft.getClaimsList()))) {
        throw Rejection.precondition(
            "volume %s has moved to another node: repeat the command",
            String.join(", ", draft.getVolumesList()));
      }
      // Other volumes of the replicas may have driver options, and are not copied.
      var group =
          new VolumeGroup(
              present.nodeId(),
              draft.getVolumesList(),
              draft.getClaimsList(),
              present.tasks(),
              Map.of());
      jobs.add(rules.begin(draft.toBuilder().setKeepOld(keep), group));
    }
    CheckpointSteps.create(trial, jobs);
    copy.setHasCheckpoints(true);
    return "the checkpoint of stack " + copy.getFrom().getStack();
  }

  /// Each restore replaces volumes in place, and its node accepts that they don't exist yet.
  private String beginRestores() throws Rejection {
    var rules = new VolumeJobRules(state, trial.now());
    var jobs = new ArrayList<VolumeJob>();
    for (var draft : copy.getRestoresBuilderList()) {
      var other = VolumeJobs.of(state, draft.getTargetNodeId(), draft.getVolumesList());
      if (other != null) {
        return VolumeJobs.describe(state, other);
      }
      var checkpoint = state.objects(Kinds.VOLUME_JOB).get(draft.getCheckpointId());
      if (checkpoint != null && checkpoint.hasDataTime()) {
        draft.setDataTime(checkpoint.getDataTime());
      }
      requireNotMoved(draft.build());
      var present = VolumeGroup.of(state, draft.getTargetNodeId(), draft.getVolumesList());
      var job = rules.begin(draft.clone().setKeepOld(Times.proto(keepReplaced())), present);
      jobs.add(job.toBuilder().setDisk(draft.getDisk()).build());
    }
    CheckpointSteps.create(trial, jobs);
    copy.setHasRestores(true);
    return "the copy";
  }

  /// The replica's other volumes would stay behind on its new node.
  private void requireNotMoved(VolumeJob draft) throws Rejection {
    for (var claim : draft.getClaimsList()) {
      var service = state.serviceByName(claim.getService());
      if (service == null || !VolumeLocator.mounts(service, claim.getVolume())) {
        continue;
      }
      var homes = VolumeLocator.of(state, service, service.getSpec().getTaskTemplate());
      for (var slot : claim.getSlotsList()) {
        var home = homes.get(slot);
        if (home != null && !home.node().getId().equals(draft.getTargetNodeId())) {
          throw Rejection.precondition(
              "%s.%d has moved to another node: repeat the command", claim.getService(), slot);
        }
      }
    }
  }

  /// What a refresh replaces may be an earlier copy, which must not outlast the stack.
  private Duration keepReplaced() {
    var left = trial.now().until(Times.instant(stack.getExpiry().getAt()));
    return stack.hasExpiry() && stack.hasCopyOf() && left.compareTo(VolumeJobs.KEEP_REPLACED) < 0
        ? Duration.ofSeconds(Math.max(1, left.toSeconds()))
        : VolumeJobs.KEEP_REPLACED;
  }

  private String stopServices() throws Rejection {
    var awaited = "";
    for (var service : Stacks.members(state, Kinds.SERVICE, stack.getSpec().getName()).values()) {
      var name = service.getSpec().getName();
      if (!service.getStopped() && trial.bytes() <= StackPlanner.STEP_BYTES) {
        trial.update(Kinds.SERVICE, StopStartSteps.stopped(state, service));
        copy.addStopped(name);
      }
      if (awaited.isEmpty() && !StopStartSteps.isDown(state, service)) {
        awaited = name + " to stop";
      }
    }
    return awaited;
  }

  /// Starts the services again that a copy has stopped before it failed, and returns the changes.
  static List<Change> undo(ClusterState state, Stack stack, Instant now) {
    var revision = Stacks.latest(stack).toBuilder();
    var copy = revision.getCopy();
    if (Stacks.isDeploying(stack) || copy.getSwitching() || copy.getStoppedCount() == 0) {
      return List.of();
    }
    var service = state.serviceByName(copy.getStopped(0));
    var rest = copy.getStoppedList().subList(1, copy.getStoppedCount());
    revision.getCopyBuilder().clearStopped().addAllStopped(rest);
    var changes = new ArrayList<Change>();
    // A user's `stack stop` may have ended the copy.
    if (service != null && service.getStopped() && !service.getOrder().getStop()) {
      changes.add(ChangeSets.update(StopStartSteps.resume(service.toBuilder(), now).build()));
    }
    changes.add(ChangeSets.update(Kinds.STACK, StackRevisions.withLatest(stack, revision)));
    return changes;
  }
}
