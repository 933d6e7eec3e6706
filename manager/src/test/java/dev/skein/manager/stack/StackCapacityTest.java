package dev.skein.manager.stack;

import static dev.skein.manager.plan.World.reservations;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.weakpoint.WeakPoints;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.WeakPoint;
import dev.skein.proto.v1.WeakPointKind;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Deployments, reviews and weak points on the nodes `a` and `b`, which have 4 GB each.
class StackCapacityTest extends ReviewedStack {
  private void size(String name, double gigabytes) {
    reservations(spec(name)).setMemoryBytes((long) (gigabytes * 1e9));
  }

  private void pin(String name, String node) {
    spec(name)
        .getTaskTemplateBuilder()
        .getPlacementBuilder()
        .clearConstraints()
        .addConstraints("node.hostname==" + node);
  }

  private void replicas(String name, long count) {
    spec(name).getModeBuilder().getReplicatedBuilder().setReplicas(count);
  }

  private void hostPort(String name, int port) {
    publish(name, port);
    spec(name)
        .getEndpointSpecBuilder()
        .getPortsBuilder(0)
        .setPublishMode(PublishMode.PUBLISH_MODE_HOST);
  }

  /// Two pairs of `vpn` and its sidecar `app`, one on each node.
  private void deployPairs(double vpn, double app) throws Rejection {
    for (var name : List.of("vpn", "app")) {
      replicas(name, 2);
      spec(name).getTaskTemplateBuilder().setRuntime("container");
      container(name).setImage("image");
    }
    container("app").getNamespaceOwnersBuilder().setPid("vpn");
    size("vpn", vpn);
    size("app", app);
    deployed();
  }

  private List<Task> running(String name) {
    return world.running(service(name).getId());
  }

  private List<String> losses() throws Rejection {
    return dryRun().answer().getLossesList().stream()
        .filter(loss -> loss.getType() == LossType.LOSS_TYPE_NO_SUCCESSOR)
        .map(Loss::getText)
        .toList();
  }

