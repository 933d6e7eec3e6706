package dev.skein.manager.plan.schedule;

import static dev.skein.manager.plan.World.replicated;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeChecks;
import dev.skein.proto.v1.NodePart;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/// The autopilot skips a node after three failed moves to it, or after one whose task never ran.
class FailedMovesTest {
  private static final Duration BUDGET = Duration.ofMinutes(2);

  private final World world = new World();

  @Test
  void aReplicaThatRunsWellAfterOneCrashLetsFurtherReplicasFollow() {
    crashTheMovedReplicaAndWait(Duration.ofSeconds(45));

    world.availability("a", NodeAvailability.NODE_AVAILABILITY_PAUSE);
    world.scale("web", 4).passWorking(Duration.ofSeconds(5));
    world.availability("a", NodeAvailability.NODE_AVAILABILITY_ACTIVE).passWorking(BUDGET);

    assertThat(nodes()).containsExactlyInAnyOrder("a", "a", "b", "b");
  }

  @Test
  void theNodeIsUsedAfterOneCrashAndAFault() {
    crashTheMovedReplicaAndWait(Duration.ofSeconds(45));

    evacuateA();

    assertThat(nodes()).containsExactlyInAnyOrder("a", "b");
  }

  @Test
  void theNodeIsUsedAfterOneCrashAndADrain() {
    crashTheMovedReplicaAndWait(Duration.ofSeconds(10));

    drainA();

    assertThat(nodes()).containsExactlyInAnyOrder("a", "b");
  }

  @Test
  void theNodeIsUsedAfterTwoRebootsThatEachFollowAMove() {
    start();
    world.passWorking(Duration.ofMinutes(1));

    rebootA();
    rebootA();

    assertThat(nodes()).containsExactlyInAnyOrder("a", "b");
  }

  @Test
  void aReplicaThatCrashesTheNodeIsMovedThereThreeTimes() {
    start();
    world.passWorking(Duration.ofMinutes(1));

    for (var i = 0; i < 3; i++) {
      rebootA();
      world.changeLeader();
    }

    assertThatAIsSkippedForAnHour();
  }

  @Test
  void theDowntimeOfANodeThatBootsSlowlyIsNoRunTime() {
    start();
    world.passWorking(Duration.ofMinutes(1));

    for (var i = 0; i < 3; i++) {
      rebootA(Duration.ofMinutes(10));
    }

    assertThatAIsSkippedForAnHour();
  }

  @Test
  void aBriefOutageThatTheTaskSurvivesDoesNotEndItsRunTime() {
    start();
    world.passWorking(Duration.ofMinutes(1));
    var moved = world.on("web", "a");
    world.nodeState("a", NodeState.NODE_STATE_DOWN).passWorking(Duration.ofSeconds(5));
    world.nodeState("a", NodeState.NODE_STATE_READY).passWorking(Duration.ofMinutes(10));
    assertThat(world.on("web", "a").getId()).isEqualTo(moved.getId());

    rebootA();

    assertThat(nodes()).containsExactlyInAnyOrder("a", "b");
  }

  @Test
  void aReplicaThatCausesTheFaultIsMovedThereThreeTimes() {
    start();
    world.passWorking(Duration.ofMinutes(1));

    for (var i = 0; i < 3; i++) {
      world.fail(world.on("web", "a")).passWorking(Duration.ofSeconds(45));
      evacuateA();
    }

    assertThatAIsSkippedForAnHour();
  }

  @Test
  void theCountOutlastsTheHistory() {
    start();
    world.passWorking(Duration.ofMinutes(1));
    rebootA();
    rebootA();
    var cluster = world.state().clusterOrEmpty().toBuilder();
    cluster.getSpecBuilder().getOrchestrationBuilder().setTaskHistoryRetentionLimit(2);
    world.change(ChangeSets.update(cluster.build()));

    rebootA();

    assertThat(world.state().tasks().values()).filteredOn(TaskStates::hasFailed).hasSizeLessThan(3);
    assertThatAIsSkippedForAnHour();
  }

  @Test
  void replicasThatFailTogetherCountOnce() {
    start();
    world.availability("a", NodeAvailability.NODE_AVAILABILITY_PAUSE);
    world.scale("web", 8).passWorking(Duration.ofSeconds(5));
    world.availability("a", NodeAvailability.NODE_AVAILABILITY_ACTIVE).passWorking(BUDGET);

    rebootA();

    assertThat(nodes()).filteredOn("a"::equals).hasSize(4);
  }

  @Test
  void aMoveThatHasLastedFiveMinutesDoesNotCount() {
    start();

    for (var i = 0; i < 4; i++) {
      world.passWorking(Duration.ofMinutes(6));
      rebootA();
    }

    assertThat(nodes()).containsExactlyInAnyOrder("a", "b");
  }

  @Test
  void aMoveWhoseTaskNeverRanCounts() {
    start();
    world.pass(Duration.ofMinutes(1));

    world.report(world.on("web", "a"), TaskState.TASK_STATE_REJECTED, "no bind source");

    assertThatAIsSkippedForAnHour();
  }

  /// Both replicas run on b when a joins.
  private void start() {
    world.cluster(5);
    var cluster = world.state().clusterOrEmpty().toBuilder();
    cluster.getSpecBuilder().getOrchestrationBuilder().setAutopilot(true);
    world.change(ChangeSets.update(cluster.build()));
    world.nodes("b");
    world.create(replicated("web", 2)).passWorking(Duration.ofMinutes(1));
    world.nodes("a");
  }

  private void crashTheMovedReplicaAndWait(Duration time) {
    start();
    world.passWorking(Duration.ofMinutes(1));
    var moved = world.on("web", "a");
    assertThat(moved.getMovedFrom()).isNotEmpty();
    world.fail(moved).passWorking(time);
    assertThat(nodes()).containsExactlyInAnyOrder("a", "b");
  }

  private void rebootA() {
    rebootA(Duration.ofMinutes(1));
  }

  private void rebootA(Duration downtime) {
    var lost = world.running("web").stream().filter(it -> it.getNodeId().equals("a")).toList();
    assertThat(lost).isNotEmpty();
    world.nodeState("a", NodeState.NODE_STATE_DOWN).passWorking(downtime);
    world.nodeState("a", NodeState.NODE_STATE_READY);
    lost.forEach(task -> world.fail(world.task(task.getId())));
    world.passWorking(BUDGET);
  }

  private void drainA() {
    world.drain("a").passWorking(Duration.ofSeconds(10));
    assertThat(nodes()).containsOnly("b");
    world.availability("a", NodeAvailability.NODE_AVAILABILITY_ACTIVE).passWorking(BUDGET);
  }

  private void evacuateA() {
    var hang = NodeConditions.of(NodePart.NODE_PART_DISK, NodeAilment.NODE_AILMENT_HANGS, "hangs");
    report(NodeChecks.newBuilder().addConditions(hang)).passWorking(Duration.ofSeconds(20));
    assertThat(nodes()).containsOnly("b");
    report(NodeChecks.newBuilder()).passWorking(BUDGET);
  }

  private World report(NodeChecks.Builder checks) {
    return world.node(
        "a", node -> node.setDescription(node.getDescriptionBuilder().setChecks(checks)));
  }

  private void assertThatAIsSkippedForAnHour() {
    world.passWorking(Duration.ofMinutes(50));
    assertThat(nodes()).containsOnly("b");
    world.passWorking(Duration.ofMinutes(11));
    assertThat(nodes()).containsExactlyInAnyOrder("a", "b");
  }

  private List<String> nodes() {
    return world.running("web").stream().map(Task::getNodeId).toList();
  }
}
