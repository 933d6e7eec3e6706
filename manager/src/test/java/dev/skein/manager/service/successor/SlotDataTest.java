package dev.skein.manager.service.successor;

import static dev.skein.manager.plan.World.replicated;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.state.ChangeSets;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// A replica with a roaming volume has started on `a`, which is busier than `b`. No task history is
/// kept.
final class SlotDataTest {
  private final World world = new World().cluster(0).nodes("a");

  @BeforeEach
  void start() {
    world.create(VolumeWorld.stateful("db", "data").setVolumeRoaming(true));
    var filler = replicated("filler", 3);
    filler.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==a");
    world.create(filler).passWorking(ofMinutes(1)).nodes("b");
  }

  private String node() {
    return world.passWorking(ofSeconds(6)).slot("db", 1).getNodeId();
  }

  private void stopAndStart() {
    world.change(ChangeSets.update(world.service("db").toBuilder().setStopped(true).build()));
    world.passWorking(ofSeconds(30));
    world.change(ChangeSets.update(world.service("db").toBuilder().setStopped(false).build()));
  }

  @Test
  void theReplicaReturnsToItsDataAfterAStop() {
    stopAndStart();
    assertThat(node()).isEqualTo("a");
  }

  @Test
  void theReplicaReturnsToItsDataAfterScalingToZero() {
    world.scale("db", 0).passWorking(ofSeconds(30)).scale("db", 1);
    assertThat(node()).isEqualTo("a");
  }

  @Test
  void aStartThatFailsAtOnceElsewhereLeavesTheDataWhereItIs() {
    world.drain("a").work();
    world.fail(world.on("db", "b")).settle();
    world.availability("a", NodeAvailability.NODE_AVAILABILITY_ACTIVE);

    stopAndStart();

    assertThat(node()).isEqualTo("a");
  }

  @Test
  void aReplicaThatFailsAtOnceElsewhereReturnsToItsData() {
    world.drain("a").work().availability("a", NodeAvailability.NODE_AVAILABILITY_ACTIVE);
    world.fail(world.on("db", "b"));
    assertThat(node()).isEqualTo("a");
  }

  @Test
  void aReplicaThatHasWorkedElsewhereStaysThere() {
    world.drain("a").work().availability("a", NodeAvailability.NODE_AVAILABILITY_ACTIVE);
    world.passWorking(ofMinutes(1)).fail(world.on("db", "b"));
    assertThat(node()).isEqualTo("b");
  }
}
