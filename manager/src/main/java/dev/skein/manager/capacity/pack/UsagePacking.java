package dev.skein.manager.capacity.pack;

import dev.skein.manager.plan.MeasuredDemand;
import dev.skein.manager.plan.schedule.NodeFilter;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.vm.plan.MigrationRules;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.plan.MoveTargets;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Packs by the scheduler's rules and by measured loads, and keeps room for a lost node. An item
/// goes to the node that is least full with it.
final class UsagePacking extends BinPacking {
  private static final String RESERVED = "too much is reserved";
  private static final String DISK = "too little disk space is free";

  private final MoveTargets targets;
  private final MeasuredDemand demand;
  private final Map<String, ReplicaSpread> spreads = new HashMap<>();
  private final Comparator<PlacementUnit> largestFirst;
  // The nodes whose loss was last found unbearable come first.
  private final List<Bin> losses;

  /// @param bins with the items that run on them
  UsagePacking(ClusterState state, MeasuredDemand demand, List<Bin> bins) {
    super(state, bins);
    this.targets = new MoveTargets(state);
    this.demand = demand;
    this.losses = new ArrayList<>(bins);
    var cpus = bins.stream().mapToDouble(bin -> bin.cpus).sum();
    var memory = bins.stream().mapToDouble(bin -> bin.memoryBytes).sum();
    this.largestFirst =
        Comparator.<PlacementUnit>comparingDouble(item -> -item.load.share(cpus, memory))
            .thenComparing(item -> item.name);
    bins.forEach(bin -> bin.items.forEach(item -> count(item, bin, 1)));
  }

  @Override
  List<PlacementUnit> largestFirst(Stream<PlacementUnit> items) {
    return items.sorted(largestFirst).toList();
  }

  @Override
  double score(PlacementUnit item, Bin bin, boolean isMove) {
    var share = bin.estimate(item.load);
    return share > Bin.FULL ? NEVER : share + (isMove && bin.isHeldBack ? 1 : 0);
  }

  @Override
  boolean accepts(PlacementUnit item, Bin bin, boolean isMove) {
    return bin.share(item.load, bin.worst(item.load)) <= Bin.FULL
        && refusal(item, bin, isMove) == null;
  }

  @Override
  boolean keepsSpareRoom() {
    return true;
  }

  @Override
  @Nullable String confirm(List<PlacementUnit> moved) {
    var loss = unbearableLoss(false);
    return loss == null ? null : "it is needed as spare room: without it, " + loss;
  }

  /// Gives room to an item that does not run: on its site if it has one.
  boolean expect(PlacementUnit item) {
    var tie = item.bin;
    if (tie == null) {
      return place(item, false);
    }
    item.bin = null;
    put(item, tie, null);
    return true;
  }

  @Override
  void count(PlacementUnit item, Bin bin, int sign) {
    if (item.home != null) {
      item.tasks.forEach(task -> spread(task).count(bin, sign));
    }
  }

  private ReplicaSpread spread(Task task) {
    var revisions = Objects.requireNonNull(board.revisions(task.getServiceId()));
    return spreads.computeIfAbsent(
        WorkloadGroups.key(revisions.service()),
        _ -> new ReplicaSpread(revisions.service(), revisions.currentRequirements().spreadOver()));
  }

  /// Why the node can't take the item, apart from its load; null if it can.
  private @Nullable String refusal(PlacementUnit item, Bin bin, boolean isMove) {
    var refusal = board.refusalOf(bin.node, item.tasks);
    if (refusal == NodeFilter.RESOURCES) {
      var isGeneric = item.tasks.stream().anyMatch(task -> task.getGenericResourcesCount() > 0);
      return isGeneric ? refusal.text() : RESERVED;
    }
    if (refusal != null) {
      return refusal.text();
    }
    var objection = isMove ? objection(item, bin) : null;
    if (objection != null || item.group == null || bin.disk == null) {
      return objection;
    }
    // Volumes that leave free nothing: their old copies stay for a while.
    var bytes = item.bytes + bin.incoming.stream().mapToLong(other -> other.bytes).sum();
    return bytes > bin.disk.getFreeBytes() ? DISK : null;
  }

