package dev.skein.manager.node.plan;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.node.state.BadLinks;
import dev.skein.manager.node.state.SickNodes;
import dev.skein.manager.plan.World;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodeChecks;
import dev.skein.proto.v1.NodePart;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateState;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Nodes that are up and do not work, with all planners.
class NodeConditionPlannerTest {
  private final World world = new World();

  @BeforeEach
  void nodes() {
    world.cluster(5).featureLevel(FeatureLevels.PROGRAM);
    for (var name : List.of("a", "b", "c")) {
      world.node(name, node -> node.setStatus(node.getStatus().toBuilder().setAddr(address(name))));
    }
  }

  private static String address(String name) {
    return "10.0.0." + (name.charAt(0) - 'a' + 1);
  }

  private World report(String name, NodeChecks.Builder checks) {
    return world.node(
        name, node -> node.setDescription(node.getDescription().toBuilder().setChecks(checks)));
  }

  private World disk(String name, NodeAilment ailment) {
    var condition = NodeConditions.of(NodePart.NODE_PART_DISK, ailment, "its disk is bad");
    return report(name, NodeChecks.newBuilder().addConditions(condition));
  }

  private World misses(String name, String... peers) {
    var checks = NodeChecks.newBuilder();
    Stream.of(peers).forEach(peer -> checks.addSilentPeers(address(peer)));
    return report(name, checks);
  }

  private boolean isSick(String name) {
    return NodeConditions.isSick(world.state().node(name));
  }

  private List<String> nodesOf(String service) {
    return world.live(service).stream().map(Task::getNodeId).sorted().toList();
  }

  private List<Problem> problems() {
    return ProblemFinder.ofState(world.state(), world.now());
  }

  @Test
  void aConditionComesAtOnceAndEndsSlowly() {
    disk("a", NodeAilment.NODE_AILMENT_FULL).settle();
    assertThat(isSick("a")).isTrue();

    report("a", NodeChecks.newBuilder()).pass(NodeConditionPlanner.LINGERING.minusSeconds(1));
    assertThat(isSick("a")).isTrue();
    world.changeLeader().pass(Duration.ofSeconds(2));

    assertThat(isSick("a")).isFalse();
  }

  @Test
  void aSickNodeGetsOnlyTheTasksThatNoOtherNodeCanTake() {
    disk("a", NodeAilment.NODE_AILMENT_FULL).settle();
    var pinned = World.replicated("pinned", 1);
    pinned.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==a");

    world.create(World.replicated("web", 4)).create(pinned).work();

    assertThat(nodesOf("web")).containsExactly("b", "b", "c", "c");
    assertThat(nodesOf("pinned")).containsExactly("a");
  }

  @Test
  void aTaskThatWaitsOnASickNodeStartsElsewhereAndARunningOneStaysOnAFullDisk() {
    world.create(World.replicated("old", 3)).work().create(World.replicated("new", 3));
    world.workExcept(task -> task.getNodeId().equals("a"));

    disk("a", NodeAilment.NODE_AILMENT_FULL).passWorking(Duration.ofMinutes(2));

    assertThat(nodesOf("new")).hasSize(3).doesNotContain("a");
    assertThat(nodesOf("old")).containsExactly("a", "b", "c");
  }

  private void assertReplicasLeaveAfterTenSeconds() {
    world.passWorking(Duration.ofSeconds(9));
    assertThat(nodesOf("web")).contains("a");
    world.passWorking(Duration.ofSeconds(1));
    assertThat(nodesOf("web")).doesNotContain("a");
  }

  @Test
  void anOldConditionOfAnotherTypeDoesNotShortenTheWaitBeforeAMove() {
    world.create(World.replicated("web", 3)).work();
    world.node(
        "a",
        node -> {
          node.getDescriptionBuilder().getProxyOutageBuilder().setOverdue(true);
          return node;
        });
    world.passWorking(Duration.ofHours(1));

    disk("a", NodeAilment.NODE_AILMENT_FAILS);

    assertReplicasLeaveAfterTenSeconds();
  }

  @Test
  void theWaitBeforeAMoveStartsWhenAConditionGetsWorse() {
    world.create(World.replicated("web", 3)).work();
    disk("a", NodeAilment.NODE_AILMENT_FULL).passWorking(Duration.ofHours(1));

    disk("a", NodeAilment.NODE_AILMENT_FAILS);

    assertReplicasLeaveAfterTenSeconds();
  }

