package dev.skein.manager.service.reconcile;

import static dev.skein.proto.v1.ScheduleConcurrency.SCHEDULE_CONCURRENCY_ALLOW;
import static dev.skein.proto.v1.ScheduleConcurrency.SCHEDULE_CONCURRENCY_FORBID;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.World;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.manager.service.query.Convergence;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.ConvergenceState;
import dev.skein.proto.v1.GlobalJob;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ScheduleConcurrency;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Cron jobs whose runs hang, with and without a timeout. The world's clock starts at midnight.
class RunTimeoutsTest {
  private final World world = new World().cluster(1).nodes("a", "b");

  private static ServiceSpec.Builder job(String cron, ScheduleConcurrency concurrency) {
    var job = World.replicated("sum", 0);
    job.getModeBuilder().getReplicatedJobBuilder().setTotalCompletions(1).setMaxConcurrent(1);
    job.getScheduleBuilder().setExpression(cron).setConcurrency(concurrency);
    return job;
  }

  private static ServiceSpec.Builder limited(ServiceSpec.Builder job, Duration timeout) {
    job.getScheduleBuilder().setTimeout(Times.proto(timeout));
    return job;
  }

  private static ServiceSpec.Builder hourlyForTenMinutes() {
    return limited(job("@hourly", SCHEDULE_CONCURRENCY_FORBID), ofMinutes(10));
  }

  private List<Problem> problems() {
    return ProblemFinder.ofState(world.state(), world.now()).stream()
        .filter(problem -> problem.getService().equals("sum"))
        .toList();
  }

  private List<String> problemIds() {
    return problems().stream().map(Problem::getId).toList();
  }

  private List<Long> liveRuns() {
    return world.live("sum").stream().map(JobRuns::iteration).sorted().toList();
  }

  private void completeAll() {
    world.running("sum").forEach(world::complete);
    world.work();
  }

  private void force() {
    world.update(
        "sum",
        spec -> {
          spec.getTaskTemplateBuilder().setForceUpdate(1);
          return spec;
        });
  }

  @ParameterizedTest
  @CsvSource({"* * * * *, PT4M", "*/5 * * * *, PT15M", "@hourly, PT3H", "@daily, PT49H"})
  void aHungRunIsAProblemOnceItHasBlockedItsSuccessors(String cron, Duration afterCreation) {
    world.create(job(cron, SCHEDULE_CONCURRENCY_FORBID)).passWorking(afterCreation.minusSeconds(1));
    assertThat(problems()).isEmpty();
    world.changeLeader().passWorking(ofSeconds(1));
    assertThat(problemIds()).containsExactly("job-stuck/sum");
    completeAll();
    assertThat(problems()).isEmpty();
  }

  @Test
  void aJobThatAlwaysOverlapsOneDueTimeHasNoProblem() {
    world.create(job("*/5 * * * *", SCHEDULE_CONCURRENCY_FORBID)).passWorking(ofMinutes(5));
    for (var run = 0; run < 3; run++) {
      world.passWorking(ofMinutes(9));
      assertThat(problems()).isEmpty();
      completeAll();
      world.passWorking(ofMinutes(1));
    }
  }

  @Test
  void theAdvisedForcedUpdateReplacesAHungRun() {
    world.create(job("* * * * *", SCHEDULE_CONCURRENCY_FORBID)).passWorking(ofMinutes(5));
    assertThat(problems().getFirst().getRepair()).contains("update --detach --force sum");
    force();
    world.work();
    assertThat(liveRuns()).containsExactly(2L);
    assertThat(problems()).isEmpty();
  }

  @Test
  void theAdvisedTimeoutStopsConcurrentRunsThatHangAlready() {
    world.create(job("* * * * *", SCHEDULE_CONCURRENCY_ALLOW)).passWorking(ofHours(1));
    assertThat(problems().getFirst().getRepair())
        .contains("--schedule-timeout")
        .doesNotContain("--force");
    world.update("sum", spec -> limited(spec, ofMinutes(5))).passWorking(ofMinutes(1));
    assertThat(liveRuns()).containsExactly(CronJobPlanner.RUNS_MAX + 1L);
    completeAll();
    assertThat(problems()).isEmpty();
  }

  @Test
  void aTaskThatDoesNotStopIsBlamedOnItsNode() {
    world.create(job("* * * * *", SCHEDULE_CONCURRENCY_FORBID)).passWorking(ofMinutes(1));
    var hung = world.running("sum").getFirst();
    world.pass(ofSeconds(10));
    force();
    world.pass(ofMinutes(5));
    assertThat(TaskStates.isRunning(world.task(hung.getId()))).isTrue();
    assertThat(problems())
        .singleElement()
        .extracting(Problem::getText)
        .asString()
        .contains(hung.getId(), "Node " + hung.getNodeId() + " was told to stop");
  }

