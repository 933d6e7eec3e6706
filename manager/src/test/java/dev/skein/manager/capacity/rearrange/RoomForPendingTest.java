package dev.skein.manager.capacity.rearrange;

import static dev.skein.manager.plan.World.replicated;
import static dev.skein.manager.plan.World.reservations;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Move;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.RearrangementPurpose;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/// A rebalance makes room for pending tasks. The nodes have 4 GB each.
class RoomForPendingTest {
  private final World world = new World().cluster(5);

  private static ServiceSpec.Builder sized(String name, long replicas, double gigabytes) {
    var spec = replicated(name, replicas);
    reservations(spec).setMemoryBytes((long) (gigabytes * 1e9));
    return spec;
  }

  private static ServiceSpec.Builder onA(ServiceSpec.Builder spec) {
    spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.hostname==a");
    return spec;
  }

  private static ServiceSpec.Builder withPort(ServiceSpec.Builder spec) {
    spec.getEndpointSpecBuilder()
        .addPortsBuilder()
        .setPublishMode(PublishMode.PUBLISH_MODE_HOST)
        .setPublishedPort(80)
        .setTargetPort(80);
    return spec;
  }

  private List<String> rebalance() {
    var moves = RebalancePlan.of(world.state(), false);
    var purpose = RearrangementPurpose.REARRANGEMENT_PURPOSE_REBALANCE;
    var begun = Rearrangements.begun("r", purpose, moves, List.of(), 1, false, world.now());
    var cluster = world.state().clusterOrEmpty().toBuilder().setRearrangement(begun);
    world.change(ChangeSets.update(cluster.build()));
    world.passWorking(Duration.ofSeconds(10));
    assertThat(world.state().clusterOrEmpty().getRearrangement().getMessage())
        .isIn("nothing to move", "%1$d of %1$d replicas moved".formatted(moves.size()));
    return moves.stream().map(Move::getServiceId).toList();
  }

  @Test
  void aPinnedServiceGetsItsNode() {
    world.nodes("a", "b").create(sized("free", 1, 2.4)).work();
    world.create(onA(sized("pinned", 1, 2.4))).work();
    assertThat(world.running("pinned")).isEmpty();

    assertThat(rebalance()).containsExactly("free");
    assertThat(world.running("pinned")).hasSize(1);
    assertThat(rebalance()).isEmpty();
  }

  @Test
  void aServiceGivesUpItsSpreadForATaskThatNeedsAWholeNode() {
    world.nodes("a", "b").create(sized("web", 2, 1)).work().create(sized("large", 1, 3.5)).work();
    assertThat(rebalance()).containsExactly("web");
    assertThat(world.running("large")).hasSize(1);
    assertThat(world.running("web")).hasSize(2);
  }

  @Test
  void onlyTheTasksThatAreInTheWayMove() {
    world.nodes("a").create(sized("large", 1, 2)).create(withPort(sized("port", 1, 1))).work();
    world.nodes("b").create(onA(withPort(replicated("pinned", 1)))).work();
    assertThat(rebalance()).containsExactly("port");
    assertThat(world.running("pinned")).hasSize(1);
  }

  @Test
  void nothingMovesUnlessTheTaskThenFits() {
    var data = sized("db", 1, 2);
    data.getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource("data")
        .setTarget("/data");
    world.nodes("a").create(data).create(sized("web", 1, 1)).work();
    world.nodes("b").create(sized("other", 1, 1)).work().create(onA(sized("pinned", 1, 3))).work();
    assertThat(rebalance()).isEmpty();
  }

  @Test
  void theRebalanceOfOneServiceMovesNoOther() {
    world.nodes("a", "b").create(sized("free", 1, 2.4)).work();
    world.create(onA(sized("pinned", 1, 2.4))).work();
    assertThat(RebalancePlan.of(world.state(), world.service("pinned"), false)).isEmpty();
    assertThat(RebalancePlan.of(world.state(), world.service("free"), false)).hasSize(1);
  }
}
