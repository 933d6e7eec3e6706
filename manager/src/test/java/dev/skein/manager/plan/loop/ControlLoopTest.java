package dev.skein.manager.plan.loop;

import static dev.skein.manager.plan.World.aNode;
import static dev.skein.manager.plan.World.aService;
import static dev.skein.manager.plan.World.replicated;
import static dev.skein.manager.plan.World.restartPolicy;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.Planner;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import dev.skein.state.InMemoryStore;
import dev.skein.state.StoreException;
import dev.skein.state.Watch;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(180)
class ControlLoopTest {
  private final FailingStore store = new FailingStore();
  private final LinkedBlockingQueue<Throwable> bugs = new LinkedBlockingQueue<>();

  /// A store that fails as told, before or after it has committed.
  private static final class FailingStore implements ClusterStore {
    final InMemoryStore real = new InMemoryStore();
    final AtomicInteger lostAnswers = new AtomicInteger();
    final AtomicInteger conflicts = new AtomicInteger();
    volatile boolean leads = true;

    @Override
    public ClusterState state() {
      return real.state();
    }

    @Override
    public CompletableFuture<Long> propose(ChangeSet set) {
      if (!leads) {
        return CompletableFuture.failedFuture(new StoreException.NotLeaderException(null));
      }
      if (set.getChangesCount() > 0 && conflicts.getAndUpdate(n -> Math.max(0, n - 1)) > 0) {
        return CompletableFuture.failedFuture(new StoreException.ConflictException("as told"));
      }
      var committed = real.propose(set);
      return set.getChangesCount() > 0 && lostAnswers.getAndUpdate(n -> Math.max(0, n - 1)) > 0
          ? CompletableFuture.failedFuture(new StoreException.UnavailableException("as told", null))
          : committed;
    }

    @Override
    public CompletableFuture<ClusterState> read() {
      return real.read();
    }

    @Override
    public Watch watch(Runnable available) {
      return real.watch(available);
    }
  }

  private ControlLoop loop() {
    return loop(InstantSource.system());
  }

  private ControlLoop loop(InstantSource clock) {
    var ids = new IdSource(new Random(1));
    return new ControlLoop(
        store,
        () -> Planners.create(ids),
        clock,
        System::nanoTime,
        new LoopMetrics(() -> 0),
        bugs::add);
  }

  private void create(long replicas) {
    commit(ChangeSets.create(aNode("a")), ChangeSets.create(aService(replicated("web", replicas))));
  }

  private void await(Predicate<ClusterState> condition) throws InterruptedException {
    try (var watch = store.real.watch()) {
      var state = watch.initial();
      while (!condition.test(state)) {
        state = watch.take().after();
      }
    }
  }

  private static Predicate<ClusterState> assigned(int count) {
    return state ->
        state.tasks().values().stream()
                .filter(task -> task.getStatus().getState() == TaskState.TASK_STATE_ASSIGNED)
                .count()
            == count;
  }

  @Test
  void itPlansForWhatIsThereWhenItBeginsAndForWhatIsCommittedLater() throws Exception {
    create(2);
    try (var loop = loop()) {
      loop.start(false);
      await(assigned(2));
      var web = requireNonNull(store.state().service("web"));
      var scaled = web.toBuilder();
      scaled.getSpecBuilder().getModeBuilder().getReplicatedBuilder().setReplicas(5);
      commit(ChangeSets.update(scaled.build()));
      await(assigned(5));
    }
    assertThat(bugs).isEmpty();
  }

  @Test
  void timersRestartWhenTheClockJumpsForward() throws Exception {
    var cluster = Cluster.newBuilder().setId("cluster").setFeatureLevel(FeatureLevels.PROGRAM);
    commit(ChangeSets.create(cluster.build()));
    create(1);
    var days = new AtomicInteger();
    try (var loop =
        loop(() -> InstantSource.system().instant().plus(Duration.ofDays(days.get())))) {
      loop.start(false);
      await(assigned(1));
      assertThat(store.state().cluster().hasWatchedSince()).isFalse();

      days.set(1);
      commit(ChangeSets.create(aNode("b")));
      await(state -> state.cluster().hasWatchedSince());
    }
    assertThat(bugs).isEmpty();
  }

