package dev.skein.manager.plan.loop;

import static dev.skein.manager.plan.World.aNode;
import static dev.skein.manager.plan.World.aService;
import static dev.skein.manager.plan.World.replicated;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.World;
import dev.skein.manager.plan.schedule.WaitReasons;
import dev.skein.manager.service.reconcile.ReconcilePlanner;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeStatus;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import dev.skein.state.StateLimits;
import dev.skein.state.Watch;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class ControlCoreTest {
  private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");

  private static ClusterState stateWith(int nodes, long replicas) {
    var changes = new ArrayList<Change>();
    for (var node = 0; node < nodes; node++) {
      changes.add(ChangeSets.create(aNode("node-" + node)));
    }
    changes.add(ChangeSets.create(aService(replicated("web", replicas))));
    return new InMemoryStore().commit(ChangeSets.of(NOW, changes));
  }

  private static List<ChangeSet> plan(ClusterState state, long seed) {
    return new ControlCore(Planners.create(new IdSource(new Random(seed))), state).plan(NOW);
  }

  @Test
  void theSameStateAndSeedGiveTheSamePlan() {
    assertThat(plan(stateWith(3, 10), 4)).isNotEmpty().isEqualTo(plan(stateWith(3, 10), 4));
  }

  @Test
  void aLargePlanIsSplitIntoBoundedSets() {
    var world = new World().nodes("a", "b").create(replicated("web", 4_000)).work();
    world.nodeState("a", NodeState.NODE_STATE_DOWN);
    var sets = plan(world.state(), 1);
    assertThat(sets)
        .hasSizeGreaterThan(1)
        .allMatch(set -> set.getChangesCount() <= ChangeMerge.CHANGES_PER_SET_MAX)
        .allMatch(set -> set.getSerializedSize() <= ChangeMerge.BYTES_PER_SET_MAX + 1_000);
  }

  @Test
  @Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void aServiceThatWouldOutgrowTheLogWaitsAloneUntilItIsSmaller() {
    var spec = replicated("huge", 1).putLabels("filler", "x".repeat(400 << 10));
    spec.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(80).setName("p".repeat(60 << 10));
    var store = new InMemoryStore();
    store.commit(
        ChangeSets.of(
            NOW,
            ChangeSets.create(aNode("a")),
            ChangeSets.create(aService(spec)),
            ChangeSets.create(aService(replicated("web", 1)))));
    try (var watch = store.watch()) {
      var core = new ControlCore(Planners.create(new IdSource(new Random(1))), watch.initial());
      settle(core, store, watch);
      assertThat(store.state().tasksOfNode("a")).map(Task::getServiceId).containsExactly("web");

      var smaller = requireNonNull(store.state().service("huge")).toBuilder();
      smaller.getSpecBuilder().clearLabels();
      store.commit(ChangeSets.of(NOW, ChangeSets.update(smaller.build())));
      settle(core, store, watch);
      assertThat(store.state().tasksOfNode("a")).hasSize(2);
    }
  }

  @Test
  void theChangesOfOneSlotAreSplitWhenTheLogWouldRefuseThem() {
    var merge = new ChangeMerge();
    for (var i = 0; i <= StateLimits.CHANGES_PER_SET; i++) {
      var task = Task.newBuilder().setId("t" + i).setServiceId("web").setSlot(1).build();
      merge.add(new ObjectChange<>(Kinds.TASK, task, null));
    }
    assertThat(merge.toSets(NOW))
        .allSatisfy(new InMemoryStore()::commit)
        .flatMap(ChangeSet::getChangesList)
        .hasSize(StateLimits.CHANGES_PER_SET + 1);
  }

  @Test
  void aServiceThatIsUpdatedAndThenRemovedGoesAfterItsTasks() {
    var store = new InMemoryStore();
    store.commit(ChangeSets.of(NOW, ChangeSets.create(aService(replicated("web", 1)))));
    plan(store.state(), 1).forEach(store::commit);
    var service = store.state().service("web");
    var updated = service.toBuilder().setStopped(true).build();
    var task = List.copyOf(store.state().tasks().values()).getFirst();

    var merge = new ChangeMerge();
    merge.add(new ObjectChange<>(Kinds.SERVICE, service, updated));
    merge.add(new ObjectChange<>(Kinds.TASK, task, null));
    merge.add(new ObjectChange<>(Kinds.SERVICE, updated, null));
    merge.toSets(NOW).forEach(store::commit);

    assertThat(store.state().service("web")).isNull();
  }

  @Test
  void aStepFreesANameBeforeItIsTakenEvenIfAnEarlierPlannerChangesTheTaker() {
    var store = new InMemoryStore();
    var stack = Stack.newBuilder().setId("shop");
    stack.getSpecBuilder().setName("shop");
    store.commit(
        ChangeSets.of(
            NOW,
            ChangeSets.create(Kinds.STACK, stack.build()),
            ChangeSets.create(aService(replicated("giver", 1))),
            ChangeSets.create(aService(replicated("taker", 1)))));
    Planner earlier =
        (state, _, _) -> {
          var taker = state.service("taker");
          var stop = ChangeSets.update(taker.toBuilder().setStopped(true).build());
          return new Plan(taker.getStopped() ? List.of() : List.of(stop), List.of());
        };
    Planner step =
        (state, _, _) -> {
          var changes =
              List.of(
                  ChangeSets.update(Kinds.STACK, state.objects(Kinds.STACK).get("shop")),
                  renaming(state, "giver", "former"),
                  renaming(state, "taker", "giver"));
          return new Plan(state.serviceByName("former") == null ? changes : List.of(), List.of());
        };

    try (var watch = store.watch()) {
      settle(new ControlCore(List.of(earlier, step), watch.initial()), store, watch);
    }

    assertThat(store.state().serviceByName("giver").getId()).isEqualTo("taker");
    assertThat(store.state().service("taker").getStopped()).isTrue();
  }

  private static Change renaming(ClusterState state, String id, String name) {
    var service = state.service(id).toBuilder();
    service.getSpecBuilder().setName(name);
    return ChangeSets.update(service.build());
  }

  /// The most that one round may change, whatever there is to do.
  private static final int CHANGES_PER_ROUND =
      2 * ControlCore.SLOTS_PER_ROUND + ReconcilePlanner.GIVEN_UP_PER_ROUND;

  /// Plans and commits, round by round, until there is nothing to do.
  ///
  /// @return how many changes each round made
  private static List<Integer> settle(ControlCore core, InMemoryStore store, Watch watch) {
    var rounds = new ArrayList<Integer>();
    for (observe(core, watch); core.hasWork(NOW); observe(core, watch)) {
      var sets = core.plan(NOW);
      sets.forEach(store::commit);
      rounds.add(sets.stream().mapToInt(ChangeSet::getChangesCount).sum());
    }
    return rounds;
  }

  private static void observe(ControlCore core, Watch watch) {
    for (var event = watch.poll(); event != null; event = watch.poll()) {
      core.observe(event);
    }
  }

  private static void scale(InMemoryStore store, String id, long replicas) {
    var scaled = requireNonNull(store.state().service(id)).toBuilder();
    scaled.getSpecBuilder().getModeBuilder().getReplicatedBuilder().setReplicas(replicas);
    store.commit(ChangeSets.of(NOW, ChangeSets.update(scaled.build())));
  }

  @Test
  void aHugeServiceIsMadeAndTakenAwayInBoundedRounds() {
    var store = new InMemoryStore(stateWith(200, 20_000));
    var core = new ControlCore(Planners.create(new IdSource(new Random(1))), store.state());
    try (var watch = store.watch()) {
      assertThat(settle(core, store, watch)).allMatch(changes -> changes <= CHANGES_PER_ROUND);
      assertThat(store.state().taskCountOfService("web")).isEqualTo(20_000);
      assertThat(store.state().tasks().values()).noneMatch(task -> task.getNodeId().isEmpty());
      scale(store, "web", 0);
      assertThat(settle(core, store, watch)).allMatch(changes -> changes <= CHANGES_PER_ROUND);
      assertThat(store.state().tasks().values())
          .allMatch(task -> task.getDesiredState() == TaskState.TASK_STATE_REMOVE);
    }
  }

  @Test
  void whatIsScaledAwayWhileItIsBeingMadeIsMadeNoMore() {
    var store = new InMemoryStore(stateWith(3, 20_000));
    var core = new ControlCore(Planners.create(new IdSource(new Random(1))), store.state());
    try (var watch = store.watch()) {
      core.plan(NOW).forEach(store::commit);
      var made = store.state().taskCountOfService("web");
      assertThat(made).isPositive().isLessThanOrEqualTo(ReconcilePlanner.CREATED_PER_ROUND);
      scale(store, "web", 0);
      observe(core, watch);
      var next = core.plan(NOW);
      assertThat(next).isNotEmpty();
      assertThat(next.stream().flatMap(set -> set.getChangesList().stream()))
          .noneMatch(Change::hasCreate);
    }
  }

  @Test
  void whatIsScaledAwayWhileItWaitsForANodeIsNotGivenOne() {
    var store = new InMemoryStore(stateWith(0, 20_000));
    var core = new ControlCore(Planners.create(new IdSource(new Random(1))), store.state());
    try (var watch = store.watch()) {
      settle(core, store, watch);
      store.commit(ChangeSets.of(NOW, ChangeSets.create(aNode("late"))));
      scale(store, "web", 1);
      settle(core, store, watch);
      assertThat(store.state().tasks().values())
          .hasSize(1)
          .allMatch(task -> task.getNodeId().equals("late"));
    }
  }

  @Test
  void aHugeServiceLeavesTheOthersTheirPlaceInEveryRound() {
    var store = new InMemoryStore(stateWith(3, 100_000));
    var core = new ControlCore(Planners.create(new IdSource(new Random(1))), store.state());
    try (var watch = store.watch()) {
      core.plan(NOW).forEach(store::commit);
      store.commit(ChangeSets.of(NOW, ChangeSets.create(aService(replicated("small", 5)))));
      observe(core, watch);
      core.plan(NOW).forEach(store::commit);
      assertThat(store.state().tasksOfService("small"))
          .hasSize(5)
          .noneMatch(task -> task.getNodeId().isEmpty());
    }
  }

  @Test
  void thatNoNodeFitsIsWrittenOnceForAllReplicasAndNotForEach() {
    var store = new InMemoryStore(stateWith(0, 10_000));
    var core = new ControlCore(Planners.create(new IdSource(new Random(1))), store.state());
    try (var watch = store.watch()) {
      settle(core, store, watch);
      store.commit(
          ChangeSets.of(
              NOW,
              ChangeSets.create(
                  aNode("full").toBuilder()
                      .setStatus(NodeStatus.newBuilder().setState(NodeState.NODE_STATE_DOWN))
                      .build())));
      observe(core, watch);
      assertThat(settle(core, store, watch).stream().mapToInt(changes -> changes).sum())
          .isEqualTo(1);
      var reasons = new WaitReasons(store.state());
      assertThat(store.state().tasks().values())
          .hasSize(10_000)
          .allSatisfy(task ->
              assertThat(reasons.explained(task).getStatus().getErr())
                  .isEqualTo("no suitable node (1 node not ready)"));
    }
  }

  @Test
  void aTaskAndItsReplacementAreNeverInDifferentSets() {
    var world = new World().nodes("a", "b").create(replicated("web", 4_000)).work();
    world.nodeState("a", NodeState.NODE_STATE_DOWN);
    var sets = plan(world.state(), 2);
    assertThat(sets).hasSizeGreaterThan(1);
    for (var set : sets) {
      var stopped =
          set.getChangesList().stream()
              .map(change -> change.getUpdate().getTask())
              .filter(task -> task.getDesiredState() == TaskState.TASK_STATE_SHUTDOWN)
              .map(Task::getSlot);
      var created =
          set.getChangesList().stream()
              .filter(Change::hasCreate)
              .map(change -> change.getCreate().getTask().getSlot());
      assertThat(stopped).isNotEmpty().containsExactlyInAnyOrderElementsOf(created.toList());
    }
  }

  @Test
  void eachObjectIsChangedOncePerRoundHoweverManyPlannersTouchIt() {
    var sets = plan(stateWith(1, 1), 1);
    assertThat(sets).hasSize(1);
    assertThat(sets.getFirst().getChangesList())
        .singleElement()
        .satisfies(change -> {
          var task = change.getCreate().getTask();
          assertThat(task.getStatus().getState()).isEqualTo(TaskState.TASK_STATE_ASSIGNED);
          assertThat(task.getNodeId()).isEqualTo("node-0");
        });
  }

  @Test
  void aPlanThatDoesNotFitItsStateIsABug() {
    Planner wrong =
        (state, dirty, now) -> {
          var plan = Plan.builder();
          plan.update(Task.newBuilder().setId("none").build());
          return plan.build();
        };
    var core = new ControlCore(List.of(wrong), stateWith(1, 1));
    assertThatThrownBy(() -> core.plan(NOW))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("made an invalid plan: task none does not exist");
  }

  @Test
  void timeGoesOnFromAnEarlierLeadersClockThatWasAhead() {
    var ahead = NOW.plusSeconds(20);
    var store = new InMemoryStore(stateWith(1, 1));
    var first = new ControlCore(Planners.create(new IdSource(new Random(1))), store.state());
    first.plan(ahead).forEach(store::commit);
    var second = new ControlCore(Planners.create(new IdSource(new Random(2))), store.state());
    assertThat(second.time(NOW)).isEqualTo(ahead);
    assertThat(second.time(NOW.plusSeconds(1))).isEqualTo(ahead.plusSeconds(1));
  }

  @Test
  void aClockThatWasWrongByMoreThanAMinuteIsNotFollowed() {
    var store = new InMemoryStore(stateWith(1, 1));
    new ControlCore(Planners.create(new IdSource(new Random(1))), store.state())
        .plan(NOW.plus(Duration.ofHours(1)))
        .forEach(store::commit);
    var second = new ControlCore(Planners.create(new IdSource(new Random(2))), store.state());
    assertThat(second.time(NOW)).isEqualTo(NOW);
    assertThat(Times.instant(store.state().tasks().values().iterator().next().getCreatedAt()))
        .isAfter(NOW);
  }
}
