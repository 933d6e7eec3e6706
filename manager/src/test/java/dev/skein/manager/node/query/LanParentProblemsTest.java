package dev.skein.manager.node.query;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.problem.state.Observation;
import dev.skein.model.network.Lans;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NodeInterface;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class LanParentProblemsTest {
  private final World world = new World().nodes("a", "b");

  private List<String> causes(NodeState state, NodeInterface.Builder link) {
    world.node(
        "a",
        node -> {
          node.getStatusBuilder().setState(state);
          node.getDescriptionBuilder().clearInterfaces().addInterfaces(link);
          return node;
        });
    return LanParentProblems.of(new Observation(world.state(), Map.of(), List.of(), world.now()))
        .stream()
        .map(Problem::getCause)
        .toList();
  }

  @Test
  void onlyALivingNodeWithARunningTaskMissesItsParent() {
    var lan = Network.newBuilder().setId("lan");
    lan.getSpecBuilder().setName("lan").setDriver(Lans.MACVLAN).putOptions("parent", "eth0.20");
    world.change(ChangeSets.create(Kinds.NETWORK, lan.build()));
    world.create(World.replicated("web", 0));
    var task =
        Task.newBuilder().setId("web.1").setServiceId(world.service("web").getId()).setNodeId("a");
    task.setDesiredState(TaskState.TASK_STATE_RUNNING);
    task.getStatusBuilder().setState(TaskState.TASK_STATE_RUNNING);
    task.addAttachmentsBuilder().setNetworkId("lan");
    world.change(ChangeSets.create(task.build()));
    var link = NodeInterface.newBuilder().setName("eth0");
    var ready = NodeState.NODE_STATE_READY;

    assertThat(causes(ready, link)).isEmpty();
    assertThat(causes(ready, link.setNoCarrier(true)))
        .containsExactly(
            "The tasks on node a are cut off from LAN network lan: it has no carrier on eth0.");
    assertThat(causes(ready, link.setName("eth1")))
        .singleElement()
        .asString()
        .contains("no usable interface eth0");
    assertThat(causes(NodeState.NODE_STATE_DOWN, link)).isEmpty();
  }
}
