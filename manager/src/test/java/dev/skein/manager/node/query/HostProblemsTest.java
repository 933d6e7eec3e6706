package dev.skein.manager.node.query;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.problem.state.Observation;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.FillingDisk;
import dev.skein.proto.v1.ManagerStatus;
import dev.skein.proto.v1.NodeOutlook;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Problem;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class HostProblemsTest {
  private final World world = new World().nodes("a", "b", "c", "d");
  private final Map<String, NodeStats> stats = new HashMap<>();

  private void report(String node, NodeOutlook.Builder outlook) {
    stats.put(node, NodeStats.newBuilder().setOutlook(outlook).build());
  }

  private List<Problem> problems() {
    return HostProblems.of(new Observation(world.state(), stats, List.of(), world.now()));
  }

  /// The first nodes are the managers, and `a` leads.
  private List<Problem> clocks(int managers, long... millis) {
    for (var i = 0; i < millis.length; i++) {
      var name = "abcd".substring(i, i + 1);
      if (i < managers) {
        world.node(name, node -> node.setManagerStatus(ManagerStatus.newBuilder().setRaftId(name)));
      }
      report(name, NodeOutlook.newBuilder().setClockAheadMillis(millis[i]));
    }
    return problems();
  }

  private void containerd(String node, String reason) {
    var capability =
        Capability.newBuilder()
            .setName("container")
            .setAvailable(reason.isEmpty())
            .setReason(reason);
    world.node(
        node,
        it ->
            it.setDescription(
                World.aNode(node).getDescription().toBuilder().addCapabilities(capability)));
  }

  @Test
  void aDiskSaysWhatRunsOutAndWhen() {
    var disk = FillingDisk.newBuilder().setPath("/data").setUsedPercent(70).setHoursLeft(100);
    report("a", NodeOutlook.newBuilder().addDisks(disk));
    report(
        "b",
        NodeOutlook.newBuilder().addDisks(disk.setUsedPercent(100).setInodes(true).setFull(true)));

    assertThat(problems())
        .extracting(Problem::getCause)
        .containsExactlyInAnyOrder(
            "The disk of /data on node a has used 70 % of its space, and will be full in about 4"
                + " days.",
            "The disk of /data on node b has used 100 % of its inodes, and is full.");
    world.nodeState("a", NodeState.NODE_STATE_DOWN);
    assertThat(problems().getFirst().getCondition()).isEqualTo(Condition.CONDITION_FAILING);
    assertThat(problems().getFirst().getRepair()).contains("du -x --inodes -d2 /data");
  }

  @Test
  void aWorkersClockIsWrongFromOneSecondOn() {
    assertThat(clocks(1, 0, 999, -1000, 0))
        .extracting(Problem::getCause)
        .containsExactly("The clock of node c is 1 s behind the managers'.");
  }

  @Test
  void theLeadersClockIsJudgedByTheOtherManagers() {
    assertThat(clocks(3, 0, -90_000, -90_000, -90_000))
        .extracting(Problem::getCause)
        .containsExactly("The clock of node a is 90 s ahead of the managers'.");
  }

  @Test
  void theOnlyManagerIsTheCauseIfMostNodesDifferFromIt() {
    assertThat(clocks(1, 0, 5000, 5000, 5000))
        .extracting(problem -> problem.getId() + " " + problem.getCausedBy())
        .containsExactlyInAnyOrder(
            "clock-wrong/a ",
            "clock-wrong/b clock-wrong/a",
            "clock-wrong/c clock-wrong/a",
            "clock-wrong/d clock-wrong/a");
  }

  @Test
  void containerdIsMissedOnlyWhereItHasWorkedAndIsNeeded() {
    containerd("a", "");
    containerd("b", "no answer");
    containerd("c", "not installed");
    report("b", NodeOutlook.newBuilder().setUsedContainerd(true));
    assertThat(problems()).isEmpty();

    var spec = World.replicated("web", 1);
    spec.getTaskTemplateBuilder().setRuntime("container").getContainerSpecBuilder().setImage("web");
    world.create(spec).work();
    assertThat(problems()).extracting(Problem::getId).containsExactly("runtime-down/b");

    world.drain("b");
    containerd("a", "no answer");
    assertThat(problems()).extracting(Problem::getId).containsExactly("runtime-down/a");
  }
}
