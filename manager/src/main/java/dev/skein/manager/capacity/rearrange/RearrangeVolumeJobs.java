package dev.skein.manager.capacity.rearrange;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.DrainMovePlanner;
import dev.skein.manager.volume.plan.VolumeJobRules;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.proto.v1.Move;
import dev.skein.proto.v1.Rearrangement;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The jobs that carry out a rearrangement's live migrations and its moves with volumes. All moves
/// of one group of volumes share a job. Lives for one round.
final class RearrangeVolumeJobs {
  private final ClusterState state;
  private final String origin;
  private final Instant now;

  // The jobs by source node id and volume name.
  private final Map<List<String>, VolumeJob> jobs = new HashMap<>();
  // The migration jobs by task id, oldest first.
  private final Map<String, List<VolumeJob>> migrations = new HashMap<>();
  private @Nullable VolumeJobRules rules;

  RearrangeVolumeJobs(ClusterState state, Rearrangement rearrangement, Instant now) {
    this.state = state;
    this.origin = rearrangement.getId();
    this.now = now;
    if (rearrangement.getMovesList().stream()
        .anyMatch(move -> move.getLive() || move.getVolumesCount() > 0)) {
      state.objects(Kinds.VOLUME_JOB).values().stream()
          .filter(job -> job.getOrigin().equals(origin))
          .sorted(VolumeJobs.BY_AGE)
          .forEach(this::add);
    }
  }

  private void add(VolumeJob job) {
    migrations.computeIfAbsent(job.getTaskId(), _ -> new ArrayList<>()).add(job);
    job.getVolumesList().forEach(name -> jobs.put(List.of(job.getSourceNodeId(), name), job));
  }

  /// Returns the move's job, or null if the job has not begun.
  @Nullable VolumeJob jobOf(Move move) {
    return jobs.get(List.of(move.getFromNodeId(), move.getVolumes(0)));
  }

  /// The move's volumes as they are now; null if no replica is tied to them any more.
  @Nullable VolumeGroup groupOf(Move move) {
    var group = VolumeGroup.of(state, move.getFromNodeId(), move.getVolumesList());
    return group.claims().isEmpty() ? null : group;
  }

  /// The attempts of a live move, oldest first.
  List<VolumeJob> attempts(Move move) {
    return migrations.getOrDefault(move.getTaskId(), List.of());
  }

  /// The next attempt of a live move, to be created in the state.
  ///
  /// @param isFree whether it may take another target than that of a failed attempt
  /// @throws Rejection if it can't begin now
  VolumeJob migrate(Move move, Task task, boolean isFree, IdSource ids) throws Rejection {
    var tried = attempts(move).stream().map(VolumeJob::getTargetNodeId).toList();
    var draft =
        DrainMovePlanner.draft(origin, isFree && !tried.isEmpty() ? "" : move.getToNodeId());
    return rules().migrate(draft, task, tried).toBuilder().setId(ids.next()).build();
  }

  private VolumeJobRules rules() {
    if (rules == null) {
      rules = new VolumeJobRules(state, now);
    }
    return rules;
  }

  /// A new job for the move, to be created in the state.
  ///
  /// @throws Rejection if it can't begin now
  VolumeJob begin(Move move, VolumeGroup group, IdSource ids) throws Rejection {
    var allowed = rules().begin(DrainMovePlanner.draft(origin, move.getToNodeId()), group);
    var job = allowed.toBuilder().setId(ids.next()).build();
    add(job);
    return job;
  }
}
