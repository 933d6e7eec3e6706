package dev.skein.manager.plan.schedule;

import dev.skein.manager.plan.DirtyKeys;
import java.util.HashSet;
import java.util.Set;

/// The waiting groups that a change outside of their own service and of the nodes may release.
final class BlockedGroups {
  private final Set<NodeReservations.Group> sharers = new HashSet<>();
  private final Set<NodeReservations.Group> joiners = new HashSet<>();
  private final Set<NodeReservations.Group> writers = new HashSet<>();

  /// The group waits because of a shared volume. A change of another service may release it.
  void addSharer(NodeReservations.Group group) {
    sharers.add(group);
  }

  /// The group joins namespaces. Any change of an owner's task may release it.
  void addJoiner(NodeReservations.Group group) {
    joiners.add(group);
  }

  /// The group waits for a lost writer. The end of a lease may release it.
  void addWriter(NodeReservations.Group group) {
    writers.add(group);
  }

  /// Forgets the groups that no longer wait, and adds those that the changes may have released.
  void collectReleased(
      ClusterOccupancy occupancy, DirtyKeys dirty, Set<NodeReservations.Group> groups) {
    sharers.retainAll(occupancy.waiting());
    if (dirty.stacks() || !dirty.services().isEmpty()) {
      groups.addAll(sharers);
    }
    joiners.retainAll(occupancy.waiting());
    groups.addAll(joiners);
    writers.retainAll(occupancy.waiting());
    if (dirty.cluster()) {
      groups.addAll(writers);
    }
  }
}
