package dev.skein.worker.agent;

import static dev.skein.proto.v1.TaskState.TASK_STATE_ASSIGNED;
import static dev.skein.proto.v1.TaskState.TASK_STATE_FAILED;
import static dev.skein.proto.v1.TaskState.TASK_STATE_RUNNING;
import static dev.skein.proto.v1.TaskState.TASK_STATE_SHUTDOWN;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.Assignments;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.SessionAccepted;
import dev.skein.proto.v1.TaskState;
import dev.skein.worker.agent.task.TaskEffect;
import dev.skein.worker.agent.task.TaskEvent;
import dev.skein.worker.agent.task.TaskStateMachineTest;
import dev.skein.worker.agent.task.WorkerTask;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

final class LeaderlessRestartsTest {
  private static final PortConfig PORT =
      PortConfig.newBuilder().setTargetPort(80).setPublishedPort(20_123).build();

  private final Map<String, WorkerTask> journal = new HashMap<>();
  private final List<String> prepared = new ArrayList<>();
  private List<MeshService> savedMesh = List.of();
  private List<MeshService> servedMesh = List.of();
  private Map<String, String> waiting = Map.of();
  private AgentCore core = new AgentCore(List.of());
  private Instant now = Instant.parse("2026-01-01T00:00:00Z");

  private void perform(List<AgentEffect> effects) {
    for (var effect : effects) {
      switch (effect) {
        case AgentEffect.SaveTask(var task) -> journal.put(task.id(), task);
        case AgentEffect.SaveMesh(var services) -> savedMesh = services;
        case AgentEffect.ApplyMesh(var services) -> servedMesh = services;
        case AgentEffect.GoOnAlone(var obstacles) -> waiting = obstacles;
        case AgentEffect.Run(var task, var what) when what == TaskEffect.PREPARE ->
            prepared.add(task.id());
        default -> {}
      }
    }
  }

  private void on(AgentEvent event) {
    perform(core.on(event, now));
  }

  private void on(TaskEvent event) {
    on(new AgentEvent.OfTask("t", event));
  }

  private void from(DispatcherMessage.Builder message) {
    on(new AgentEvent.FromManager(message.build()));
  }

  private void connect() {
    from(
        DispatcherMessage.newBuilder().setAccepted(SessionAccepted.newBuilder().setSessionId("s")));
  }

  private void assign(AssignedTask task) {
    from(
        DispatcherMessage.newBuilder()
            .setAssignments(
                Assignments.newBuilder().setType(Assignments.Type.TYPE_COMPLETE).addUpdated(task)));
  }

  private static AssignedTask.Builder task(TaskState desired) {
    var task = TaskStateMachineTest.task(TASK_STATE_ASSIGNED, desired).toBuilder();
    task.getTaskBuilder().setId("t");
    return task;
  }

  private void runAndLoseTheLeader(AssignedTask.Builder task) {
    connect();
    assign(task.build());
    start(PORT);
    var endpoint = MeshEndpoint.newBuilder().setTaskId("t").addPorts(PORT);
    from(
        DispatcherMessage.newBuilder()
            .setMesh(
                MeshUpdate.newBuilder()
                    .setComplete(true)
                    .addServices(
                        MeshService.newBuilder().setServiceId("s").addEndpoints(endpoint))));
    on(new AgentEvent.Disconnected());
  }

  private void start(PortConfig port) {
    on(new TaskEvent.Prepared());
    on(new TaskEvent.Started(1, List.of(port)));
  }

  private void boot() {
    prepared.clear();
    core = new AgentCore(savedMesh);
    perform(
        core.recover(
            List.copyOf(journal.values()), Map.of(), NetworkUpdate.getDefaultInstance(), now));
  }

  private void pass(Duration time) {
    now = now.plus(time);
    on(new AgentEvent.Tick());
  }

  private void shutDownInOrder() {
    on(new AgentEvent.ShutDown());
    pass(AgentCore.SHUTDOWN_DRAIN);
    on(new TaskEvent.Exited(0, ""));
    assertThat(state()).isEqualTo(TASK_STATE_SHUTDOWN);
  }

