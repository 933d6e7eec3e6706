package dev.skein.manager.singleton.lease;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.query.ObjectView;
import dev.skein.manager.service.query.ServiceProblems;
import dev.skein.model.replica.Singletons;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.LeaseVerdict;
import dev.skein.proto.v1.ManagerStatus;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.SingletonRenewalRequest;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.Workload;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// The sole writer of a network share on a node that goes down, with all planners.
class LostWriterPlannerTest {
  private static final Duration LONG = Duration.ofMinutes(5);

  private final World world = new World().cluster(0);

  private static ServiceSpec.Builder db(String name, String path) {
    var spec = World.replicated(name, 1).setVolumeRoaming(true);
    var container = spec.getTaskTemplateBuilder().setRuntime("container").getContainerSpecBuilder();
    container.addMounts(MountSpec.newBuilder().setSource(path).setTarget("/data"));
    return spec;
  }

  private static ServiceSpec.Builder db() {
    return db("db", "/mnt/nas/db");
  }

  private World join(String name) {
    return world.node(
        name,
        node -> {
          for (var capability : List.of("container", Singletons.CAPABILITY)) {
            node.getDescriptionBuilder()
                .addCapabilitiesBuilder()
                .setName(capability)
                .setAvailable(true);
          }
          return node;
        });
  }

  /// They run no containers.
  private void addManagers() {
    for (var name : List.of("m1", "m2", "m3")) {
      world.node(
          name,
          node -> {
            node.getSpecBuilder().setRole(NodeRole.NODE_ROLE_MANAGER);
            return node.setRole(NodeRole.NODE_ROLE_MANAGER)
                .setManagerStatus(ManagerStatus.newBuilder().setRaftAddr(name + ":2378"));
          });
    }
  }

  /// Runs the service on node a, and then adds node b.
  private Task start(ServiceSpec.Builder spec) {
    var task = join("a").create(spec).work().slot(spec.getName(), 1);
    join("b").work();
    assertThat(task).matches(TaskStates::isRunning);
    return task;
  }

  private World loseA() {
    return world.nodeState("a", NodeState.NODE_STATE_DOWN).work();
  }

  private List<Task> runningOnB() {
    return world.state().tasksOfNode("b").stream().filter(TaskStates::isRunning).toList();
  }

  private String status() {
    return new ObjectView(world.state(), List::of).task(world.slot("db", 1)).getStatus().getErr();
  }

  private LeaseVerdict renew(Task task) {
    var request = SingletonRenewalRequest.newBuilder().setTaskId(task.getId()).build();
    return SingletonRenewal.of(world.state(), task.getNodeId(), request, world.now()).verdict();
  }

  @Test
  void theSuccessorWaitsAndSaysHowToEndThat() {
    start(db());

    loseA().passWorking(LONG);

    assertThat(runningOnB()).isEmpty();
    var exits =
        new String[] {
          "bring the node back",
          "\"skein node rm a\"",
          "\"skein service update --workload stateless db\""
        };
    assertThat(status()).contains(exits);
    var problem = new ServiceProblems(world.state(), world.service("db"), world.now()).ofTasks();
    assertThat(problem.getText()).contains(exits);
    assertThat(problem.getCausedBy()).isEmpty();
  }

  @Test
  void anEphemeralNodeIsNotRemovedWhileItsTaskMayWrite() {
    start(db());
    world.node("a", node -> node.setSpec(node.getSpec().toBuilder().setEphemeral(true)));

    loseA().passWorking(Duration.ofHours(1));

    assertThat(runningOnB()).isEmpty();
  }