  private List<String> wouldNotFit() {
    return WeakPoints.of(world.state(), "shop", world.now()).stream()
        .filter(point -> point.getKind() == WeakPointKind.WEAK_POINT_KIND_NO_CAPACITY)
        .map(WeakPoint::getText)
        .toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"one", "two"})
  void aPinnedServiceIsPlacedBeforeTheOthers(String pinned) throws Rejection {
    size("one", 2.4);
    size("two", 2.4);
    pin(pinned, "a");
    deployed();
    assertThat(task(pinned).getNodeId()).isEqualTo("a");
  }

  @Test
  void aPinnedServiceComesFirstAlthoughOnlyItNeedsAnAddress() throws Rejection {
    size("free", 2.4);
    size("pinned", 2.4);
    pin("pinned", "a");
    spec("pinned").getTaskTemplateBuilder().setRuntime("container");
    container("pinned").setImage("app");
    spec("pinned").getTaskTemplateBuilder().addNetworksBuilder().setTarget("back");
    file.getContentBuilder().addNetworksBuilder().setName("back");
    deployed();
    assertThat(task("pinned").getAttachmentsList()).hasSize(1);
  }

  @Test
  void aServiceLeavesTheNodeToAPinnedServiceThatDependsOnIt() throws Rejection {
    size("db", 2.4);
    size("app", 2.4);
    pin("app", "a");
    depend("app", "db", DependencyCondition.DEPENDENCY_CONDITION_HEALTHY);
    deployed();
    assertThat(task("db").getNodeId()).isEqualTo("b");
  }

  @Test
  void aDryRunNamesTheReplicasThatAnUpdateCannotReplace() throws Rejection {
    replicas("web", 4);
    size("web", 1);
    deployed();
    size("web", 2);
    assertThat(losses()).isEmpty();

    size("web", 2.5);
    assertThat(losses())
        .singleElement()
        .asString()
        .contains("can't replace web.", "and 1 more", "insufficient resources on 2 nodes");
  }

  @Test
  void aDryRunCountsWhatTheSameDeploymentFrees() throws Rejection {
    for (var name : List.of("grows", "shrinks")) {
      size(name, 2);
      pin(name, "a");
    }
    deployed();
    size("grows", 3);
    assertThat(losses()).hasSize(1);

    size("shrinks", 1);
    assertThat(losses()).isEmpty();
    deployed();
  }

  @Test
  void aDryRunCountsTheReplicasThatAScaleDownRemoves() throws Rejection {
    replicas("web", 4);
    size("web", 2);
    deployed();
    replicas("web", 2);
    size("web", 4);
    assertThat(losses()).isEmpty();
    deployed();
  }

  @Test
  void aDryRunKnowsThatADependentServiceFreesNothingInTime() throws Rejection {
    size("db", 1);
    size("web", 3);
    pin("db", "a");
    pin("web", "a");
    depend("web", "db", DependencyCondition.DEPENDENCY_CONDITION_HEALTHY);
    deployed();
    size("db", 3);
    size("web", 1);
    assertThat(losses()).singleElement().asString().contains("replace db.1");
  }

  @Test
  void twoServicesSwapTheirHostPorts() throws Rejection {
    pin("x", "a");
    pin("y", "a");
    hostPort("x", 8080);
    hostPort("y", 8081);
    deployed();
    hostPort("x", 8081);
    container("y").addEnv("NEW=1");
    assertThat(losses()).singleElement().asString().contains("host-mode port");

    hostPort("y", 8080);
    assertThat(losses()).isEmpty();
    deployed();
  }

  @Test
  void twoServicesSwapTheirFullNodes() throws Rejection {
    size("x", 3);
    size("y", 3);
    pin("x", "a");
    pin("y", "b");
    deployed();
    pin("x", "b");
    pin("y", "a");
    assertThat(losses()).isEmpty();
    deployed();
    assertThat(task("x").getNodeId()).isEqualTo("b");
  }

  @Test
  void aTaskIsReplacedOnlyIfItsSidecarFitsBesideTheSuccessor() throws Rejection {
    deployPairs(1, 2);
    size("vpn", 2.5);
    assertThat(losses()).singleElement().asString().contains("both it and its sidecars");

    deploy();
    world.passWorking(Duration.ofMinutes(1));
    assertThat(running("app")).hasSize(2);
  }

  @Test
  void pairsThatMoveToOneNodeGoOnlyAsFarAsTheyFit() throws Rejection {
    spec("vpn").getUpdateConfigBuilder().setParallelism(2);
    deployPairs(1, 2);
    var like = world.state().node("a").getDescription().toBuilder();
    world.node("c", node -> node.setDescription(like.setHostname("c")));
    pin("vpn", "c");
    assertThat(losses()).hasSize(1);

    deploy();
    world.passWorking(Duration.ofMinutes(1));
    assertThat(running("vpn")).hasSize(2);
    assertThat(running("app")).hasSize(2).anyMatch(task -> task.getNodeId().equals("c"));
  }

  @Test
  void aTaskAndItsSidecarMoveTogether() throws Rejection {
    pin("vpn", "a");
    pin("app", "a");
    deployPairs(0.5, 0.5);
    pin("vpn", "b");
    pin("app", "b");
    assertThat(losses()).isEmpty();

    deployed();
    assertThat(running("app")).extracting(Task::getNodeId).containsExactly("b", "b");
  }

  @Test
  void aSidecarIsReplacedOnlyIfItsSuccessorFitsBesideItsOwnOwner() throws Rejection {
    size("filler", 2);
    pin("filler", "a");
    deployPairs(1, 0.5);
    size("app", 1.5);
    assertThat(losses()).hasSize(1);

    deploy();
    world.passWorking(Duration.ofMinutes(1));
    assertThat(running("app")).extracting(Task::getSpecVersion).containsExactlyInAnyOrder(1L, 2L);
  }

  @Test
  void aNodeThatIsReconnectingCausesNoWarning() throws Rejection {
    pin("web", "a");
    deployed();
    world.nodeState("a", NodeState.NODE_STATE_UNKNOWN);
    container("web").addEnv("NEW=1");
    assertThat(losses()).isEmpty();
  }

  @Test
  void aStartFirstUpdateNeedsRoomBesideTheOldTask() throws Rejection {
    size("web", 3);
    pin("web", "a");
    deployed();
    container("web").addEnv("NEW=1");
    assertThat(losses()).isEmpty();

    spec("web").getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    assertThat(losses()).singleElement().asString().contains("while the old one runs");
  }

  @Test
  void aDeploymentSucceedsAlthoughASlotWasPendingBefore() throws Rejection {
    replicas("web", 2);
    spec("web").getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
    deployed();
    world.nodeState("a", NodeState.NODE_STATE_DOWN).work();
    container("web").addEnv("NEW=1");
    assertThat(losses()).isEmpty();

    deployed();
    assertThat(world.on(service("web").getId(), "b").getSpecVersion()).isEqualTo(2);
  }

  @Test
  void aServiceThatWouldNotFitAfterTheLossOfItsNodeIsAWeakPoint() throws Rejection {
    size("large", 3);
    size("medium", 1.5);
    size("small", 0.5);
    deployed();
    assertThat(wouldNotFit())
        .containsExactly(
            "large would not fit on the other nodes after the loss of a: no suitable node"
                + " (insufficient resources on 1 node).",
            "medium would not fit on the other nodes after the loss of b: no suitable node"
                + " (insufficient resources on 1 node).");

    world.nodes("c").work();
    assertThat(wouldNotFit()).isEmpty();
  }

  @Test
  void aServiceThatIsPinnedOrHasOneReplicaPerNodeDoesNotLackCapacity() throws Rejection {
    size("pinned", 3);
    pin("pinned", "a");
    replicas("limited", 2);
    spec("limited").getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
    replicas("port", 2);
    hostPort("port", 8080);
    deployed();
    assertThat(wouldNotFit()).isEmpty();
  }
}
