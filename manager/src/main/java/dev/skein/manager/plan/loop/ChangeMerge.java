package dev.skein.manager.plan.loop;

import dev.skein.manager.service.state.Slot;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Task;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Merges the changes of a round's planners into one per object, and these into change sets.
/// Changes of one slot stay in one set: a task and its replacement must be committed together. So
/// does a deployment's step, which begins with its stack and ends the round.
final class ChangeMerge {
  /// Limits of one set, well below the store's: several are in flight at once, and a conflict costs
  /// little.
  static final int CHANGES_PER_SET_MAX = 2_000;

  static final int BYTES_PER_SET_MAX = 512 << 10;

  private final SequencedMap<Key, ObjectChange<?>> merged = new LinkedHashMap<>();

  private record Key(Kind<?> kind, String id) {}

  void add(ObjectChange<?> change) {
    var key = new Key(change.kind(), change.id());
    var all = merged.merge(key, change, ObjectChange::then);
    // A removal may depend on earlier ones, as a service's does on those of its tasks.
    if (all != null && all.isRemove() && !all.is(Kinds.TASK)) {
      merged.putLast(key, all);
    }
  }

  /// Whether the changes are a deployment's step with an object that the round has changed already.
  /// That object would leave the step's order, in which a route is freed before it is taken.
  boolean wouldSplitStep(List<ObjectChange<?>> changes) {
    return changes.stream().anyMatch(change -> change.is(Kinds.STACK))
        && changes.stream()
            .anyMatch(change -> merged.containsKey(new Key(change.kind(), change.id())));
  }

  List<ChangeSet> toSets(Instant now) {
    var groups = new LinkedHashMap<Object, List<Change>>();
    for (var change : merged.values()) {
      if (change.is(Kinds.STACK) || groups.containsKey(Kinds.STACK)) {
        groups.computeIfAbsent(Kinds.STACK, _ -> new ArrayList<>()).addAll(toChanges(change));
        continue;
      }
      var group = groups.computeIfAbsent(groupOf(change), key -> new ArrayList<>(2));
      // Changes that free a place come before those that take it.
      group.addAll(change.isCreate() ? group.size() : 0, toChanges(change));
    }
    var sets = new ArrayList<ChangeSet>();
    var changes = new ArrayList<Change>();
    var bytes = 0;
    for (var group : groups.values().stream().flatMap(ChangeMerge::parts).toList()) {
      var groupBytes = bytes(group);
      if (!changes.isEmpty()
          && (changes.size() + group.size() > CHANGES_PER_SET_MAX
              || bytes + groupBytes > BYTES_PER_SET_MAX)) {
        sets.add(ChangeSets.of(now, changes));
        changes.clear();
        bytes = 0;
      }
      changes.addAll(group);
      bytes += groupBytes;
    }
    if (!changes.isEmpty()) {
      sets.add(ChangeSets.of(now, changes));
    }
    return sets;
  }

  /// Splits only a group that no set could hold, as when a slot loses a very long history.
  private static Stream<List<Change>> parts(List<Change> group) {
    if (group.size() == 1
        || (group.size() <= CHANGES_PER_SET_MAX && bytes(group) <= BYTES_PER_SET_MAX)) {
      return Stream.of(group);
    }
    var half = group.size() / 2;
    return Stream.concat(parts(group.subList(0, half)), parts(group.subList(half, group.size())));
  }

  private static int bytes(List<Change> changes) {
    return changes.stream().mapToInt(Change::getSerializedSize).sum();
  }

  private static Object groupOf(ObjectChange<?> change) {
    // The volume claims of a removed node pass to the cluster's object.
    if (change.is(Kinds.CLUSTER) || (change.is(Kinds.NODE) && change.isRemove())) {
      return Kinds.CLUSTER;
    }
    return change.object() instanceof Task task
        ? Slot.of(task).place()
        : new Key(change.kind(), change.id());
  }

  private static List<Change> toChanges(ObjectChange<?> change) {
    return change.of(Kinds.TASK) instanceof ObjectChange<Task>(_, var before, var after)
        ? toChanges(before, after)
        : List.of(ChangeSets.of(change));
  }

  /// Prefers changes that cannot conflict with concurrent reports of workers.
  private static List<Change> toChanges(@Nullable Task before, @Nullable Task after) {
    if (after == null) {
      return before == null ? List.of() : List.of(ChangeSets.remove(Kinds.TASK, before.getId()));
    }
    if (before == null) {
      return List.of(
          ChangeSets.create(
              after.toBuilder().clearVersion().clearCreatedAt().clearUpdatedAt().build()));
    }
    // A global service's task has its node before it gets generic resources there.
    if (!before.getNodeId().equals(after.getNodeId())
        || !before.getHeldNodeId().equals(after.getHeldNodeId())
        || before.getSpecVersion() != after.getSpecVersion()
        || before.getWasPending() != after.getWasPending()
        || !before.getStartAfter().equals(after.getStartAfter())
        || !before.getStandbyFor().equals(after.getStandbyFor())
        || !before.getOverlapsTaskId().equals(after.getOverlapsTaskId())
        || TaskStates.isBefore(after.getDesiredState(), before.getDesiredState())
        || before.getVolumesMoved() != after.getVolumesMoved()
        || before.getLeaseWithheld() != after.getLeaseWithheld()
        || !before.getNextImages().equals(after.getNextImages())
        || !before.getFailuresList().equals(after.getFailuresList())
        || !before.getAttachmentsList().equals(after.getAttachmentsList())
        || !before.getGenericResourcesList().equals(after.getGenericResourcesList())) {
      return List.of(ChangeSets.update(after.toBuilder().setVersion(before.getVersion()).build()));
    }
    var changes = new ArrayList<Change>(2);
    if (!before.getStatus().equals(after.getStatus())) {
      changes.add(ChangeSets.status(before, after.getStatus()));
    }
    if (TaskStates.isAfter(after.getDesiredState(), before.getDesiredState())) {
      changes.add(ChangeSets.desire(after.getId(), after.getDesiredState()));
    }
    return changes;
  }
}
