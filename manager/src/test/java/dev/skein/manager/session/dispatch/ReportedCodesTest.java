package dev.skein.manager.session.dispatch;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Leaving;
import dev.skein.proto.v1.NodeCode;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeStatus;
import dev.skein.proto.v1.Restarting;
import dev.skein.proto.v1.TaskCode;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.TaskStatusUpdate;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/// The codes that the leader stores for what nodes report.
final class ReportedCodesTest {
  private final DispatchWorld world = new DispatchWorld();

  /// Founds a cluster with a running task, and returns the session of its node.
  private long found() {
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM);
    world.change(ChangeSets.create(cluster.build()).toBuilder());
    world.node("n1", NodeState.NODE_STATE_READY);
    world.service("web");
    world.task("t1", "web", "n1", TaskState.TASK_STATE_RUNNING);
    return world.open("n1");
  }

  private NodeStatus node() {
    return world.nodeOf("n1").getStatus();
  }

  private static TaskStatusUpdate.Builder failure() {
    return DispatchWorld.status("t1", TaskState.TASK_STATE_FAILED).toBuilder();
  }

  private TaskStatus store(TaskStatusUpdate.Builder update) {
    world.report(found(), 1, update.build());
    world.pass(Duration.ofMillis(100));
    assertThat(world.observed("t1")).isEqualTo(TaskState.TASK_STATE_FAILED);
    return requireNonNull(world.store.state().task("t1")).getStatus();
  }

  @Test
  void aRestartHasItsCodeUntilTheNodeReturns() {
    var session = found();
    world.receive(
        session, AgentMessage.newBuilder().setRestarting(Restarting.getDefaultInstance()));
    world.closed(session, true);
    assertThat(node().getMessage()).startsWith("the daemon restarts");
    assertThat(node().getMessageCode()).isEqualTo(NodeCode.NODE_CODE_RESTARTING);

    world.open("n1");
    assertThat(node().getMessageCode()).isEqualTo(NodeCode.NODE_CODE_UNSPECIFIED);
  }

  @Test
  void aShutdownKeepsItsCodeUnderANewLeader() {
    var session = found();
    world.receive(
        session, AgentMessage.newBuilder().setLeaving(Leaving.newBuilder().setShutdown(true)));
    world.closed(session, true);
    world.newLeader();
    assertThat(node().getMessage()).isEqualTo("the machine was shut down");
    assertThat(node().getMessageCode()).isEqualTo(NodeCode.NODE_CODE_SHUT_DOWN);
  }

  @Test
  void aTasksCodeIsStored() {
    var stored = store(failure().setErrCode(TaskCode.TASK_CODE_MEMORY_KILL));
    assertThat(stored.getErrCode()).isEqualTo(TaskCode.TASK_CODE_MEMORY_KILL);
  }

  @Test
  void anErrorThatIsReportedWithoutACodeGetsItsCode() {
    var update = failure();
    update.getStatusBuilder().setErr("task: non-zero exit (137), out of memory");
    assertThat(store(update).getErrCode()).isEqualTo(TaskCode.TASK_CODE_MEMORY_KILL);
  }

  @Test
  void aNewerWorkersUnknownCodeIsDropped() {
    assertThat(store(failure().setErrCodeValue(99)).getErrCodeValue()).isZero();
  }

  @Test
  void aCodeInsideTheReportedStatusIsDropped() {
    var update = failure();
    update.getStatusBuilder().setErrCode(TaskCode.TASK_CODE_UNCHECKED);
    assertThat(store(update).getErrCodeValue()).isZero();
  }
}
