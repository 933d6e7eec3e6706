package dev.skein.manager.volume.plan;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// The first task of `db.1` is assigned to node `z`, which has not reported its start.
class UnreportedStartsTest {
  private final World world = VolumeWorld.create("z");

  @BeforeEach
  void assign() {
    world.create(VolumeWorld.stateful("db", "data")).settle();
    VolumeWorld.join(world, "a");
  }

  private Task replica() {
    return world.passWorking(Duration.ofSeconds(30)).slot("db", 1);
  }

  @Test
  void theReplicaWaitsForANodeThatGoesDownBecauseTheTaskMayRunThere() {
    world.nodeState("z", NodeState.NODE_STATE_DOWN).settle();
    assertThat(replica().getStatus().getErr()).contains("node z", "skein volume abandon db.1");

    world.nodeState("z", NodeState.NODE_STATE_READY).work();
    assertThat(replica().getNodeId()).isEqualTo("z");
  }

  @Test
  void aTaskThatTheNodeHasRejectedPinsNothing() {
    world.report(world.slot("db", 1), TaskState.TASK_STATE_REJECTED, "no such image");
    world.nodeState("z", NodeState.NODE_STATE_DOWN).settle();
    assertThat(replica().getNodeId()).isEqualTo("a");
  }

  @Test
  void aStartThatIsReportedAfterTheUpdateHasBegunPinsTheReplica() {
    var first = world.slot("db", 1);
    world.update(
        "db",
        spec -> {
          spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.hostname==a");
          return spec;
        });
    world.settle().report(world.task(first.getId()), TaskState.TASK_STATE_RUNNING, "").work();
    assertThat(replica().getStatus().getErr()).contains("waiting for node z");
  }
}
