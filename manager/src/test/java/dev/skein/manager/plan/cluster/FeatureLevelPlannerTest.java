package dev.skein.manager.plan.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.World;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.NodeRole;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class FeatureLevelPlannerTest {
  private static final int PROGRAM = 5;

  private final World world = new World().cluster(5).featureLevel(1);

  @BeforeEach
  void twoManagersAndAWorker() {
    manager("a", 0);
    manager("b", 0);
    world.nodes("worker");
  }

  @Test
  void theLevelIsTheLowestOfTheManagersProgramsAndRisesWithTheLastOfThem() {
    manager("a", 4);
    assertThat(planned()).isEqualTo(1);
    assertThat(FeatureLevelPlanner.below(4, world.state())).containsExactly("b");
    manager("b", 3);
    assertThat(planned()).isEqualTo(3);
  }

  @Test
  void theLevelNeverFallsAndNeverPassesTheLeadersOwn() {
    manager("a", 9);
    manager("b", 9);
    assertThat(planned()).isEqualTo(PROGRAM);
    manager("b", 2);
    assertThat(planned()).isEqualTo(PROGRAM);
  }

  @Test
  void aManagerWithAnOlderProgramThanTheClusterIsRefused() {
    manager("a", 3);
    manager("b", 3);
    assertThat(planned()).isEqualTo(3);
    assertThat(FeatureLevelPlanner.tooOld(world.state(), 3)).isNull();
    assertThat(FeatureLevelPlanner.tooOld(world.state(), 2))
        .contains("the cluster has feature level 3, the program 2; update skein on this node");
  }

  private void manager(String name, int level) {
    world.node(
        name,
        node -> {
          node.getSpecBuilder().setRole(NodeRole.NODE_ROLE_MANAGER);
          node.getDescriptionBuilder().setFeatureLevel(level);
          return node;
        });
  }

  /// The cluster's level after what the planner made of it.
  private int planned() {
    var state = world.state();
    new FeatureLevelPlanner(PROGRAM)
        .plan(state, DirtyKeys.everythingIn(state), world.now())
        .changes()
        .forEach(world::change);
    return FeatureLevels.level(world.state().cluster());
  }
}
