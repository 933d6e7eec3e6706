package dev.skein.manager.plan.cluster;

import static dev.skein.manager.plan.World.replicated;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.World;
import dev.skein.manager.plan.reap.ReapPlanner;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateState;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Timers for automatic remedies start again after a long time without a leader.
class WatchedTimePlannerTest {
  private static final Duration WEEKEND = Duration.ofDays(3);
  private static final Duration MOMENT = Duration.ofMillis(1);

  private final World world = new World();

  @BeforeEach
  void start() {
    world.cluster(5).nodes("a");
  }

  /// The remedy waits for its whole delay after a standstill, and elections don't extend that.
  private void assertComesOnlyAfter(Duration delay, BooleanSupplier remedy) {
    world.settle().standstill(WEEKEND).settle();
    world.changeLeader().pass(delay.minus(MOMENT));
    assertThat(remedy.getAsBoolean()).as("before the delay").isFalse();
    world.changeLeader().pass(MOMENT);
    assertThat(remedy.getAsBoolean()).as("after the delay").isTrue();
  }

  @Test
  void theTasksOfADownNodeAreOrphaned() {
    var lost = world.create(replicated("web", 1)).work().slot("web", 1).getId();
    world.nodeState("a", NodeState.NODE_STATE_DOWN);

    assertComesOnlyAfter(
        ReapPlanner.ORPHAN_WATCHED,
        () -> world.task(lost).getStatus().getState() == TaskState.TASK_STATE_ORPHANED);
  }

  @Test
  void anEphemeralNodeIsRemoved() {
    world.node("a", node -> node.setSpec(node.getSpec().toBuilder().setEphemeral(true)));
    world.nodeState("a", NodeState.NODE_STATE_DOWN);

    assertComesOnlyAfter(
        Defaults.ephemeralAfter(world.state().node("a").getSpec()),
        () -> world.state().node("a") == null);
  }

  @Test
  void anUpdateMissesItsProgressDeadline() {
    world.create(replicated("web", 2)).work();
    world.newArgs("web", "new").workExcept(task -> task.getSpecVersion() == 2);

    assertComesOnlyAfter(
        Defaults.UPDATE_PROGRESS_DEADLINE,
        () -> world.service("web").getUpdateStatus().getState() == UpdateState.UPDATE_STATE_PAUSED);
  }

  @Test
  void aDrainStopsTheRemainingReplicas() {
    world.create(replicated("web", 3)).work().nodes("b");
    world.drain("a").workExcept(task -> task.getNodeId().equals("b"));

    assertComesOnlyAfter(Defaults.DRAIN_DEADLINE, () -> world.running("web").isEmpty());
  }

  @Test
  void aSuccessorKeepsWaitingForAPredecessorThatHasNotReportedItsStop() {
    world.create(replicated("web", 1)).work().newArgs("web", "new").settle();

    world.standstill(WEEKEND).pass(Duration.ofSeconds(10));

    assertThat(world.slot("web", 1).getDesiredState()).isEqualTo(TaskState.TASK_STATE_READY);
  }

  @Test
  void aTimeFromAClockThatWasFarAheadIsCorrected() {
    world.standstill(WEEKEND).settle();

    world.elapse(WEEKEND.negated()).changeLeader().settle();

    assertThat(world.state().cluster().getWatchedSince()).isEqualTo(Times.timestamp(world.now()));
  }
}
