package dev.skein.manager.service.query;

import static dev.skein.manager.plan.World.replicated;
import static dev.skein.manager.plan.World.restartPolicy;
import static dev.skein.proto.v1.ConvergenceState.CONVERGENCE_STATE_CONVERGED;
import static dev.skein.proto.v1.ConvergenceState.CONVERGENCE_STATE_FAILED;
import static dev.skein.proto.v1.ConvergenceState.CONVERGENCE_STATE_IDLE;
import static dev.skein.proto.v1.ConvergenceState.CONVERGENCE_STATE_PROGRESSING;
import static dev.skein.proto.v1.ConvergenceState.CONVERGENCE_STATE_VERIFYING;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.World;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.ConvergenceState;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.ScheduleConcurrency;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.SlotProgress;
import dev.skein.proto.v1.UpdateCode;
import dev.skein.proto.v1.UpdateState;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class ConvergenceTest {
  private final World world = new World().nodes("a", "b");
  private final ConvergenceRequest.Builder request = ConvergenceRequest.newBuilder();

  private ServiceConvergence ask() {
    return Convergence.of(world.state(), world.service("web"), request.build(), world.now());
  }

  private ServiceConvergence assertIs(ConvergenceState state) {
    var answer = ask();
    assertThat(answer.getState()).as("%s", answer).isEqualTo(state);
    return answer;
  }

  private Duration left() {
    return Times.duration(assertIs(CONVERGENCE_STATE_VERIFYING).getStableIn());
  }

  private static ServiceSpec.Builder neverRestarted(ServiceSpec.Builder spec) {
    restartPolicy(spec).setCondition(RestartCondition.RESTART_CONDITION_NONE);
    return spec;
  }

  private static ServiceSpec.Builder container(long replicas) {
    var spec = replicated("web", replicas);
    spec.getTaskTemplateBuilder().clearRuntime().getContainerSpecBuilder().setImage("nginx");
    return spec;
  }

  private static ServiceSpec.Builder watched(long replicas) {
    var spec = replicated("web", replicas);
    spec.getUpdateConfigBuilder().setParallelism(1).setMonitor(Times.proto(ofSeconds(3)));
    return spec;
  }

  private static ServiceSpec.Builder global() {
    var spec = watched(0);
    spec.getModeBuilder().getGlobalBuilder();
    return spec;
  }

  private static ServiceSpec.Builder job(int total) {
    var spec = replicated("web", 0);
    spec.getModeBuilder().getReplicatedJobBuilder().setTotalCompletions(total).setMaxConcurrent(1);
    return neverRestarted(spec);
  }

  @Test
  void aServiceHasConvergedOnceAllItsTasksHaveRunForTheMonitoringPeriod() {
    world.create(watched(2));
    assertThat(assertIs(CONVERGENCE_STATE_PROGRESSING).getSlotsList())
        .containsExactly(SlotProgress.getDefaultInstance(), SlotProgress.getDefaultInstance());
    world.work().pass(ofSeconds(1));
    assertThat(left()).isEqualTo(ofSeconds(2));
    world.pass(ofSeconds(2));
    assertThat(assertIs(CONVERGENCE_STATE_CONVERGED).getAchievedTasks()).isEqualTo(2);
  }

  @Test
  void theMonitoringPeriodBeginsNoEarlierThanTheCallersWatch() {
    world.create(watched(1)).work().pass(ofSeconds(60));
    request.setObserved(Times.proto(ofSeconds(1)));
    assertThat(left()).isEqualTo(ofSeconds(2));
  }

  @Test
  void aTaskThatFailsBeginsThePeriodAnewAndItsSlotSaysWhy() {
    world.create(watched(1)).work().pass(ofSeconds(2));
    world.fail(world.slot("web", 1)).settle();
    var waiting = assertIs(CONVERGENCE_STATE_PROGRESSING);
    assertThat(waiting.getSlots(0).getProblem()).isEqualTo("exit code 1");
    assertThat(waiting.getMessage()).contains("by its restart delay");
    world.passWorking(ofSeconds(5));
    request.setObserved(Times.proto(ofSeconds(7)));
    assertThat(left()).isEqualTo(ofSeconds(3));
  }

  @Test
  void processesAreWatchedForOneSecondAndContainersForFive() {
    world.create(replicated("web", 1)).work();
    assertThat(left()).isEqualTo(ofSeconds(1));
    var service = world.service("web").toBuilder().setSpec(container(1)).build();
    assertThat(Convergence.of(world.state(), service, request.build(), world.now()).getStableIn())
        .isEqualTo(Times.proto(ofSeconds(5)));
  }

  @Test
  void aServiceScaledToNothingHasConvergedOnceItsTasksAreToStop() {
    world.create(watched(1)).work().scale("web", 0);
    assertIs(CONVERGENCE_STATE_PROGRESSING);
    world.settle();
    assertIs(CONVERGENCE_STATE_CONVERGED);
  }

  @Test
  void slotsThatCannotBePlacedSayWhyAndOnlyTheFirstAreListed() {
    var spec = watched(21);
    spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.labels.x == y");
    world.create(spec).work();
    var answer = assertIs(CONVERGENCE_STATE_PROGRESSING);
    assertThat(answer.getSlotCount()).isEqualTo(21);
    assertThat(answer.getSlotsList())
        .hasSize(20)
        .allMatch(slot -> slot.getProblem().startsWith("no suitable node"));
  }

  @Test
  void aTaskOnANodeThatIsDownDoesNotCount() {
    world.create(watched(1)).work();
    world.nodeState(world.slot("web", 1).getNodeId(), NodeState.NODE_STATE_DOWN);
    assertThat(assertIs(CONVERGENCE_STATE_PROGRESSING).getSlots(0).getProblem())
        .isEqualTo("its node is down");
  }

  @Test
  void aGlobalServiceNeedsATaskOnEachNodeThatIsUp() {
    world.create(global());
    assertThat(assertIs(CONVERGENCE_STATE_PROGRESSING).getWantedTasks()).isEqualTo(2);
    world.work().nodeState("b", NodeState.NODE_STATE_DOWN).pass(ofSeconds(3));
    assertThat(assertIs(CONVERGENCE_STATE_CONVERGED).getSlotCount()).isEqualTo(1);
  }

  @Test
  void aGlobalServiceThatNoNodeMayRunIsIdleWithTheReason() {
    var spec = global();
    spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.labels.x == y");
    world.create(spec);
    assertIs(CONVERGENCE_STATE_PROGRESSING);
    world.work();
    assertThat(assertIs(CONVERGENCE_STATE_IDLE).getMessage())
        .startsWith("no node may run it now: web waits for a node");
  }

  @Test
  void tasksThatHaveEndedForGoodAreNotWaitedForUntilAnUpdateReplacesThem() {
    world.create(neverRestarted(watched(2))).work();
    world.complete(world.slot("web", 1)).work();
    assertThat(assertIs(CONVERGENCE_STATE_IDLE).getMessage())
        .startsWith("1 out of 2 tasks have completed: web.1 ended");
    world.fail(world.slot("web", 2)).work();
    assertThat(assertIs(CONVERGENCE_STATE_FAILED).getMessage())
        .startsWith("service failed: 2 out of 2 tasks ended for good: web.2 ended");
    world.newArgs("web", "mended");
    assertIs(CONVERGENCE_STATE_PROGRESSING);
  }

  @Test
  void onlyTasksOfTheCurrentSpecCountAndAPausedUpdateHasFailed() {
    world.create(watched(2)).work().newArgs("web", "new");
    assertThat(assertIs(CONVERGENCE_STATE_PROGRESSING).getAchievedTasks()).isZero();
    world.workExcept(task -> task.getSlot() == 2).fail(world.slot("web", 1)).settle();
    assertThat(assertIs(CONVERGENCE_STATE_FAILED).getMessage())
        .startsWith("service update paused: failure or early termination of task");
  }

  @Test
  void aRollbackIsAFailureUnlessItWasAskedForAndIsNotOverBeforeItIsComplete() {
    var spec = watched(1);
    spec.getUpdateConfigBuilder().setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
    world.create(spec).work().newArgs("web", "new").work();
    world.fail(world.slot("web", 1)).work().pass(ofSeconds(4));
    assertThat(assertIs(CONVERGENCE_STATE_VERIFYING).getRollingBack()).isTrue();
    world.passWorking(ofSeconds(2));
    assertThat(assertIs(CONVERGENCE_STATE_FAILED).getMessage())
        .startsWith("service rolled back: failure or early termination of task");

    var changedOptions = world.service("web").toBuilder().setPreviousSpec(spec).build();
    assertThat(
            Convergence.of(world.state(), changedOptions, request.build(), world.now()).getState())
        .isEqualTo(CONVERGENCE_STATE_CONVERGED);
    var paused = world.service("web").toBuilder();
    paused.getUpdateStatusBuilder().setState(UpdateState.UPDATE_STATE_ROLLBACK_PAUSED);
    assertThat(
            Convergence.of(world.state(), paused.build(), request.build(), world.now())
                .getMessage())
        .startsWith("service rollback paused: ");
    request.setRollback(true);
    assertIs(CONVERGENCE_STATE_CONVERGED);
  }

  @Test
  void aUsersRollbackFailsOnlyForThoseWhoWatchAnotherChange() {
    var service = world.create(watched(1)).passWorking(ofSeconds(10)).service("web").toBuilder();
    service
        .getUpdateStatusBuilder()
        .setState(UpdateState.UPDATE_STATE_ROLLBACK_COMPLETED)
        .setMessageCode(UpdateCode.UPDATE_CODE_MANUAL_ROLLBACK)
        .setMessage("other words");
    world.change(ChangeSets.update(service.build()));
    assertIs(CONVERGENCE_STATE_CONVERGED);
    request.setObserved(Times.proto(ofSeconds(10)));
    assertIs(CONVERGENCE_STATE_FAILED);
  }

  @Test
  void anUpdateThatHoldsAtItsCanariesIsIdle() {
    var spec = watched(2);
    spec.getUpdateConfigBuilder().setCanary(1);
    world.create(spec).work().newArgs("web", "new").passWorking(ofSeconds(4));
    assertThat(assertIs(CONVERGENCE_STATE_IDLE).getMessage())
        .startsWith("1 of 2 replicas run the new version");
  }

  @Test
  void aJobHasConvergedWhenItsRunIsComplete() {
    world.create(job(2)).work();
    world.complete(world.running("web").getFirst()).work();
    var half = assertIs(CONVERGENCE_STATE_PROGRESSING);
    assertThat(half.getAchievedTasks()).isEqualTo(1);
    assertThat(half.getSlotCount()).isEqualTo(1);
    assertThat(half.getConcurrentTasks()).isEqualTo(1);
    world.complete(world.running("web").getFirst()).work();
    assertThat(assertIs(CONVERGENCE_STATE_CONVERGED).getMessage()).isEqualTo("job complete");
  }

  @Test
  void aJobWhoseTaskHasFailedForGoodHasFailed() {
    world.create(job(1)).work();
    world.fail(world.running("web").getFirst()).work();
    assertThat(assertIs(CONVERGENCE_STATE_FAILED).getMessage())
        .startsWith("job failed: 1 of 1 tasks did not complete: web.1 ended");
  }

  @Test
  void ofAScheduledJobOnlyTheRunAfterTheCallersChangeIsWaitedFor() {
    var spec = job(1);
    spec.getScheduleBuilder()
        .setExpression("* * * * *")
        .setConcurrency(ScheduleConcurrency.SCHEDULE_CONCURRENCY_ALLOW);
    world.create(spec).work();
    request.setAfterRun(0);
    var scheduled = assertIs(CONVERGENCE_STATE_IDLE);
    assertThat(scheduled.getMessage())
        .isEqualTo("job scheduled: the next run is due at 2026-01-01T00:01:00Z");
    assertThat(scheduled.hasWantedTasks()).isFalse();

    world.passWorking(ofSeconds(60));
    var first = world.running("web").getFirst();
    assertIs(CONVERGENCE_STATE_PROGRESSING);
    world.passWorking(ofSeconds(60));
    assertIs(CONVERGENCE_STATE_PROGRESSING);
    world.complete(first);
    assertThat(assertIs(CONVERGENCE_STATE_CONVERGED).getMessage())
        .isEqualTo("job complete: the schedule has begun the next run");

    request.setAfterRun(1);
    world.fail(world.running("web").getFirst()).passWorking(ofSeconds(60));
    assertThat(assertIs(CONVERGENCE_STATE_FAILED).getMessage())
        .isEqualTo("the schedule has begun the next run before this one was seen to end");
    request.clearAfterRun();
    assertIs(CONVERGENCE_STATE_IDLE);
  }
}