  private @Nullable String objection(VolumeGroup group, Bin to, VolumeJobType type) {
    var coming = to.incoming.stream().map(other -> Objects.requireNonNull(other.group).volumes());
    if (!Collections.disjoint(to.volumes, group.volumes())
        || coming.anyMatch(names -> !Collections.disjoint(names, group.volumes()))) {
      return "it has another volume of the same name, or gets one";
    }
    if (to.disk == null) {
      return "its free disk space is not known";
    }
    // Replicas that don't run have constraints too. Asking about them takes long.
    return VolumeGroup.replicas(group.claims()).size() > group.tasks().size()
        ? targets.refusal(group, to.node, type)
        : null;
  }

  private @Nullable String objection(PlacementUnit item, Bin to) {
    if (item.home == null || item.bin == null) {
      return null;
    }
    // Otherwise the order of the moves would matter among them.
    if (item.home.isRelieved && to.isRelieved) {
      return "the node is overloaded itself";
    }
    for (var task : item.tasks) {
      var replicas =
          item.tasks.stream().filter(each -> each.getServiceId().equals(task.getServiceId()));
      var objection = spread(task).objection(item.bin, to, (int) replicas.count());
      if (objection != null) {
        return objection;
      }
    }
    var misfit =
        item.isLive
            ? MigrationRules.misfit(state, item.task(), to.node)
            : MigrationRules.pinned(state, item.tasks, to.node);
    var type = item.isLive ? Migrations.TYPE : VolumeJobType.VOLUME_JOB_TYPE_MOVE;
    return misfit != null || item.group == null ? misfit : objection(item.group, to, type);
  }

  @Override
  String misfit(PlacementUnit item, boolean isMove) {
    var refusals = new TreeMap<String, List<String>>();
    var allowed = new ArrayList<Bin>();
    for (var bin : others(item)) {
      var refusal = refusal(item, bin, isMove);
      if (refusal == null) {
        allowed.add(bin);
      } else {
        refusals.computeIfAbsent(refusal, _ -> new ArrayList<>()).add(bin.name);
      }
    }
    var causes = new StringJoiner("; ").setEmptyValue("no other node is left");
    allowed.stream()
        .min(Comparator.comparingDouble(bin -> bin.share(item.load, bin.worst(item.load))))
        .ifPresent(bin ->
            causes.add(
                "%s comes closest, and lacks %s".formatted(bin.name, bin.lack(item.load, demand))));
    refusals.forEach((refusal, names) -> causes.add(some(names) + ": " + refusal));
    return "%s fits nowhere (%s)".formatted(item.name, causes);
  }

  /// Tries the loss of each node in turn, and says what finds no room; null if all does.
  ///
  /// @param isToday whether to excuse, from here on, the items that their rules allow no other node
  @Nullable String unbearableLoss(boolean isToday) {
    for (var i = 0; i < losses.size(); i++) {
      var bin = losses.get(i);
      var trial = new ArrayList<Runnable>();
      var misfit = rescue(bin, isToday, trial);
      trial.forEach(Runnable::run);
      if (misfit != null) {
        losses.addFirst(losses.remove(i));
        return "if node %s were lost, %s".formatted(bin.name, misfit);
      }
    }
    return null;
  }

  /// Gives the node's items room on the others as well.
  ///
  /// @param undo gets what gives that room back
  private @Nullable String rescue(Bin lost, boolean isToday, List<Runnable> undo) {
    for (var item : largestFirst(lost.items.stream().filter(each -> !each.isBound))) {
      var bin = choose(item, false);
      if (bin != null) {
        var held = take(item, bin, null);
        undo.add(() -> giveBack(item, bin, held));
        continue;
      }
      item.isBound =
          isToday
              && others(item).stream()
                  .map(other -> refusal(item, other, false))
                  .noneMatch(why -> why == null || why.equals(RESERVED) || why.equals(DISK));
      if (!item.isBound) {
        return misfit(item, false);
      }
    }
    return null;
  }
}
