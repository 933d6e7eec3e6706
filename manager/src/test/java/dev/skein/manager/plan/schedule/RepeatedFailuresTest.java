package dev.skein.manager.plan.schedule;

import static dev.skein.manager.plan.World.replicated;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.node.NodeConditions;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodeChecks;
import dev.skein.proto.v1.NodePart;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateState;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// A slot that keeps failing on a node tries other nodes.
class RepeatedFailuresTest {
  private final World world = new World();
  private final List<String> failedOn = new ArrayList<>();
  private int failedMoves;

  private void cluster(long history, String... nodes) {
    world.cluster(history);
    List.of(nodes).forEach(this::join);
  }

  private void join(String name) {
    world.node(
        name,
        node ->
            node.setDescription(
                node.getDescriptionBuilder().setFeatureLevel(FeatureLevels.PROGRAM)));
  }

  /// Lets time pass while every task that starts on certain nodes exits.
  private void run(int seconds, Predicate<String> fails) {
    for (var i = 0; i < seconds; i++) {
      world.passWorking(Duration.ofSeconds(1));
      for (var task : world.running("web")) {
        if (fails.test(task.getNodeId())) {
          failedOn.add(task.getNodeId());
          failedMoves += task.getMovedFrom().isEmpty() ? 0 : 1;
          world.fail(task);
        }
      }
    }
  }

  private List<String> nodes() {
    return world.running("web").stream().map(Task::getNodeId).toList();
  }

