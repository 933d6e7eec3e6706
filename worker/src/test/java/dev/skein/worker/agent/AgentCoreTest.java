package dev.skein.worker.agent;

import static dev.skein.proto.v1.TaskState.TASK_STATE_ASSIGNED;
import static dev.skein.proto.v1.TaskState.TASK_STATE_FAILED;
import static dev.skein.proto.v1.TaskState.TASK_STATE_REJECTED;
import static dev.skein.proto.v1.TaskState.TASK_STATE_RUNNING;
import static dev.skein.proto.v1.TaskState.TASK_STATE_SHUTDOWN;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Duration;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.Assignments;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.GuestReport;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.Restarting;
import dev.skein.proto.v1.RoutingUpdate;
import dev.skein.proto.v1.SessionAccepted;
import dev.skein.proto.v1.TableVersion;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatusAck;
import dev.skein.proto.v1.TaskStatusUpdate;
import dev.skein.proto.v1.TasksDrained;
import dev.skein.proto.v1.TunnelUpdate;
import dev.skein.worker.agent.task.TaskEffect;
import dev.skein.worker.agent.task.TaskEvent;
import dev.skein.worker.agent.task.TaskStateMachineTest;
import dev.skein.worker.agent.task.WorkerTask;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class AgentCoreTest {

  private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");

  private final AgentCore core = new AgentCore(List.of());
  private final List<AgentEffect> effects = new ArrayList<>();

  private void on(AgentEvent event) {
    effects.addAll(core.on(event, NOW));
  }

  private void manager(DispatcherMessage.Builder message) {
    on(new AgentEvent.FromManager(message.build()));
  }

  private void accepted(String session) {
    manager(
        DispatcherMessage.newBuilder()
            .setAccepted(
                SessionAccepted.newBuilder()
                    .setSessionId(session)
                    .setHeartbeatPeriod(Duration.newBuilder().setSeconds(1))));
  }

  private void assignments(Assignments.Type type, long from, AssignedTask... tasks) {
    manager(
        DispatcherMessage.newBuilder()
            .setAssignments(
                Assignments.newBuilder()
                    .setType(type)
                    .setAppliesTo(from)
                    .setResultsIn(from + 1)
                    .addAllUpdated(List.of(tasks))));
  }

  private static AssignedTask task(String id) {
    var task = TaskStateMachineTest.task(TASK_STATE_ASSIGNED, TASK_STATE_RUNNING);
    return task.toBuilder().setTask(task.getTask().toBuilder().setId(id)).build();
  }

  private void run(String id) {
    on(new AgentEvent.OfTask(id, new TaskEvent.Prepared()));
    on(new AgentEvent.OfTask(id, new TaskEvent.Started(1, List.of())));
  }

  private List<AgentMessage> sent() {
    return effects.stream()
        .filter(AgentEffect.Send.class::isInstance)
        .map(effect -> ((AgentEffect.Send) effect).message())
        .toList();
  }

  private List<TaskState> reported(String task) {
    return sent().stream()
        .flatMap(message -> message.getTaskStatuses().getUpdatesList().stream())
        .filter(update -> update.getTaskId().equals(task))
        .map(update -> update.getStatus().getState())
        .toList();
  }

  private TaskState stateOf(String id) {
    return requireNonNull(core.tasks().get(id), "no task " + id).state();
  }

  private void acknowledgeAll() {
    var last =
        sent().stream()
            .filter(AgentMessage::hasTaskStatuses)
            .mapToLong(message -> message.getTaskStatuses().getSequence())
            .max()
            .orElseThrow();
    manager(
        DispatcherMessage.newBuilder().setStatusAck(TaskStatusAck.newBuilder().setSequence(last)));
  }

  private static AssignedTask writer(String id, String path) {
    var task = task(id).toBuilder().setServiceName("db");
    var container = task.getSpecBuilder().getContainerSpecBuilder();
    container.addMountsBuilder().setType(MountType.MOUNT_TYPE_BIND).setSource(path).setTarget("/d");
    return task.build();
  }

  private List<String> prepared() {
    return effects.stream()
        .flatMap(effect ->
            effect instanceof AgentEffect.Run(var task, var what) && what == TaskEffect.PREPARE
                ? Stream.of(task.id())
                : Stream.empty())
        .toList();
  }

  @Test
  void aNewTaskWaitsForAWriterThatTheManagersDroppedWhileTheNodeWasAway() {
    accepted("s1");
    var old = writer("old", "/srv/db").toBuilder().setReplica("db.1").build();
    assignments(Assignments.Type.TYPE_COMPLETE, 0, old);
    run("old");
    on(new AgentEvent.Disconnected());
    accepted("s2");
    var heir = task("heir").toBuilder().setReplica("db.1").build();
    var others = writer("other", "/srv/web");
    assignments(Assignments.Type.TYPE_COMPLETE, 0, writer("new", "/srv/db/main"), heir, others);
    assertThat(prepared()).containsExactly("old", "other");
    assertThat(requireNonNull(core.tasks().get("new")).status().getMessage())
        .isEqualTo("waiting for task old of db to stop, because it still writes to the same data");

    assignments(Assignments.Type.TYPE_COMPLETE, 1, writer("new", "/srv/db/main"), others);
    assertThat(stateOf("heir")).isEqualTo(TaskState.TASK_STATE_SHUTDOWN);
    on(new AgentEvent.OfTask("old", new TaskEvent.Exited(0, "")));
    assertThat(prepared()).containsExactly("old", "other", "new");
  }

  @Test
  void theNextAgentReportsWhatWasLastSeenOfAGuest() {
    accepted("s1");
    assignments(Assignments.Type.TYPE_COMPLETE, 0, task("vm"));
    run("vm");
    var seen = GuestReport.newBuilder().setBootFailure("No bootable device").build();
    on(new AgentEvent.OfTask("vm", new TaskEvent.GuestSeen(seen)));

    var saved =
        effects.stream()
            .filter(AgentEffect.SaveTask.class::isInstance)
            .map(effect -> ((AgentEffect.SaveTask) effect).task())
            .toList();
    var next = new AgentCore(List.of());
    next.recover(
        List.of(saved.getLast()),
        Map.of("vm", new TaskEvent.Started(1, List.of())),
        NetworkUpdate.getDefaultInstance(),
        NOW);

    var hello = next.hello(NodeDescription.getDefaultInstance(), "");
    assertThat(hello.getTasks(0).getStatus().getGuest()).isEqualTo(seen);
  }

  @Test
  void aDescriptionThatChangesAfterTheHelloIsSentOnceTheSessionIsAccepted() {
    var _ = core.hello(NodeDescription.getDefaultInstance(), "10.0.0.1");
    var newer = NodeDescription.newBuilder().setHostname("newer").build();
    on(new AgentEvent.Described(newer));
    assertThat(sent()).isEmpty();

    accepted("s1");
    on(new AgentEvent.Tick());
    assertThat(sent()).extracting(AgentMessage::getDescription).containsExactly(newer);
  }

  @Test
  void stepsBetweenTwoAcknowledgementsAreReportedAsTheLatest() {
    accepted("one");
    assignments(Assignments.Type.TYPE_COMPLETE, 0, task("t1"));
    effects.addAll(core.on(new AgentEvent.Tick(), NOW.plus(StatusReports.STEP_DELAY)));
    run("t1");
    acknowledgeAll();

    assertThat(reported("t1")).containsExactly(TaskState.TASK_STATE_PREPARING, TASK_STATE_RUNNING);
  }

  @Test
  void aStartThatTakesNoTimeIsReportedOnce() {
    accepted("one");
    assignments(Assignments.Type.TYPE_COMPLETE, 0, task("t1"));
    assertThat(core.wakeAt()).isEqualTo(NOW.plus(StatusReports.STEP_DELAY));
    run("t1");
    acknowledgeAll();

    assertThat(reported("t1")).containsExactly(TASK_STATE_RUNNING);
  }

  @Test
  void aTaskThatIsToBeReadyIsReportedReadyAtOnce() {
    accepted("one");
    var task = TaskStateMachineTest.task(TASK_STATE_ASSIGNED, TaskState.TASK_STATE_READY);
    assignments(Assignments.Type.TYPE_COMPLETE, 0, task);
    var id = task.getTask().getId();
    on(new AgentEvent.OfTask(id, new TaskEvent.Prepared()));

    assertThat(reported(id)).containsExactly(TaskState.TASK_STATE_READY);
  }

  @Test
  void whatIsNotInACompleteAssignmentIsStopped() {
    accepted("one");
    assignments(Assignments.Type.TYPE_COMPLETE, 0, task("t1"), task("t2"));
    run("t1");
    run("t2");
    on(new AgentEvent.Disconnected());
    accepted("two");

    assignments(Assignments.Type.TYPE_COMPLETE, 0, task("t1"));

    assertThat(effects)
        .anySatisfy(effect ->
            assertThat(effect)
                .isInstanceOfSatisfying(
                    AgentEffect.Run.class,
                    run -> {
                      assertThat(run.task().id()).isEqualTo("t2");
                      assertThat(run.effect()).isEqualTo(TaskEffect.STOP);
                    }));
    assertThat(stateOf("t1")).isEqualTo(TASK_STATE_RUNNING);
  }

  @Test
  void aGapInTheSequenceEndsTheSession() {
    accepted("one");
    assignments(Assignments.Type.TYPE_COMPLETE, 0);

    assignments(Assignments.Type.TYPE_INCREMENTAL, 5, task("t1"));

    assertThat(effects).anyMatch(AgentEffect.EndSession.class::isInstance);
    assertThat(core.tasks()).isEmpty();
  }

  @Test
  void aNewPeriodInTheSameSessionDoesNotBeginTheSequenceAnew() {
    accepted("one");
    assignments(Assignments.Type.TYPE_COMPLETE, 0);
    accepted("one");

    assignments(Assignments.Type.TYPE_INCREMENTAL, 1, task("t1"));

    assertThat(core.tasks()).containsOnlyKeys("t1");
  }

  @Test
  void theHelloTellsEveryTask() {
    accepted("one");
    assignments(Assignments.Type.TYPE_COMPLETE, 0, task("t1"), task("t2"));
    run("t1");
    on(new AgentEvent.Disconnected());
    on(new AgentEvent.OfTask("t1", new TaskEvent.Exited(1, "task: non-zero exit (1)")));

    var hello = core.hello(NodeDescription.getDefaultInstance(), "10.0.0.1");

    assertThat(hello.getTasksList())
        .extracting(TaskStatusUpdate::getTaskId)
        .containsExactly("t1", "t2");
    assertThat(hello.getTasks(0).getStatus().getState()).isEqualTo(TASK_STATE_FAILED);
  }

  @Test
  void whatTheMeshLetGoOfIsToldOnceAndAgainToEachNewLeader() {
    var draining =
        DispatcherMessage.newBuilder()
            .setMesh(
                MeshUpdate.newBuilder()
                    .setComplete(true)
                    .addServices(
                        MeshService.newBuilder()
                            .setServiceId("s1")
                            .addEndpoints(
                                MeshEndpoint.newBuilder().setTaskId("t1").setDraining(true))));
    accepted("one");
    manager(draining.clone());
    on(new AgentEvent.EndpointDrained("t1"));
    on(new AgentEvent.EndpointDrained("t1"));
    assertThat(sent().stream().filter(AgentMessage::hasMeshDrained)).hasSize(1);

    on(new AgentEvent.Disconnected());
    accepted("two");
    manager(draining.clone());

    assertThat(sent().stream().filter(AgentMessage::hasMeshDrained)).hasSize(2);

    on(new AgentEvent.Disconnected());
    accepted("resumed");
    manager(DispatcherMessage.newBuilder().setMesh(MeshUpdate.getDefaultInstance()));

    assertThat(sent().stream().filter(AgentMessage::hasMeshDrained)).hasSize(3);
  }

  private static DispatcherMessage.Builder version(int variant) {
    return DispatcherMessage.newBuilder()
        .setTableVersion(TableVersion.newBuilder().setVariant(variant));
  }

  private List<Integer> versionsInHello() {
    var tables = core.hello(NodeDescription.getDefaultInstance(), "10.0.0.1").getTables();
    return List.of(
        tables.getMesh().getVariant(),
        tables.getNetworks().getVariant(),
        tables.getTunnel().getVariant(),
        tables.getRouting().getVariant());
  }

  @Test
  void aHelloHasTheVersionOfTheLastMessageAboutEachTable() {
    accepted("one");
    manager(version(1).setMesh(MeshUpdate.newBuilder().setComplete(true)));
    manager(version(2).setNetworks(NetworkUpdate.getDefaultInstance()));
    manager(version(3).setTunnel(TunnelUpdate.getDefaultInstance()));
    manager(version(4).setRouting(RoutingUpdate.getDefaultInstance()));
    on(new AgentEvent.Disconnected());
    assertThat(versionsInHello()).containsExactly(1, 2, 3, 4);

    // An unfinished update has no version.
    accepted("two");
    manager(DispatcherMessage.newBuilder().setMesh(MeshUpdate.newBuilder().setMore(true)));
    manager(DispatcherMessage.newBuilder().setTunnel(TunnelUpdate.newBuilder().setComplete(true)));

    assertThat(versionsInHello()).containsExactly(0, 2, 0, 4);
  }

  @Test
  void aMeshTableThatTheNodeHasChangedItselfHasNoVersionUntilItIsReplaced() {
    var table = MeshUpdate.newBuilder().setComplete(true).addServices(endpoint("s1", "t1"));
    accepted("one");
    assignments(Assignments.Type.TYPE_COMPLETE, 0, task("t1"));
    run("t1");
    manager(version(1).setMesh(table));

    on(new AgentEvent.StopAll());
    manager(version(2).setMesh(MeshUpdate.getDefaultInstance()));
    assertThat(versionsInHello()).startsWith(0);

    manager(version(3).setMesh(table));
    assertThat(versionsInHello()).startsWith(3);
  }

  @Test
  void aTableInPartsIsTakenOverWithItsLastPart() {
    accepted("one");
    mesh(true, false, endpoint("s1", "old"));
    assertThat(endpoints()).containsExactly("old");

    mesh(true, true, endpoint("s1", "t1"), endpoint("s2", "t2"));
    on(new AgentEvent.Disconnected());
    assertThat(endpoints()).containsExactly("old");
    accepted("two");
    mesh(true, true, endpoint("s1", "t3"), endpoint("s2", "t4"));
    mesh(false, true, endpoint("s2", "t5"));
    assertThat(endpoints()).containsExactly("old");
    mesh(false, false, endpoint("s2", "t6"), endpoint("s3", "t7"));

    assertThat(endpoints()).containsExactly("t3", "t4", "t5", "t6", "t7");
    mesh(false, false, endpoint("s2", "t8"));
    assertThat(endpoints()).containsExactly("t3", "t8", "t7");
  }

  @Test
  void aMachineThatHasLeftStaysInTheMeshAndItsEndIsNotReported() {
    var machine = task("t1").toBuilder();
    machine.getSpecBuilder().setRuntime("vm");
    accepted("one");
    assignments(Assignments.Type.TYPE_COMPLETE, 0, machine.build());
    run("t1");
    mesh(true, false, endpoint("s1", "t1"));

    assignments(Assignments.Type.TYPE_COMPLETE, 1);
    on(new AgentEvent.OfTask("t1", new TaskEvent.Exited(137, "")));

    assertThat(endpoints()).containsExactly("t1");
    assertThat(reported("t1")).doesNotContain(TASK_STATE_SHUTDOWN);
  }

  @Test
  void aPartialServiceChangesOnlyTheEndpointsThatItNames() {
    accepted("one");
    mesh(true, false, endpoint("s1", "t1"), endpoint("s1", "t2"), endpoint("s1", "t3"));
    var head =
        MeshService.newBuilder()
            .setServiceId("s1")
            .setPartial(true)
            .addRemovedEndpoints("t1")
            .addRemovedEndpoints("unknown");

    mesh(false, true, head.clone().mergeFrom(endpoint("s1", "t4")).build());
    var draining = MeshEndpoint.newBuilder().setTaskId("t3").setDraining(true);
    mesh(false, false, head.addEndpoints(draining).build());

    assertThat(endpoints()).containsExactly("t2", "t3", "t4");
    on(new AgentEvent.EndpointDrained("t3"));
    assertThat(effects.getLast())
        .isInstanceOfSatisfying(
            AgentEffect.Send.class,
            send ->
                assertThat(send.message().getMeshDrained().getTaskIdsList()).containsExactly("t3"));
  }

  private void mesh(boolean complete, boolean more, MeshService... services) {
    manager(
        DispatcherMessage.newBuilder()
            .setMesh(
                MeshUpdate.newBuilder()
                    .setComplete(complete)
                    .setMore(more)
                    .addAllServices(List.of(services))));
  }

  private static MeshService endpoint(String service, String task) {
    return MeshService.newBuilder()
        .setServiceId(service)
        .addEndpoints(MeshEndpoint.newBuilder().setTaskId(task))
        .build();
  }

  /// The endpoints' task ids in the table that the mesh has.
  private List<String> endpoints() {
    var table =
        effects.stream()
            .filter(AgentEffect.ApplyMesh.class::isInstance)
            .map(AgentEffect.ApplyMesh.class::cast)
            .toList()
            .getLast();
    return table.services().stream()
        .flatMap(service -> service.getEndpointsList().stream())
        .map(MeshEndpoint::getTaskId)
        .toList();
  }

  @Test
  void anEndpointThatDoesNotDrainIsNotLetGoOf() {
    accepted("one");

    on(new AgentEvent.EndpointDrained("t1"));

    assertThat(sent()).isEmpty();
  }

  @Test
  void aNodeTakesNoMoreTasksThanItsLimit() {
    accepted("one");
    var tasks = new AssignedTask[AgentCore.TASKS_MAX + 1];
    for (var i = 0; i < tasks.length; i++) {
      tasks[i] = task("t%05d".formatted(i));
    }
    assignments(Assignments.Type.TYPE_COMPLETE, 0, tasks);

    assertThat(core.tasks()).hasSize(AgentCore.TASKS_MAX);
    assertThat(reported("t10000")).containsExactly(TASK_STATE_REJECTED);
  }

  @Test
  void aLeavingNodeStopsItsTasksAndRunsNoNewOnes() {
    accepted("one");
    assignments(Assignments.Type.TYPE_COMPLETE, 0, task("t1"));
    run("t1");

    var before = effects.size();
    on(new AgentEvent.StopAll());
    assertThat(effects.subList(before, effects.size()))
        .filteredOn(AgentEffect.Run.class::isInstance)
        .extracting(effect -> ((AgentEffect.Run) effect).effect())
        .as("without waiting for a manager's word")
        .containsExactly(TaskEffect.STOP);
    on(new AgentEvent.OfTask("t1", new TaskEvent.Exited(143, "")));
    assignments(Assignments.Type.TYPE_INCREMENTAL, 1, task("t2"));

    assertThat(stateOf("t1")).isEqualTo(TASK_STATE_SHUTDOWN);
    assertThat(stateOf("t2")).isEqualTo(TASK_STATE_SHUTDOWN);
    assertThat(core.isQuiet()).isFalse();
    acknowledgeAll();
    acknowledgeAll();
    assertThat(core.isQuiet()).isTrue();
  }

  @Test
  void aLostAddressStopsOnlyTheTasksThatOthersReachThroughIt() {
    accepted("one");
    var published = task("t1").toBuilder().clearPorts();
    published.addPortsBuilder().setTargetPort(80);
    assignments(
        Assignments.Type.TYPE_COMPLETE,
        0,
        published.build(),
        task("t2").toBuilder().clearPorts().build());
    run("t1");
    run("t2");
    effects.clear();

    on(new AgentEvent.AddressLost());
    assertThat(effects)
        .filteredOn(AgentEffect.Run.class::isInstance)
        .map(AgentEffect.Run.class::cast)
        .map(run -> run.task().id() + " " + run.effect())
        .containsExactly("t1 STOP");
  }

  private boolean signalled() {
    return effects.stream()
        .anyMatch(
            effect -> effect instanceof AgentEffect.Run(_, var what) && what == TaskEffect.STOP);
  }

  @Test
  void aShutdownSignalsATaskOnceTheManagersHaveTakenItOutOfTheMesh() {
    accepted("one");
    assignments(Assignments.Type.TYPE_COMPLETE, 0, task("t1"));
    run("t1");

    on(new AgentEvent.ShutDown());
    assertThat(sent().getLast().getLeaving().getShutdown()).isTrue();
    assertThat(core.hello(NodeDescription.getDefaultInstance(), "10.0.0.1").getShutdown()).isTrue();
    assertThat(signalled()).isFalse();

    var withdrawn = task("t1").toBuilder();
    withdrawn.getTaskBuilder().setDesiredState(TASK_STATE_SHUTDOWN);
    assignments(Assignments.Type.TYPE_INCREMENTAL, 1, withdrawn.build());
    manager(DispatcherMessage.newBuilder().setDrained(TasksDrained.newBuilder().addTaskIds("t1")));
    assertThat(signalled()).isTrue();
  }

  @Test
  void aShutdownWithoutManagersStopsTasksAnywayAndNoneCountsAsComplete() {
    accepted("one");
    assignments(Assignments.Type.TYPE_COMPLETE, 0, task("t1"));
    run("t1");
    var web = MeshService.newBuilder().addEndpoints(MeshEndpoint.newBuilder().setTaskId("t1"));
    manager(DispatcherMessage.newBuilder().setMesh(MeshUpdate.newBuilder().addServices(web)));
    on(new AgentEvent.Disconnected());

    on(new AgentEvent.ShutDown());
    var due = NOW.plus(AgentCore.SHUTDOWN_DRAIN);
    assertThat(core.wakeAt()).isEqualTo(due);
    effects.addAll(core.on(new AgentEvent.Tick(), due));
    assertThat(signalled()).isTrue();
    web.getEndpointsBuilder(0).setDraining(true);
    assertThat(effects).contains(new AgentEffect.ApplyMesh(List.of(web.build())));
    assertThat(core.isIdle()).isFalse();

    on(new AgentEvent.OfTask("t1", new TaskEvent.Exited(0, "")));
    assertThat(stateOf("t1")).isEqualTo(TASK_STATE_SHUTDOWN);
    assertThat(core.isIdle()).isTrue();
  }

  @Test
  void aLeavingNodeThatTheManagersRefuseWaitsForNoAcknowledgement() {
    accepted("one");
    assignments(Assignments.Type.TYPE_COMPLETE, 0, task("t1"));
    run("t1");
    on(new AgentEvent.Disconnected());
    on(new AgentEvent.Refused());
    on(new AgentEvent.StopAll());
    assertThat(core.isQuiet()).as("its task runs").isFalse();
    on(new AgentEvent.OfTask("t1", new TaskEvent.Exited(143, "")));
    assertThat(core.isQuiet()).isTrue();

    accepted("two");
    assertThat(core.isQuiet()).as("they take it again, and its reports").isFalse();
  }

  @Test
  void aTaskThatOnlyTheRuntimeKnowsIsKeptUntilTheManagersSayWhatItIs() {
    var bare =
        AssignedTask.newBuilder().setTask(dev.skein.proto.v1.Task.newBuilder().setId("t1")).build();
    var known =
        WorkerTask.idle(
            bare,
            dev.skein.proto.v1.TaskStatus.newBuilder().setState(TaskState.TASK_STATE_READY).build(),
            TASK_STATE_RUNNING);
    effects.addAll(
        core.recover(
            List.of(known),
            Map.of("t1", new TaskEvent.Started(7, List.of())),
            NetworkUpdate.getDefaultInstance(),
            NOW));
    assertThat(stateOf("t1")).isEqualTo(TASK_STATE_RUNNING);

    accepted("one");
    var running = task("t1");
    assignments(Assignments.Type.TYPE_COMPLETE, 0, running);

    assertThat(stateOf("t1")).isEqualTo(TASK_STATE_RUNNING);
    assertThat(core.tasks().values())
        .extracting(each -> each.spec())
        .containsExactly(running.getSpec());
    assertThat(effects).noneMatch(AgentEffect.Run.class::isInstance);
  }

  @Test
  void routingIsConfirmedOnceAndOnlyAfterTheSessionsTable() {
    var table = DispatcherMessage.newBuilder().setMesh(MeshUpdate.newBuilder().setComplete(true));
    accepted("s1");
    routing(7);
    assertThat(confirmed()).isEmpty();

    manager(table);
    assertThat(effects.getLast()).isInstanceOf(AgentEffect.ConfirmRouting.class);
    routing(0);
    manager(table);
    routing(9);
    assertThat(confirmed()).containsExactly(7L, 9L);

    on(new AgentEvent.Disconnected());
    accepted("s2");
    routing(11);
    on(new AgentEvent.Disconnected());
    // An index counts only in its own session.
    accepted("s3");
    manager(table);
    assertThat(confirmed()).containsExactly(7L, 9L);
  }

  private void routing(long index) {
    manager(DispatcherMessage.newBuilder().setRouting(RoutingUpdate.newBuilder().setIndex(index)));
  }

  private List<Long> confirmed() {
    return effects.stream()
        .filter(AgentEffect.ConfirmRouting.class::isInstance)
        .map(each -> ((AgentEffect.ConfirmRouting) each).answer().getRoutingApplied().getIndex())
        .toList();
  }

  @Test
  void aRestartIsAnnouncedUntilALeaderConfirmsIt() {
    on(new AgentEvent.Restart());
    assertThat(core.hello(NodeDescription.getDefaultInstance(), "").getRestarting()).isTrue();

    accepted("s");
    assertThat(sent()).anyMatch(AgentMessage::hasRestarting);
    assertThat(core.mayRestart()).isFalse();

    manager(DispatcherMessage.newBuilder().setRestarting(Restarting.getDefaultInstance()));
    assertThat(core.mayRestart()).isTrue();
  }
}
