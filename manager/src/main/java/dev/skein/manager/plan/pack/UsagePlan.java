package dev.skein.manager.plan.pack;

import dev.skein.manager.plan.Demand;
import dev.skein.manager.plan.rearrange.Movable;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.model.Networks;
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

/// Plans a consolidation by the sum of the measured CPU and memory in each step of a [Demand], with
/// room for the loss of any one node. Pure and deterministic; lives for one plan.
///
/// Only the difference between a replica's node and its last place in the plan becomes a move. A
/// node that gets replicas gives up none afterwards, so each move has room at its turn.
public final class UsagePlan {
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
  private final Demand demand;
  private final Consolidation.Builder plan = Consolidation.newBuilder();
  private final Survey survey;
  private final List<Site> sites;
  private final List<Site> gone;
  private final UsagePacking packing;
  private final Search search;

  private final Map<Site, Price> prices = new HashMap<>();

  /// The plan, without an id and an index.
  ///
  /// @param disks by node id; without the nodes that did not answer
  /// @param query with node ids in `without`
  public static Consolidation of(
      ClusterState state,
      Demand demand,
      Map<String, VolumeInventory> disks,
      ConsolidationQuery query) {
    var tight = new UsagePlan(state, demand, disks, query).plan(true);
    if (tight.getNodesList().stream().mapToInt(PlannedNode::getReplicasBefore).sum() > EVEN_MAX) {
      return tight;
    }
    var even = new UsagePlan(state, demand, disks, query).plan(false);
    return BETTER.compare(tight, even) > 0 ? tight : even;
  }

  private UsagePlan(
      ClusterState state,
      Demand demand,
      Map<String, VolumeInventory> disks,
      ConsolidationQuery query) {
    this.state = state;
    this.demand = demand;
    this.survey = new Survey(state, demand, disks, query, plan::addWarnings);
    this.sites = List.copyOf(survey.sites.values());
    this.gone = sites.stream().filter(site -> query.getWithoutList().contains(site.id())).toList();
    this.packing = new UsagePacking(state, demand, sites);
    this.search = new Search(packing);

    sites.forEach(site -> prices.put(site, Price.of(site, plan::addWarnings)));
  }

  /// An even plan loads the nodes alike. A tight one empties small nodes first, and gathers the
  /// spare room on a few nodes, since a large replica has no use for a little room on each.
  private Consolidation plan(boolean isTight) {
    var refused = new HashSet<String>();
    for (var item : packing.largestFirst(survey.expected.stream())) {
      if (!packing.expect(item) && refused.add(item.name)) {
        // Measured load that has no room is a problem; a replica that waits today is not the
        // plan's.
        var service = Objects.requireNonNull(state.service(item.task().getServiceId()));
        Consumer<String> say =
            service.getSpec().hasAutoscale() ? plan::addProblems : plan::addWarnings;
        say.accept(packing.misfit(item, false));
      }
    }
    for (var site : sites) {
      plan.addNodesBuilder()
          .setId(site.id())
          .setName(site.name)
          .setSize(site.node.getDescription().getResources())
          .setBefore(site.load.peak())
          .setReplicasBefore(site.replicas());
      site.items.stream()
          .flatMap(item -> Stream.ofNullable(item.obstacle))
          .findFirst()
          .ifPresent(site::keep);
    }
    gone.forEach(this::doWithout);
    checkQuorum();
    sites.stream().filter(site -> !gone.contains(site)).forEach(this::relieve);
    var hindrance = "nothing is emptied while the plan has problems";
    if (plan.getProblemsCount() == 0) {
      var loss = packing.unbearableLoss(true);
      if (loss == null) {
        var candidates = candidates(isTight);
        candidates.reversed().stream()
            .limit(2 + candidates.size() / NODES_PER_HELD_BACK)
            .forEach(site -> site.isHeldBack = isTight);
        search.empty(candidates);
      } else {
        hindrance = "the cluster has no room for a lost node";
        plan.addWarnings(hindrance + ", so nothing is emptied: " + loss);
      }
    }
    return result(hindrance);
  }

