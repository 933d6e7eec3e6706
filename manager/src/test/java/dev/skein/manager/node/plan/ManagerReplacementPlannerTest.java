package dev.skein.manager.node.plan;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.node.query.ReplacementProblems;
import dev.skein.manager.node.state.Autopilot;
import dev.skein.manager.plan.World;
import dev.skein.manager.problem.state.Observation;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.node.NodeLabels;
import dev.skein.proto.v1.ManagerStatus;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodePart;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Problem;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ManagerReplacementPlannerTest {
  private static final Duration DUE = Duration.ofMinutes(10);

  private final World world = new World();

  @BeforeEach
  void aManagerDies() {
    world.cluster(5).featureLevel(FeatureLevels.PROGRAM);
    for (var name : List.of("m1", "m2", "m3", "w1", "w2")) {
      world.node(
          name,
          node -> {
            node.getDescriptionBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
            node.getSpecBuilder().setRole(NodeRole.NODE_ROLE_WORKER);
            return name.startsWith("m") ? asManager(node) : node;
          });
    }
    world.label("w2", NodeLabels.PROMOTABLE, "true").nodeState("m3", NodeState.NODE_STATE_DOWN);
  }

  private static Node.Builder asManager(Node.Builder node) {
    node.getSpecBuilder().setRole(NodeRole.NODE_ROLE_MANAGER);
    return node.setManagerStatus(ManagerStatus.newBuilder().setRaftId(node.getId()));
  }

  private World autopilot() {
    var cluster = world.state().cluster().toBuilder();
    cluster.getSpecBuilder().getOrchestrationBuilder().setAutopilot(true);
    world.change(ChangeSets.update(cluster.build()));
    return world;
  }

  private List<String> wantedManagers() {
    return world.state().nodes().values().stream()
        .filter(node -> node.getSpec().getRole() == NodeRole.NODE_ROLE_MANAGER)
        .map(Node::getId)
        .toList();
  }

  private List<String> told() {
    return ReplacementProblems.of(new Observation(world.state(), Map.of(), List.of(), world.now()))
        .stream()
        .map(Problem::getCause)
        .toList();
  }

  @Test
  void withoutTheSwitchNothingChanges() {
    world.pass(Duration.ofHours(1));

    assertThat(wantedManagers()).containsExactly("m1", "m2", "m3");
  }

  @Test
  void thePromotableWorkerVotesBeforeTheDeadManagerIsDemoted() {
    autopilot().pass(DUE.minusSeconds(1));
    assertThat(wantedManagers()).containsExactly("m1", "m2", "m3");
    world.pass(Duration.ofSeconds(2));
    assertThat(wantedManagers()).containsExactly("m1", "m2", "m3", "w2");
    assertThat(Autopilot.advice(world.state())).as("the advice during the promotion").isEmpty();

    world.changeLeader().node("w2", ManagerReplacementPlannerTest::asManager).settle();

    assertThat(wantedManagers()).containsExactly("m1", "m2", "w2");
    assertThat(world.state().node("m3")).isNotNull();
    assertThat(told()).singleElement().asString().contains("promoted w2", "demoted the manager m3");
  }

  @Test
  void aManagerThatBootsLateAfterAColdStartStays() {
    autopilot().pass(DUE.minusSeconds(1));

    world.standstill(Duration.ofHours(12)).pass(Duration.ofSeconds(45));
    assertThat(wantedManagers()).containsExactly("m1", "m2", "m3");
    world.nodeState("m3", NodeState.NODE_STATE_READY).pass(DUE);

    assertThat(wantedManagers()).containsExactly("m1", "m2", "m3");
  }

  @Test
  void aManagerThatStaysDownAfterAColdStartIsReplacedDespiteElections() {
    autopilot().settle().standstill(Duration.ofHours(12));

    for (var minute = 0; minute < DUE.toMinutes(); minute++) {
      assertThat(wantedManagers()).containsExactly("m1", "m2", "m3");
      world.pass(Duration.ofMinutes(1)).changeLeader();
    }

    assertThat(wantedManagers()).containsExactly("m1", "m2", "m3", "w2");
  }

  @Test
  void aPromotionIsNotUndoneForTheTimeWithoutALeader() {
    autopilot().pass(DUE);

    world.standstill(Duration.ofHours(12)).pass(Duration.ofMinutes(1));

    assertThat(wantedManagers()).containsExactly("m1", "m2", "m3", "w2");
  }

  @Test
  void aManagerWhoseDiskStaysFullIsReplacedToo() {
    var full =
        NodeConditions.of(
            NodePart.NODE_PART_DISK, NodeAilment.NODE_AILMENT_FULL, "its disk is full");
    world.node(
        "m3",
        node -> {
          node.getStatusBuilder().setState(NodeState.NODE_STATE_READY);
          node.getDescriptionBuilder().getChecksBuilder().addConditions(full);
          return node;
        });
    autopilot().pass(DUE.plusSeconds(1));
    world.node("w2", ManagerReplacementPlannerTest::asManager).settle();

    assertThat(wantedManagers()).containsExactly("m1", "m2", "w2");
    assertThat(told()).singleElement().asString().contains("m3, whose disk takes no writes");
  }

  @Test
  void aPromotionThatDoesNotEndIsUndoneAndTheNextWorkerIsTried() {
    autopilot().pass(DUE.plus(ManagerReplacementPlanner.PROMOTION_PATIENCE).plusSeconds(1));
    assertThat(wantedManagers()).containsExactly("m1", "m2", "m3");
    assertThat(told()).singleElement().asString().contains("could not replace");

    world.label("w1", NodeLabels.PROMOTABLE, "true").pass(DUE);

    assertThat(wantedManagers()).containsExactly("m1", "m2", "m3", "w1");
  }

  @ParameterizedTest
  @ValueSource(strings = {"false", "False", "no", "0"})
  void noWorkerIsPromotedWithoutTheLabel(String value) {
    world.label("w2", NodeLabels.PROMOTABLE, value);

    autopilot().pass(DUE);
    assertThat(wantedManagers()).containsExactly("m1", "m2", "m3");
    world.pass(Duration.ofHours(1));

    assertThat(wantedManagers()).containsExactly("m1", "m2", "m3");
  }
}
