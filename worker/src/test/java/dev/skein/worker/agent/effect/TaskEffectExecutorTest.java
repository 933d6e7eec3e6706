package dev.skein.worker.agent.effect;

import static dev.skein.proto.v1.TaskState.TASK_STATE_ASSIGNED;
import static dev.skein.proto.v1.TaskState.TASK_STATE_RUNNING;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.process.Signal;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.worker.agent.Lab;
import dev.skein.worker.agent.SimulatedRuntime;
import dev.skein.worker.agent.task.TaskEffect;
import dev.skein.worker.agent.task.TaskEvent;
import dev.skein.worker.agent.task.TaskStateMachine;
import dev.skein.worker.agent.task.TaskStateMachineTest;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.runtime.TaskExit;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.secret.TaskSecrets;
import dev.skein.worker.secret.TmpfsDirectories;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(180)
final class TaskEffectExecutorTest {

  private static final int EXTRA = 20;
  private static final Duration NEVER = Duration.ofDays(1);
  private static final Duration AT_ONCE = Duration.ofMillis(1);

  private final Map<String, WorkerTask> tasks = new ConcurrentHashMap<>();
  private final Map<String, TaskEvent> events = new ConcurrentHashMap<>();
  private final Semaphore told = new Semaphore(0);
  private final Semaphore begun = new Semaphore(0);
  private final BlockingQueue<CompletableFuture<TaskExit>> stopping = new LinkedBlockingQueue<>();
  private final CountDownLatch go = new CountDownLatch(1);

  private WorkerTask task(String id) {
    var assigned = TaskStateMachineTest.task(TASK_STATE_ASSIGNED, TASK_STATE_RUNNING);
    var named = AssignedTask.newBuilder(assigned);
    named.getTaskBuilder().setId(id);
    return TaskStateMachine.assigned(named.build(), Instant.EPOCH).task();
  }

  /// Prepares when it is told to, and so do its tasks end.
  private final class SlowRuntime extends SimulatedRuntime {
    @Override
    public void prepare(TaskSpec spec) {
      if (spec.id().equals("odd")) {
        throw new IllegalArgumentException("port out of range: 99999");
      }
      begun.release();
      try {
        go.await();
      } catch (InterruptedException e) {
        throw new AssertionError(e);
      }
    }

    @Override
    public CompletableFuture<TaskExit> stop(
        String taskId, @Nullable Signal signal, Duration grace) {
      var exit = new CompletableFuture<TaskExit>();
      stopping.add(exit);
      begun.release();
      return exit;
    }
  }

  private TaskEffectExecutor runner(Executor blocking, Duration operation, Duration stop) {
    return new TaskEffectExecutor(
        tasks::get,
        Map.of("process", new SlowRuntime()),
        new Lab.SimulatedPorts(),
        "host",
        blocking,
        new HealthProber("127.0.0.1", _ -> Optional.empty(), System::nanoTime),
        new TaskSecrets(new TmpfsDirectories("runner-test")),
        MigrationTracker.NONE,
        new TaskEffectExecutor.Timeouts(operation, stop),
        (id, event) -> {
          events.put(id, event);
          told.release();
        });
  }

  @Test
  void onlySoManyBeginAtOnceAndWhoeverIsTakenBackMeanwhileDoesNot() throws Exception {
    try (var blocking = Executors.newVirtualThreadPerTaskExecutor()) {
      var runner = runner(blocking, NEVER, NEVER);
      for (var i = 0; i < OperationLimiter.AT_ONCE_MAX; i++) {
        runner.run(put("first-" + i), TaskEffect.PREPARE);
      }
      begun.acquire(OperationLimiter.AT_ONCE_MAX);
      for (var i = 0; i < EXTRA; i++) {
        var later = put("later-" + i);
        runner.run(later, TaskEffect.PREPARE);
        tasks.put(later.id(), later.withGone());
      }
      go.countDown();

      told.acquire(OperationLimiter.AT_ONCE_MAX + EXTRA);
      assertThat(begun.availablePermits()).isZero();
      assertThat(events.get("first-0")).isEqualTo(new TaskEvent.Prepared());
      assertThat(events.get("later-0")).isEqualTo(new TaskEvent.Skipped());
      assertThat(events).hasSize(OperationLimiter.AT_ONCE_MAX + EXTRA);
    }
  }

