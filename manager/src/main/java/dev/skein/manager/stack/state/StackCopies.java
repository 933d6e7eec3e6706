package dev.skein.manager.stack.state;

import dev.skein.model.service.ManualJobs;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;

/// Queries about stacks that run on a copy of another stack's data. Pure.
public final class StackCopies {
  /// The origin of a copy's volume jobs.
  public static final String ORIGIN = "copy";

  /// Begins the name of the temporary checkpoints of a copy's source.
  public static final String CHECKPOINT_PREFIX = "copy-for-";

  private StackCopies() {}

  /// The revision that has begun a job; an empty revision if it is gone.
  public static StackRevision revisionOf(ClusterState state, VolumeJob job) {
    return state.objects(Kinds.STACK).values().stream()
        .flatMap(stack -> stack.getRevisionsList().stream())
        .filter(revision ->
            includes(revision.getCopy().getRestoresList(), job)
                || includes(revision.getCopy().getCheckpointsList(), job))
        .findFirst()
        .orElse(StackRevision.getDefaultInstance());
  }

  private static boolean includes(List<VolumeJob> drafts, VolumeJob job) {
    return drafts.stream().anyMatch(draft -> draft.getId().equals(job.getId()));
  }

  /// Returns a stack's name, that of the stack that it is a copy of, and so on.
  public static List<String> lineage(ClusterState state, String name) {
    var names = new ArrayList<String>();
    for (var next = name; !next.isEmpty() && !names.contains(next); ) {
      names.add(next);
      var stack = state.byName(Kinds.STACK, next);
      next = stack == null ? "" : stack.getCopyOf().getStack();
    }
    return names;
  }

  /// Whether the revision's copy is under way.
  public static boolean isCopying(StackRevision revision) {
    return revision.hasCopy()
        && revision.getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYING
        && !revision.getAwaited().isEmpty();
  }

  /// Whether the job has taken a temporary checkpoint that no copy reads any more.
  public static boolean isSpentCheckpoint(ClusterState state, VolumeJob job) {
    if (job.getType() != VolumeJobType.VOLUME_JOB_TYPE_CHECKPOINT
        || job.getPhase() != VolumeJobPhase.VOLUME_JOB_PHASE_DONE
        || !job.getOrigin().equals(ORIGIN)) {
      return false;
    }
    var revision = revisionOf(state, job);
    return !isCopying(revision) || revision.getCopy().getStopping();
  }

  /// Whether the service is a copy's stopped cron job, which starts only when a user names it.
  public static boolean isPaused(ClusterState state, Service service) {
    var stack = state.byName(Kinds.STACK, Stacks.owner(service.getSpec()));
    return service.getStopped()
        && ManualJobs.isCronJob(service.getSpec())
        && stack != null
        && stack.hasCopyOf();
  }
}