  @Test
  void aRunIsStoppedAtItsTimeoutAndTheJobHasFailedUntilALaterRunSucceeds() {
    world.create(hourlyForTenMinutes()).passWorking(ofMinutes(70).minusSeconds(1));
    assertThat(liveRuns()).containsExactly(1L);
    world.changeLeader().passWorking(ofSeconds(1));
    assertThat(liveRuns()).isEmpty();
    assertThat(problemIds()).containsExactly("job-failed/sum");
    var awaited = ConvergenceRequest.newBuilder().setAfterRun(0).build();
    var answer = Convergence.of(world.state(), world.service("sum"), awaited, world.now());
    assertThat(answer.getState()).isEqualTo(ConvergenceState.CONVERGENCE_STATE_FAILED);
    assertThat(answer.getMessage()).contains("exceeded its timeout");

    world.passWorking(ofMinutes(51));
    assertThat(liveRuns()).containsExactly(2L);
    assertThat(problemIds()).containsExactly("job-failed/sum");
    completeAll();
    assertThat(problems()).isEmpty();
    world.passWorking(ofMinutes(60));
    assertThat(problems()).as("the successful run has left the history").isEmpty();
  }

  @Test
  void aRunThatIsWithinItsTimeoutMayBlockOthers() {
    world.create(limited(job("* * * * *", SCHEDULE_CONCURRENCY_FORBID), ofHours(1)));
    world.passWorking(ofMinutes(59));
    assertThat(problems()).isEmpty();
    world.update("sum", spec -> limited(spec, Duration.ZERO)).passWorking(ofHours(1));
    assertThat(liveRuns()).containsExactly(1L);
    assertThat(problemIds()).containsExactly("job-stuck/sum");
  }

  @Test
  void retriesCountTowardTheTimeoutOfAnEarlierRunAndLaterRunsContinue() {
    world.create(limited(job("*/5 * * * *", SCHEDULE_CONCURRENCY_ALLOW), ofMinutes(8)));
    world.passWorking(ofMinutes(5));
    for (var minute = 0; minute < 8; minute++) {
      assertThat(liveRuns()).contains(1L);
      world.running("sum").stream().filter(it -> JobRuns.iteration(it) == 1).forEach(world::fail);
      world.changeLeader().passWorking(ofMinutes(1));
    }
    assertThat(liveRuns()).containsExactly(2L);
    assertThat(problemIds()).containsExactly("job-failed/sum");
  }

  @Test
  void aGlobalJobIsStoppedOnTheNodesThatHaveNotCompleted() {
    var global = hourlyForTenMinutes();
    global.getModeBuilder().setGlobalJob(GlobalJob.getDefaultInstance());
    world.create(global).passWorking(ofHours(1));
    for (var run = 1L; run <= 2; run++) {
      assertThat(liveRuns()).containsExactly(run, run);
      world.complete(world.running("sum").getFirst()).passWorking(ofMinutes(10));
      assertThat(liveRuns()).isEmpty();
      assertThat(problemIds()).containsExactly("job-failed/sum");
      world.passWorking(ofMinutes(50));
    }
  }

  @Test
  void aFinishedRunDoesNotTimeOutAndWorkThatIsAddedLaterGetsTheFullTime() {
    world.create(hourlyForTenMinutes()).passWorking(ofHours(1));
    completeAll();
    world.passWorking(ofMinutes(30));
    world.update(
        "sum",
        spec -> {
          spec.getModeBuilder().getReplicatedJobBuilder().setTotalCompletions(2);
          return spec;
        });
    world.passWorking(ofMinutes(9));
    assertThat(liveRuns()).containsExactly(1L);
    assertThat(problems()).isEmpty();
  }

  @Test
  void theTimeInWhichTheJobWasStoppedDoesNotCount() {
    world.create(hourlyForTenMinutes()).passWorking(ofMinutes(65));
    world.change(ChangeSets.update(world.service("sum").toBuilder().setStopped(true).build()));
    world.passWorking(ofDays(2));
    world.change(ChangeSets.update(world.service("sum").toBuilder().setStopped(false).build()));
    world.passWorking(ofMinutes(9));
    assertThat(liveRuns()).hasSize(1);
    assertThat(problems()).isEmpty();
    world.passWorking(ofMinutes(1));
    assertThat(liveRuns()).isEmpty();
  }

  @Test
  void aClockThatIsSetBackRestartsTheTimer() {
    world.create(hourlyForTenMinutes()).passWorking(ofMinutes(61));
    world.standstill(ofMinutes(1)).work();
    world.elapse(ofMinutes(-30)).changeLeader().work().passWorking(ofMinutes(9));
    assertThat(liveRuns()).containsExactly(1L);
    world.passWorking(ofMinutes(1));
    assertThat(liveRuns()).isEmpty();
  }

  @Test
  void aSuccessfulRunEndsTheProblemAfterTheClockWasSetBack() {
    world.create(hourlyForTenMinutes()).passWorking(ofMinutes(71));
    world.elapse(ofDays(-1)).changeLeader().work().passWorking(ofMinutes(50));
    assertThat(problemIds()).containsExactly("job-failed/sum");
    completeAll();
    assertThat(problems()).isEmpty();
  }

  @Test
  void aRunThatCompletedDuringAnOutageOfTheManagersDoesNotTimeOut() {
    world.create(hourlyForTenMinutes()).passWorking(ofMinutes(61));
    world.standstill(ofMinutes(30)).passWorking(ofSeconds(30));
    assertThat(liveRuns()).containsExactly(1L);
    completeAll();
    world.passWorking(ofMinutes(20));
    assertThat(problems()).isEmpty();
  }
}