  @Test
  void theOldTaskContinuesWhenItsDaemonReturns() {
    var old = start(db());
    loseA().passWorking(LONG);

    world.nodeState("a", NodeState.NODE_STATE_READY).passWorking(LONG);

    assertThat(world.running("db")).extracting(Task::getId).containsExactly(old.getId());
    assertThat(world.newArgs("db", "new").passWorking(LONG).at("db", 2))
        .allMatch(TaskStates::isRunning)
        .hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void removingTheNodeOrDeclaringTheWorkloadEndsTheWait(boolean removes) {
    start(db());
    loseA().passWorking(LONG);

    if (removes) {
      world.removeNode("a");
    } else {
      world.update("db", spec -> spec.setWorkload(Workload.WORKLOAD_STATELESS));
    }

    assertThat(world.work().running("db")).isEqualTo(runningOnB()).hasSize(1);
    world.update("db", spec -> spec.clearWorkload()).newArgs("db", "new").passWorking(LONG);
    assertThat(runningOnB()).extracting(Task::getSpecVersion).containsExactly(2L);
  }

  @ParameterizedTest
  @ValueSource(strings = {"drain", "update", "scale", "recreate", "rename", "days"})
  void noOtherWayReplacesItBeforeItsNodeHasStoppedIt(String way) {
    start(db());
    loseA();

    switch (way) {
      case "drain" -> world.drain("a");
      case "update" -> world.newArgs("db", "new");
      case "scale" -> world.scale("db", 0).work().scale("db", 1);
      case "recreate" -> world.removeService("db").work().create(db());
      case "rename" -> world.removeService("db").work().create(db("pg", "/mnt/nas"));
      default -> world.passWorking(Duration.ofDays(2));
    }
    world.changeLeader().passWorking(LONG);
    assertThat(runningOnB()).isEmpty();

    world.drain("a").nodeState("a", NodeState.NODE_STATE_READY);
    world.workExcept(task -> task.getNodeId().equals("a"));
    assertThat(runningOnB()).isEmpty();

    world.passWorking(LONG);
    assertThat(runningOnB()).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aPreparedSuccessorWaitsIfTheNodeGoesDownDuringTheStop(boolean getsLease) {
    var old = start(db());
    if (getsLease) {
      addManagers();
    }
    world.drain("a").workExcept(task -> task.getId().equals(old.getId()));
    assertThat(runningOnB()).isEmpty();

    loseA().passWorking(LONG);

    assertThat(runningOnB()).isEmpty();
    assertThat(status()).contains("\"skein node rm a\"");
  }

  @ParameterizedTest
  @ValueSource(strings = {"stateless", "start-first", "replicas", "neighbour"})
  void aServiceThatToleratesOtherWritersFailsOverAtOnce(String how) {
    var spec = db();
    switch (how) {
      case "stateless" -> spec.setWorkload(Workload.WORKLOAD_STATELESS);
      case "start-first" ->
          spec.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
      case "replicas" -> spec.getModeBuilder().getReplicatedBuilder().setReplicas(2);
      default -> {}
    }
    start(spec);

    loseA();
    if (how.equals("neighbour")) {
      world.create(db("report", "/mnt/nas/db")).work();
    }

    assertThat(runningOnB()).isNotEmpty();
  }

  @Test
  void withThreeManagersTheSuccessorStartsOnceTheLeaseHasExpired() {
    addManagers();
    var old = start(db());
    assertThat(renew(old)).isEqualTo(LeaseVerdict.LEASE_VERDICT_GRANTED);

    loseA().passWorking(Duration.ofMillis(11_999));
    assertThat(renew(old)).isEqualTo(LeaseVerdict.LEASE_VERDICT_DEPOSED);
    assertThat(runningOnB()).isEmpty();
    assertThat(status())
        .isEqualTo("waits 12 s for the lease of the previous task on node a to expire");

    world.passWorking(Duration.ofMillis(1));
    assertThat(runningOnB())
        .extracting(this::renew)
        .containsExactly(LeaseVerdict.LEASE_VERDICT_GRANTED);

    world.nodeState("a", NodeState.NODE_STATE_READY).settle();
    assertThat(world.live("db")).isEqualTo(runningOnB());
  }

  @Test
  void aTaskWithALeaseContinuesIfNoOtherNodeCanTakeIt() {
    addManagers();
    var old = start(db());
    world.drain("b");

    loseA().passWorking(LONG).nodeState("a", NodeState.NODE_STATE_READY).work();

    assertThat(world.running("db")).extracting(Task::getId).containsExactly(old.getId());
    assertThat(renew(old)).isEqualTo(LeaseVerdict.LEASE_VERDICT_GRANTED);
  }

  @Test
  void aRunningTaskGetsItsLeaseOnlyFromItsNextStart() {
    var old = start(db());
    addManagers();
    assertThat(world.passWorking(LONG).slot("db", 1)).isEqualTo(old);

    var next = world.newArgs("db", "new").passWorking(LONG).slot("db", 1);

    assertThat(next.getStatus().getState()).isEqualTo(TaskState.TASK_STATE_RUNNING);
    assertThat(renew(next)).isEqualTo(LeaseVerdict.LEASE_VERDICT_GRANTED);
  }

  @Test
  void eachSlotWithItsOwnFilesHasItsOwnLease() {
    addManagers();
    start(db("db", "/mnt/nas/db-{{.Task.Slot}}"));

    world.scale("db", 3).work();

    assertThat(world.running("db"))
        .hasSize(3)
        .extracting(this::renew)
        .containsOnly(LeaseVerdict.LEASE_VERDICT_GRANTED);
  }

  @Test
  void aDeclaredSingletonWaitsForTheLeaseOfTheSoleWriterThatItWas() {
    addManagers();
    var old = start(db());

    world.update("db", spec -> spec.setWorkload(Workload.WORKLOAD_SINGLETON));
    world.workExcept(task -> task.getId().equals(old.getId()));

    assertThat(world.running("db")).isEmpty();
    assertThat(world.work().running("db")).hasSize(1);
  }
}