  private void doWithout(Site site) {
    var prefix = "without node " + site.name + ": ";
    var problems = new LinkedHashSet<String>();
    Stream.ofNullable(site.keeper).forEach(problems::add);
    for (var item : packing.largestFirst(site.items.stream())) {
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
    problems.stream().findFirst().ifPresent(site::keep);
  }

  private void checkQuorum() {
    var managers = sites.stream().filter(Site::isManager).toList();
    var left = managers.stream().filter(site -> site.isReady() && !gone.contains(site)).count();
    if (gone.stream().anyMatch(Site::isManager)) {
      var text = "%d of %d managers would be left".formatted(left, managers.size());
      if (2 * left > managers.size()) {
        plan.addWarnings(text + ", so the cluster would tolerate fewer failures");
      } else {
        plan.addProblems(text + ", which is no quorum");
      }
    }
  }

  private void relieve(Site site) {
    // A machine that is too small for its own programs is not the plan's problem.
    if (!search.relieve(site) && !site.items.isEmpty()) {
      var item = packing.largestFirst(site.items.stream()).getFirst();
      var problem =
          "it lacks %s, and %s"
              .formatted(
                  site.lack(new Load(demand.steps()), demand),
                  item.obstacle == null ? packing.misfit(item, true) : item.obstacle);
      plan.addProblems("node " + site.name + " is overloaded: " + problem);
      site.keep(problem);
    }
  }

  /// Why the node is not one to switch off, whatever its replicas need; null if it is.
  private @Nullable String standing(Site site, int replicas) {
    if (!site.isReady()) {
      return "it is not ready";
    }
    if (site.isManager()) {
      return "it is a manager";
    }
    if (!site.isUp()) {
      return "it is drained, so the plan leaves it alone";
    }
    var cluster = Objects.requireNonNullElse(state.cluster(), Cluster.getDefaultInstance());
    var consolidated = cluster.getRearrangement().getEmptiedNodeIdsList();
    if (site.isPaused() && replicas == 0 && !consolidated.contains(site.id())) {
      return "it is paused and has no replicas; the machine may have work that is not Skein's";
    }
    var containers = site.node.getDescription().getContainerNetworksList();
    return containers.isEmpty()
        ? null
        : "container %s runs on it"
            .formatted(Networks.shortId(containers.getFirst().getContainerId()));
  }

  /// A node's amount of the resource that the cluster has least to spare of.
  private ToDoubleFunction<Site> scarcerResource() {
    var total = new Load(demand.steps());
    var open = sites.stream().filter(site -> site.isOpen).toList();
    open.forEach(site -> total.add(site.load, 1));
    var isCpuScarcer =
        total.peak().getCpus() / open.stream().mapToDouble(site -> site.cpus).sum()
            > total.peak().getMemoryBytes()
                / open.stream().mapToDouble(site -> site.memoryBytes).sum();
    // To two digits: machines of one type differ a little in their memory.
    return site ->
        BigDecimal.valueOf(isCpuScarcer ? site.cpus : site.memoryBytes)
            .round(new MathContext(2))
            .doubleValue();
  }

  /// The dearest for their size first, and at last those with the least to move.
  private List<Site> candidates(boolean smallFirst) {
    var size = scarcerResource();
    return IntStream.range(0, sites.size())
        .filter(i -> standing(sites.get(i), plan.getNodes(i).getReplicasBefore()) == null)
        .mapToObj(sites::get)
        .filter(site -> site.keeper == null && !gone.contains(site))
        .sorted(
            Comparator.<Site>comparingDouble(site -> -price(site).cost() / size.applyAsDouble(site))
                .thenComparingDouble(site -> -price(site).watts() / size.applyAsDouble(site))
                .thenComparingDouble(smallFirst ? size : _ -> 0)
                .thenComparingLong(site -> site.items.stream().mapToLong(item -> item.bytes).sum())
                .thenComparingInt(Site::replicas))
        .toList();
  }

  private Price price(Site site) {
    return Objects.requireNonNull(prices.get(site));
  }

  private Consolidation result(String hindrance) {
    var off = new LinkedHashSet<Site>();
    for (var i = 0; i < sites.size(); i++) {
      var site = sites.get(i);
      var node = plan.getNodesBuilder(i);
      var reason = standing(site, node.getReplicasBefore());
      reason = reason == null ? site.keeper : reason;
      if (reason == null && (gone.contains(site) || search.emptied.contains(site))) {
        off.add(site);
        plan.setWattsSaved(plan.getWattsSaved() + price(site).watts());
        plan.setCostSaved(plan.getCostSaved() + price(site).cost());
      } else {
        node.setReason(reason == null ? search.reasons.getOrDefault(site, hindrance) : reason);
      }
      node.setEmptied(off.contains(site)).setReplicasAfter(site.replicas());
      node.setAfter(off.contains(site) ? Amounts.getDefaultInstance() : site.load.peak());
    }
    var leftovers = new Leftovers(state, demand, off);
    off.forEach(site -> plan.getNodesBuilder(sites.indexOf(site)).setReason(leftovers.on(site)));
    var moved =
        packing.largestFirst(
            sites.stream().flatMap(site -> site.items.stream().filter(item -> item.home != site)));
    var relieved = sites.stream().filter(site -> site.isRelieved && !off.contains(site));
    for (var from :
        Stream.concat(relieved, Stream.concat(gone.stream(), search.emptied.stream())).toList()) {
      moved.stream().filter(item -> item.home == from).forEach(item -> addMoves(item, from));
    }
    return plan.setDays(demand.measured().toSeconds() / DAY_SECONDS).build();
  }

  private void addMoves(Item item, Site from) {
    var to = Objects.requireNonNull(item.site);
    for (var task : item.tasks) {
      var move = Movable.move(state, task, to.id()).toBuilder();
      if (item.group != null) {
        move.addAllVolumes(VolumeGroup.volumesOf(state, task, task.getNodeId()));
      }
      plan.addAllWarnings(Movable.warnings(state, List.of(move.build())));
      var isFirst = task.equals(item.task());
      plan.addMovesBuilder()
          .setMove(move)
          .setReplica(Movable.name(state, task.getServiceId(), task.getSlot()))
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