  @Test
  void aDiskThatHangsAndFailsInTurnDoesNotPostponeAMove() {
    world.create(World.replicated("web", 3)).work();

    disk("a", NodeAilment.NODE_AILMENT_HANGS).passWorking(Duration.ofSeconds(5));
    disk("a", NodeAilment.NODE_AILMENT_FAILS).passWorking(Duration.ofSeconds(5));

    assertThat(nodesOf("web")).doesNotContain("a");
  }

  @Test
  void theWaitBeforeAMoveStartsAgainAfterAColdStart() {
    world.create(World.replicated("web", 3)).work();
    disk("a", NodeAilment.NODE_AILMENT_FAILS).passWorking(Duration.ofSeconds(5));

    world.standstill(Duration.ofHours(1));

    assertReplicasLeaveAfterTenSeconds();
  }

  @Test
  void aFailureOnASickNodeDoesNotPauseAnUpdate() {
    var spec = World.replicated("web", 3);
    spec.getUpdateConfigBuilder().setParallelism(0);
    world.create(spec).work().newArgs("web", "new");
    world.workExcept(task -> task.getNodeId().equals("a") && TaskStates.wantsToRun(task));

    disk("a", NodeAilment.NODE_AILMENT_FULL);
    world.report(world.on("web", "a"), TaskState.TASK_STATE_REJECTED, "no space left");
    world.passWorking(Duration.ofMinutes(1));

    assertThat(world.service("web").getUpdateStatus().getState())
        .isEqualTo(UpdateState.UPDATE_STATE_COMPLETED);
    assertThat(nodesOf("web")).hasSize(3).doesNotContain("a");
  }

  @Test
  void theReplicaOfANodeThatNobodyReachesMovesStartFirst() {
    world.create(World.replicated("web", 1)).work();
    var first = world.slot("web", 1);
    assertThat(first.getNodeId()).isEqualTo("a");

    misses("b", "a");
    misses("c", "a");
    misses("a", "b", "c").pass(Duration.ofSeconds(30));
    assertThat(world.live("web")).hasSize(2);
    assertThat(TaskStates.wantsToRun(world.task(first.getId()))).isTrue();
    assertThat(problems())
        .extracting(Problem::getCause)
        .containsExactly("Node a gets no answer from b, c.");

    assertThat(world.work().live("web")).extracting(Task::getNodeId).containsExactly("b");
  }

  @Test
  void ofTwoNodesThatAreCutFromEachOtherNeitherIsSickAndAProblemNamesBoth() {
    misses("a", "b");
    misses("b", "a").pass(Duration.ofMinutes(1));

    assertThat(SickNodes.of(world.state())).isEmpty();
    assertThat(problems())
        .extracting(Problem::getCause)
        .containsExactly("Node a gets no answer from b.");
  }

  @Test
  void aNodeThatHasDiedAndIsStillReadyIsNeitherSickNorCutOff() {
    misses("a", "c");
    misses("b", "c").pass(Duration.ofMinutes(1));

    assertThat(isSick("c")).isFalse();
    assertThat(problems()).isEmpty();
  }

  @Test
  void inALargeClusterOneEndReportsACutLink() {
    for (var name : List.of("d", "e", "f", "g", "h", "i", "j")) {
      world.node(name, node -> node.setStatus(node.getStatus().toBuilder().setAddr(address(name))));
    }

    misses("a", "b").pass(Duration.ofMinutes(1));

    assertThat(problems())
        .extracting(Problem::getCause)
        .containsExactly("Node a gets no answer from b.");
  }

  @Test
  void reportsAboutANodeThatHasJustReturnedDoNotCount() {
    misses("c", "a", "b");
    misses("a", "c");
    misses("b", "c").nodeState("c", NodeState.NODE_STATE_READY).pass(Duration.ofSeconds(5));
    assertThat(isSick("c")).isFalse();

    world.pass(BadLinks.SETTLING);

    assertThat(isSick("c")).isTrue();
  }

  @Test
  void whenMostNodesAreSickNothingMovesAndAPersonIsTold() {
    world.create(World.replicated("web", 3)).work();

    disk("a", NodeAilment.NODE_AILMENT_HANGS);
    disk("b", NodeAilment.NODE_AILMENT_HANGS).passWorking(Duration.ofMinutes(2));

    assertThat(nodesOf("web")).containsExactly("a", "b", "c");
    assertThat(problems()).extracting(Problem::getId).contains("node-sick/nodes", "node-sick/a");

    report("b", NodeChecks.newBuilder());
    world.passWorking(NodeConditionPlanner.LINGERING.plusSeconds(3));
    assertThat(nodesOf("web")).containsExactly("b", "b", "c");
  }
}
