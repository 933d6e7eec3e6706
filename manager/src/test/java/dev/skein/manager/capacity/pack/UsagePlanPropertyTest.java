package dev.skein.manager.capacity.pack;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.MeasuredDemand;
import dev.skein.manager.plan.World;
import dev.skein.proto.v1.Consolidation;
import dev.skein.proto.v1.PlannedNode;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// Checks the plans for random fleets with arithmetic of its own, and with an exhaustive search for
/// the spare room. `-Dskein.rounds=1000` makes it the long test.
class UsagePlanPropertyTest {
  private enum Rule {
    NONE,
    SSD,
    ONE_PER_NODE,
    ZONES,
    RESERVES,
    VOLUME
  }

  /// @param needs CPUs by day and by night, then memory, with the margin and the load factor
  /// @param unit the same for replicas that share a volume
  private record Replica(String name, String service, Rule rule, List<Double> needs, String unit) {}

  @Test
  void everyPlanKeepsTheRules() {
    var emptied = 0;
    var relieved = 0;
    var rounds = Integer.getInteger("skein.rounds", 30);
    for (var seed = 0; seed < rounds; seed++) {
      var trial = new Trial(seed);
      var plan = trial.fleet.plan();
      assertThat(trial.fleet.plan()).isEqualTo(plan);
      if (plan.getProblemsCount() == 0) {
        try {
          trial.check(plan);
        } catch (AssertionError broken) {
          throw new AssertionError("seed " + seed + ": " + plan, broken);
        }
        emptied += (int) plan.getNodesList().stream().filter(PlannedNode::getEmptied).count();
        relieved +=
            (int)
                plan.getNodesList().stream()
                    .filter(node ->
                        !node.getEmptied() && node.getReplicasAfter() < node.getReplicasBefore())
                    .count();
      }
    }
    assertThat(emptied).isGreaterThan(rounds);
    assertThat(relieved).isPositive();
  }

  private static final class Trial {
    final Fleet fleet;
    final List<String> nodes;
    final int[] sizes;
    final double factor;
    final Map<Replica, Integer> places = new LinkedHashMap<>();

    Trial(int seed) {
      var random = new Random(seed * 7_919L);
      sizes = random.ints(random.nextInt(6, 10), 1, 3).map(size -> 4 * size).toArray();
      nodes = IntStream.range(0, sizes.length).mapToObj(i -> "n" + i).toList();
      fleet = new Fleet(nodes.toArray(String[]::new)).managers("n0");
      for (var i = 0; i < sizes.length; i++) {
        var name = nodes.get(i);
        fleet.size(name, sizes[i], sizes[i]).ownLoads.put(name, Fleet.cpus(0.2, 0.2));
        fleet
            .world
            .label(name, "disk", i % 2 == 0 ? "ssd" : "hdd")
            .label(name, "zone", "z" + i % 3);
      }
      factor = random.nextInt(3) == 0 ? 2 : 1;
      fleet.query.setLoadFactor(factor);
      if (random.nextInt(4) == 0) {
        fleet.query.addWithout(nodes.getLast());
      }
      var rules = List.of(Rule.values());
      for (var i = random.nextInt(3, 9); i > 0; i--) {
        addService("s" + i, rules.get(random.nextInt(rules.size())), random);
      }
    }

    void addService(String name, Rule rule, Random random) {
      var spec = rule == Rule.VOLUME ? Fleet.mounting(name, "data") : Fleet.service(name);
      var placement = Fleet.placement(spec);
      switch (rule) {
        case SSD -> placement.addConstraints("node.labels.disk==ssd");
        case ONE_PER_NODE -> placement.setMaxReplicas(1);
        case ZONES ->
            placement
                .addPreferencesBuilder()
                .getSpreadBuilder()
                .setSpreadDescriptor("node.labels.zone");
        case RESERVES -> World.reservations(spec).setNanoCpus(1_000_000_000L);
        case NONE, VOLUME -> {}
      }
      var use = random.doubles(4, 0, 1.2).toArray();
      var needs =
          Arrays.stream(use).map(value -> value * factor * MeasuredDemand.MARGIN).boxed().toList();
      var homes = new ArrayList<String>();
      for (var count = random.nextInt(1, 4); homes.size() < count; ) {
        var node = random.nextInt(sizes.length);
        var replica = name + "." + (homes.size() + 1);
        var placed =
            new Replica(
                replica, name, rule, needs, rule == Rule.VOLUME ? "data on " + node : replica);
        places.put(placed, node);
        if (keepsRules(node)) {
          homes.add(nodes.get(node));
        } else {
          places.remove(placed);
        }
      }
      var memory = new double[] {use[2] * Fleet.GB, use[3] * Fleet.GB};
      fleet.run(
          spec,
          new MeasuredDemand.Profile(Arrays.copyOf(use, 2), memory, Fleet.WEEK),
          homes.toArray(String[]::new));
    }