  private static ServiceSpec.Builder withBindMount() {
    var spec = replicated("web", 1);
    spec.getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_BIND)
        .setSource("/srv/data")
        .setTarget("/data");
    return spec;
  }

  @ParameterizedTest
  @ValueSource(longs = {0, 1, 5, -1})
  void aReplicaLeavesTheNodeOnWhichItFailsWhateverTheHistoryLimit(long history) {
    cluster(history, "a", "b", "c");
    world.create(replicated("web", 3));
    run(30, "a"::equals);
    assertThat(nodes()).hasSize(3).doesNotContain("a");
    assertThat(failedOn).hasSize(2);
  }

  @Test
  void aReplicaFindsTheOnlyNodeOnWhichItWorks() {
    cluster(0, "a", "b", "c", "d");
    world.create(replicated("web", 1));
    run(60, node -> !node.equals("d"));
    assertThat(nodes()).containsExactly("d");
  }

  @Test
  void aReplicaThatHasFailedEverywhereKeepsTryingEveryNode() {
    cluster(0, "a", "b", "c");
    world.create(replicated("web", 1));
    run(120, _ -> true);
    run(30, node -> !node.equals("b"));
    assertThat(nodes()).containsExactly("b");
  }

  @Test
  void aPlacementPreferenceDoesNotKeepItThere() {
    cluster(0, "a", "b");
    var spec = replicated("web", 2);
    spec.getTaskTemplateBuilder()
        .getPlacementBuilder()
        .addPreferencesBuilder()
        .getSpreadBuilder()
        .setSpreadDescriptor("node.labels.zone");
    world.label("a", "zone", "1").label("b", "zone", "2").create(spec);
    run(30, "a"::equals);
    assertThat(nodes()).containsExactly("b", "b");
  }

  @Test
  void itIsRestartedOnItsNodeIfNoOtherTakesIt() {
    cluster(5, "a");
    world.create(replicated("web", 1));
    run(30, _ -> true);
    run(10, _ -> false);
    assertThat(nodes()).containsExactly("a");
  }

  @ParameterizedTest
  @ValueSource(ints = {13, 19, 27, 44})
  void replicasThatAllFailKeepTheirSpread(int seconds) {
    cluster(5, "a", "b", "c");
    world.create(replicated("web", 3)).work().fail(world.on("web", "a"));
    run(2, _ -> false);
    run(seconds, _ -> true);
    run(10, _ -> false);
    assertThat(nodes()).containsExactlyInAnyOrder("a", "b", "c");
  }

  @Test
  void rareCrashesMoveNothing() {
    cluster(5, "a", "b");
    world.create(replicated("web", 2));
    for (var i = 0; i < 4; i++) {
      world.passWorking(Duration.ofMinutes(6)).fail(world.on("web", "a"));
    }
    run(10, _ -> false);
    assertThat(nodes()).containsExactlyInAnyOrder("a", "b");
  }

  @Test
  void theNextUpdateDoesNotFailOnThatNode() {
    cluster(5, "a", "b", "c");
    world.create(replicated("web", 3));
    run(60, "a"::equals);
    world.newArgs("web", "new");
    run(60, "a"::equals);
    assertThat(world.service("web").getUpdateStatus().getState())
        .isEqualTo(UpdateState.UPDATE_STATE_COMPLETED);
  }

  @Test
  void theAutopilotTriesThatNodeAgainOnlyAfterAnHour() {
    failOnAWithTheAutopilotOn();
    world.passWorking(Duration.ofMinutes(55));
    assertThat(nodes()).doesNotContain("a");
    world.passWorking(Duration.ofMinutes(10));
    assertThat(nodes()).containsExactlyInAnyOrder("a", "b", "c");
  }

  @ParameterizedTest
  @CsvSource({
    "NODE_PART_DISK, NODE_AILMENT_FULL",
    "NODE_PART_DISK, NODE_AILMENT_HANGS",
    "NODE_PART_RUNTIME, NODE_AILMENT_FAILS"
  })
  void theAutopilotUsesANodeAgainOnceTheFaultBehindTheFailuresIsOver(
      NodePart part, NodeAilment ailment) {
    failOnAWithTheAutopilotOn();

    haveCondition("a", part, ailment);
    assertThat(nodes()).doesNotContain("a");
    world.changeLeader().passWorking(Duration.ofMinutes(2));

    assertThat(nodes()).containsExactlyInAnyOrder("a", "b", "c");
  }

  @Test
  void aServiceThatCausesTheFaultIsMovedBackOnlyThreeTimes() {
    failOnAWithTheAutopilotOn();

    for (var i = 0; i < 20; i++) {
      haveCondition("a", NodePart.NODE_PART_DISK, NodeAilment.NODE_AILMENT_FULL);
      run(90, "a"::equals);
    }

    assertThat(failedMoves).isEqualTo(3);
  }

  @Test
  void aLaterFaultOfTheNodeDoesNotExplainTheFailures() {
    failOnAWithTheAutopilotOn();
    world.passWorking(Duration.ofMinutes(3));

    haveCondition("a", NodePart.NODE_PART_DISK, NodeAilment.NODE_AILMENT_FULL);
    world.passWorking(Duration.ofMinutes(5));

    assertThat(nodes()).hasSize(3).doesNotContain("a");
  }

  @ParameterizedTest
  @CsvSource({"b, NODE_PART_RUNTIME", "a, NODE_PART_PROXY"})
  void aFaultOfAnotherNodeOrOfTheProxyDoesNotExplainTheFailures(String node, NodePart part) {
    failOnAWithTheAutopilotOn();

    haveCondition(node, part, NodeAilment.NODE_AILMENT_FAILS);
    world.passWorking(Duration.ofMinutes(5));

    assertThat(nodes()).hasSize(3).doesNotContain("a");
  }

  private void failOnAWithTheAutopilotOn() {
    cluster(5, "a", "b", "c");
    var cluster = world.state().clusterOrEmpty().toBuilder();
    cluster.getSpecBuilder().getOrchestrationBuilder().setAutopilot(true);
    world.change(ChangeSets.update(cluster.build()));
    world.create(replicated("web", 3));
    run(30, "a"::equals);
  }

  /// Lets a node report a condition for a few seconds.
  private void haveCondition(String name, NodePart part, NodeAilment ailment) {
    report(name, NodeChecks.newBuilder().addConditions(NodeConditions.of(part, ailment, "broken")));
    world.passWorking(Duration.ofSeconds(5));
    report(name, NodeChecks.newBuilder());
  }

  private void report(String name, NodeChecks.Builder checks) {
    world.node(name, node -> node.setDescription(node.getDescriptionBuilder().setChecks(checks)));
  }

  @Test
  void aReplicaStaysWithTheDataOfItsBindMount() {
    cluster(20, "a");
    world.create(withBindMount()).create(replicated("other", 2)).work();
    join("b");
    run(60, _ -> true);
    for (var i = 0; i < 3; i++) {
      world.pass(Duration.ofSeconds(6));
      world.report(world.slot("web", 1), TaskState.TASK_STATE_REJECTED, "no such image");
    }
    run(10, _ -> false);
    assertThat(failedOn).containsOnly("a");
    assertThat(nodes()).containsExactly("a");
  }

  @Test
  void neitherAnUpdateNorItsFailuresTakeAReplicaFromItsBindMount() {
    cluster(0, "a");
    world.create(withBindMount()).create(replicated("other", 2)).work();
    join("b");
    world.newArgs("web", "new").workExcept(task -> task.getSpecVersion() == 2);
    for (var i = 0; i < 3; i++) {
      world.report(world.slot("web", 1), TaskState.TASK_STATE_REJECTED, "no such image");
      world.pass(Duration.ofHours(2));
    }
    run(10, _ -> false);
    assertThat(nodes()).containsExactly("a");
  }

  @Test
  void aReplicaThatNeverStartedHasNoDataToStayWith() {
    cluster(0, "a", "b");
    world.create(withBindMount()).settle();
    for (var i = 0; i < 2; i++) {
      world.report(world.on("web", "a"), TaskState.TASK_STATE_REJECTED, "no bind source");
      world.pass(Duration.ofSeconds(6));
    }
    run(10, _ -> false);
    assertThat(nodes()).containsExactly("b");
  }
}
