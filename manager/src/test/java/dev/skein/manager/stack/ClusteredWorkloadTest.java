package dev.skein.manager.stack;

import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.upgrade.admission.StrandedReplicas;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.PlacementStrategy;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UpdateState;
import dev.skein.proto.v1.Workload;
import dev.skein.state.ChangeSets;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Three services form the cluster `etcd`, on the nodes `a`, `b` and `c`.
final class ClusteredWorkloadTest extends StackWorld {
  private static final List<String> MEMBERS = List.of("etcd1", "etcd2", "etcd3");

  @BeforeEach
  void writeFile() {
    world.nodes("c");
    MEMBERS.forEach(
        name -> spec(name).setWorkload(Workload.WORKLOAD_CLUSTERED).setWorkloadGroup("etcd"));
  }

  private List<Task> tasks() {
    return MEMBERS.stream().map(this::task).toList();
  }

  /// Returns the most members that are down or have two tasks at once from now on.
  private AtomicLong watchDisruptions() {
    var most = new AtomicLong();
    var ids = MEMBERS.stream().map(name -> service(name).getId()).toList();
    world.afterEachPlan(state -> {
      var disrupted =
          ids.stream()
              .map(id -> state.tasksOfService(id).stream().filter(TaskStates::wantsToRun).toList())
              .filter(its -> its.size() != 1 || !passesChecks(its.getFirst()));
      most.accumulateAndGet(disrupted.count(), Math::max);
    });
    return most;
  }

  private static boolean passesChecks(Task task) {
    return task.getStatus().getState() == TaskState.TASK_STATE_RUNNING
        && task.getStatus().getHealth().getFailingStreak() == 0;
  }

  private void reportFailedChecks(Task task, int count) {
    var status = task.getStatus().toBuilder();
    status.getHealthBuilder().setFailingStreak(count);
    world.change(ChangeSets.status(task, status.build()));
  }

  private List<String> membersAt(long specVersion) {
    return MEMBERS.stream().filter(name -> task(name).getSpecVersion() == specVersion).toList();
  }

  private void updateAll() {
    MEMBERS.forEach(name -> world.newArgs(service(name).getId(), "new"));
  }

  private void pinAll(String node) {
    MEMBERS.forEach(name ->
        spec(name)
            .getTaskTemplateBuilder()
            .getPlacementBuilder()
            .addConstraints("node.id==" + node));
  }

  @Test
  void membersStartTogetherOnDifferentNodesEvenWithBinPacking() throws Rejection {
    for (var name : MEMBERS) {
      var placement = spec(name).getTaskTemplateBuilder().getPlacementBuilder();
      placement.setStrategy(PlacementStrategy.PLACEMENT_STRATEGY_BINPACK);
    }
    deploy();
    world.settle();
    assertThat(tasks()).map(Task::getNodeId).containsExactlyInAnyOrder("a", "b", "c");
  }

  @Test
  void membersAvoidEachOtherRatherThanABusyNode() throws Rejection {
    spec("busy").getModeBuilder().getReplicatedBuilder().setReplicas(5);
    spec("busy").getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==a");
    deployed();
    assertThat(tasks()).map(Task::getNodeId).containsExactlyInAnyOrder("a", "b", "c");
  }

  @ParameterizedTest
  @EnumSource(names = {"UPDATE_ORDER_STOP_FIRST", "UPDATE_ORDER_START_FIRST"})
  void aDeploymentReplacesOneMemberAtATime(UpdateOrder order) throws Rejection {
    MEMBERS.forEach(name -> spec(name).getUpdateConfigBuilder().setOrder(order));
    deployed();
    var most = watchDisruptions();

    MEMBERS.forEach(name -> container(name).addEnv("NEW=1"));
    deployed();

    assertThat(tasks()).map(Task::getSpecVersion).containsOnly(2L);
    assertThat(most).hasValue(1);
  }

  @Test
  void theReplicasOfOneClusteredServiceIgnoreAHigherParallelism() throws Rejection {
    var redis = spec("redis").setWorkload(Workload.WORKLOAD_CLUSTERED);
    redis.getModeBuilder().getReplicatedBuilder().setReplicas(3);
    redis.getUpdateConfigBuilder().setParallelism(0);
    deployed();
    var id = service("redis").getId();

    world.newArgs(id, "new").settle();

    assertThat(world.at(id, 2)).hasSize(1);
  }

