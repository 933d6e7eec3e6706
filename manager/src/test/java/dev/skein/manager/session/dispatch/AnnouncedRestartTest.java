package dev.skein.manager.session.dispatch;

import static dev.skein.proto.v1.NodeState.NODE_STATE_DISCONNECTED;
import static dev.skein.proto.v1.NodeState.NODE_STATE_DOWN;
import static dev.skein.proto.v1.NodeState.NODE_STATE_READY;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.Restarting;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ChangeSets;
import java.util.List;
import org.junit.jupiter.api.Test;

class AnnouncedRestartTest {
  private final DispatchWorld world = new DispatchWorld();

  private void found() {
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM);
    world.change(ChangeSets.create(cluster.build()).toBuilder());
    world.node("n1", NODE_STATE_READY);
  }

  private void announce(long session) {
    world.receive(
        session, AgentMessage.newBuilder().setRestarting(Restarting.getDefaultInstance()));
  }

  private void restart(String node) {
    var session = world.open(node);
    announce(session);
    assertThat(world.sentTo(session)).anyMatch(DispatcherMessage::hasRestarting);
    world.closed(session, true);
  }

  @Test
  void theStatedTimeHoldsAcrossAChangeOfLeaderAlsoBehindAFirewall() {
    found();
    restart("n1");
    assertThat(world.nodeOf("n1").getStatus().getMessage())
        .isEqualTo("the daemon restarts; the node keeps its tasks until 2026-01-01T00:02:00Z");

    world.pass(ofSeconds(30));
    world.newLeader();
    world.pass(ofSeconds(89));
    assertThat(NodeStates.isRestarting(world.nodeOf("n1"))).isTrue();

    world.pass(ofSeconds(2));
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
    assertThat(world.nodeOf("n1").getStatus().hasRestartUntil()).isFalse();
  }

  @Test
  void aMachineThatDiesMeanwhileIsDownAsAfterAnyOrderlyClose() {
    found();
    world.livingHosts.add("n1");
    restart("n1");
    world.pass(ofSeconds(30));
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DISCONNECTED);

    world.livingHosts.clear();
    world.pass(ofSeconds(5));

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
    assertThat(world.nodeOf("n1").getStatus().getMessage()).contains("fell silent");
  }

  @Test
  void aDrainEndsTheWait() {
    found();
    world.livingHosts.add("n1");
    restart("n1");
    world.pass(ofSeconds(10));

    var drained = world.nodeOf("n1").toBuilder();
    drained.setDrainStartedAt(drained.getUpdatedAt());
    world.change(ChangeSets.update(drained.build()).toBuilder());
    world.pass(ofSeconds(5));

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
  }

  @Test
  void aDaemonThatHasReturnedIsJudgedAsBefore() {
    found();
    restart("n1");
    var session = world.open("n1");
    assertThat(world.sentTo(session)).noneMatch(DispatcherMessage::hasRestarting);
    assertThat(world.nodeOf("n1").getStatus().hasRestartUntil()).isFalse();

    world.closed(session, false);
    world.pass(ofSeconds(2));

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
  }

  @Test
  void aRestartIsConfirmedOnlyOnceItIsCommitted() {
    found();
    var session = world.open("n1");
    world.quorum = false;
    announce(session);
    assertThat(world.sentTo(session)).noneMatch(DispatcherMessage::hasRestarting);

    world.quorum = true;
    world.pass(ofSeconds(1));

    assertThat(world.sentTo(session)).anyMatch(DispatcherMessage::hasRestarting);
  }

  @Test
  void aReplicaWithoutItsNameServerGetsClientsOnlyIfThereIsNoOther() {
    found();
    world.node("n2", NODE_STATE_READY);
    world.service("web", DispatchWorld.ingress(80));
    for (var node : List.of("n1", "n2")) {
      world.task("on-" + node, "web", node, TaskState.TASK_STATE_STARTING);
      var running = DispatchWorld.status("on-" + node, TaskState.TASK_STATE_RUNNING).toBuilder();
      running
          .getStatusBuilder()
          .addPorts(DispatchWorld.ingress(30_000).toBuilder().setTaskAddr("169.254.64.2"));
      world.open(node, running.build());
    }

    restart("n1");
    assertThat(ready()).containsExactly("on-n2");
    restart("n2");
    assertThat(ready()).containsExactlyInAnyOrder("on-n1", "on-n2");
    world.open("n1");
    assertThat(ready()).containsExactly("on-n1");
  }

  /// What a node that connects now is told.
  private List<String> ready() {
    if (world.store.state().node("n3") == null) {
      world.node("n3", NODE_STATE_READY);
    }
    return world.sentTo(world.open("n3")).stream()
        .filter(message -> message.getMesh().getComplete())
        .flatMap(message -> message.getMesh().getServices(0).getEndpointsList().stream())
        .filter(endpoint -> !endpoint.getDraining())
        .map(MeshEndpoint::getTaskId)
        .toList();
  }
}