  /// The agent starts a task's effects before it publishes the task's new state.
  @Test
  void aFetchAnswersEvenIfThePublishedTaskLacksItsRequest() {
    var assigned = put("old").assignment().toBuilder();
    var request = assigned.getTaskBuilder().getNextImagesBuilder().addNames("app:2").build();
    var asked = TaskStateMachine.assigned(assigned.build(), Instant.EPOCH).task();

    runner(Runnable::run, NEVER, NEVER).run(asked, TaskEffect.FETCH_NEXT_IMAGES);

    assertThat(events).containsEntry("old", new TaskEvent.NextImagesFetched(request, ""));
  }

  @Test
  void whatNobodyExpectedOfATaskFailsThatTaskAlone() throws Exception {
    try (var blocking = Executors.newVirtualThreadPerTaskExecutor()) {
      runner(blocking, NEVER, NEVER).run(put("odd"), TaskEffect.PREPARE);
      told.acquire();
      assertThat(events)
          .containsEntry("odd", new TaskEvent.PrepareFailed("port out of range: 99999"));
    }
  }

  @Test
  void whatHangsLetsOthersBeginUntilTooManyHang() throws Exception {
    try (var blocking = Executors.newVirtualThreadPerTaskExecutor()) {
      var runner = runner(blocking, AT_ONCE, NEVER);
      for (var i = 0; i < OperationLimiter.HANGING_MAX; i++) {
        runner.run(put("hangs-" + i), TaskEffect.PREPARE);
        begun.acquire();
      }
      // Those that began last may still have their turn.
      for (var i = 0; i < OperationLimiter.AT_ONCE_MAX; i++) {
        runner.run(put("later-" + i), TaskEffect.PREPARE);
      }
      told.acquire();
      assertThat(events.values())
          .containsOnly(
              new TaskEvent.PrepareFailed(
                  "this node's file systems do not answer: 32 other tasks wait for them"));
      go.countDown();
    }
    assertThat(events).hasSize(OperationLimiter.HANGING_MAX + OperationLimiter.AT_ONCE_MAX);
  }

  @Test
  void aCrowdIsStoppedAFewAtATime() throws Exception {
    try (var blocking = Executors.newVirtualThreadPerTaskExecutor()) {
      var runner = runner(blocking, NEVER, NEVER);
      for (var i = 0; i < TaskEffectExecutor.STOPS_MAX + EXTRA; i++) {
        runner.run(put("task-" + i), TaskEffect.STOP);
      }
      for (var i = 0; i < EXTRA; i++) {
        begun.acquire();
        assertThat(stopping).hasSizeLessThanOrEqualTo(TaskEffectExecutor.STOPS_MAX);
        stopping.take().complete(TaskExit.of(0, false, Instant.EPOCH));
      }
      begun.acquire(TaskEffectExecutor.STOPS_MAX);
      stopping.forEach(each -> each.complete(TaskExit.of(0, false, Instant.EPOCH)));
    }
    assertThat(events).hasSize(TaskEffectExecutor.STOPS_MAX + EXTRA);
  }

  @Test
  void tasksThatEndSlowlyLetOthersBeStopped() throws Exception {
    try (var blocking = Executors.newVirtualThreadPerTaskExecutor()) {
      var runner = runner(blocking, NEVER, AT_ONCE);
      for (var i = 0; i < TaskEffectExecutor.STOPS_MAX + EXTRA; i++) {
        runner.run(put("task-" + i), TaskEffect.STOP);
      }
      begun.acquire(TaskEffectExecutor.STOPS_MAX + EXTRA);
      assertThat(events).isEmpty();
    }
  }

  private WorkerTask put(String id) {
    var task = task(id);
    tasks.put(id, task);
    return task;
  }
}
