package dev.skein.manager.service.restart;

import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.service.query.Convergence;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.ConvergenceState;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ChangeSets;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class InterruptedJobTest {
  private final World world = new World().nodes("a");
  private final ServiceSpec.Builder bill = World.replicated("bill", 0);

  @BeforeEach
  void aJobThatMustNotBeRepeated() {
    bill.getModeBuilder().getReplicatedJobBuilder().setTotalCompletions(1).setMaxConcurrent(1);
    World.restartPolicy(bill).setCondition(RestartCondition.RESTART_CONDITION_NONE);
  }

  /// Returns the task on node a. A replicated job has another node to go to.
  private Task start(boolean global) {
    if (global) {
      bill.getModeBuilder().getGlobalJobBuilder();
    }
    var task = world.create(bill).work().on("bill", "a");
    if (!global) {
      world.nodes("b");
    }
    return task;
  }

  private List<Task> started() {
    return world.tasks("bill").stream().filter(Task::hasRunningSince).toList();
  }

  private ServiceConvergence outcome() {
    return Convergence.of(
        world.state(), world.service("bill"), ConvergenceRequest.getDefaultInstance(), world.now());
  }

  private void hasFailedAsInterrupted() {
    assertThat(outcome().getState()).isEqualTo(ConvergenceState.CONVERGENCE_STATE_FAILED);
    assertThat(outcome().getMessage()).contains("interrupted");
    world.changeLeader().passWorking(ofMinutes(60));
    assertThat(started()).hasSize(1);
    assertThat(world.live("bill")).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aLostNodeIsAwaitedAndThenTheJobFails(boolean global) {
    start(global);
    world.nodeState("a", NodeState.NODE_STATE_DOWN).passWorking(ofMinutes(4));
    assertThat(outcome().getState()).isEqualTo(ConvergenceState.CONVERGENCE_STATE_PROGRESSING);
    assertThat(outcome().getMessage()).contains("node a", "waits", "2026-01-01T00:05:00Z");
    world.passWorking(ofMinutes(1));
    assertThat(outcome().getState()).isEqualTo(ConvergenceState.CONVERGENCE_STATE_FAILED);
    world.nodeState("a", NodeState.NODE_STATE_READY).work();
    hasFailedAsInterrupted();
  }

  @Test
  void aResultThatArrivesInTimeCounts() {
    var task = start(false);
    world.nodeState("a", NodeState.NODE_STATE_DOWN).passWorking(ofMinutes(4));
    world.nodeState("a", NodeState.NODE_STATE_READY).passWorking(ofMinutes(30));
    world.complete(task).work();
    assertThat(outcome().getState()).isEqualTo(ConvergenceState.CONVERGENCE_STATE_CONVERGED);
    assertThat(started()).hasSize(1);
  }

  @Test
  void aTaskMayHaveStartedWithoutItsReportArriving() {
    world.create(bill).settle().nodes("b").nodeState("a", NodeState.NODE_STATE_DOWN);
    world.passWorking(ofMinutes(5));
    assertThat(started()).isEmpty();
    assertThat(outcome().getMessage()).contains("interrupted");
  }

  @Test
  void aRemovedNodeIsNotAwaited() {
    start(false);
    world.removeNode("a").work();
    hasFailedAsInterrupted();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aDrainWaitsUntilItsDeadline(boolean global) {
    var task = start(global);
    assertThat(world.drain("a").passWorking(ofMinutes(9)).running("bill")).containsExactly(task);
    world.passWorking(ofMinutes(1));
    world.availability("a", NodeAvailability.NODE_AVAILABILITY_ACTIVE).work();
    hasFailedAsInterrupted();
  }

  @Test
  void aShutdownOfItsHostFailsTheJob() {
    start(false);
    world.node("a", node -> node.setStatus(node.getStatus().toBuilder().setShuttingDown(true)));
    world.work();
    hasFailedAsInterrupted();
  }

  @Test
  void aTaskThatItsNodeHasStoppedIsNotRepeated() {
    world.report(start(false), TaskState.TASK_STATE_SHUTDOWN, "").work();
    hasFailedAsInterrupted();
  }

  @Test
  void aTaskThatItsNodeHasStoppedBeforeItsStartIsReplaced() {
    var task = world.create(bill).settle().on("bill", "a");
    assertThat(world.report(task, TaskState.TASK_STATE_SHUTDOWN, "").work().running("bill"))
        .hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aScheduleBeginsNoRunBesideOneThatIsAwaited(boolean global) {
    bill.getScheduleBuilder().setExpression("* * * * *");
    if (global) {
      bill.getModeBuilder().getGlobalJobBuilder();
    }
    world.create(bill).passWorking(ofMinutes(1)).nodeState("a", NodeState.NODE_STATE_DOWN);
    world.passWorking(ofMinutes(4));
    assertThat(world.tasks("bill")).hasSize(1);
    assertThat(world.service("bill").getJobStatus().getSkipped()).isEqualTo(4);
    assertThat(world.nodes("b").passWorking(ofMinutes(3)).running("bill"))
        .map(Task::getNodeId)
        .containsExactly("b");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aStopAndAStartRepeatNothing(boolean global) {
    start(global);
    for (var stopped : List.of(true, false)) {
      world.change(
          ChangeSets.update(world.service("bill").toBuilder().setStopped(stopped).build()));
      world.work();
    }
    hasFailedAsInterrupted();
  }

  @Test
  void aTaskThatPullsWhileItsHostShutsDownRunsElsewhere() {
    var task = world.create(bill).settle().on("bill", "a");
    world.report(task, TaskState.TASK_STATE_PREPARING, "").nodes("b");
    world.node("a", node -> node.setStatus(node.getStatus().toBuilder().setShuttingDown(true)));
    world.settle().report(task, TaskState.TASK_STATE_SHUTDOWN, "").work();
    assertThat(world.running("bill")).map(Task::getNodeId).containsExactly("b");
  }
}