  @Test
  void aRevisionThatFailsOnTheFirstMemberReachesNoOther() throws Rejection {
    deployed();
    updateAll();
    world.work();
    var first = tasks().stream().filter(task -> task.getSpecVersion() == 2).toList();
    assertThat(first).hasSize(1);

    world.fail(first.getFirst()).passWorking(ofMinutes(11));

    assertThat(tasks()).filteredOn(task -> task.getSpecVersion() == 2).hasSize(1);
    assertThat(MEMBERS)
        .map(name -> service(name).getUpdateStatus())
        .allMatch(status -> status.getState() == UpdateState.UPDATE_STATE_PAUSED)
        .filteredOn(status -> status.getMessage().endsWith("of the same cluster, is paused"))
        .hasSize(2);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aMemberThatRestartsWhileItWaitsForItsTurnKeepsItsRevision(boolean hasFirstFailed)
      throws Rejection {
    deployed();
    updateAll();
    world.work();
    var first = membersAt(2).getFirst();
    if (hasFirstFailed) {
      world.fail(task(first));
    }
    world.pass(ofSeconds(1));

    world.fail(task(membersAt(1).getFirst())).pass(ofSeconds(1));

    assertThat(membersAt(2)).containsExactly(first);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aManualRollbackOfTheFirstMemberEndsTheWaitingUpdates(boolean hasFirstFailed)
      throws Rejection {
    deployed();
    updateAll();
    world.work();
    var first = membersAt(2).getFirst();
    if (hasFirstFailed) {
      world.fail(task(first));
    }
    world.pass(ofSeconds(1));

    var request = UpdateServiceRequest.newBuilder().setRef(first).setRollback(true);
    admit(
        new Mutation.UpdateService(
            request.setVersion(service(first).getVersion()).build(), Set.of(), world.now()));
    world.passWorking(ofMinutes(2));

    assertThat(membersAt(1)).hasSize(2);
    assertThat(membersAt(3)).containsExactly(first);
  }

  @Test
  void aFixOfTheFailedMemberDoesNotReleaseTheFailedRevisionToTheOthers() throws Rejection {
    deployed();
    updateAll();
    world.work();
    var first = membersAt(2).getFirst();
    world.fail(task(first)).pass(ofSeconds(1));

    world.newArgs(service(first).getId(), "fixed").passWorking(ofMinutes(2));

    assertThat(membersAt(1)).hasSize(2);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void theFirstReplicaIsWatchedAloneWhateverTheParallelism(int parallelism) throws Rejection {
    var id = deployRedis(parallelism);

    world.newArgs(id, "new").work().passWorking(ofSeconds(1));
    assertThat(world.at(id, 2)).hasSize(1);
    world.fail(world.at(id, 1).getFirst()).pass(ofSeconds(1));
    assertThat(world.at(id, 2)).hasSize(1);

    world.passWorking(ofMinutes(2));
    assertThat(world.at(id, 2)).hasSize(3);
  }

  @Test
  void replicasWithoutAMajorityAreRepairedTogether() throws Rejection {
    var id = deployRedis(1);
    world.at(id, 1).forEach(world::fail);

    world.newArgs(id, "new").settle();

    assertThat(world.at(id, 2)).hasSize(3);
  }

  private String deployRedis(int parallelism) throws Rejection {
    var redis = spec("redis").setWorkload(Workload.WORKLOAD_CLUSTERED);
    redis.getModeBuilder().getReplicatedBuilder().setReplicas(3);
    redis.getUpdateConfigBuilder().setParallelism(parallelism).getMonitorBuilder().setSeconds(5);
    deployed();
    return service("redis").getId();
  }

  @Test
  void aMemberThatWasDownBeforeItsUpdateDoesNotGetAFailedRevision() throws Rejection {
    deployed();
    world.newArgs(service("etcd1").getId(), "new").work();
    world.fail(task("etcd1")).fail(task("etcd2")).settle();

    world.newArgs(service("etcd2").getId(), "new").pass(ofSeconds(1));

    assertThat(membersAt(2)).containsExactly("etcd1");
    assertThat(service("etcd2").getUpdateStatus().getMessage())
        .contains("paused because the update of etcd1");
  }

  @Test
  void anUpdateThatWaitsForAMemberDoesNotHoldUpTheFixOfThatMember() throws Rejection {
    spec("etcd1").getModeBuilder().getReplicatedBuilder().setReplicas(3);
    deployed();
    var id = service("etcd1").getId();
    world.newArgs(id, "new").work();
    world.fail(task("etcd2"));
    for (var i = 0; i < 10; i++) {
      world.pass(ofSeconds(10));
    }
    assertThat(service("etcd1").getUpdateStatus().getWaiting()).startsWith("etcd2.1");

    world.newArgs(service("etcd2").getId(), "fixed").settle();

    assertThat(task("etcd2").getSpecVersion()).isEqualTo(2);
    assertThat(world.passWorking(ofMinutes(3)).at(id, 2)).hasSize(3);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void updatesThatBeginTogetherTryOneMember(boolean areTwoDown) throws Rejection {
    MEMBERS.forEach(name -> spec(name).setMaxUnavailable(2));
    var others = spec("others").setWorkload(Workload.WORKLOAD_CLUSTERED).setWorkloadGroup("etcd");
    others.setMaxUnavailable(2).getModeBuilder().getReplicatedBuilder().setReplicas(2);
    deployed();
    if (areTwoDown) {
      world.fail(task("etcd1")).fail(task("etcd2")).settle();
    }

    updateAll();
    world.settle();

    assertThat(membersAt(2)).hasSize(1);
    world.passWorking(ofMinutes(3));
    assertThat(membersAt(2)).hasSize(3);
  }

  @Test
  void aRevisionThatFailsWithoutAQuorumStillRepairsTheOtherMembers() throws Rejection {
    deployed();
    tasks().forEach(world::fail);
    world.newArgs(service("etcd1").getId(), "new").settle();
    world.fail(task("etcd1")).settle();

    world.newArgs(service("etcd2").getId(), "new").settle();

    assertThat(membersAt(2)).containsExactly("etcd1", "etcd2");
  }

  @Test
  void aMemberThatGoesDownDuringARepairJoinsIt() throws Rejection {
    deployed();
    tasks().forEach(task -> reportFailedChecks(task, 4));
    updateAll();
    world.pass(ofSeconds(30));

    world.fail(task(membersAt(1).getFirst())).settle();

    assertThat(membersAt(2)).hasSize(2);
  }

  @Test
  void anotherUpdateOfTheFirstMemberPausesTheWaitingUpdates() throws Rejection {
    deployed();
    updateAll();
    world.pass(ofSeconds(1));
    var first = membersAt(2).getFirst();

    world.newArgs(service(first).getId(), "fixed").passWorking(ofMinutes(2));

    assertThat(membersAt(1))
        .hasSize(2)
        .allMatch(name -> service(name).getUpdateStatus().getMessage().contains(first));
  }

  @Test
  void anotherUpdateOfAllMembersCompletes() throws Rejection {
    deployed();
    updateAll();
    world.pass(ofSeconds(1));

    MEMBERS.forEach(name -> container(name).addEnv("FIXED=1"));
    deployed();

    assertThat(membersAt(3)).hasSize(3);
  }

  @Test
  void noMemberStopsWhileAnotherFailsItsHealthCheck() throws Rejection {
    deployed();
    var most = watchDisruptions();
    var drained = task("etcd2");
    reportFailedChecks(task("etcd3"), 4);

    world.newArgs(service("etcd1").getId(), "new").drain(drained.getNodeId());
    world.passWorking(ofSeconds(30));
    assertThat(service("etcd1").getUpdateStatus().getWaiting()).startsWith("etcd3.1");
    assertThat(task("etcd2").getId()).isEqualTo(drained.getId());

    reportFailedChecks(task("etcd3"), 0);
    world.passWorking(ofSeconds(30));
    assertThat(membersAt(2)).containsExactly("etcd1");
    assertThat(task("etcd2").getNodeId()).isNotEqualTo(drained.getNodeId());
    assertThat(most).hasValue(1);
  }

  @Test
  void anUpdateReplacesTheMemberThatFailsItsHealthCheckFirst() throws Rejection {
    deployed();
    var most = watchDisruptions();
    reportFailedChecks(task("etcd3"), 4);

    updateAll();
    world.settle();
    assertThat(membersAt(2)).containsExactly("etcd3");

    world.passWorking(ofMinutes(2));
    assertThat(membersAt(2)).hasSize(3);
    assertThat(most).hasValue(1);
  }

  @Test
  void membersWhoseChecksAllFailAreNotReplacedTogether() throws Rejection {
    deployed();
    tasks().forEach(task -> reportFailedChecks(task, 4));

    updateAll();
    world.pass(ofSeconds(30));

    assertThat(membersAt(2)).hasSize(1);
  }

  @Test
  void membersThatAreDownGetAFixOneServiceAfterTheOther() throws Rejection {
    deployed();
    tasks().forEach(world::fail);

    MEMBERS.forEach(name -> world.pass(ofSeconds(1)).newArgs(service(name).getId(), "new"));
    world.settle();

    assertThat(membersAt(2)).hasSize(3);
  }

  @Test
  void aRevisionThatIsRolledBackOnTheFirstMemberReachesNoOther() throws Rejection {
    for (var name : MEMBERS) {
      spec(name).getUpdateConfigBuilder().setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
    }
    deployed();
    var before = tasks().stream().map(Task::getId).toList();
    updateAll();
    world.work().passWorking(ofSeconds(1));
    var first = tasks().stream().filter(task -> task.getSpecVersion() == 2).toList();

    world.fail(first.getFirst()).passWorking(ofMinutes(2));

    assertThat(tasks()).filteredOn(task -> before.contains(task.getId())).hasSize(2);
    assertThat(MEMBERS)
        .map(name -> service(name).getUpdateStatus())
        .allMatch(status -> status.getState() == UpdateState.UPDATE_STATE_ROLLBACK_COMPLETED)
        .filteredOn(status -> status.getMessage().endsWith("of the same cluster, has failed"))
        .hasSize(2);

    updateAll();
    world.passWorking(ofMinutes(2));
    assertThat(MEMBERS)
        .map(name -> service(name).getUpdateStatus().getState())
        .containsOnly(UpdateState.UPDATE_STATE_COMPLETED);
  }

  @Test
  void anUpdateWaitsForAMissingMemberAndSaysSo() throws Rejection {
    spec("etcd1").getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==a");
    deployed();
    world.nodeState("a", NodeState.NODE_STATE_DOWN).work();

    world.newArgs(service("etcd2").getId(), "new").passWorking(ofSeconds(30));
    assertThat(task("etcd2").getSpecVersion()).isEqualTo(1);
    assertThat(service("etcd2").getUpdateStatus().getWaiting())
        .isEqualTo("etcd1.1, a member of the same cluster, is not ready");

    world.nodeState("a", NodeState.NODE_STATE_READY).passWorking(ofSeconds(30));
    assertThat(task("etcd2").getSpecVersion()).isEqualTo(2);
  }

  @Test
  void anUpdateWaitsBeyondItsDeadlineForAnotherThatIsProgressing() throws Rejection {
    MEMBERS.forEach(
        name -> spec(name).getUpdateConfigBuilder().getMonitorBuilder().setSeconds(700));
    deploy();
    world.passWorking(ofMinutes(12));

    updateAll();
    world.passWorking(ofMinutes(40));

    assertThat(MEMBERS)
        .map(name -> service(name).getUpdateStatus().getState())
        .containsOnly(UpdateState.UPDATE_STATE_COMPLETED);
  }

  @Test
  void aDeploymentStartsAStoppedMemberThatDependsOnAnUpdatingOne() throws Rejection {
    depend("etcd2", "etcd1", DependencyCondition.DEPENDENCY_CONDITION_STARTED);
    deployed();
    world.change(ChangeSets.update(StopStartSteps.stopped(world.state(), service("etcd2"))));
    world.work();

    container("etcd1").addEnv("NEW=1");
    deployed();

    assertThat(task("etcd1").getSpecVersion()).isEqualTo(2);
  }

  @Test
  void membersThatAreDownAreReplacedTogether() throws Rejection {
    deployed();
    tasks().forEach(world::fail);
    world.settle();

    updateAll();
    world.settle();

    assertThat(tasks()).map(Task::getSpecVersion).containsOnly(2L);
  }

  @Test
  void aDrainOfTwoNodesMovesOneMemberAtATime() throws Rejection {
    deployed();
    var most = watchDisruptions();

    world.drain("a").drain("b").passWorking(ofSeconds(30));

    assertThat(tasks()).map(Task::getNodeId).containsOnly("c");
    assertThat(most).hasValue(1);
  }

  @Test
  void aRebootMayNotStopSeveralMembers() throws Rejection {
    pinAll("a");
    deployed();
    assertThat(new StrandedReplicas(world.state(), world.state().node("a"), world.now()).excess())
        .hasValueSatisfying(why -> assertThat(why).contains("too many members of its cluster"));
  }

  @Test
  void aGroupEndsAtItsStack() throws Rejection {
    deployed();
    createByHand(spec("etcd1").clone().setName("stranger"));
    assertThat(WorkloadGroups.members(world.state(), service("etcd1"))).hasSize(3);
  }

  @Test
  void contradictorySpecsAreRefused() {
    var spec = spec("etcd1");
    assertThatThrownBy(() -> createByHand(spec.clone().clearWorkload()))
        .hasMessageContaining("a workload group needs the workload clustered");
    assertThatThrownBy(() -> createByHand(spec.clone().setWorkloadGroup("a b")))
        .hasMessageContaining("up to 63 letters");
    spec.getModeBuilder().getGlobalBuilder();
    assertThatThrownBy(() -> createByHand(spec)).hasMessageContaining("a global service can't");
    job("etcd1");
    assertThatThrownBy(() -> createByHand(spec)).hasMessageContaining("a job can't");
  }
}
