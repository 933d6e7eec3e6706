package dev.skein.manager.capacity.pack;

import dev.skein.manager.capacity.rearrange.MovableTasks;
import dev.skein.manager.plan.MeasuredDemand;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.Amounts;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Consolidation;
import dev.skein.proto.v1.ConsolidationQuery;
import dev.skein.proto.v1.PlannedNode;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.state.ClusterState;
import java.math.BigDecimal;
import java.math.MathContext;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Plans a consolidation by the sum of the measured CPU and memory in each step of a
/// [MeasuredDemand], with room for the loss of any one node. Pure and deterministic; lives for one
/// plan.
///
/// Only the difference between a replica's node and its last place in the plan becomes a move. A
/// node that gets replicas gives up none afterwards, so each move has room at its turn.
public final class UsageConsolidation {
  private static final double DAY_SECONDS = 86_400;
  private static final int NODES_PER_HELD_BACK = 20;

  /// With more replicas, a second plan takes seconds, and a few nodes held back matter little.
  private static final int EVEN_MAX = 4_000;

  private static final Comparator<Consolidation> BETTER =
      Comparator.comparingDouble(Consolidation::getCostSaved)
          .thenComparingDouble(Consolidation::getWattsSaved)
          .thenComparingLong(
              plan -> plan.getNodesList().stream().filter(PlannedNode::getEmptied).count())
          .thenComparingLong(plan -> -plan.getVolumeBytes())
          .thenComparingInt(plan -> -plan.getMovesCount());

  private final ClusterState state;
  private final MeasuredDemand demand;
  private final Consolidation.Builder plan = Consolidation.newBuilder();
  private final PackingInput input;
  private final List<Bin> bins;
  private final List<Bin> gone;
  private final UsagePacking packing;
  private final PackingSearch search;

  private final Map<Bin, NodeCost> prices = new HashMap<>();

  /// Returns the plan, without an id and an index.
  ///
  /// @param disks by node id; without the nodes that did not answer
  /// @param query with node ids in `without`
  public static Consolidation of(
      ClusterState state,
      MeasuredDemand demand,
      Map<String, VolumeInventory> disks,
      ConsolidationQuery query) {
    var tight = new UsageConsolidation(state, demand, disks, query).plan(true);
    if (tight.getNodesList().stream().mapToInt(PlannedNode::getReplicasBefore).sum() > EVEN_MAX) {
      return tight;
    }
    var even = new UsageConsolidation(state, demand, disks, query).plan(false);
    return BETTER.compare(tight, even) > 0 ? tight : even;
  }

  private UsageConsolidation(
      ClusterState state,
      MeasuredDemand demand,
      Map<String, VolumeInventory> disks,
      ConsolidationQuery query) {
    this.state = state;
    this.demand = demand;
    this.input = new PackingInput(state, demand, disks, query, plan::addWarnings);
    this.bins = List.copyOf(input.bins.values());
    this.gone = bins.stream().filter(bin -> query.getWithoutList().contains(bin.id())).toList();
    this.packing = new UsagePacking(state, demand, bins);
    this.search = new PackingSearch(packing);

    bins.forEach(bin -> prices.put(bin, NodeCost.of(bin, plan::addWarnings)));
  }

  /// An even plan loads the nodes alike. A tight plan empties small nodes first, and gathers the
  /// spare room on a few nodes, since a large replica has no use for a little room on each.
  private Consolidation plan(boolean isTight) {
    var refused = new HashSet<String>();
    for (var item : packing.largestFirst(input.expected.stream())) {
      if (!packing.expect(item) && refused.add(item.name)) {
        // Measured load without room is the plan's problem, but a replica that waits today is not.
        var service = Objects.requireNonNull(state.service(item.task().getServiceId()));
        Consumer<String> say =
            service.getSpec().hasAutoscale() ? plan::addProblems : plan::addWarnings;
        say.accept(packing.misfit(item, false));
      }
    }
    for (var bin : bins) {
      plan.addNodesBuilder()
          .setId(bin.id())
          .setName(bin.name)
          .setSize(bin.node.getDescription().getResources())
          .setBefore(bin.load.peak())
          .setReplicasBefore(bin.replicas());
      bin.items.stream()
          .flatMap(item -> Stream.ofNullable(item.obstacle))
          .findFirst()
          .ifPresent(bin::keep);
    }
    gone.forEach(this::doWithout);
    checkQuorum();
    bins.stream().filter(bin -> !gone.contains(bin)).forEach(this::relieve);
    var hindrance = "nothing is emptied while the plan has problems";
    if (plan.getProblemsCount() == 0) {
      var loss = packing.unbearableLoss(true);
      if (loss == null) {
        var candidates = candidates(isTight);
        candidates.reversed().stream()
            .limit(2 + candidates.size() / NODES_PER_HELD_BACK)
            .forEach(bin -> bin.isHeldBack = isTight);
        search.empty(candidates);
      } else {
        hindrance = "the cluster has no room for a lost node";
        plan.addWarnings(hindrance + ", so nothing is emptied: " + loss);
      }
    }
    return result(hindrance);
  }

