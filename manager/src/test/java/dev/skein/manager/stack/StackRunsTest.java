package dev.skein.manager.stack;

import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_COMPLETED;
import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_STARTED;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.CreateRunRequest;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RemoveNodeRequest;
import dev.skein.proto.v1.RenewRunRequest;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import org.junit.jupiter.api.Test;

final class StackRunsTest extends StackWorld {
  private String run(String name) throws Rejection {
    return run(CreateRunRequest.newBuilder().setProject(file).setService(name).build());
  }

  private String run(CreateRunRequest request) throws Rejection {
    var admin = Principal.newBuilder().setRole(UserRole.USER_ROLE_ADMIN).build();
    var admitted = StackRuns.create(world.state(), admin, request, ids, world.now());
    admitted.changes().forEach(world::change);
    world.passWorking(ofSeconds(1));
    var start = RenewRunRequest.newBuilder().setId(admitted.id()).setStart(true).build();
    StackRuns.renewal(ReadScope.all(world.state()), start, world.now()).forEach(world::change);
    world.passWorking(ofSeconds(1));
    return admitted.id();
  }

  @Test
  void aRunIsNoMemberOfItsStackAndEndsWithItsLease() throws Rejection {
    publish("web", 8080);
    deployed();
    var id = run("web");
    file.setPrune(true);
    assertThat(lines(deploy())).isEmpty();
    assertThat(world.slot(id, 1).getStatus().getState()).isEqualTo(TaskState.TASK_STATE_RUNNING);
    world.passWorking(StackRuns.LEASE.plusSeconds(5));
    assertThat(world.state().service(id)).isNull();
  }

  @Test
  void aClientGetsTimeToRenewAfterALostQuorum() throws Rejection {
    entry("web");
    deployed();
    var id = run("web");
    world.standstill(StackRuns.LEASE.multipliedBy(10)).passWorking(StackRuns.LEASE.minusSeconds(1));
    assertThat(world.running(id)).hasSize(1);
    world.passWorking(StackRuns.LEASE);
    assertThat(world.state().service(id)).isNull();
  }

  @Test
  void aTaskThatItsNodeHasStoppedIsNotReplaced() throws Rejection {
    entry("web");
    deployed();
    var id = run("web");
    var task = world.slot(id, 1);
    var stopped = task.toBuilder();
    stopped.getStatusBuilder().setState(TaskState.TASK_STATE_SHUTDOWN);
    world.change(ChangeSets.update(stopped.build()));
    world.passWorking(ofSeconds(10));
    assertThat(world.state().tasksOfService(id))
        .extracting(Task::getId)
        .containsExactly(task.getId());
  }

  @Test
  void aRunIsRefusedWhileTheNodeWithItsDataCannotTakeIt() throws Rejection {
    spec("db").getTaskTemplateBuilder().setRuntime("container");
    container("db")
        .setImage("app")
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource("data")
        .setTarget("/data");
    deployed();
    var node = world.slot(service("db").getId(), 1).getNodeId();
    var has = "node %s has the data of db, but ".formatted(node);

    world.drain(node).work();
    assertThatThrownBy(() -> run("db")).hasMessageContaining(has + "takes no new tasks");
    world.nodeState(node, NodeState.NODE_STATE_DOWN).work();
    assertThatThrownBy(() -> run("db")).hasMessageContaining(has + "is down");
    var removal = RemoveNodeRequest.newBuilder().setRef(node).build();
    admit(new Mutation.RemoveNode(removal));
    assertThatThrownBy(() -> run("db")).hasMessageContaining(has + "was removed");
  }

  @Test
  void aManualJobRunsOnlyOnRequest() throws Rejection {
    spec("task").getModeBuilder().getReplicatedJobBuilder();
    spec("task").getScheduleBuilder().setExpression("@manual");
    deployed();
    container("task").addEnv("CHANGED=1");
    deployed();
    world.passWorking(ofSeconds(100));
    assertThat(world.state().tasksOfService(service("task").getId())).isEmpty();
    assertThat(world.running(run("task"))).hasSize(1);
  }

  @Test
  void aJobMayRefuseRunsOutsideItsSchedule() {
    spec("task").getModeBuilder().getReplicatedJobBuilder();
    spec("task").getScheduleBuilder().setExpression("@daily").setScheduledOnly(true);
    assertThatThrownBy(() -> run("task")).hasMessageContaining("runs only on its schedule");
  }

  private void schedule(String name, String expression) {
    job(name);
    spec(name).getScheduleBuilder().setExpression(expression);
  }

  /// As `service update --force` and the dashboard's *Run now*.
  private void force(String name) throws Rejection {
    var spec = service(name).getSpec().toBuilder();
    spec.getTaskTemplateBuilder().setForceUpdate(spec.getTaskTemplate().getForceUpdate() + 1);
    var request = UpdateServiceRequest.newBuilder().setRef(name).setSpec(spec).build();
    admit(new Mutation.UpdateService(request, world.now()));
  }

  @Test
  void aForcedUpdateRespectsTheScheduleToo() throws Rejection {
    schedule("bill", "@monthly");
    spec("bill").getScheduleBuilder().setScheduledOnly(true);
    deployed();
    assertThatThrownBy(() -> force("bill")).hasMessageContaining("runs only on its schedule");
  }

  @Test
  void aJobDoesNotRunWithoutTheJobsThatItRequires() throws Rejection {
    schedule("backup", "@manual");
    schedule("wipe", "@manual");
    schedule("report", "@manual");
    depend("wipe", "backup", DEPENDENCY_CONDITION_COMPLETED);
    depend("report", "backup", DEPENDENCY_CONDITION_COMPLETED).setOptional(true);
    depend("report", "web", DEPENDENCY_CONDITION_STARTED);
    deployed();
    var asDeployed = CreateRunRequest.newBuilder().setService("wipe");
    asDeployed.getProjectBuilder().setName("shop");

    var advice = "job wipe needs a run of backup first: use \"skein stack run\"";
    assertThatThrownBy(() -> force("wipe")).hasMessageContaining(advice);
    assertThatThrownBy(() -> run("wipe")).hasMessageContaining(advice);
    assertThatThrownBy(() -> run(asDeployed.build())).hasMessageContaining(advice);
    assertThat(world.running(run(asDeployed.setNoDeps(true).build()))).hasSize(1);
    force("report");
    assertThat(service("report").getJobStatus().getWaiting()).isFalse();
  }

  @Test
  void aRollbackAfterAForcedRunStartsNoOther() throws Rejection {
    schedule("seed", "@manual");
    deployed();
    force("seed");
    var run = service("seed").getJobStatus().getJobIteration();

    var request = UpdateServiceRequest.newBuilder().setRef("seed").setRollback(true).build();
    admit(new Mutation.UpdateService(request, world.now()));

    assertThat(service("seed").getJobStatus().getJobIteration()).isEqualTo(run);
  }

  @Test
  void anUnknownServiceIsRefused() {
    entry("web");
    assertThatThrownBy(() -> run("wbe")).hasMessageContaining("no such service");
  }
}
