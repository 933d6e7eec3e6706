package dev.skein.manager.capacity.rearrange;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// How a service keeps its spread, and gets it back.
class LostSpreadTest {
  private final World world = new World();

  @BeforeEach
  void twoReplicasOnTwoNodes() {
    var spec = World.replicated("web", 2);
    spec.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    world.cluster(5).nodes("a", "b").create(spec).work();
  }

  private List<String> nodes() {
    return world.live("web").stream().map(Task::getNodeId).sorted().toList();
  }

  private List<String> problems() {
    return ProblemFinder.ofState(world.state(), world.now()).stream()
        .map(Problem::getText)
        .toList();
  }

  private void autopilot() {
    var cluster = world.state().cluster().toBuilder();
    cluster.getSpecBuilder().getOrchestrationBuilder().setAutopilot(true);
    world.change(ChangeSets.update(cluster.build()));
  }

  @Test
  void startFirstUpdatesKeepTheSpread() {
    for (var version = 0; version < 9; version++) {
      world.newArgs("web", "v" + version).passWorking(Duration.ofMinutes(1));

      assertThat(nodes()).as("update %d", version).containsExactly("a", "b");
    }
  }

  @Test
  void afterADeathAndAReturnAProblemNamesTheSwitchWhichMendsIt() {
    world.nodeState("b", NodeState.NODE_STATE_DOWN).passWorking(Duration.ofMinutes(1));
    world.nodeState("b", NodeState.NODE_STATE_READY).passWorking(Duration.ofMinutes(5));
    assertThat(nodes()).containsExactly("a", "a");
    assertThat(problems()).singleElement().asString().contains("run on node a", "--autopilot");

    autopilot();
    world.passWorking(Duration.ofMinutes(1));

    assertThat(nodes()).containsExactly("a", "b");
    assertThat(problems()).isEmpty();
  }

  @Test
  void theAutopilotSpreadsAfterTheEndOfADrain() {
    autopilot();
    world.drain("b").passWorking(Duration.ofMinutes(5));
    assertThat(problems()).isEmpty();

    world.availability("b", NodeAvailability.NODE_AVAILABILITY_ACTIVE);
    world.passWorking(Duration.ofMinutes(1));

    assertThat(nodes()).containsExactly("a", "b");
  }

  @Test
  void theAutopilotMovesNothingToANodeThatHasJustReturned() {
    autopilot();
    world.nodeState("b", NodeState.NODE_STATE_DOWN).passWorking(Duration.ofMinutes(1));

    world.nodeState("b", NodeState.NODE_STATE_READY).passWorking(Duration.ofSeconds(25));
    assertThat(nodes()).containsExactly("a", "a");
    world.passWorking(Duration.ofSeconds(30));

    assertThat(nodes()).containsExactly("a", "b");
  }
}