    List<Replica> on(int node) {
      return places.keySet().stream().filter(replica -> place(replica) == node).toList();
    }

    int place(Replica replica) {
      return Objects.requireNonNull(places.get(replica));
    }

    boolean keepsRules(int node) {
      var here = on(node);
      var singles =
          here.stream()
              .filter(each -> each.rule == Rule.ONE_PER_NODE)
              .map(Replica::service)
              .toList();
      return (node % 2 == 0 || here.stream().noneMatch(each -> each.rule == Rule.SSD))
          && Set.copyOf(singles).size() == singles.size()
          && here.stream().filter(each -> each.rule == Rule.RESERVES).count() <= sizes[node];
    }

    boolean holds(int node) {
      var here = on(node);
      return keepsRules(node)
          && IntStream.range(0, 4)
              .allMatch(i ->
                  here.stream().mapToDouble(each -> each.needs.get(i)).sum()
                          + (i < 2 ? 0.2 : 0.001) * MeasuredDemand.MARGIN
                      <= sizes[node] + 1e-6);
    }

    long spread(String service, int modulus) {
      return places.keySet().stream()
          .filter(each -> each.service.equals(service))
          .map(each -> place(each) % modulus)
          .distinct()
          .count();
    }

    void check(Consolidation plan) {
      var onSeveral =
          places.keySet().stream().filter(each -> spread(each.service, 100) > 1).toList();
      var zones =
          places.keySet().stream()
              .filter(each -> each.rule == Rule.ZONES)
              .collect(Collectors.toMap(each -> each, each -> spread(each.service, 3)));
      var sources = new ArrayList<String>();
      for (var move : plan.getMovesList()) {
        var replica =
            places.keySet().stream()
                .filter(each -> each.name.equals(move.getReplica()))
                .findFirst()
                .orElseThrow();
        assertThat(nodes.get(place(replica))).isEqualTo(move.getFrom());
        assertThat(move.getMove().getVolumesCount()).isEqualTo(replica.rule == Rule.VOLUME ? 1 : 0);
        places.put(replica, nodes.indexOf(move.getTo()));
        assertThat(holds(place(replica))).as("room at the turn of " + replica.name).isTrue();
        if (sources.isEmpty() || !sources.getLast().equals(move.getFrom())) {
          sources.add(move.getFrom());
        }
      }
      assertThat(sources).doesNotHaveDuplicates();
      var kept = new ArrayList<Integer>();
      for (var node : plan.getNodesList()) {
        var number = nodes.indexOf(node.getName());
        assertThat(node.getReplicasAfter()).isEqualTo(on(number).size());
        assertThat(holds(number)).isTrue();
        assertThat(
                on(number).stream()
                    .filter(each -> each.rule == Rule.VOLUME)
                    .map(Replica::unit)
                    .distinct())
            .hasSizeLessThan(2);
        if (node.getEmptied()) {
          assertThat(on(number)).isEmpty();
        } else {
          assertThat(node.getReason()).isNotEmpty();
          kept.add(number);
        }
      }
      assertThat(kept).contains(0);
      units(places.keySet())
          .forEach(unit -> assertThat(unit.stream().map(this::place).distinct()).hasSize(1));
      if (plan.getWarningsList().stream().noneMatch(text -> text.contains("spread worse"))) {
        assertThat(onSeveral).allMatch(each -> spread(each.service, 100) > 1);
        zones.forEach(
            (each, count) -> assertThat(spread(each.service, 3)).isGreaterThanOrEqualTo(count));
      }
      if (plan.getWarningsList().stream().anyMatch(text -> text.contains("no room for a lost"))) {
        assertThat(kept).hasSize(sizes.length - fleet.query.getWithoutCount());
        return;
      }
      for (int lost : kept) {
        var others = kept.stream().filter(node -> node != lost).toList();
        assertThat(fitOn(units(on(lost)), others)).as("the loss of n" + lost).isTrue();
      }
    }

    static List<List<Replica>> units(Collection<Replica> replicas) {
      return List.copyOf(
          replicas.stream()
              .collect(Collectors.groupingBy(Replica::unit, TreeMap::new, Collectors.toList()))
              .values());
    }

    boolean fitOn(List<List<Replica>> units, List<Integer> others) {
      if (units.isEmpty()) {
        return true;
      }
      var unit = units.getFirst();
      var home = place(unit.getFirst());
      for (int node : others) {
        unit.forEach(replica -> places.put(replica, node));
        var fits = holds(node) && fitOn(units.subList(1, units.size()), others);
        unit.forEach(replica -> places.put(replica, home));
        if (fits) {
          return true;
        }
      }
      return false;
    }
  }
}
