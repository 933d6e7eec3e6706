package dev.skein.worker.agent;

import static dev.skein.proto.v1.TaskState.TASK_STATE_FAILED;
import static dev.skein.proto.v1.TaskState.TASK_STATE_REMOVE;
import static dev.skein.proto.v1.TaskState.TASK_STATE_RUNNING;
import static dev.skein.proto.v1.TaskState.TASK_STATE_SHUTDOWN;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.TaskFirewallMode;
import dev.skein.proto.v1.HostFirewallPolicy;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.TaskFirewallPolicy;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.runtime.process.ProcessRuntime;
import dev.skein.worker.runtime.process.ProcessRuntimeConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Agents that die and come back, over real processes.
@Timeout(180)
final class RestartTest {

  @TempDir Path directory;
  private final Lab lab = new Lab(Duration.ofMillis(200));
  private final List<TaskRuntime> open = new ArrayList<>();

  @BeforeEach
  void oneManagerLeads() throws Exception {
    lab.manager("m1");
    lab.lead("m1");
    lab.node("w1", NodeRole.NODE_ROLE_WORKER);
  }

  @AfterEach
  void close() throws IOException {
    lab.close();
    // An open runtime would keep its claim on the cgroup, and leave the next test's without one.
    open.forEach(TaskRuntime::close);
    // Whatever a failed test left running.
    try (var left = openRuntime()) {
      for (var id : left.adopt().keySet()) {
        left.remove(id);
      }
    }
  }

  private TaskRuntime openRuntime() throws IOException {
    return ProcessRuntime.open(
        ProcessRuntimeConfig.of(
            directory.resolve("process"), "agent-test-" + ProcessHandle.current().pid(), List.of()),
        InstantSource.system());
  }

  private Lab.Worker start() throws IOException {
    var runtime = openRuntime();
    open.add(runtime);
    return lab.worker("w1", runtime, FileJournal.open(directory.resolve("journal")), "m1");
  }

  private void kill(Lab.Worker worker) {
    worker.kill();
    open.remove(worker.runtime);
    worker.runtime.close();
  }

  private long pidOf(String taskId) {
    return lab.taskOf(taskId).getStatus().getContainerStatus().getPid();
  }

  /// Whether the process runs; one that has ended and waits for its parent to notice does not.
  private static boolean runs(long pid) {
    try {
      var stat = Files.readString(Path.of("/proc/" + pid + "/stat"));
      return stat.charAt(stat.lastIndexOf(')') + 2) != 'Z';
    } catch (IOException gone) {
      return false;
    }
  }

  @Test
  void aRestartedAgentKeepsTheLatestFirewallSettingsWithoutALeader() throws Exception {
    var worker = start();
    lab.service("s1", List.of("sleep", "600"), Lab.ingress(8080, 80));
    lab.run("t1", "s1", "w1");
    var cluster = lab.store.state().clusterOrEmpty().toBuilder();
    cluster.setFeatureLevel(FeatureLevels.PROGRAM);
    lab.change(ChangeSets.update(cluster.build()).toBuilder());
    cluster = lab.store.state().clusterOrEmpty().toBuilder();
    cluster.getSpecBuilder().getTaskFirewallBuilder().setEnabled(false);
    lab.change(ChangeSets.update(cluster.build()).toBuilder());
    var service = Objects.requireNonNull(lab.store.state().service("s1")).toBuilder();
    service.getSpecBuilder().addRoutesBuilder().setTargetPort(80).addAllow("10.0.0.0/8");
    lab.change(ChangeSets.update(service.build()).toBuilder());
    var policy =
        TaskFirewallPolicy.newBuilder()
            .addProtectedTargets("80/tcp")
            .setExceptionsRecorded(true)
            .setHostFirewall(HostFirewallPolicy.getDefaultInstance())
            .build();
    lab.await("the policy", () -> policy.equals(worker.network.policies.get("t1")));
    assertThat(worker.network.firewallMode).isEqualTo(TaskFirewallMode.OFF);

    lab.leaderless();
    kill(worker);
    FileJournal.forgetManagers(directory.resolve("journal"));
    var again = start();

    assertThat(again.network.policies).containsEntry("t1", policy);
    assertThat(again.network.firewallMode).isEqualTo(TaskFirewallMode.OFF);
  }

  @Test
  void aRestartedAgentAdoptsItsRunningTasks() throws Exception {
    var worker = start();
    lab.service("s1", List.of("sleep", "600"), Lab.ingress(8080, 80));
    lab.run("t1", "s1", "w1");
    var before = lab.taskOf("t1").getStatus();

    kill(worker);
    assertThat(runs(pidOf("t1"))).isTrue();
    var again = start();

    lab.awaitNode("w1", NodeState.NODE_STATE_READY);
    lab.await("it runs on", () -> again.stateOf("t1") == TASK_STATE_RUNNING);
    assertThat(lab.taskOf("t1").getStatus().getPortsList()).isEqualTo(before.getPortsList());
    assertThat(pidOf("t1")).isEqualTo(before.getContainerStatus().getPid());

    lab.desire("t1", TASK_STATE_SHUTDOWN);
    lab.await(
        "it drains",
        () ->
            again.mesh.stream()
                .flatMap(service -> service.getEndpointsList().stream())
                .anyMatch(endpoint -> endpoint.getDraining()));
    again.agent.meshLetGo("t1");
    lab.awaitObserved("t1", TASK_STATE_SHUTDOWN);
    assertThat(runs(pidOf("t1"))).isFalse();
  }

