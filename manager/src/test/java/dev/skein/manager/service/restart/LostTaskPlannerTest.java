package dev.skein.manager.service.restart;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.session.feed.AssignmentBuilder;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ManagerStatus;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import org.junit.jupiter.api.Test;

class LostTaskPlannerTest {
  private final World world = new World();

  /// Returns the only task of a cluster whose only node is down.
  private Task lose(int featureLevel) {
    world.change(
        ChangeSets.create(Cluster.newBuilder().setId("c").setFeatureLevel(featureLevel).build()));
    world.nodes("a").create(World.replicated("web", 1)).work();
    var task = world.slot("web", 1);
    world.nodeState("a", NodeState.NODE_STATE_DOWN).settle();
    return task;
  }

  private TaskState told(Task task) {
    return AssignmentBuilder.full(world.state(), world.task(task.getId()))
        .getTask()
        .getDesiredState();
  }

  @Test
  void aTaskGoesOnIfItsNodeReturnsBeforeItsSuccessorHasANode() {
    var task = lose(FeatureLevels.PROGRAM);
    assertThat(world.live("web")).extracting(Task::getNodeId).containsExactly("");
    assertThat(told(task)).isEqualTo(TaskState.TASK_STATE_RUNNING);

    world.changeLeader().nodeState("a", NodeState.NODE_STATE_READY).work();

    assertThat(world.tasks("web")).extracting(Task::getId).containsExactly(task.getId());
    assertThat(world.slot("web", 1).getDesiredState()).isEqualTo(TaskState.TASK_STATE_RUNNING);
  }

  @Test
  void aTaskGoesOnIfItsDaemonHasDiedDuringACheckpoint() {
    var task = lose(FeatureLevels.PROGRAM);
    var job =
        VolumeJob.newBuilder()
            .setId("job")
            .setType(VolumeJobType.VOLUME_JOB_TYPE_CHECKPOINT)
            .setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_COPYING)
            .setSourceNodeId("a")
            .setTaskId(task.getId());
    world.change(ChangeSets.create(Kinds.VOLUME_JOB, job.build()));

    world.nodeState("a", NodeState.NODE_STATE_READY).work();

    assertThat(world.live("web")).extracting(Task::getId).containsExactly(task.getId());
  }

  @Test
  void aTaskThatWasReplacedElsewhereIsToldToStop() {
    var task = lose(FeatureLevels.PROGRAM);
    world.nodes("b").settle();
    assertThat(told(task)).isEqualTo(TaskState.TASK_STATE_SHUTDOWN);

    world.nodeState("a", NodeState.NODE_STATE_READY).work();

    assertThat(world.live("web")).extracting(Task::getNodeId).containsExactly("b");
  }

  @Test
  void aTaskThatHasDiedWithItsMachineIsReplacedWithoutARestartDelay() {
    var task = lose(FeatureLevels.PROGRAM);
    var successor = world.slot("web", 1);

    world.fail(world.task(task.getId())).nodeState("a", NodeState.NODE_STATE_READY).work();

    assertThat(world.running("web")).extracting(Task::getId).containsExactly(successor.getId());
  }

  @Test
  void anUpdateMeanwhileEndsTheStandby() {
    var task = lose(FeatureLevels.PROGRAM);

    world.newArgs("web", "new").settle();

    assertThat(told(task)).isEqualTo(TaskState.TASK_STATE_SHUTDOWN);
  }

  @Test
  void nothingStandsByWhileAnOlderManagerCouldNotStoreIt() {
    world.change(
        ChangeSets.create(
            World.aNode("old").toBuilder()
                .clearDescription()
                .setManagerStatus(ManagerStatus.newBuilder().setRaftId("old"))
                .build()));

    assertThat(told(lose(0))).isEqualTo(TaskState.TASK_STATE_SHUTDOWN);
  }
}
