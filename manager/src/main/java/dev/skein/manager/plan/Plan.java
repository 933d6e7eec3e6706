package dev.skein.manager.plan;

import dev.skein.manager.service.state.Slot;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/// A planner's decision.
///
/// @param changes changes to propose, in order
/// @param wakes when to examine keys again that need no change yet
public record Plan(List<Change> changes, List<Wakeup> wakes) {
  public Plan {
    changes = List.copyOf(changes);
    wakes = List.copyOf(wakes);
  }

  public static Builder builder() {
    return new Builder();
  }

  /// Builds a plan.
  public static final class Builder {
    private final List<Change> changes = new ArrayList<>();
    private final List<Wakeup> wakes = new ArrayList<>();

    private Builder() {}

    public void create(Task task) {
      changes.add(ChangeSets.create(task));
    }

    public void update(Task task) {
      changes.add(ChangeSets.update(task));
    }

    public void update(Service service) {
      changes.add(ChangeSets.update(service));
    }

    public void update(Cluster cluster) {
      changes.add(ChangeSets.update(cluster));
    }

    public void update(Node node) {
      changes.add(ChangeSets.update(node));
    }

    public void create(VolumeJob job) {
      changes.add(ChangeSets.create(Kinds.VOLUME_JOB, job));
    }

    public void update(VolumeJob job) {
      changes.add(ChangeSets.update(Kinds.VOLUME_JOB, job));
    }

    public void remove(VolumeJob job) {
      changes.add(ChangeSets.remove(Kinds.VOLUME_JOB, job.getId(), job.getVersion()));
    }

    public void remove(Network network) {
      changes.add(ChangeSets.remove(Kinds.NETWORK, network.getId(), network.getVersion()));
    }

    public void remove(Node node) {
      changes.add(ChangeSets.remove(Kinds.NODE, node.getId(), node.getVersion()));
    }

    public void remove(Task task) {
      changes.add(ChangeSets.remove(Kinds.TASK, task.getId()));
    }

    public void remove(Service service) {
      changes.add(ChangeSets.remove(Kinds.SERVICE, service.getId(), service.getVersion()));
    }

    public void desire(Task task, TaskState state) {
      if (TaskStates.hasReturned(task)) {
        // Otherwise the task would stand by again, and its node would not be told.
        update(task.toBuilder().clearStandbyFor().setDesiredState(state).build());
      } else {
        changes.add(ChangeSets.desire(task.getId(), state));
      }
    }

    public void observe(Task task, TaskStatus status) {
      changes.add(ChangeSets.status(task, status));
    }

    public void wake(DirtyKey key, Instant at) {
      wakes.add(new Wakeup(key, at));
    }

    /// Examines a slot again in the next round, to continue from there.
    public void goOn(Slot slot) {
      wakes.add(new Wakeup(new DirtyKey.OfSlot(slot), Wakeup.AT_ONCE));
    }

    public Plan build() {
      return new Plan(changes, wakes);
    }
  }
}
