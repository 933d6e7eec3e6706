package dev.skein.manager.service.update;

import static dev.skein.manager.plan.World.replicated;
import static dev.skein.manager.plan.World.reservations;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.plan.schedule.SuccessorTrial;
import dev.skein.manager.service.query.Convergence;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.manager.service.state.Slot;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.ConvergenceState;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeChecks;
import dev.skein.proto.v1.NodePart;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateState;
import dev.skein.proto.v1.UpdateStatus;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// An update stops a task only if its successor has a place. The nodes have 4 GB each.
class PlaceBeforeStopTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final Duration PAST_DEADLINE = Defaults.UPDATE_PROGRESS_DEADLINE.plus(MINUTE);

  private final World world = new World();

  private static ServiceSpec.Builder sized(String name, long replicas, double gigabytes) {
    var spec = replicated(name, replicas);
    reservations(spec).setMemoryBytes((long) (gigabytes * 1e9));
    return spec;
  }

  private static ServiceSpec.Builder on(String node, ServiceSpec.Builder spec) {
    spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.hostname==" + node);
    return spec;
  }

  private static ServiceSpec.Builder onePerNode(ServiceSpec.Builder spec) {
    spec.getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
    return spec;
  }

  private void update(String name, Consumer<ServiceSpec.Builder> change) {
    world.update(
        name,
        spec -> {
          change.accept(spec);
          return spec;
        });
  }

  private void resize(String name, double gigabytes) {
    update(name, spec -> reservations(spec).setMemoryBytes((long) (gigabytes * 1e9)));
  }

  private World fillDiskOfA() {
    var full = NodeConditions.of(NodePart.NODE_PART_DISK, NodeAilment.NODE_AILMENT_FULL, "full");
    var checks = NodeChecks.newBuilder().addConditions(full);
    return world.node("a", it -> it.setDescription(it.getDescriptionBuilder().setChecks(checks)));
  }

  private UpdateStatus status() {
    return world.service("web").getUpdateStatus();
  }

  private List<Long> runningVersions() {
    return world.running("web").stream().map(Task::getSpecVersion).toList();
  }

  private ServiceConvergence convergence() {
    return Convergence.of(
        world.state(), world.service("web"), ConvergenceRequest.getDefaultInstance(), world.now());
  }

  private static boolean isStopping(Task task) {
    return !TaskStates.wantsToRun(task);
  }

  @Test
  void aConstraintThatNoNodeSatisfiesLeavesTheReplicaRunningAndSaysWhy() {
    world.nodes("a", "b").create(on("a", replicated("web", 1))).work();
    var old = world.slot("web", 1);
    update("web", spec -> on("b", spec));
    world.passWorking(MINUTE);

    var why =
        "no node can take the replacement of web.1: no suitable node (scheduling constraints not"
            + " satisfied on 2 nodes)";
    assertThat(world.live("web")).containsExactly(old);
    assertThat(status().getWaiting()).isEqualTo(why);
    assertThat(convergence().getMessage()).endsWith(why);
    assertThat(convergence().getSlots(0).getProblem()).isEqualTo(why);
    assertThat(
            ServiceExplanation.of(world.state(), world.service("web"), world.now())
                .getSentencesList())
        .contains("It waits, because " + why + ".");
  }

  @Test
  void aConstraintThatComesBackLeavesTheReplicaRunningToo() {
    world.nodes("a").create(on("gone", replicated("web", 1))).work();
    update("web", spec -> spec.getTaskTemplateBuilder().clearPlacement());
    world.work();
    update("web", spec -> on("gone", spec));
    world.passWorking(MINUTE);
    assertThat(world.running("web")).hasSize(1);
    world.newArgs("web", "next").passWorking(MINUTE);
    assertThat(world.running("web")).hasSize(1);
  }

  @Test
  void aTaskThatLeavesForTwoReasonsFreesItsCapacityOnce() {
    world.nodes("a").create(sized("sidecar", 1, 1.5)).create(sized("db", 1, 2)).work();
    world.create(sized("web", 1, 3)).work();
    var trial = new SuccessorTrial(world.state());
    trial.forget(world.slot("sidecar", 1));
    trial.forget(world.slot("sidecar", 1));

    var web = world.service("web");
    var slot = Slot.of(world.slot("web", 1));
    assertThat(trial.find(new SuccessorTrial.Successor(web, slot, web.getSpecVersion(), List.of())))
        .isInstanceOf(SuccessorTrial.NoPlace.class);
  }

  @Test
  void aReplicaIsNotEvictedByAConstraintThatItsServiceHasDropped() {
    var spec = replicated("web", 1);
    spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.labels.zone==east");
    world.nodes("a").label("a", "zone", "east").create(spec).work();
    var id = world.slot("web", 1).getId();
    update("web", it -> it.getTaskTemplateBuilder().clearPlacement());
    world.work().label("a", "zone", "west").work();

    resize("web", 5);
    world.passWorking(MINUTE);

    assertThat(world.running("web")).extracting(Task::getId).containsExactly(id);
  }

  @ParameterizedTest
  @EnumSource(
      names = {"FAILURE_ACTION_PAUSE", "FAILURE_ACTION_CONTINUE", "FAILURE_ACTION_ROLLBACK"})
  void theWaitEndsAtTheProgressDeadline(FailureAction action) {
    var spec = sized("web", 2, 1);
    spec.getUpdateConfigBuilder().setFailureAction(action);
    world.nodes("a").create(spec).work();
    var old = world.live("web");
    resize("web", 5);
    world.passWorking(PAST_DEADLINE);

    assertThat(world.live("web")).isEqualTo(old);
    assertThat(status().getState())
        .isEqualTo(
            action == FailureAction.FAILURE_ACTION_ROLLBACK
                ? UpdateState.UPDATE_STATE_ROLLBACK_COMPLETED
                : UpdateState.UPDATE_STATE_PAUSED);
    assertThat(status().getMessage()).contains("web.1", "insufficient resources on 1 node");
    assertThat(status().getWaiting()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theUpdateContinuesAsSoonAsAnotherServiceFreesCapacity(boolean leaderChanges) {
    world.nodes("a").create(sized("web", 1, 1)).create(sized("other", 1, 2)).work();
    resize("web", 3);
    world.passWorking(MINUTE);
    assertThat(runningVersions()).containsExactly(1L);

    if (leaderChanges) {
      world.changeLeader().settle();
    }
    world.scale("other", 0).work();
    assertThat(runningVersions()).containsExactly(2L);
    assertThat(status().getWaiting()).isEmpty();
  }

  @Test
  void theDeadlineCountsFromTheBeginningOfTheWait() {
    var spec = on("a", replicated("web", 2));
    spec.getUpdateConfigBuilder().setCanary(1);
    world.nodes("a").create(spec).work().newArgs("web", "new").passWorking(PAST_DEADLINE);
    world.availability("a", NodeAvailability.NODE_AVAILABILITY_PAUSE).promote("web");
    world.passWorking(MINUTE).availability("a", NodeAvailability.NODE_AVAILABILITY_ACTIVE).work();
    assertThat(runningVersions()).containsExactly(2L, 2L);
  }

  @Test
  void theMostConstrainedUpdateChoosesFirst() {
    world.nodes("a", "b", "c", "d");
    world.create(on("c", sized("x", 1, 3))).create(on("d", sized("y", 1, 3))).work();
    update(
        "x",
        spec ->
            spec.getTaskTemplateBuilder().getPlacementBuilder().setConstraints(0, "node.id!=c"));
    update(
        "y",
        spec ->
            spec.getTaskTemplateBuilder().getPlacementBuilder().setConstraints(0, "node.id==a"));
    world.work();
    assertThat(world.slot("y", 1).getNodeId()).isEqualTo("a");
    assertThat(world.slot("x", 1).getNodeId()).isNotEqualTo("c");
  }

  @Test
  void whatTheOldTaskFreesCountsAndIsHeldForItsSuccessor() {
    world.nodes("a").create(sized("web", 1, 3)).work().create(sized("large", 1, 3.5)).work();
    world.newArgs("web", "new").workExcept(PlaceBeforeStopTest::isStopping);
    world.changeLeader().passWorking(MINUTE);

    assertThat(runningVersions()).containsExactly(2L);
    assertThat(world.running("large")).isEmpty();
  }

  @Test
  void theFreeCapacityThatALargerSuccessorNeedsIsHeldToo() {
    world.nodes("a").create(sized("web", 1, 2.5)).work();
    resize("web", 3.5);
    world.workExcept(PlaceBeforeStopTest::isStopping);
    world.create(sized("small", 1, 1)).create(sized("tiny", 1, 0.5));
    world.workExcept(PlaceBeforeStopTest::isStopping);
    assertThat(world.running("tiny")).hasSize(1);
    assertThat(world.slot("small", 1).getStatus().getErr()).contains("capacity held");

    world.work();
    assertThat(runningVersions()).containsExactly(2L);
  }

  @Test
  void aGenericResourceThatTheSuccessorNamesIsHeldForIt() {
    world.node(
        "a",
        node -> {
          var resources = node.getDescriptionBuilder().getResourcesBuilder();
          resources.addGenericResources(gpu("one")).addGenericResources(gpu("two"));
          return node;
        });
    var anyGpu = GenericResource.newBuilder();
    anyGpu.getDiscreteResourceSpecBuilder().setKind("gpu").setValue(1);
    var web = replicated("web", 1);
    var other = replicated("other", 1);
    other.getModeBuilder().getGlobalBuilder();
    reservations(web).addGenericResources(anyGpu.build());
    reservations(web).getGenericResourcesBuilder(0).getDiscreteResourceSpecBuilder().setValue(2);
    reservations(other).addGenericResources(anyGpu);
    world.create(web).work();

    update("web", spec -> reservations(spec).setGenericResources(0, gpu("one")));
    world.workExcept(PlaceBeforeStopTest::isStopping);
    world.create(other).work();

    assertThat(runningVersions()).containsExactly(2L);
    assertThat(world.running("other")).hasSize(1);
  }

  private static GenericResource gpu(String name) {
    var gpu = GenericResource.newBuilder();
    gpu.getNamedResourceSpecBuilder().setKind("gpu").setValue(name);
    return gpu.build();
  }

  @Test
  void aSuccessorDoesNotWaitForTheSlowStopOfAnotherService() {
    world.nodes("a").create(sized("web", 1, 2)).create(sized("slow", 1, 2)).work();
    var slow = world.slot("slow", 1).getId();
    world.newArgs("slow", "new").workExcept(task -> task.getId().equals(slow));
    world.newArgs("web", "new").workExcept(task -> task.getId().equals(slow));
    assertThat(runningVersions()).containsExactly(2L);
  }

  @Test
  void aHoldEndsWhenItsNodeNoLongerSuitsTheSuccessor() {
    var spec = sized("web", 1, 3);
    spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.labels.ok==yes");
    world.nodes("a").label("a", "ok", "yes").create(spec).work().create(sized("other", 1, 3));
    world.work().newArgs("web", "new").workExcept(PlaceBeforeStopTest::isStopping);
    world.label("a", "ok", "no").work();
    assertThat(world.running("other")).hasSize(1);
  }

  @Test
  void aCrashedReplicaKeepsItsCapacity() {
    world.nodes("a").create(sized("web", 1, 3)).work().create(sized("large", 1, 3.5)).work();
    world.fail(world.slot("web", 1)).passWorking(MINUTE);
    assertThat(world.running("web")).hasSize(1);
  }

  @Test
  void aReplicaThatCrashesWhileTheUpdateWaitsComesBackAsItWas() {
    world.nodes("a").create(sized("web", 1, 1)).work();
    resize("web", 5);
    world.work().fail(world.slot("web", 1)).passWorking(MINUTE);
    assertThat(runningVersions()).containsExactly(1L);
  }

  @Test
  void replicasThatHaveAPlaceAreUpdatedWhileAnotherWaits() {
    var spec = replicated("web", 1);
    spec.getModeBuilder().getGlobalBuilder();
    world.nodes("a", "b").create(spec).work();
    world.availability("a", NodeAvailability.NODE_AVAILABILITY_PAUSE);
    world.newArgs("web", "new").passWorking(MINUTE);

    assertThat(world.on("web", "a").getSpecVersion()).isEqualTo(1);
    assertThat(world.on("web", "b").getSpecVersion()).isEqualTo(2);
    assertThat(status().getWaiting()).contains("web.a", "1 node not available");
  }

  @Test
  void aNodeThatCannotStartTasksIsNoPlace() {
    world.cluster(5);
    world.nodes("a", "b").create(on("a", replicated("web", 1))).work();
    fillDiskOfA().newArgs("web", "new").settle();
    assertThat(runningVersions()).containsExactly(1L);
    assertThat(status().getWaiting()).contains("tasks can't start on 1 node");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aReplicaWaitsForTheNodeWithItsBindMount(boolean isReconnecting) {
    var spec = replicated("web", 1);
    spec.getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .addMountsBuilder()
        .setSource("/srv/data")
        .setTarget("/data");
    world.cluster(5);
    for (var name : List.of("a", "b")) {
      world.node(
          name,
          it ->
              it.setDescription(it.getDescriptionBuilder().setFeatureLevel(FeatureLevels.PROGRAM)));
    }
    world.create(spec).work();
    var _ = isReconnecting ? world.nodeState("a", NodeState.NODE_STATE_UNKNOWN) : fillDiskOfA();
    world.newArgs("web", "new").passWorking(MINUTE);

    assertThat(runningVersions()).containsExactly(1L);
    assertThat(status().getWaiting()).contains("node a, which has its local data");
  }

  @Test
  void anUnhealthyNodeDoesNotBlockTheUpdateOfAReplicaThatIsDown() {
    world.cluster(5);
    world.nodes("a", "b").create(on("a", replicated("web", 1))).work();
    fillDiskOfA().fail(world.slot("web", 1)).settle().newArgs("web", "new").settle();
    assertThat(world.at("web", 2)).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"a", "b", "c"})
  void aSlotThatWasAlreadyPendingDoesNotBlockTheRollout(String lost) {
    var spec = onePerNode(replicated("web", 3));
    spec.getUpdateConfigBuilder().setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
    world.nodes("a", "b", "c").create(spec).work();
    world.nodeState(lost, NodeState.NODE_STATE_DOWN).work();
    world.afterEachPlan(_ -> assertThat(world.running("web")).isNotEmpty());
    world.newArgs("web", "new").passWorking(MINUTE);

    assertThat(runningVersions()).containsExactly(2L, 2L);
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_COMPLETED);
    assertThat(convergence().getState()).isEqualTo(ConvergenceState.CONVERGENCE_STATE_IDLE);
    assertThat(convergence().getWantedTasks()).isEqualTo(3);
    assertThat(convergence().getMessage()).contains("is still pending: no suitable node");

    world.passWorking(PAST_DEADLINE).nodeState(lost, NodeState.NODE_STATE_READY).work();
    assertThat(runningVersions()).containsExactly(2L, 2L, 2L);
  }

  @Test
  void aNodeThatDiesDuringTheRolloutDoesNotBlockTheOtherSlots() {
    world.nodes("a", "b", "c").create(onePerNode(replicated("web", 3))).work();
    update("web", spec -> spec.getUpdateConfigBuilder().getDelayBuilder().setSeconds(10));
    world.newArgs("web", "new").work();
    world.nodeState(world.at("web", 2).getFirst().getNodeId(), NodeState.NODE_STATE_DOWN);
    world.passWorking(MINUTE);

    assertThat(runningVersions()).containsExactly(2L, 2L);
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_COMPLETED);
  }

  @Test
  void aNewReplicaThatIsAboutToGetItsCapacityCountsAgainstTheParallelism() {
    world.nodes("a").create(sized("web", 2, 2)).work().scale("web", 1);
    world.workExcept(PlaceBeforeStopTest::isStopping).newArgs("web", "new").scale("web", 2);
    world.afterEachPlan(_ -> assertThat(world.running("web")).isNotEmpty());
    world.workExcept(PlaceBeforeStopTest::isStopping).passWorking(MINUTE);
    assertThat(runningVersions()).containsExactly(2L, 2L);
  }

  @Test
  void aPendingSlotIsNoCanary() {
    var spec = onePerNode(replicated("web", 3));
    spec.getUpdateConfigBuilder().setCanary(1);
    world.nodes("a", "b").create(spec).work().newArgs("web", "new").passWorking(MINUTE);

    assertThat(runningVersions()).containsExactlyInAnyOrder(1L, 2L);
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_CANARY);
  }

  @Test
  void anUpdateFailsIfNoneOfItsTasksEverRuns() {
    world.nodes("a").create(sized("web", 2, 5)).work().newArgs("web", "new");
    world.passWorking(PAST_DEADLINE);
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_PAUSED);
  }

  @Test
  void anUpdateFailsIfTheReplicasThatItAddsDoNotFit() {
    world.nodes("a", "b").create(onePerNode(replicated("web", 2))).work();
    world.newArgs("web", "new").scale("web", 3).passWorking(PAST_DEADLINE);

    assertThat(runningVersions()).containsExactly(2L, 2L);
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_PAUSED);
  }

  @Test
  void parallelReplacementsKeepTheSpread() {
    var spec = onePerNode(replicated("web", 2));
    spec.getUpdateConfigBuilder().setParallelism(0);
    spec.getTaskTemplateBuilder()
        .getPlacementBuilder()
        .addPreferencesBuilder()
        .getSpreadBuilder()
        .setSpreadDescriptor("node.labels.zone");
    world.nodes("a", "b").label("a", "zone", "2").label("b", "zone", "1").create(spec).work();
    world.nodes("c").label("c", "zone", "2").newArgs("web", "new").work();
    assertThat(world.on("web", "b").getSpecVersion()).isEqualTo(2);
  }
}
