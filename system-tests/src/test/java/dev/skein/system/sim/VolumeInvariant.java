package dev.skein.system.sim;

import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;

/// A replica with a volume gets no other node while the node with its data is a member. A switch
/// gives its data to the target. Keeps its own record of where the data is, and never reads the
/// managers' claims.
final class VolumeInvariant {
  private record Data(Task writer, String home, Instant since) {}

  private final Map<Slot, Data> held = new HashMap<>();

  void check(Commit commit, Instant now) {
    for (var job : SimulatedVolumeJobs.switched(commit)) {
      held.replaceAll((_, data) ->
          data.home.equals(job.getSourceNodeId())
                  && VolumeJobs.concerns(commit.after(), job, data.writer)
              ? new Data(data.writer, job.getTargetNodeId(), Instant.EPOCH)
              : data);
    }
    for (var change : commit.changes()) {
      if (change.of(Kinds.TASK) instanceof ObjectChange<Task>(_, var before, var after)
          && after != null) {
        if (isTied(after, commit.after())) {
          check(before == null ? Task.getDefaultInstance() : before, after, commit.after(), now);
        } else {
          held.remove(Slot.of(after).place());
        }
      }
    }
  }

  private void check(Task before, Task task, ClusterState state, Instant now) {
    var slot = Slot.of(task).place();
    var data = held.get(slot);
    if (data != null
        && data.since.plus(CommitInvariants.RACE).isAfter(now)
        && isReplaced(data.writer, state)) {
      // The replacement was planned before the leader could know of the start.
      held.remove(slot);
    } else if (data != null && before.getNodeId().isEmpty() && !task.getNodeId().isEmpty()) {
      var home = data.home;
      if (!task.getNodeId().equals(home) && state.node(home) != null) {
        throw new Violation(
            "%s went to %s, but its volume is on %s".formatted(slot, task.getNodeId(), home));
      }
    } else if (!before.getStatus().hasContainerStatus() && task.getStatus().hasContainerStatus()) {
      held.compute(
          slot, (_, _) -> isReplaced(task, state) ? null : new Data(task, task.getNodeId(), now));
    }
  }

  private static boolean isReplaced(Task task, ClusterState state) {
    var wanted = SlotHistory.of(state, Slot.of(task)).filling();
    return wanted.isEmpty() || !wanted.getLast().getId().equals(task.getId());
  }

  /// The runs of a job may overlap.
  private static boolean isTied(Task task, ClusterState state) {
    var service = state.service(task.getServiceId());
    return service != null
        && service.getSpec().getMode().hasReplicated()
        && !Demand.current(service).pinnedData().isEmpty();
  }
}