  @Test
  void aTaskThatEndedWhileNoAgentWasThereIsReportedWithItsExitCode() throws Exception {
    var worker = start();
    var go = directory.resolve("go");
    lab.service(
        "s1", List.of("sh", "-c", "while [ ! -e " + go + " ]; do sleep 0.02; done; exit 7"));
    lab.run("t1", "s1", "w1");

    kill(worker);
    Files.createFile(go);
    lab.await("it ended", () -> !runs(pidOf("t1")));
    start();

    lab.awaitObserved("t1", TASK_STATE_FAILED);
    assertThat(lab.taskOf("t1").getStatus().getContainerStatus().getExitCode()).isEqualTo(7);
  }

  @Test
  void aDamagedJournalCostsNoTask() throws Exception {
    var worker = start();
    lab.service("s1", List.of("sleep", "600"), Lab.ingress(8080, 80));
    lab.run("t1", "s1", "w1");
    var before = lab.taskOf("t1").getStatus();
    kill(worker);

    try (var files = Files.newDirectoryStream(directory.resolve("journal"))) {
      for (var file : files) {
        Files.writeString(file, "not what was written");
      }
    }
    var again = start();

    lab.await("it runs on", () -> again.stateOf("t1") == TASK_STATE_RUNNING);
    lab.await("it is connected", again.agent::isConnected);
    assertThat(runs(pidOf("t1"))).isTrue();
    assertThat(lab.taskOf("t1").getStatus().getPortsList()).isEqualTo(before.getPortsList());
    assertThat(directory.resolve("journal/t1.task.corrupt")).exists();
  }

  @Test
  void aTaskWhoseFileIsDamagedIsReportedWithTheReasonAndEnded() throws Exception {
    var worker = start();
    lab.service("s1", List.of("sleep", "600"));
    lab.task("t1", "s1", "w1");
    lab.task("t2", "s1", "w1");
    lab.awaitObserved("t1", TASK_STATE_RUNNING);
    lab.awaitObserved("t2", TASK_STATE_RUNNING);
    kill(worker);
    Files.write(directory.resolve("process/tasks/t1/spec"), new byte[0]);

    var again = start();

    lab.awaitObserved("t1", TASK_STATE_FAILED);
    assertThat(lab.taskOf("t1").getStatus().getErr()).contains("/t1/spec has only 0 bytes");
    assertThat(runs(pidOf("t1"))).isFalse();
    assertThat(again.stateOf("t2")).isEqualTo(TASK_STATE_RUNNING);
    assertThat(runs(pidOf("t2"))).isTrue();
  }

  @Test
  void cutOffFromTheManagersARestartedAgentKeepsTasksAndMeshOnWhatItLastKnew() throws Exception {
    var worker = start();
    lab.service("s1", List.of("sleep", "600"), Lab.ingress(8080, 80));
    lab.task("t1", "s1", "w1");
    lab.awaitReplicas(worker, 1);
    var mesh = worker.mesh;
    lab.leaderless();
    kill(worker);

    var again = start();

    lab.await("it runs on", () -> again.stateOf("t1") == TASK_STATE_RUNNING);
    lab.await("the mesh is back", () -> again.mesh.equals(mesh));
    assertThat(runs(pidOf("t1"))).isTrue();
  }

  @Test
  void aTaskThatWasReplacedWhileItsNodeWasAwayIsStoppedOnItsReturn() throws Exception {
    var worker = start();
    lab.service("s1", List.of("sleep", "600"));
    lab.run("t1", "s1", "w1");
    kill(worker);
    lab.awaitNode("w1", NodeState.NODE_STATE_DOWN);
    lab.desire("t1", TASK_STATE_SHUTDOWN);
    assertThat(runs(pidOf("t1"))).isTrue();

    start();

    lab.awaitObserved("t1", TASK_STATE_SHUTDOWN);
    assertThat(runs(pidOf("t1"))).isFalse();
  }

  @Test
  void aTaskThatTheManagersForgotIsStoppedAndLeavesNothing() throws Exception {
    var worker = start();
    lab.service("s1", List.of("sleep", "600"));
    lab.run("t1", "s1", "w1");
    var pid = pidOf("t1");
    kill(worker);
    lab.remove(Kinds.TASK, "t1");

    var again = start();

    lab.await("it is connected", again.agent::isConnected);
    lab.await("it is forgotten", () -> again.agent.tasks().isEmpty());
    assertThat(runs(pid)).isFalse();
    assertThat(directory.resolve("process/tasks")).isEmptyDirectory();
    lab.await("the journal forgets it", () -> !Files.exists(directory.resolve("journal/t1.task")));
  }

  @Test
  void aRemovedTaskOfAWholeProcessTreeLeavesNoProcess() throws Exception {
    start();
    lab.service("s1", List.of("sh", "-c", "sleep 600 & sleep 600 & wait"));
    lab.run("t1", "s1", "w1");
    var main = ProcessHandle.of(pidOf("t1")).orElseThrow();
    lab.await("its children run", () -> main.descendants().count() >= 2);
    var all = main.descendants().toList();

    lab.desire("t1", TASK_STATE_REMOVE);

    lab.awaitObserved("t1", TASK_STATE_SHUTDOWN);
    assertThat(all).noneMatch(process -> runs(process.pid()));
  }
}
