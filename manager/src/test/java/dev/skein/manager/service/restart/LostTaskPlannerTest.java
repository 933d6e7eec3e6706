package dev.skein.manager.service.restart;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.World;
import dev.skein.manager.session.feed.AssignmentBuilder;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class LostTaskPlannerTest {
  private final World world = new World();

  /// Returns the only task of a cluster whose only node is down.
  private Task lose() {
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM);
    world.change(ChangeSets.create(cluster.build()));
    world.nodes("a").create(World.replicated("web", 1)).work();
    var task = world.slot("web", 1);
    world.pass(Duration.ofSeconds(1)).nodeState("a", NodeState.NODE_STATE_DOWN).settle();
    return task;
  }

  private TaskState told(Task task) {
    return AssignmentBuilder.full(world.state(), world.task(task.getId()))
        .getTask()
        .getDesiredState();
  }

  @Test
  void aTaskGoesOnIfItsNodeReturnsBeforeItsSuccessorHasANode() {
    var task = lose();
    assertThat(world.live("web")).extracting(Task::getNodeId).containsExactly("");
    assertThat(told(task)).isEqualTo(TaskState.TASK_STATE_RUNNING);

    world.changeLeader().nodeState("a", NodeState.NODE_STATE_READY).work();

    assertThat(world.tasks("web")).extracting(Task::getId).containsExactly(task.getId());
    assertThat(world.slot("web", 1).getDesiredState()).isEqualTo(TaskState.TASK_STATE_RUNNING);
  }

  @ParameterizedTest
  @EnumSource(names = {"VOLUME_JOB_TYPE_CHECKPOINT", "VOLUME_JOB_TYPE_BACKUP"})
  void aTaskGoesOnIfItsDaemonHasDiedWhileItsVolumeWasRead(VolumeJobType type) {
    var task = lose();
    var job =
        VolumeJob.newBuilder()
            .setId("job")
            .setType(type)
            .setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_COPYING)
            .setSourceNodeId("a")
            .setTaskId(task.getId());
    world.change(ChangeSets.create(Kinds.VOLUME_JOB, job.build()));

    world.nodeState("a", NodeState.NODE_STATE_READY).work();

    assertThat(world.live("web")).extracting(Task::getId).containsExactly(task.getId());
  }

  @Test
  void aTaskThatWasReplacedElsewhereIsToldToStop() {
    var task = lose();
    world.nodes("b").workExcept(each -> each.getNodeId().equals("a"));
    assertThat(told(task)).isEqualTo(TaskState.TASK_STATE_RUNNING);
    world.pass(LostTaskPlanner.YOUTH);
    assertThat(told(task)).isEqualTo(TaskState.TASK_STATE_SHUTDOWN);

    world.nodeState("a", NodeState.NODE_STATE_READY).work();

    assertThat(world.live("web")).extracting(Task::getNodeId).containsExactly("b");
  }

  @Test
  void aTaskThatHasDiedWithItsMachineIsReplacedWithoutARestartDelay() {
    var task = lose();
    var successor = world.slot("web", 1);

    world.fail(world.task(task.getId())).nodeState("a", NodeState.NODE_STATE_READY).work();

    assertThat(world.running("web")).extracting(Task::getId).containsExactly(successor.getId());
  }

  @Test
  void theSuccessorIsNotStoppedWhileTheReturnedNodeIsDisconnectedAgain() {
    hiccup();
    world.nodeState("a", NodeState.NODE_STATE_DISCONNECTED).settle();
    world.pass(LostTaskPlanner.REPORTS.plusSeconds(1));

    assertThat(world.live("web")).extracting(Task::getNodeId).contains("b");
  }

  @Test
  void aTaskIsGivenUpIfItsSuccessorStartsButNeverBecomesHealthy() {
    var task = lose();
    world.nodes("b").settle();
    var successor = world.slot("web", 1);
    var status = successor.getStatus().toBuilder().setState(TaskState.TASK_STATE_STARTING);
    status.getContainerStatusBuilder().setPid(7);
    world.change(ChangeSets.status(successor, status.build()));

    world.pass(LostTaskPlanner.UNHEALTHY_WAIT.minusSeconds(1));
    assertThat(told(task)).isEqualTo(TaskState.TASK_STATE_RUNNING);
    world.pass(Duration.ofSeconds(1));
    assertThat(told(task)).isEqualTo(TaskState.TASK_STATE_SHUTDOWN);
  }

  /// Loses the task, and lets its node return while the successor on another node is starting.
  private Task hiccup() {
    var task = lose();
    world.nodes("b").settle().report(world.slot("web", 1), TaskState.TASK_STATE_STARTING, "");
    world.pass(Duration.ofSeconds(1)).nodeState("a", NodeState.NODE_STATE_READY).settle();
    return task;
  }

  @Test
  void aTaskThatCanServeIsWantedAtOnceAndItsStartingSuccessorStops() {
    var task = hiccup();
    assertThat(world.live("web")).extracting(Task::getNodeId).containsOnly("a", "b");

    world.changeLeader().pass(LostTaskPlanner.REPORTS).work();

    assertThat(world.live("web")).extracting(Task::getId).containsExactly(task.getId());
    assertThat(world.task(task.getId()).getStandbyFor()).isEmpty();
  }

  @Test
  void aYoungSuccessorDoesNotWinByRunning() {
    var task = hiccup();

    world.passWorking(Duration.ofMinutes(1));

    assertThat(world.live("web")).extracting(Task::getId).containsExactly(task.getId());
  }

  @Test
  void theReplacementOfItsSuccessorDoesNotOustAReturnedTask() {
    var task = hiccup();

    world.nodes("c").availability("b", NodeAvailability.NODE_AVAILABILITY_DRAIN);
    world.passWorking(Duration.ofMinutes(1));

    assertThat(world.live("web")).extracting(Task::getId).containsExactly(task.getId());
  }

  @Test
  void theSuccessorGoesOnIfTheNodeReportsThatTheTaskHasDied() {
    var task = hiccup();
    var successor = world.on("web", "b");

    world.fail(world.task(task.getId())).passWorking(Duration.ofSeconds(5));

    assertThat(world.live("web")).extracting(Task::getId).containsExactly(successor.getId());
  }

  @Test
  void theTaskOfANodeThatFlapsServesUntilItsSuccessorHasProvenItself() {
    var task = hiccup();
    flap("a");

    world.passWorking(Duration.ofSeconds(5));
    assertThat(told(task)).isEqualTo(TaskState.TASK_STATE_RUNNING);
    world.passWorking(LostTaskPlanner.YOUTH.plusSeconds(5));

    assertThat(world.live("web")).extracting(Task::getNodeId).containsExactly("b");
  }

  @Test
  void itStaysOnceMostNodesAreSickAlsoIfAnUnrelatedNodeHasTippedThat() {
    var task = hiccup();
    world.nodes("c", "d");
    flap("a");
    flap("c");
    world.passWorking(Duration.ofSeconds(5));
    assertThat(world.live("web")).hasSize(2);

    world.nodeState("d", NodeState.NODE_STATE_DOWN).work();

    assertThat(world.live("web")).extracting(Task::getId).containsExactly(task.getId());
  }

  private void flap(String name) {
    var returned = Times.timestamp(world.now());
    world.node(
        name,
        node ->
            node.setStatus(
                node.getStatus().toBuilder().addAllReturns(List.of(returned, returned, returned))));
  }

  @Test
  void aTaskThatIsLostDuringAStartFirstUpdateServesUntilItsSuccessorRuns() {
    var task = startFirst();
    world.nodes("b").availability("a", NodeAvailability.NODE_AVAILABILITY_PAUSE);
    world.newArgs("web", "new").settle().nodeState("a", NodeState.NODE_STATE_DOWN).settle();

    assertServesUntilItsSuccessorRuns(task);
  }

  /// Returns the only task of a start-first service, on node a.
  private Task startFirst() {
    world.change(
        ChangeSets.create(
            Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM).build()));
    var spec = World.replicated("web", 1);
    spec.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    world.nodes("a").create(spec).work();
    return world.slot("web", 1);
  }

  private void assertServesUntilItsSuccessorRuns(Task task) {
    world.nodeState("a", NodeState.NODE_STATE_READY).pass(Duration.ofSeconds(30));
    assertThat(told(task)).isEqualTo(TaskState.TASK_STATE_RUNNING);
    assertThat(world.running("web")).extracting(Task::getId).containsExactly(task.getId());

    assertThat(world.work().live("web")).extracting(Task::getNodeId).containsExactly("b");
  }

  @Test
  void aTaskThatIsLostWithItsStartFirstSuccessorServesUntilTheNextOneRuns() {
    var task = startFirst();
    world.newArgs("web", "new").settle().nodes("b");

    world.nodeState("a", NodeState.NODE_STATE_DOWN).settle();

    assertServesUntilItsSuccessorRuns(task);
  }

  @Test
  void aStartFirstUpdateMeanwhileLetsTheTaskServeUntilItsSuccessorRuns() {
    var task = startFirst();
    world.nodes("b").nodeState("a", NodeState.NODE_STATE_DOWN).settle();

    world.newArgs("web", "new").settle();

    assertServesUntilItsSuccessorRuns(task);
  }

  @Test
  void aStopReachesATaskThatHasJustReturned() {
    var task = hiccup();

    world.newArgs("web", "new").settle();

    assertThat(told(task)).isEqualTo(TaskState.TASK_STATE_SHUTDOWN);
  }

  @Test
  void aStopFirstUpdateMeanwhileEndsTheStandby() {
    var task = lose();

    world.newArgs("web", "new").settle();

    assertThat(told(task)).isEqualTo(TaskState.TASK_STATE_SHUTDOWN);
  }
}
