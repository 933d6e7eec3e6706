package dev.skein.manager.session.dispatch;

import static dev.skein.manager.plan.World.replicated;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.session.feed.AssignmentBuilder;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.DriverConfig;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.state.ChangeSets;
import org.junit.jupiter.api.Test;

class AssignmentTest {
  private static final DriverConfig SMALL =
      DriverConfig.newBuilder().putOptions("max-size", "1m").build();
  private static final DriverConfig LOCAL = DriverConfig.newBuilder().setName("local").build();

  private final World world = new World();

  @Test
  void onlyAContainerWithoutLogOptionsGetsTheClusters() {
    var cluster = requireNonNull(world.cluster(5).state().cluster()).toBuilder();
    world.change(ChangeSets.update(cluster.setFeatureLevel(FeatureLevels.PROGRAM).build()));
    cluster = requireNonNull(world.state().cluster()).toBuilder();
    cluster.getSpecBuilder().getTaskDefaultsBuilder().setLogDriver(SMALL);
    world.change(ChangeSets.update(cluster.build()));

    assertThat(assigned("plain", TaskSpec.newBuilder()).getLogDriver()).isEqualTo(SMALL);
    assertThat(assigned("own", TaskSpec.newBuilder().setLogDriver(LOCAL)).getLogDriver())
        .isEqualTo(LOCAL);
    assertThat(assigned("host", TaskSpec.newBuilder().setRuntime("process")).hasLogDriver())
        .isFalse();
  }

  private TaskSpec assigned(String name, TaskSpec.Builder template) {
    world.create(replicated(name, 1).setTaskTemplate(template)).work();
    return AssignmentBuilder.full(world.state(), world.slot(name, 1)).getSpec();
  }
}