  private void doWithout(Bin bin) {
    var prefix = "without node " + bin.name + ": ";
    var problems = new LinkedHashSet<String>();
    Stream.ofNullable(bin.keeper).forEach(problems::add);
    for (var item : packing.largestFirst(bin.items.stream())) {
      if (item.obstacle != null) {
        problems.add(item.obstacle);
      } else if (!packing.place(item, true)) {
        var misfit = packing.misfit(item, true);
        if (item.group == null && packing.place(item, false)) {
          plan.addWarnings(prefix + item.name + " can only move to where it is spread worse");
        } else {
          problems.add(misfit);
        }
      } else if (item.group != null) {
        plan.addWarnings(prefix + item.name + " has its data there, which must move first");
      }
    }
    problems.forEach(problem -> plan.addProblems(prefix + problem));
    problems.stream().findFirst().ifPresent(bin::keep);
  }

  private void checkQuorum() {
    var managers = bins.stream().filter(Bin::isManager).toList();
    var left = managers.stream().filter(bin -> bin.isReady() && !gone.contains(bin)).count();
    if (gone.stream().anyMatch(Bin::isManager)) {
      var text = "%d of %d managers would be left".formatted(left, managers.size());
      if (2 * left > managers.size()) {
        plan.addWarnings(text + ", so the cluster would tolerate fewer failures");
      } else {
        plan.addProblems(text + ", which is no quorum");
      }
    }
  }

  private void relieve(Bin bin) {
    // A host that is too small for its own programs is not the plan's problem.
    if (!search.relieve(bin) && !bin.items.isEmpty()) {
      var item = packing.largestFirst(bin.items.stream()).getFirst();
      var problem =
          "it lacks %s, and %s"
              .formatted(
                  bin.lack(new LoadProfile(demand.steps()), demand),
                  item.obstacle == null ? packing.misfit(item, true) : item.obstacle);
      plan.addProblems("node " + bin.name + " is overloaded: " + problem);
      bin.keep(problem);
    }
  }

  /// Returns why the node can't be switched off, whatever its replicas need, or null if it can.
  private @Nullable String standing(Bin bin, int replicas) {
    if (!bin.isReady()) {
      return "it is not ready";
    }
    if (bin.isManager()) {
      return "it is a manager";
    }
    if (!bin.isUp()) {
      return "it is drained, so the plan leaves it alone";
    }
    var cluster = Objects.requireNonNullElse(state.cluster(), Cluster.getDefaultInstance());
    var consolidated = cluster.getRearrangement().getEmptiedNodeIdsList();
    if (bin.isPaused() && replicas == 0 && !consolidated.contains(bin.id())) {
      return "it is paused and has no replicas; the machine may have work that is not Skein's";
    }
    var containers = bin.node.getDescription().getContainerNetworksList();
    return containers.isEmpty()
        ? null
        : "container %s runs on it"
            .formatted(Networks.shortId(containers.getFirst().getContainerId()));
  }

