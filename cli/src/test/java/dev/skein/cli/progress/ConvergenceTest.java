package dev.skein.cli.progress;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.cli.progress.Convergence.Outcome;
import dev.skein.cli.progress.Convergence.Progress;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ConvergenceTest {
  private static final long SECOND = 1_000_000_000;

  private final Convergence convergence = new Convergence(false);

  @Test
  void aServiceHasConvergedOnceItsTasksRanForTheMonitorPeriod() {
    JsonObject service = service(2, "");
    assertThat(progress(service, 0, running(1)).outcome()).isNull();
    Progress whole = progress(service, SECOND, running(1), running(2));
    assertThat(whole.stableInNanos()).isEqualTo(5 * SECOND);
    assertThat(whole.outcome()).isNull();
    Progress later = progress(service, 6 * SECOND, running(1), running(2));
    assertThat(later.outcome()).isEqualTo(new Outcome(null));
  }

  @Test
  void aTaskThatFailsMeanwhileStartsThePeriodAnew() {
    JsonObject service = service(1, "");
    progress(service, 0, running(1));
    assertThat(progress(service, SECOND, task(1, "starting", "running", "")).stableInNanos())
        .isNegative();
    assertThat(progress(service, 5 * SECOND, running(1)).stableInNanos()).isEqualTo(5 * SECOND);
  }

  @Test
  void processServicesAreWatchedForOneSecondUnlessTheyNameAPeriod() {
    assertThat(Convergence.monitorNanos(service(1, "process"))).isEqualTo(SECOND);
    JsonObject named = service(1, "process");
    Json.make(named, "Spec.UpdateConfig").addProperty("Monitor", 3 * SECOND);
    assertThat(Convergence.monitorNanos(named)).isEqualTo(3 * SECOND);
    assertThat(Convergence.monitorNanos(service(1, ""))).isEqualTo(5 * SECOND);
    JsonObject byImage = service(1, "");
    Json.make(byImage, "Spec.TaskTemplate.ContainerSpec").addProperty("Image", "skein/process");
    assertThat(Convergence.monitorNanos(byImage)).isEqualTo(SECOND);
  }

  @Test
  void aSlotShowsWhyItsTaskCannotBePlacedOrKeepsFailing() {
    Progress progress =
        progress(
            service(2, ""),
            0,
            task(1, "pending", "running", "no suitable node (2 nodes not available)"),
            task(2, "ready", "ready", ""),
            task(2, "failed", "shutdown", "task: non-zero exit (1)"));
    assertThat(progress.running()).isZero();
    assertThat(ProgressView.lines(progress, false))
        .containsExactly(
            "overall progress: 0 out of 2 tasks",
            "1/2: no suitable node (2 nodes not available)",
            "2/2: task: non-zero exit (1)");
  }

  @Test
  void aTaskOnANodeThatIsDownDoesNotCount() {
    JsonArray tasks = array(running(1));
    Progress progress = convergence.progress(service(1, ""), tasks, Set.of("n1"), null, 0);
    assertThat(progress.running()).isZero();
    assertThat(progress.slots().getFirst().problem()).isEqualTo("its node is down");
  }

  @Test
  void aServiceScaledToNothingHasConvergedAtOnce() {
    assertThat(progress(service(0, ""), 0).outcome()).isEqualTo(new Outcome(null));
  }

  @Test
  void aGlobalServiceHasConvergedWhenATaskRunsOnEachNodeThatTheManagersWant() {
    JsonObject service = new JsonObject();
    Json.make(service, "Spec.Mode.Global");
    Json.make(service, "Spec.TaskTemplate").addProperty("Runtime", "process");
    JsonArray tasks = new JsonArray();
    JsonObject two = counts(2, 0, false);
    // Right after it is created, or an update of it begins, no task is up to date.
    assertThat(convergence.progress(service, tasks, Set.of(), two, 0).outcome()).isNull();
    tasks.add(running(0));
    Progress half = convergence.progress(service, tasks, Set.of(), two, 9 * SECOND);
    assertThat(half.outcome()).isNull();
    assertThat(half.stableInNanos()).isNegative();
    JsonObject other = running(0);
    other.addProperty("NodeID", "n2");
    tasks.add(other);
    assertThat(convergence.progress(service, tasks, Set.of(), two, 10 * SECOND).stableInNanos())
        .isEqualTo(SECOND);
    assertThat(convergence.progress(service, tasks, Set.of(), two, 11 * SECOND).outcome())
        .isEqualTo(new Outcome(null));
  }

  @Test
  void aGlobalServiceThatNoNodeMayRunEndsWithTheReason() {
    JsonObject service = new JsonObject();
    Json.make(service, "Spec.Mode.Global");
    JsonArray tasks = new JsonArray();
    JsonObject waiting = task(0, "pending", "running", "no suitable node");
    waiting.addProperty("NodeID", "");
    tasks.add(waiting);
    Progress progress = convergence.progress(service, tasks, Set.of(), counts(0, 0, false), 0);
    assertThat(ProgressView.lines(progress, true))
        .containsExactly("overall progress: 0 out of 0 tasks");
    assertThat(progress.mayBeSettled()).isTrue();
    assertThat(Convergence.settled(progress, explanation(false, "pending"))).isNull();
    assertThat(Convergence.settled(progress, explanation(true, "pending")))
        .isEqualTo(new Outcome(null, "no node may run it now: why"));
  }

  private static JsonObject counts(int wanted, int achieved, boolean settled) {
    JsonObject explanation = explanation(settled, "failed");
    explanation.addProperty("WantedTasks", wanted);
    explanation.addProperty("AchievedTasks", achieved);
    return explanation;
  }

  @Test
  void anUpdateThatPausesOrComesBackHasFailed() {
    assertThat(progress(status("paused"), 0).outcome())
        .isEqualTo(new Outcome("service update paused: why"));
    assertThat(progress(status("rollback_paused"), 0).outcome())
        .isEqualTo(new Outcome("service rollback paused: why"));
    assertThat(progress(status("rollback_started"), 0).rollback()).isTrue();
    progress(status("rollback_completed"), 0, running(1));
    assertThat(progress(status("rollback_completed"), 5 * SECOND, running(1)).outcome())
        .isEqualTo(new Outcome("service rolled back: why"));
  }

  @Test
  void aRollbackWhoseTasksAllRunIsNotOverBeforeItIsNotedAsComplete() {
    JsonObject running = running(1);
    progress(status("rollback_started"), 0, running);
    assertThat(progress(status("rollback_started"), 9 * SECOND, running).outcome()).isNull();
    assertThat(progress(status("rollback_completed"), 9 * SECOND, running).outcome())
        .isEqualTo(new Outcome("service rolled back: why"));
  }

  @Test
  void anUpdateThatWaitsAfterItsCanariesIsASuccessThatSaysSo() {
    assertThat(progress(status("canary"), 0).outcome()).isEqualTo(new Outcome(null, "why"));
  }

  private static JsonObject job(int total, int concurrent) {
    JsonObject service = new JsonObject();
    JsonObject job = Json.make(service, "Spec.Mode.ReplicatedJob");
    job.addProperty("TotalCompletions", total);
    job.addProperty("MaxConcurrent", concurrent);
    Json.make(service, "JobStatus.JobIteration").addProperty("Index", 1);
    return service;
  }

  private static JsonObject jobTask(int slot, int iteration, String state, String error) {
    JsonObject task = task(slot, state, "running", error);
    Json.make(task, "JobIteration").addProperty("Index", iteration);
    return task;
  }

  private static Progress lookAt(JsonObject job, JsonObject explanation, JsonObject... tasks) {
    return lookAt(1, job, explanation, tasks);
  }

  private static Progress lookAt(
      long runBefore, JsonObject job, JsonObject explanation, JsonObject... tasks) {
    return JobProgress.progress(runBefore, job, array(tasks), Set.of(), explanation);
  }

  @Test
  void aJobIsOverWhenTheManagersSaySo() {
    JsonObject[] tasks = {
      jobTask(1, 0, "running", ""), jobTask(1, 1, "complete", ""), jobTask(2, 1, "running", "")
    };
    Progress progress = lookAt(job(2, 1), counts(2, 1, false), tasks);
    assertThat(ProgressView.lines(progress, false))
        .containsExactly("job progress: 1 out of 2 complete", "active tasks: 1 out of 1 tasks");
    assertThat(progress.outcome()).isNull();
    assertThat(lookAt(job(2, 1), counts(2, 1, true)).outcome())
        .isEqualTo(new Outcome("job failed: 1 of 2 tasks did not complete: why"));
    JsonObject complete = counts(2, 2, true);
    complete.remove("Slots");
    assertThat(lookAt(job(2, 1), complete).outcome()).isEqualTo(new Outcome(null, "job complete"));
    // A global job that no node may run.
    assertThat(lookAt(job(0, 0), counts(0, 0, true)).outcome())
        .isEqualTo(new Outcome(null, "no node may run it now: why"));
  }

  @Test
  void aServiceWhoseTasksHaveEndedForGoodIsNotWaitedFor() {
    Progress progress = progress(service(2, ""), 0, task(1, "failed", "running", ""), running(2));
    assertThat(progress.mayBeSettled()).isTrue();
    assertThat(Convergence.settled(progress, explanation(false, "failed"))).isNull();
    assertThat(Convergence.settled(progress, explanation(true, "failed")))
        .isEqualTo(new Outcome("service failed: 1 out of 2 tasks ended for good: why"));
    assertThat(Convergence.settled(progress, explanation(true, "complete")))
        .isEqualTo(new Outcome(null, "1 out of 2 tasks have completed: why"));
    assertThat(progress(service(2, ""), 0, task(1, "failed", "running", "")).mayBeSettled())
        .isFalse();
  }

  private static JsonObject explanation(boolean settled, String state) {
    JsonObject explanation = new JsonObject();
    explanation.addProperty("Settled", settled);
    JsonObject slot = new JsonObject();
    slot.addProperty("State", state);
    slot.addProperty("Sentence", "why");
    JsonArray slots = array(slot);
    explanation.add("Slots", slots);
    return explanation;
  }

  @Test
  void aRollbackWhoseOptionsWereChangedIsASuccess() {
    JsonObject service = status("rollback_completed");
    service.add("PreviousSpec", new JsonObject());
    progress(service, 0, running(1));
    assertThat(progress(service, 5 * SECOND, running(1)).outcome()).isEqualTo(new Outcome(null));
  }

  @Test
  void aRollbackThatWasAskedForIsASuccess() {
    Convergence asked = new Convergence(true);
    JsonArray tasks = array(running(1));
    asked.progress(status("rollback_completed"), tasks, Set.of(), null, 0);
    assertThat(
            asked
                .progress(status("rollback_completed"), tasks, Set.of(), null, 5 * SECOND)
                .outcome())
        .isEqualTo(new Outcome(null));
  }

  @Test
  void manySlotsAreShownByTheirNumberOnly() {
    Progress few = progress(service(20, ""), 0);
    assertThat(ProgressView.lines(few, true)).hasSize(21);
    Progress many = progress(service(21, ""), 0);
    assertThat(ProgressView.lines(many, true))
        .containsExactly("overall progress: 0 out of 21 tasks");
  }

  private Progress progress(JsonObject service, long now, JsonObject... tasks) {
    return convergence.progress(service, array(tasks), Set.of(), null, now);
  }

  private static JsonObject service(int replicas, String runtime) {
    JsonObject service = new JsonObject();
    Json.make(service, "Spec.Mode.Replicated").addProperty("Replicas", replicas);
    Json.make(service, "Spec.TaskTemplate").addProperty("Runtime", runtime);
    return service;
  }

  private static JsonObject status(String state) {
    JsonObject service = service(1, "");
    JsonObject status = Json.make(service, "UpdateStatus");
    status.addProperty("State", state);
    status.addProperty("Message", "why");
    return service;
  }

  private static JsonObject task(int slot, String state, String desired, String error) {
    JsonObject task = new JsonObject();
    task.addProperty("Slot", slot);
    task.addProperty("NodeID", "n1");
    task.addProperty("DesiredState", desired);
    JsonObject status = Json.make(task, "Status");
    status.addProperty("State", state);
    status.addProperty("Err", error);
    return task;
  }

  @Test
  void nobodyWaitsForAJobThatItsScheduleBeginsOrThatNothingBegins() {
    JsonObject job = job(1, 1);
    Json.make(job, "Spec.Schedule").addProperty("Expression", "@daily");
    Json.make(job, "JobStatus").addProperty("NextExecution", "2026-01-02T00:00:00Z");
    assertThat(lookAt(job, counts(1, 0, false)).outcome())
        .isEqualTo(new Outcome(null, "job scheduled: the next run is due at 2026-01-02T00:00:00Z"));
    JsonObject waiting = job(1, 1);
    Json.make(waiting, "JobStatus").addProperty("Waiting", true);
    assertThat(lookAt(waiting, counts(1, 0, false)).outcome())
        .isEqualTo(
            new Outcome(null, "no run goes on: the job runs when it is updated or forced to"));
  }

  @Test
  void aRunOfAScheduledJobThatTheCommandBeganIsWaitedFor() {
    JsonObject job = job(1, 1);
    Json.make(job, "Spec.Schedule").addProperty("Expression", "@daily");
    JsonObject running = jobTask(1, 1, "running", "");
    assertThat(lookAt(0, job, counts(1, 0, false), running).outcome()).isNull();
    assertThat(lookAt(0, job, counts(1, 0, true)).outcome())
        .isEqualTo(new Outcome("job failed: 1 of 1 tasks did not complete: why"));

    Json.make(job, "JobStatus.JobIteration").addProperty("Index", 2);
    JsonObject next = jobTask(1, 2, "complete", "");
    assertThat(lookAt(0, job, counts(1, 1, true), running, next).outcome())
        .as("the schedule allows both runs")
        .isNull();
    assertThat(lookAt(0, job, counts(1, 0, false), jobTask(1, 1, "complete", "")).outcome())
        .isEqualTo(new Outcome(null, "job complete: the schedule has begun the next run"));
    assertThat(lookAt(0, job, counts(1, 1, true), next).outcome())
        .isEqualTo(
            new Outcome("the schedule has begun the next run before this one was seen to end"));
  }

  private static JsonObject running(int slot) {
    return task(slot, "running", "running", "");
  }

  private static JsonArray array(JsonObject... items) {
    JsonArray all = new JsonArray();
    List.of(items).forEach(all::add);
    return all;
  }
}