  @Test
  void itPlansAgainAfterAConflict() throws Exception {
    store.conflicts.set(3);
    create(2);
    try (var loop = loop()) {
      loop.start(false);
      await(assigned(2));
    }
    assertThat(store.conflicts).hasValue(0);
  }

  @Test
  void aConflictLosesNeitherAScaleDownNorARemoval() throws Exception {
    create(2);
    try (var loop = loop()) {
      loop.start(false);
      await(assigned(2));
      // The loop is past its first look at everything once it has planned for a later commit.
      commit(ChangeSets.create(aService(replicated("other", 1))));
      await(assigned(3));

      var web = store.state().service("web").toBuilder();
      web.getSpecBuilder().getModeBuilder().getReplicatedBuilder().setReplicas(1);
      store.conflicts.set(1);
      commit(ChangeSets.update(web.build()));
      await(wanted(2));

      var other = store.state().service("other").toBuilder().setPendingDelete(true);
      store.conflicts.set(1);
      commit(ChangeSets.update(other.build()));
      await(wanted(1));
    }
    assertThat(store.conflicts).hasValue(0);
  }

  private static Predicate<ClusterState> wanted(int count) {
    return state -> state.tasks().values().stream().filter(TaskStates::wantsToRun).count() == count;
  }

  @Test
  void aLostAnswerMakesNoTaskTwice() throws Exception {
    store.lostAnswers.set(1);
    create(3);
    try (var loop = loop()) {
      loop.start(false);
      await(assigned(3));
      commit(ChangeSets.create(aService(replicated("other", 1))));
      await(assigned(4));
    }
    assertThat(store.state().taskCountOfService("web")).isEqualTo(3);
  }

  private void commit(Change... changes) {
    store.real.commit(ChangeSets.of(Instant.EPOCH, changes));
  }

  @Test
  void aReplacementStartsWhenItsDelayIsOverThoughNothingIsCommitted() throws Exception {
    var spec = replicated("web", 1);
    restartPolicy(spec).getDelayBuilder().setNanos((int) Duration.ofMillis(50).toNanos());
    commit(ChangeSets.create(aNode("a")), ChangeSets.create(aService(spec)));
    try (var loop = loop()) {
      loop.start(false);
      await(assigned(1));
      var task = store.state().tasks().values().iterator().next();
      commit(
          ChangeSets.status(
              task, task.getStatus().toBuilder().setState(TaskState.TASK_STATE_FAILED).build()));
      await(state ->
          state.tasks().values().stream()
              .anyMatch(each ->
                  each.getRestarts() == 1
                      && each.getDesiredState() == TaskState.TASK_STATE_RUNNING));
    }
  }

  @Test
  void aLoopThatNoLongerLeadsEndsWithoutABug() throws Exception {
    store.leads = false;
    create(1);
    try (var loop = loop()) {
      loop.start(false);
      loop.awaitEnd();
    }
    assertThat(bugs).isEmpty();
    assertThat(store.state().tasks().isEmpty()).isTrue();
  }

  @Test
  void aPlannersBugIsNotSwallowed() throws Exception {
    Planner broken =
        (state, dirty, now) -> {
          throw new IllegalStateException("a bug");
        };
    create(1);
    try (var loop =
        new ControlLoop(
            store,
            () -> List.of(broken),
            InstantSource.system(),
            System::nanoTime,
            new LoopMetrics(() -> 0),
            bugs::add)) {
      loop.start(false);
      assertThat(bugs.poll(60, TimeUnit.SECONDS)).hasMessage("a bug");
    }
  }
}