  private TaskState state() {
    return core.tasks().get("t").state();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aTaskServesAgainWithItsPortsAfterAReboot(boolean inOrder) {
    runAndLoseTheLeader(task(TASK_STATE_RUNNING));
    if (inOrder) {
      shutDownInOrder();
    }
    boot();
    // A second reboot before anything has started.
    boot();
    assertThat(core.wakeAt()).isEqualTo(now.plus(LeaderlessRestarts.PATIENCE));
    pass(LeaderlessRestarts.PATIENCE);

    assertThat(prepared).containsExactly("t");
    assertThat(journal.get("t").isRestarting()).isTrue();
    assertThat(core.tasks().get("t").status().getPortsList()).containsExactly(PORT);
    assertThat(servedMesh.getFirst().getEndpointsList()).isEmpty();
    start(PORT);
    assertThat(servedMesh.getFirst().getEndpointsList())
        .extracting(MeshEndpoint::getTaskId, MeshEndpoint::getDraining)
        .containsExactly(tuple("t", false));

    connect();
    assign(task(TASK_STATE_RUNNING).build());
    assertThat(state()).isEqualTo(TASK_STATE_RUNNING);
    assertThat(journal.get("t").isInterrupted()).isFalse();
  }

  @Test
  void nothingStartsOnceALeaderHasAnsweredOrRefused() {
    runAndLoseTheLeader(task(TASK_STATE_RUNNING));
    for (Runnable answer : List.<Runnable>of(this::connect, () -> on(new AgentEvent.Refused()))) {
      boot();
      answer.run();
      on(new AgentEvent.Disconnected());
      pass(Duration.ofHours(1));
      assertThat(prepared).isEmpty();
      assertThat(state()).isEqualTo(TASK_STATE_FAILED);
    }
  }

  @Test
  void aTaskThatTheManagersHaveWithdrawnStaysStopped() {
    runAndLoseTheLeader(task(TASK_STATE_RUNNING));
    connect();
    on(new AgentEvent.ShutDown());
    assign(task(TASK_STATE_SHUTDOWN).build());
    boot();
    pass(LeaderlessRestarts.PATIENCE);
    assertThat(prepared).isEmpty();
    assertThat(waiting).isEmpty();
  }

  @Test
  void aReturningLeaderDoesNotTakeAStartingTaskForRunning() {
    runAndLoseTheLeader(task(TASK_STATE_RUNNING));
    boot();
    pass(LeaderlessRestarts.PATIENCE);
    connect();
    on(new TaskEvent.Skipped());
    assertThat(state()).isEqualTo(TASK_STATE_SHUTDOWN);
  }

  @Test
  void aFailingTaskGetsABoundedNumberOfTries() {
    runAndLoseTheLeader(task(TASK_STATE_RUNNING));
    boot();
    for (var i = 0; i < 2 * LeaderlessRestarts.ROUNDS; i++) {
      pass(LeaderlessRestarts.PATIENCE);
      on(new TaskEvent.PrepareFailed("no image"));
    }
    assertThat(prepared).hasSize(LeaderlessRestarts.ROUNDS);
    assertThat(core.wakeAt()).isNull();
  }

  static Stream<Arguments> owners() {
    var volume = MountSpec.newBuilder().setType(MountType.MOUNT_TYPE_VOLUME).setSource("db");
    return Stream.of(
        owner("volume db", it -> it.getSpecBuilder().getContainerSpecBuilder().addMounts(volume)),
        owner(
            "path /srv/db",
            it ->
                it.getSpecBuilder()
                    .getContainerSpecBuilder()
                    .addMountsBuilder()
                    .setSource("/srv/db")),
        owner(
            "static IP", it -> it.getSpecBuilder().addNetworksBuilder().setIpv4Address("10.0.0.9")),
        owner("secrets", it -> it.getSpecBuilder().getContainerSpecBuilder().addSecretsBuilder()),
        owner("job", it -> it.getTaskBuilder().getJobIterationBuilder()),
        owner(
            "condition is none",
            it ->
                it.getSpecBuilder()
                    .getRestartPolicyBuilder()
                    .setCondition(RestartCondition.RESTART_CONDITION_NONE)),
        owner("no record", it -> it.getTaskBuilder().addAttachmentsBuilder().setNetworkId("n")));
  }

  private static Arguments owner(String reason, Consumer<AssignedTask.Builder> change) {
    var task = task(TASK_STATE_RUNNING);
    change.accept(task);
    return Arguments.of(reason, task);
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("owners")
  void whatMustNotRunTwiceWaitsAndSaysWhy(String reason, AssignedTask.Builder task) {
    runAndLoseTheLeader(task);
    boot();
    pass(LeaderlessRestarts.PATIENCE);
    assertThat(prepared).isEmpty();
    assertThat(waiting.get("t")).contains(reason);
  }
}