  /// Returns a node's amount of the resource that is scarcest in the cluster.
  private ToDoubleFunction<Bin> scarcerResource() {
    var total = new LoadProfile(demand.steps());
    var open = bins.stream().filter(bin -> bin.isOpen).toList();
    open.forEach(bin -> total.add(bin.load, 1));
    var isCpuScarcer =
        total.peak().getCpus() / open.stream().mapToDouble(bin -> bin.cpus).sum()
            > total.peak().getMemoryBytes()
                / open.stream().mapToDouble(bin -> bin.memoryBytes).sum();
    // Round to two digits, because hosts of one type differ a little in their memory.
    return bin ->
        BigDecimal.valueOf(isCpuScarcer ? bin.cpus : bin.memoryBytes)
            .round(new MathContext(2))
            .doubleValue();
  }

  /// Orders the nodes to empty: the costliest for their size first. The amount to move breaks ties.
  private List<Bin> candidates(boolean smallFirst) {
    var size = scarcerResource();
    return IntStream.range(0, bins.size())
        .filter(i -> standing(bins.get(i), plan.getNodes(i).getReplicasBefore()) == null)
        .mapToObj(bins::get)
        .filter(bin -> bin.keeper == null && !gone.contains(bin))
        .sorted(
            Comparator.<Bin>comparingDouble(bin -> -price(bin).cost() / size.applyAsDouble(bin))
                .thenComparingDouble(bin -> -price(bin).watts() / size.applyAsDouble(bin))
                .thenComparingDouble(smallFirst ? size : _ -> 0)
                .thenComparingLong(bin -> bin.items.stream().mapToLong(item -> item.bytes).sum())
                .thenComparingInt(Bin::replicas))
        .toList();
  }

  private NodeCost price(Bin bin) {
    return Objects.requireNonNull(prices.get(bin));
  }

  private Consolidation result(String hindrance) {
    var off = new LinkedHashSet<Bin>();
    for (var i = 0; i < bins.size(); i++) {
      var bin = bins.get(i);
      var node = plan.getNodesBuilder(i);
      var reason = standing(bin, node.getReplicasBefore());
      reason = reason == null ? bin.keeper : reason;
      if (reason == null && (gone.contains(bin) || search.emptied.contains(bin))) {
        off.add(bin);
        plan.setWattsSaved(plan.getWattsSaved() + price(bin).watts());
        plan.setCostSaved(plan.getCostSaved() + price(bin).cost());
      } else {
        node.setReason(reason == null ? search.reasons.getOrDefault(bin, hindrance) : reason);
      }
      node.setEmptied(off.contains(bin)).setReplicasAfter(bin.replicas());
      node.setAfter(off.contains(bin) ? Amounts.getDefaultInstance() : bin.load.peak());
    }
    var leftovers = new ShutdownWarnings(state, demand, off);
    off.forEach(bin -> plan.getNodesBuilder(bins.indexOf(bin)).setReason(leftovers.on(bin)));
    var moved =
        packing.largestFirst(
            bins.stream().flatMap(bin -> bin.items.stream().filter(item -> item.home != bin)));
    var relieved = bins.stream().filter(bin -> bin.isRelieved && !off.contains(bin));
    for (var from :
        Stream.concat(relieved, Stream.concat(gone.stream(), search.emptied.stream())).toList()) {
      moved.stream().filter(item -> item.home == from).forEach(item -> addMoves(item, from));
    }
    return plan.setDays(demand.measured().toSeconds() / DAY_SECONDS).build();
  }

  private void addMoves(PlacementUnit item, Bin from) {
    var to = Objects.requireNonNull(item.bin);
    for (var task : item.tasks) {
      var move = MovableTasks.move(state, task, to.id()).toBuilder();
      if (item.group != null) {
        move.addAllVolumes(VolumeGroup.volumesOf(state, task, task.getNodeId()));
      }
      plan.addAllWarnings(MovableTasks.warnings(state, List.of(move.build())));
      var isFirst = task.equals(item.task());
      plan.addMovesBuilder()
          .setMove(move)
          .setReplica(MovableTasks.name(state, task.getServiceId(), task.getSlot()))
          .setFrom(from.name)
          .setTo(to.name)
          .setVolumeBytes(!isFirst ? 0 : item.isSizeKnown ? item.bytes : -1);
    }
    plan.setVolumeBytes(plan.getVolumeBytes() + item.bytes);
    if (!item.isSizeKnown) {
      plan.addWarnings("the size of %s is not known, and may not fit".formatted(item.name));
    }
  }
}
