package dev.skein.manager.admission;

import static dev.skein.manager.plan.World.restartPolicy;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.model.Times;
import dev.skein.proto.v1.Autoscale;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.PlacementStrategy;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PortOptions;
import dev.skein.proto.v1.ServiceSpec;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class BeyondDockerTest {

  private static ServiceSpec before() {
    var spec = World.replicated("web", 3).setMaxUnavailable(0);
    spec.setAutoscale(Autoscale.newBuilder().setMax(5).setTargetRps(9));
    spec.getUpdateConfigBuilder().setParallelism(2).setCanary(1);
    restartPolicy(spec).setMaxDelay(Times.proto(Duration.ofMinutes(1)));
    spec.getTaskTemplateBuilder()
        .getPlacementBuilder()
        .addConstraints("node.role==worker")
        .setStrategy(PlacementStrategy.PLACEMENT_STRATEGY_BINPACK);
    return spec.build();
  }

  /// What Docker's client has read and would send back.
  private static ServiceSpec.Builder asDockerSeesIt(ServiceSpec spec) {
    var seen = spec.toBuilder().clearMaxUnavailable().clearAutoscale();
    seen.getUpdateConfigBuilder().clearCanary();
    seen.getTaskTemplateBuilder().clearRestartPolicy();
    seen.getTaskTemplateBuilder().getPlacementBuilder().clearStrategy();
    return seen;
  }

  @Test
  void whatAClientDoesNotKnowStaysAsItIs() {
    assertThat(BeyondDocker.kept(before(), asDockerSeesIt(before()).build())).isEqualTo(before());
  }

  @Test
  void whatItKnowsAndWhatItSaysAfterAllIsTaken() {
    var given = asDockerSeesIt(before());
    given.setMaxUnavailable(2).clearMode().getModeBuilder().getGlobalBuilder();
    given.getUpdateConfigBuilder().clearParallelism();
    given.getTaskTemplateBuilder().getPlacementBuilder().clearConstraints();

    var kept = BeyondDocker.kept(before(), given.build());
    assertThat(kept.getMaxUnavailable()).isEqualTo(2);
    assertThat(kept.getMode()).isEqualTo(given.getMode());
    assertThat(kept.getUpdateConfig().hasParallelism()).isFalse();
    assertThat(kept.getUpdateConfig().getCanary()).isEqualTo(1);
    assertThat(kept.getTaskTemplate().getPlacement().getConstraintsList()).isEmpty();
  }

  @Test
  void aNodeStaysEphemeral() {
    var before =
        NodeSpec.newBuilder()
            .putLabels("zone", "a")
            .setEphemeral(true)
            .setDrainDeadline(Times.proto(Duration.ZERO))
            .build();
    var kept = BeyondDocker.kept(before, NodeSpec.newBuilder().putLabels("zone", "b").build());
    assertThat(kept).isEqualTo(before.toBuilder().putLabels("zone", "b").build());
  }

  @Test
  void optionsStayWithTheirPortWhenPortsAreReordered() {
    var plain = PortConfig.newBuilder().setTargetPort(80).setPublishedPort(8080).build();
    var limited = plain.toBuilder().setOptions(PortOptions.newBuilder().setMaxRate(5)).build();
    var added = plain.toBuilder().setPublishedPort(80).build();
    var before = before().toBuilder();
    before.getEndpointSpecBuilder().addPorts(limited);
    var given = asDockerSeesIt(before());
    given.getEndpointSpecBuilder().addPorts(added).addPorts(plain);
    assertThat(BeyondDocker.kept(before.build(), given.build()).getEndpointSpec().getPortsList())
        .containsExactly(added, limited);
  }
}
