package dev.skein.chaos.month;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.month.MonthPlan.Event;
import dev.skein.chaos.month.Placement.Replica;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class PlacementTest {
  private static final List<String> NODES = List.of("m1", "m2", "m3", "w1", "w2");

  /// The slow starter is on `m3`, and the database on `w1`.
  private static Placement placement(
      List<String> ready, int managers, Optional<String> standby, String... web) {
    var replicas = new ArrayList<Replica>();
    List.of(web)
        .forEach(
            node -> replicas.add(new Replica(Check.WEB, replicas.size() + 1, node, "web-" + node)));
    replicas.add(new Replica(Check.SLOW, 1, "m3", "slow"));
    replicas.add(new Replica(Check.DATABASE, 1, "w1", "database"));
    var desired = Map.of(Check.WEB, 3L, Check.SLOW, 1L, Check.DATABASE, 1L);
    return new Placement(ready, managers, replicas, desired, "w1", standby);
  }

  @Test
  void replicasLackTheirSpreadOnlyBesideAnEmptyNodeThatMayRunThem() {
    var standby = Optional.of("m1");

    assertThat(placement(NODES, 3, standby, "m3", "w1", "w2").lacking(Set.of())).isEmpty();
    assertThat(placement(NODES, 3, standby, "m3", "w1", "w1").lacking(Set.of()))
        .containsOnlyKeys(Check.SPREAD);
    assertThat(placement(NODES.subList(0, 4), 3, standby, "m3", "w1", "w1").lacking(Set.of()))
        .isEmpty();
  }

  @Test
  void anAvoidedNodeExcusesOnlyItself() {
    var standby = Optional.of("m1");

    assertThat(placement(NODES, 3, standby, "m3", "w1", "w1").lacking(Set.of("w2"))).isEmpty();
    assertThat(placement(NODES, 3, standby, "m3", "w1", "w1").lacking(Set.of("m3")))
        .containsOnlyKeys(Check.SPREAD);
    assertThat(placement(NODES, 3, standby, "w1", "w1", "w1").lacking(Set.of("w2")))
        .containsOnlyKeys(Check.SPREAD);
  }

  @Test
  void aMissingManagerStandbyOrReplicaIsNoticed() {
    var placement = placement(NODES, 2, Optional.empty(), "m3", "w1");

    assertThat(placement.lacking(Set.of())).containsOnlyKeys(Check.MANAGERS, Check.STANDBY);
    assertThat(placement.unconverged()).containsExactly(Check.WEB);
  }

  @Test
  void aCutBetweenTwoNodesSparesSingleReplicasAndTheLeader() {
    var placement = placement(NODES, 3, Optional.of("m1"), "m3", "w1", "w2");

    for (var choice = 0; choice < 6; choice++) {
      assertThat(Victim.of(new Event(EventKind.PAIR_CUT, Subject.WEB, choice), placement, "m1"))
          .isEqualTo(new Victim("w2", Map.of("peers", "m2")));
    }
  }
}
