package dev.skein.manager.session.dispatch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/// For how long the mesh keeps the connections of the task `lost`, whose node n2 goes down.
class LostEndpointsTest {
  private final DispatchWorld world = new DispatchWorld();
  private final long n1;

  LostEndpointsTest() {
    world.cluster();
    List.of("n1", "n2").forEach(id -> world.node(id, NodeState.NODE_STATE_READY));
    world.service("web", DispatchWorld.ingress(8080));
    n1 = world.open("n1");
    world.open("n2");
  }

  private void create(String id, int slot, String node, TaskState state, String error) {
    var task = Task.newBuilder().setId(id).setServiceId("web").setSlot(slot).setNodeId(node);
    task.setSpecVersion(1).setDesiredState(TaskState.TASK_STATE_RUNNING);
    task.getStatusBuilder().setState(state).setErr(error).addPorts(DispatchWorld.ingress(30_000));
    world.change(ChangeSets.create(task.build()).toBuilder());
  }

  private void lose(int slot) {
    create("lost", slot, "n2", TaskState.TASK_STATE_RUNNING, "");
    world.pass(Duration.ofMinutes(1), n1);
  }

  private void edit(Consumer<Task.Builder> change) {
    var task = Objects.requireNonNull(world.store.state().task("lost")).toBuilder();
    change.accept(task);
    world.change(ChangeSets.update(task.build()).toBuilder());
  }

  private void standBy() {
    edit(task -> task.setDesiredState(TaskState.TASK_STATE_SHUTDOWN).setStandbyFor("next"));
  }

  private MeshService told() {
    return world.sentTo(n1).stream()
        .filter(DispatcherMessage::hasMesh)
        .flatMap(message -> message.getMesh().getServicesList().stream())
        .toList()
        .getLast();
  }

  private List<String> lost() {
    return told().getLostEndpointsList().stream().map(MeshEndpoint::getTaskId).toList();
  }

  @Test
  void untilItCannotBeTakenBack() {
    lose(1);
    assertThat(lost()).containsExactly("lost");
    assertThat(told().getEndpointsList()).isEmpty();
    standBy();
    create("next", 1, "n1", TaskState.TASK_STATE_RUNNING, "");
    assertThat(lost()).containsExactly("lost");

    edit(Task.Builder::clearStandbyFor);
    assertThat(lost()).isEmpty();
  }

  @Test
  void untilItsNodeIsRemoved() {
    lose(1);
    world.remove(Kinds.NODE, "n2");
    assertThat(lost()).isEmpty();
  }

  @Test
  void whileNoOtherReplicaCouldServeIfItsSuccessorHasNoPlace() {
    create("other", 2, "n1", TaskState.TASK_STATE_RUNNING, "");
    lose(1);
    standBy();
    assertThat(lost()).containsExactly("lost");
    create("next", 1, "", TaskState.TASK_STATE_PENDING, "no suitable node");
    assertThat(lost()).isEmpty();

    world.remove(Kinds.TASK, "other");
    assertThat(lost()).containsExactly("lost");
  }

  @Test
  void whileNoOtherReplicaCouldServeIfItIsGlobal() {
    lose(0);
    assertThat(lost()).containsExactly("lost");
    create("other", 0, "n1", TaskState.TASK_STATE_RUNNING, "");
    assertThat(lost()).isEmpty();
  }
}
