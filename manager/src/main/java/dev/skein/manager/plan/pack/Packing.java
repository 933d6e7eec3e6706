package dev.skein.manager.plan.pack;

import dev.skein.manager.fact.Migrations;
import dev.skein.manager.fact.VolumeGroup;
import dev.skein.manager.plan.Demand;
import dev.skein.manager.plan.migrate.MigrationRules;
import dev.skein.manager.plan.schedule.MoveBoard;
import dev.skein.manager.plan.schedule.Refusal;
import dev.skein.manager.plan.volume.VolumeTargets;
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

/// Places items on sites, by the scheduler's rules and by their loads, and takes placements back.
final class Packing {
  private static final String RESERVED = "too much is reserved";
  private static final String DISK = "too little disk space is free";
  private static final int NAMES_MAX = 3;
  private static final double NEVER = Double.MAX_VALUE;

  private final ClusterState state;
  private final MoveBoard board;
  private final VolumeTargets targets;
  private final Demand demand;
  private final List<Site> sites;
  private final Map<String, Spread> spreads = new HashMap<>();
  private final List<Step> journal = new ArrayList<>();
  private final Comparator<Item> largestFirst;
  // The nodes whose loss was last found unbearable come first.
  private final List<Site> losses;

  private record Step(Item item, @Nullable Site from, List<Task> held) {}

  /// @param sites with the items that run on them
  Packing(ClusterState state, Demand demand, List<Site> sites) {
    this.state = state;
    this.board = new MoveBoard(state);
    this.targets = new VolumeTargets(state);
    this.demand = demand;
    this.sites = sites;
    this.losses = new ArrayList<>(sites);
    var cpus = sites.stream().mapToDouble(site -> site.cpus).sum();
    var memory = sites.stream().mapToDouble(site -> site.memoryBytes).sum();
    this.largestFirst =
        Comparator.<Item>comparingDouble(item -> -item.load.share(cpus, memory))
            .thenComparing(item -> item.name);
    sites.forEach(site -> site.items.forEach(item -> count(item, site, 1)));
  }

  List<Item> largestFirst(Stream<Item> items) {
    return items.sorted(largestFirst).toList();
  }

  /// Puts the item on the open node that is least full with it; false if none can take it.
  ///
  /// @param isMove whether a rearrangement has to do it, rather than the scheduler or a restore
  boolean place(Item item, boolean isMove) {
    var site = choose(item, isMove);
    if (site != null) {
      journal.add(new Step(item, item.site, item.held));
      put(item, site, null);
    }
    return site != null;
  }

  private @Nullable Site choose(Item item, boolean isMove) {
    var shares = new double[sites.size()];
    for (var i = 0; i < shares.length; i++) {
      var site = sites.get(i);
      var share = site.isOpen && site != item.site ? site.estimate(item.load) : NEVER;
      shares[i] = share > Site.FULL ? NEVER : share + (isMove && site.isHeldBack ? 1 : 0);
    }
    while (true) {
      var best = 0;
      for (var i = 1; i < shares.length; i++) {
        best = shares[i] < shares[best] ? i : best;
      }
      if (shares[best] == NEVER) {
        return null;
      }
      var site = sites.get(best);
      if (site.share(item.load, site.worst(item.load)) <= Site.FULL
          && refusal(item, site, isMove) == null) {
        return site;
      }
      shares[best] = NEVER;
    }
  }

  /// Gives room to an item that does not run: on its site if it has one.
  boolean expect(Item item) {
    var tie = item.site;
    if (tie == null) {
      return place(item, false);
    }
    item.site = null;
    put(item, tie, null);
    return true;
  }

  /// The point to which [#undo] returns.
  int mark() {
    return journal.size();
  }

  void undo(int mark) {
    while (journal.size() > mark) {
      var step = journal.removeLast();
      put(step.item, step.from, step.held);
    }
  }

  /// @param held the tasks as they were on that node; null to assign them anew
  private void put(Item item, @Nullable Site to, @Nullable List<Task> held) {
    var from = item.site;
    if (from != null) {
      giveBack(item, from, item.held);
      count(item, from, -1);
      from.items.remove(item);
    }
    item.site = to;
    if (to != null) {
      item.held = take(item, to, held);
      count(item, to, 1);
      to.items.add(item);
    }
  }

  private List<Task> take(Item item, Site site, @Nullable List<Task> held) {
    site.load.add(item.load, 1);
    if (item.group != null && site != item.home) {
      site.incoming.add(item);
    }
    if (held != null) {
      held.forEach(task -> board.add(task, site.node.getId()));
      return held;
    }
    var assigned = new ArrayList<>(item.tasks);
    assigned.replaceAll(task -> board.assign(task, site.node));
    return assigned;
  }

  private void giveBack(Item item, Site site, List<Task> held) {
    site.load.add(item.load, -1);
    site.incoming.remove(item);
    held.forEach(task -> board.remove(task, site.node.getId()));
  }

