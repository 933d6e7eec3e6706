package dev.skein.manager.capacity.rearrange;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.manager.service.query.ServiceProblems;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodeChecks;
import dev.skein.proto.v1.NodePart;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Rearrangement;
import dev.skein.proto.v1.RearrangementPurpose;
import dev.skein.proto.v1.RearrangementState;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Moves of replicas that write to bind mounts and network shares, with all planners.
class SoleWriterTest {
  private static final Duration LONG = Duration.ofMinutes(5);
  private static final MountSpec BIND =
      MountSpec.newBuilder().setSource("/srv/data").setTarget("/data").build();
  private static final MountSpec NFS = nfs(":/export");
  private static final MountSpec NFS_PER_SLOT = nfs(":/export/{{.Task.Slot}}");

  private final World world = new World();

  // The most tasks of one slot that could write at the same time, on nodes that were up.
  private long writersMax;

  private static MountSpec nfs(String device) {
    var mount = BIND.toBuilder().setType(MountType.MOUNT_TYPE_VOLUME).setSource("share");
    mount
        .getVolumeOptionsBuilder()
        .getDriverConfigBuilder()
        .putOptions("type", "nfs")
        .putOptions("device", device);
    return mount.build();
  }

  private static ServiceSpec.Builder db(int replicas, MountSpec mount) {
    var spec = World.replicated("db", replicas);
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().addMounts(mount);
    return spec;
  }

  @BeforeEach
  void countWriters() {
    world.cluster(5);
    join("a");
    world.afterEachPlan(state ->
        state.tasks().values().stream()
            .filter(this::mayWrite)
            .collect(Collectors.groupingBy(Task::getSlot, Collectors.counting()))
            .values()
            .forEach(count -> writersMax = Math.max(writersMax, count)));
  }

  private World join(String... names) {
    for (var name : names) {
      world.node(
          name,
          it ->
              it.setDescription(
                  it.getDescription().toBuilder().setFeatureLevel(FeatureLevels.PROGRAM)));
    }
    return world;
  }

  private boolean mayWrite(Task task) {
    var node = world.state().node(task.getNodeId());
    return node != null
        && node.getStatus().getState() == NodeState.NODE_STATE_READY
        && !TaskStates.isTerminal(task.getStatus().getState())
        && (TaskStates.isRunning(task) || task.getDesiredState() == TaskState.TASK_STATE_RUNNING);
  }

  /// Runs all replicas on node a, and then adds two nodes.
  private Task start(ServiceSpec.Builder spec) {
    world.create(spec).work();
    join("b", "c").work();
    return world.slot("db", 1);
  }

  private World breakDiskOfA() {
    return breakDiskOfA(NodeAilment.NODE_AILMENT_FAILS);
  }

  private World breakDiskOfA(NodeAilment how) {
    var broken = NodeConditions.of(NodePart.NODE_PART_DISK, how, "its disk is broken");
    var checks = NodeChecks.newBuilder().addConditions(broken);
    return world.node(
        "a", it -> it.setDescription(it.getDescription().toBuilder().setChecks(checks)));
  }

  private void passWhileStuck(Predicate<Task> stuck) {
    for (var step = 0; step < LONG.toSeconds() / 10; step++) {
      world.workExcept(stuck).pass(Duration.ofSeconds(10));
    }
  }

  private static Predicate<Task> is(Task task) {
    return each -> each.getId().equals(task.getId());
  }

  private List<String> nodes() {
    return world.running("db").stream().map(Task::getNodeId).sorted().toList();
  }

  private String explanation() {
    var answer = ServiceExplanation.of(world.state(), world.service("db"), world.now());
    return answer.getSentencesList() + " " + answer.getSlotsList();
  }

  private void rebalance() {
    var purpose = RearrangementPurpose.REARRANGEMENT_PURPOSE_REBALANCE;
    var moves = RebalancePlan.of(world.state(), false);
    var begun = Rearrangements.begun("r", purpose, moves, List.of(), 9, false, world.now());
    var cluster = world.state().clusterOrEmpty().toBuilder().setRearrangement(begun);
    world.change(ChangeSets.update(cluster.build()));
  }

