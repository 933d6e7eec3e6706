package dev.skein.manager.session.dispatch;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Invariant 7: a node receives only the secrets that its tasks use.
final class FileDeliveryTest {
  private final DispatchWorld world = new DispatchWorld();

  @BeforeEach
  void twoNodes() {
    world.change(
        ChangeSets.create(
            Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM).build())
            .toBuilder());
    world.node("n1", NodeState.NODE_STATE_READY);
    world.node("n2", NodeState.NODE_STATE_READY);
  }

  @Test
  void aNodeGetsTheSecretsOfItsOwnTasksBeforeTheTasks() {
    service("db", 1, 10);
    service("web", 1, 10);
    service("idle", 1, 10);
    world.task("t1", "db", "n1", TaskState.TASK_STATE_ASSIGNED);
    world.task("t2", "db", "n1", TaskState.TASK_STATE_READY);
    var one = world.open("n1");
    var two = world.open("n2");
    world.task("t3", "web", "n2", TaskState.TASK_STATE_ASSIGNED);
    world.task("t4", "db", "n2", TaskState.TASK_STATE_PENDING);

    assertThat(received(one)).containsExactly("db-0");
    assertThat(received(two)).containsExactly("web-0");
    assertThat(world.sentTo(one))
        .extracting(DispatcherMessage::getMessageCase)
        .containsSequence(
            DispatcherMessage.MessageCase.FILES, DispatcherMessage.MessageCase.ASSIGNMENTS);
  }

  @Test
  void aTaskWithAVariableBringsItsSecret() {
    service("db", 1, 10);
    var service = Service.newBuilder().setId("web").setSpecVersion(1);
    var task = service.getSpecBuilder().setName("web").getTaskTemplateBuilder();
    task.getContainerSpecBuilder().addSecretEnvBuilder().setName("A").setSecretId("db-0");
    world.change(ChangeSets.create(service.build()).toBuilder());
    world.task("t1", "web", "n1", TaskState.TASK_STATE_ASSIGNED);
    var session = world.open("n1");

    assertThat(received(session)).containsExactly("db-0");
  }

  @Test
  void tasksThatWillNotStartAnyMoreBringNoSecrets() {
    service("db", 1, 10);
    world.task("runs", "db", "n1", TaskState.TASK_STATE_RUNNING);
    world.task("ended", "db", "n1", TaskState.TASK_STATE_FAILED);
    world.task("withdrawn", "db", "n1", TaskState.TASK_STATE_ASSIGNED);
    world.desire("withdrawn", TaskState.TASK_STATE_SHUTDOWN);

    assertThat(received(world.open("n1"))).isEmpty();
  }

  @Test
  void moreDataThanFitsIntoAMessageComesInParts() {
    service("db", 30, 499 << 10);
    world.task("t1", "db", "n1", TaskState.TASK_STATE_ASSIGNED);
    var session = world.open("n1");

    assertThat(received(session)).hasSize(30);
    assertThat(world.sentTo(session))
        .extracting(DispatcherMessage::getSerializedSize)
        .allMatch(bytes -> bytes < ManagerChannels.MESSAGE_BYTES_MAX);
  }

  private void service(String name, int secrets, int bytes) {
    var service = Service.newBuilder().setId(name).setSpecVersion(1);
    var container =
        service.getSpecBuilder().setName(name).getTaskTemplateBuilder().getContainerSpecBuilder();
    for (var i = 0; i < secrets; i++) {
      var secret = Config.newBuilder().setId(name + "-" + i);
      secret.getSpecBuilder().setName(secret.getId()).setData(ByteString.copyFrom(new byte[bytes]));
      world.change(ChangeSets.create(Kinds.SECRET, secret.build()).toBuilder());
      container.addSecretsBuilder().setSecretId(secret.getId());
    }
    world.change(ChangeSets.create(service.build()).toBuilder());
  }

  private List<String> received(long session) {
    return world.sentTo(session).stream()
        .flatMap(message -> message.getFiles().getFilesList().stream())
        .map(Config::getId)
        .toList();
  }
}