  private void count(Item item, Site site, int sign) {
    if (item.home != null) {
      item.tasks.forEach(task -> spread(task).count(site, sign));
    }
  }

  private Spread spread(Task task) {
    return spreads.computeIfAbsent(
        task.getServiceId(),
        id ->
            new Spread(
                Objects.requireNonNull(board.revisions(id)).currentRequirements().spreadOver()));
  }

  /// Why the node can't take the item, apart from its load; null if it can.
  private @Nullable String refusal(Item item, Site site, boolean isMove) {
    var refusal = board.refusalOf(site.node, item.tasks);
    if (refusal == Refusal.RESOURCES) {
      var isGeneric = item.tasks.stream().anyMatch(task -> task.getGenericResourcesCount() > 0);
      return isGeneric ? refusal.text() : RESERVED;
    }
    if (refusal != null) {
      return refusal.text();
    }
    var objection = isMove ? objection(item, site) : null;
    if (objection != null || item.group == null || site.disk == null) {
      return objection;
    }
    // Volumes that leave free nothing: their old copies stay for a while.
    var bytes = item.bytes + site.incoming.stream().mapToLong(other -> other.bytes).sum();
    return bytes > site.disk.getFreeBytes() ? DISK : null;
  }

  private @Nullable String objection(VolumeGroup group, Site to, VolumeJobType type) {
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
        : VolumeTargets.lack(to.node, type);
  }

  private @Nullable String objection(Item item, Site to) {
    if (item.home == null || item.site == null) {
      return null;
    }
    // Otherwise the order of the moves would matter among them.
    if (item.home.isRelieved && to.isRelieved) {
      return "the node is overloaded itself";
    }
    for (var task : item.tasks) {
      var replicas =
          item.tasks.stream().filter(each -> each.getServiceId().equals(task.getServiceId()));
      var objection = spread(task).objection(item.site, to, (int) replicas.count());
      if (objection != null) {
        return objection;
      }
    }
    var misfit =
        item.isLive
            ? MigrationRules.misfit(state, item.tasks.getFirst(), to.node)
            : MigrationRules.pinned(state, item.tasks, to.node);
    var type = item.isLive ? Migrations.TYPE : VolumeJobType.VOLUME_JOB_TYPE_MOVE;
    return misfit != null || item.group == null ? misfit : objection(item.group, to, type);
  }

  private List<Site> others(Item item) {
    return sites.stream().filter(site -> site.isOpen && site != item.site).toList();
  }

  /// Says why [#place] has found no node.
  String misfit(Item item, boolean isMove) {
    var refusals = new TreeMap<String, List<String>>();
    var allowed = new ArrayList<Site>();
    for (var site : others(item)) {
      var refusal = refusal(item, site, isMove);
      if (refusal == null) {
        allowed.add(site);
      } else {
        refusals.computeIfAbsent(refusal, _ -> new ArrayList<>()).add(site.name);
      }
    }
    var causes = new StringJoiner("; ").setEmptyValue("no other node is left");
    allowed.stream()
        .min(Comparator.comparingDouble(site -> site.share(item.load, site.worst(item.load))))
        .ifPresent(
            site ->
                causes.add(
                    "%s comes closest, and lacks %s"
                        .formatted(site.name, site.lack(item.load, demand))));
    refusals.forEach((refusal, names) -> causes.add(some(names) + ": " + refusal));
    return "%s fits nowhere (%s)".formatted(item.name, causes);
  }

  static String some(List<String> names) {
    return names.size() <= NAMES_MAX
        ? String.join(", ", names)
        : String.join(", ", names.subList(0, NAMES_MAX))
            + " and "
            + (names.size() - NAMES_MAX)
            + " more";
  }

  /// Tries the loss of each node in turn, and says what finds no room; null if all does.
  ///
  /// @param isToday whether to excuse, from here on, the items that their rules allow no other node
  @Nullable String unbearableLoss(boolean isToday) {
    for (var i = 0; i < losses.size(); i++) {
      var site = losses.get(i);
      var trial = new ArrayList<Runnable>();
      var misfit = rescue(site, isToday, trial);
      trial.forEach(Runnable::run);
      if (misfit != null) {
        losses.addFirst(losses.remove(i));
        return "if node %s were lost, %s".formatted(site.name, misfit);
      }
    }
    return null;
  }

  /// Gives the node's items room on the others as well.
  ///
  /// @param undo gets what gives that room back
  private @Nullable String rescue(Site lost, boolean isToday, List<Runnable> undo) {
    for (var item : largestFirst(lost.items.stream().filter(each -> !each.isBound))) {
      var site = choose(item, false);
      if (site != null) {
        var held = take(item, site, null);
        undo.add(() -> giveBack(item, site, held));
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