  private Rearrangement rearrangement() {
    return world.state().clusterOrEmpty().getRearrangement();
  }

  private void enableAutopilot() {
    var cluster = world.state().clusterOrEmpty().toBuilder();
    cluster.getSpecBuilder().getOrchestrationBuilder().setAutoRebalance(true);
    cluster.getSpecBuilder().getOrchestrationBuilder().setAutopilot(true);
    world.change(ChangeSets.update(cluster.build()));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void aReplicaWithABindMountStaysOnAnUnhealthyNodeAndSaysWhy(int replicas) {
    start(db(replicas, BIND));

    breakDiskOfA().passWorking(LONG);

    assertThat(writersMax).isOne();
    assertThat(nodes()).containsOnly("a");
    assertThat(explanation())
        .contains("db.1 stays on the unhealthy node a, because it has data in the path /srv/data");
  }

  @Test
  void aSoleWriterOnAShareLeavesAnUnhealthyNodeOnlyAfterItHasStopped() {
    var old = start(db(1, NFS));

    breakDiskOfA();
    passWhileStuck(is(old));
    assertThat(writersMax).isOne();
    assertThat(explanation()).contains("waits for the task before it to stop on node a");

    world.work();
    assertThat(writersMax).isOne();
    assertThat(nodes()).containsExactly("b");
  }

  @Test
  void aSoleWriterKeepsServingOnANodeThatMayBeUnableToStopIt() {
    var old = start(db(1, NFS));

    breakDiskOfA(NodeAilment.NODE_AILMENT_HANGS).passWorking(LONG);

    assertThat(world.live("db")).singleElement().matches(is(old));
    assertThat(explanation()).contains("the node may be unable to stop it");
  }

  @Test
  void theWaitForASoleWriterBecomesAProblemAndEndsWhenItsNodeIsRemoved() {
    var old = start(db(1, NFS));
    breakDiskOfA();
    passWhileStuck(is(old));
    var problem = new ServiceProblems(world.state(), world.service("db"), world.now()).ofTasks();
    assertThat(problem.getText())
        .contains("to stop on node a, or for that node to be shut down and removed");

    world.nodeState("a", NodeState.NODE_STATE_DOWN).work().removeNode("a").work();

    assertThat(nodes()).contains("b");
  }

  @Test
  void aSoleWriterKeepsRunningIfItsSuccessorCannotBePrepared() {
    var old = start(db(1, NFS));
    breakDiskOfA().pass(Duration.ofSeconds(20));

    world.report(world.on("db", "b"), TaskState.TASK_STATE_REJECTED, "no such image").settle();

    assertThat(world.live("db")).extracting(Task::getId).containsExactly(old.getId());
  }

  @Test
  void aTaskThatMayBeStartingOnAnUnhealthyNodeStopsBeforeItsReplacementStarts() {
    world.create(db(1, NFS)).settle();
    join("b", "c");
    var old = world.slot("db", 1);
    world.report(old, TaskState.TASK_STATE_STARTING, "");

    breakDiskOfA();
    passWhileStuck(is(old));
    assertThat(nodes()).isEmpty();

    world.work();
    assertThat(nodes()).containsExactly("b");
  }

  @Test
  void replicasThatShareAMountMoveStartFirst() {
    start(db(2, NFS));

    breakDiskOfA().passWorking(LONG);

    assertThat(writersMax).isEqualTo(2);
    assertThat(nodes()).containsExactly("b", "c");
  }

  @Test
  void aUserWhoChoseStartFirstGetsIt() {
    var spec = db(1, NFS);
    spec.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    start(spec);

    breakDiskOfA().passWorking(LONG);

    assertThat(writersMax).isEqualTo(2);
    assertThat(nodes()).containsExactly("b");
  }

  @Test
  void aSecondReplicaThatHasNotStartedSharesNothing() {
    start(db(1, NFS));
    world.scale("db", 2);

    breakDiskOfA();
    passWhileStuck(task -> task.getSlot() == 2);

    assertThat(writersMax).isOne();
    assertThat(nodes()).hasSize(1).doesNotContain("a");
  }

  @Test
  void aTaskOfAnEarlierRevisionKeepsItsData() {
    var spec = db(2, BIND);
    spec.getUpdateConfigBuilder().setCanary(1);
    start(spec);
    world.update(
        "db",
        next -> {
          next.getTaskTemplateBuilder().getContainerSpecBuilder().clearMounts();
          return next;
        });
    world.work();

    breakDiskOfA().passWorking(LONG);

    assertThat(world.running("db"))
        .filteredOn(task -> task.getSpecVersion() == 1)
        .extracting(Task::getNodeId)
        .containsExactly("a");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anUpdateOrDrainWaitsForASoleWriterThatDoesNotStop(boolean drain) {
    var old = start(db(1, NFS));

    if (drain) {
      world.drain("a");
    } else {
      world.newArgs("db", "new");
    }
    passWhileStuck(is(old));

    assertThat(writersMax).isOne();
    assertThat(world.work().running("db")).hasSize(1).noneMatch(is(old));
  }

  @Test
  void aLostReplicaReturnsToTheDataOfItsBindMount() {
    var old = start(db(1, BIND));
    world.nodeState("a", NodeState.NODE_STATE_DOWN).work();

    world.nodeState("a", NodeState.NODE_STATE_READY).passWorking(Duration.ofSeconds(5));

    assertThat(world.live("db")).singleElement().matches(is(old));
  }

  @Test
  void aLostTaskIsGivenUpOnceItsSuccessorIsTheOnlyWriter() {
    join("b", "c").create(db(2, NFS)).work();
    var lost = world.slot("db", 1);
    world.nodeState(lost.getNodeId(), NodeState.NODE_STATE_DOWN).work();
    assertThat(world.task(lost.getId())).matches(TaskStates::standsBy);

    world.fail(world.slot("db", 2)).settle();

    assertThat(world.task(lost.getId()).getStandbyFor()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theAutopilotSpreadsNeitherLocalDataNorSoleWriters(boolean isLocal) {
    enableAutopilot();
    start(db(3, isLocal ? BIND : NFS_PER_SLOT));

    world.passWorking(LONG);

    assertThat(nodes()).containsExactly("a", "a", "a");
  }

  @Test
  void theAutopilotSpreadsReplicasThatShareAMount() {
    enableAutopilot();
    start(db(3, NFS));

    world.passWorking(LONG);

    assertThat(nodes()).containsExactly("a", "b", "c");
  }

  @Test
  void aRequestedRebalanceMovesSoleWritersStopFirstWithinTheirBudget() {
    start(db(3, NFS_PER_SLOT).setMaxUnavailable(1));

    rebalance();
    world.workExcept(task -> !TaskStates.wantsToRun(task));
    assertThat(world.live("db")).filteredOn(TaskStates::isRunning).hasSize(2);
    world.passWorking(LONG);

    assertThat(writersMax).isOne();
    assertThat(nodes()).containsExactly("a", "b", "c");
    assertThat(rearrangement().getMessage()).isEqualTo("2 of 2 replicas moved");
  }

  @Test
  void aRebalanceStopsWhenAMovedSoleWriterFailsToStart() {
    start(db(2, NFS_PER_SLOT));
    rebalance();
    world.workExcept(task -> task.getDesiredState() == TaskState.TASK_STATE_RUNNING);

    world.report(world.on("db", "b"), TaskState.TASK_STATE_FAILED, "no mount").settle();

    assertThat(rearrangement().getState())
        .isEqualTo(RearrangementState.REARRANGEMENT_STATE_STOPPED);
    assertThat(rearrangement().getMessage()).contains("no mount");
  }

  @Test
  void aRequestedRebalanceLeavesReplicasWithTheirBindMount() {
    start(db(2, BIND));
    assertThat(RebalancePlan.of(world.state(), false)).isEmpty();
  }
}
