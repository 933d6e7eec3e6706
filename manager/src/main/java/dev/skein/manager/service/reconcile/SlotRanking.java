package dev.skein.manager.service.reconcile;

import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.volume.state.ClaimedSlots;
import dev.skein.manager.volume.state.Shares;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Workload;
import dev.skein.state.ClusterState;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Ranks the slots of a replicated service by their data and age, so that scaling down keeps the
/// oldest data, and scaling up finds it again. Pure.
///
/// A lower number is older, unless the service records another order: a slot that is added beside a
/// higher one is the newer of the two.
final class SlotRanking {
  private final ClusterState state;
  private final Service service;
  private final Set<Integer> claimed;
  private final boolean hasSharePerSlot;
  // Whether replicas differ even where no claim shows it.
  private final boolean areAllDistinct;
  private final Map<Integer, Integer> recordedAges = new HashMap<>();

  SlotRanking(ClusterState state, Service service) {
    this.state = state;
    this.service = service;
    var mounts = DataMount.of(service.getSpec().getTaskTemplate());
    // Data that the spec no longer mounts counts too, because a rollback mounts it again.
    this.claimed =
        ClaimedSlots.nodes(state, service, source -> !isOnlyRead(mounts, source)).keySet();
    var written =
        service.getSpec().getWorkload() == Workload.WORKLOAD_STATELESS
            ? List.<DataMount>of()
            : mounts.stream().filter(DataMount::isWrittenAndLasting).toList();
    this.hasSharePerSlot =
        written.stream().anyMatch(mount -> mount.isPerReplica() && Shares.isShare(service, mount));
    this.areAllDistinct =
        WorkloadGroups.isClustered(service)
            || hasSharePerSlot
            || written.stream().anyMatch(this::isLocalPath);
    service.getSlotsByAgeList().forEach(slot -> recordedAges.put(slot, recordedAges.size()));
  }

  private static boolean isOnlyRead(List<DataMount> mounts, String source) {
    var same = mounts.stream().filter(mount -> mount.source().equals(source)).toList();
    return !same.isEmpty() && same.stream().allMatch(mount -> mount.spec().getReadOnly());
  }

  private boolean isLocalPath(DataMount mount) {
    return mount.storage() == DataMount.Storage.HOST_PATH && !Shares.isShare(service, mount);
  }

  private boolean hasData(int slot) {
    return hasSharePerSlot || claimed.contains(slot);
  }

  private boolean areInterchangeable() {
    return claimed.isEmpty() && !areAllDistinct;
  }

  /// Returns a number that is higher for a newer slot.
  private int position(int slot) {
    return recordedAges.getOrDefault(slot, recordedAges.size() + slot);
  }

  /// Orders the slots to give up: first those without data, and then the newest. Interchangeable
  /// slots are equal.
  Comparator<Integer> removalOrder() {
    return Comparator.comparing(this::hasData)
        .thenComparingInt(slot -> hasData(slot) || areAllDistinct ? -position(slot) : 0);
  }

  /// Returns the slots to fill before any others: first those with data, the oldest first.
  List<Integer> preferred() {
    var stopped = service.getStoppedSlotsList();
    if (areInterchangeable()) {
      return stopped;
    }
    // Without a recorded order, the slots that were filled last have the data in use.
    var last = recordedAges.isEmpty() ? Set.copyOf(stopped) : Set.<Integer>of();
    return Stream.of(claimed, stopped, service.getSlotsByAgeList())
        .flatMap(Collection::stream)
        .filter(slot -> slot > 0)
        .distinct()
        .sorted(
            Comparator.comparing((Integer slot) -> !hasData(slot))
                .thenComparing(slot -> !last.contains(slot))
                .thenComparingInt(this::position))
        .toList();
  }

  /// Returns the service with a new order, in which the slots in use are older than the added ones,
  /// and those older than the rest. Returns null if its order says so already, or doesn't matter.
  @Nullable Service withOrder(IntStream inUse, List<Integer> added) {
    if (areInterchangeable()
        || FeatureLevels.level(state.cluster()) < Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
      return null;
    }
    var order = new LinkedHashSet<Integer>();
    inUse.boxed().sorted(Comparator.comparingInt(this::position)).forEach(order::add);
    order.addAll(added);
    var recorded = service.getSlotsByAgeList();
    var present = Stream.concat(recorded.stream(), Stream.iterate(1, slot -> slot + 1)).distinct();
    if (order.size() > VolumeLocator.SLOT_MAX
        || present.limit(order.size()).toList().equals(List.copyOf(order))) {
      return null;
    }
    order.addAll(recorded);
    var bounded = order.stream().limit(VolumeLocator.SLOT_MAX).toList();
    return service.toBuilder().clearSlotsByAge().addAllSlotsByAge(bounded).build();
  }
}
