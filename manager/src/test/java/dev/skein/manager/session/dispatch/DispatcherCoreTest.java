package dev.skein.manager.session.dispatch;

import static dev.skein.manager.session.dispatch.DispatchWorld.PERIOD;
import static dev.skein.manager.session.dispatch.DispatchWorld.ingress;
import static dev.skein.manager.session.dispatch.DispatchWorld.status;
import static dev.skein.proto.v1.NodeState.NODE_STATE_DISCONNECTED;
import static dev.skein.proto.v1.NodeState.NODE_STATE_DOWN;
import static dev.skein.proto.v1.NodeState.NODE_STATE_READY;
import static dev.skein.proto.v1.NodeState.NODE_STATE_UNKNOWN;
import static dev.skein.proto.v1.TaskState.TASK_STATE_ASSIGNED;
import static dev.skein.proto.v1.TaskState.TASK_STATE_FAILED;
import static dev.skein.proto.v1.TaskState.TASK_STATE_PENDING;
import static dev.skein.proto.v1.TaskState.TASK_STATE_RUNNING;
import static dev.skein.proto.v1.TaskState.TASK_STATE_SHUTDOWN;
import static dev.skein.proto.v1.TaskState.TASK_STATE_STARTING;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.Assignments;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.EngineDescription;
import dev.skein.proto.v1.HealthState;
import dev.skein.proto.v1.Leaving;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.TaskStatusUpdate;
import dev.skein.proto.v1.UpgradeState;
import dev.skein.proto.v1.UpgradeStepState;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import io.grpc.Status;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

final class DispatcherCoreTest {

  private static final Duration TICK = Duration.ofMillis(10);

  private final DispatchWorld world = new DispatchWorld();

  @BeforeEach
  void aClusterOfTwoNodes() {
    world.cluster();
    world.node("n1", NODE_STATE_UNKNOWN);
    world.node("n2", NODE_STATE_UNKNOWN);
    world.service("web", ingress(8080));
    world.service("db");
  }

  // ---- Presence

  @Test
  void aNodeIsReadyOnceItsAgentSaidHello() {
    world.open("n1");

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_READY);
    assertThat(world.nodeOf("n1").getDescription().getHostname()).isEqualTo("n1");
  }

  @Test
  void aNodeIsDownAfterThreeMissedHeartbeatsAndNotBefore() {
    var session = world.open("n1");
    world.pass(PERIOD.multipliedBy(20), session);
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_READY);
    world.heartbeat(session);

    world.pass(PERIOD.multipliedBy(3).minus(TICK));
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_READY);
    world.pass(TICK);

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
    assertThat(world.nodeOf("n1").getStatus().getMessage()).isEqualTo("heartbeat failure");
    assertThat(world.ended.get(session)).isNotNull();
  }

  @Test
  void aLeaderThatWasItselfStoppedGivesTheNodesAnotherPeriod() {
    var session = world.open("n1");
    world.sleep(PERIOD.multipliedBy(10));
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_READY);

    world.heartbeat(session);
    world.pass(PERIOD.multipliedBy(2));
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_READY);

    world.sleep(PERIOD.multipliedBy(10));
    world.pass(PERIOD);
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
  }

  @Test
  void aLeaderThatIsAlwaysLateStillNoticesADeathInTheEnd() {
    world.open("n1");
    for (var i = 0; i <= HeartbeatMonitor.POSTPONEMENTS_MAX; i++) {
      assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_READY);
      world.sleep(PERIOD.multipliedBy(5));
    }

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
  }

  @Test
  void aNodeWhoseSessionBreaksIsDisconnectedAndDownTwoPeriodsLater() {
    var session = world.open("n1");
    world.closed(session, false);
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DISCONNECTED);

    world.pass(PERIOD.multipliedBy(2).minus(TICK));
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DISCONNECTED);
    world.pass(TICK);

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
  }

  @Test
  void aBreakNeverMakesTheWaitLongerThanTheMissedHeartbeats() {
    var session = world.open("n1");
    world.pass(PERIOD.multipliedBy(2));
    world.closed(session, false);

    world.pass(PERIOD);

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
  }

  @Test
  void aNodeWhoseAgentWasStoppedInOrderHasFivePeriodsToComeBack() {
    var session = world.open("n1");
    world.closed(session, true);

    world.pass(PERIOD.multipliedBy(5).minus(TICK));
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DISCONNECTED);
    world.pass(TICK);

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
  }

  @Test
  void aNodeIsNotDownWhileAnUpgradeReplacesItsDaemon() {
    upgradeOfN1(UpgradeState.UPGRADE_STATE_ROLLING);
    world.closed(world.open("n1"), true);
    world.closed(world.open("n2"), true);

    world.pass(PERIOD.multipliedBy(60));
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DISCONNECTED);
    assertThat(world.stateOf("n2")).isEqualTo(NODE_STATE_DOWN);

    upgradeOfN1(UpgradeState.UPGRADE_STATE_STOPPED);
    world.pass(PERIOD.multipliedBy(3));
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
  }

  private void upgradeOfN1(UpgradeState state) {
    var cluster =
        Objects.requireNonNull(world.store.state().cluster()).toBuilder()
            .clearUpgrade()
            .setFeatureLevel(FeatureLevels.PROGRAM);
    world.change(ChangeSets.update(cluster.build()).toBuilder());
    cluster.setVersion(Objects.requireNonNull(world.store.state().cluster()).getVersion());
    cluster
        .getUpgradeBuilder()
        .setState(state)
        .addStepsBuilder()
        .setNodeId("n1")
        .setState(UpgradeStepState.UPGRADE_STEP_STATE_INSTALLING);
    world.change(ChangeSets.update(cluster.build()).toBuilder());
  }

  @Test
  void aNodeThatLeavesIsDownWhileItsTasksStillStop() {
    var session = world.open("n1");
    world.receive(session, AgentMessage.newBuilder().setLeaving(Leaving.getDefaultInstance()));
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);

    world.pass(PERIOD.multipliedBy(10), session);
    assertThat(world.ended).isEmpty();
    world.closed(session, true);

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
  }

  private static AgentMessage.Builder shutdown() {
    return AgentMessage.newBuilder().setLeaving(Leaving.newBuilder().setShutdown(true));
  }

  @Test
  void aNodeThatShutsDownIsUpWhileItsTasksStopAndDownAtOnceAfterwards() {
    var session = world.open("n1");
    world.receive(session, shutdown());
    world.pass(PERIOD.multipliedBy(10), session);
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_READY);
    assertThat(world.nodeOf("n1").getStatus().getShuttingDown()).isTrue();

    world.closed(session, true);
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
    assertThat(world.nodeOf("n1").getStatus().getMessage()).isEqualTo("the machine was shut down");

    world.open("n1");
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_READY);
    assertThat(world.nodeOf("n1").getStatus().getShuttingDown()).isFalse();

    // The machine may lose its network before the daemon has closed the session.
    session = world.open("n1");
    world.receive(session, shutdown());
    world.closed(session, false);
    world.pass(PERIOD.multipliedBy(10));
    assertThat(NodeStates.wasShutDown(world.nodeOf("n1"))).isTrue();
  }

  @Test
  void aNodeThatComesBackIsReadyAgain() {
    world.closed(world.open("n1"), false);
    world.pass(PERIOD.multipliedBy(10));
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);

    var session = world.open("n1");

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_READY);
    world.pass(PERIOD.multipliedBy(10), session);
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_READY);
  }

  @Test
  void aNewLeaderGivesNodesTimeToConnectAndOnlyThenTakesThemForDown() {
    world.open("n1");
    world.open("n2");
    world.newLeader();
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_READY);

    world.pass(PERIOD);
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_UNKNOWN);
    var back = world.open("n1");
    world.pass(PERIOD.multipliedBy(5), back);

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_READY);
    assertThat(world.stateOf("n2")).isEqualTo(NODE_STATE_DOWN);
  }

  @Test
  void aNewLeaderWaitsForNodesWhoseFormerLeaderHangs() {
    world.open("n1");
    world.newLeader();

    // An agent notices three silent periods at its fourth heartbeat, and must then connect.
    world.pass(PERIOD.multipliedBy(5));

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_UNKNOWN);
  }

  @Test
  void afterAStandstillNodesGetTimeToStart() {
    world.open("n1");
    world.open("n2");
    world.standstill = true;
    world.newLeader();
    world.pass(PERIOD.multipliedBy(10));
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_UNKNOWN);

    var back = world.open("n1");
    world.pass(PERIOD.multipliedBy(6), back);

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_READY);
    assertThat(world.stateOf("n2")).isEqualTo(NODE_STATE_DOWN);
  }

  @Test
  void theNodesOfACopyForwardNoLogs() {
    var copy = world.store.state().clusterOrEmpty().toBuilder();
    copy.getRestorationBuilder().setCopy(true);
    copy.getSpecBuilder().getLogsBuilder().setForward("tcp://127.0.0.1:514");
    world.change(ChangeSets.update(copy.build()).toBuilder());

    assertThat(world.sentTo(world.open("n1")))
        .filteredOn(DispatcherMessage::hasManagers)
        .map(message -> message.getManagers().getLogs().getForward())
        .containsOnly("");
  }

  @Test
  void afterARestoreItsNodesGetTheTimeToRejoin() {
    var at = Times.timestamp(DispatchWorld.START.minusSeconds(1));
    var cluster = Objects.requireNonNull(world.store.state().cluster()).toBuilder();
    cluster.getRestorationBuilder().setRestoredAt(at).getRejoinWithinBuilder().setSeconds(60);
    world.change(ChangeSets.update(cluster.build()).toBuilder());
    var awaited = world.nodeOf("n1").toBuilder();
    awaited.getStatusBuilder().setSince(at);
    world.change(ChangeSets.update(awaited.build()).toBuilder());
    world.newLeader();

    world.pass(Duration.ofSeconds(59));
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_UNKNOWN);
    assertThat(world.stateOf("n2")).isEqualTo(NODE_STATE_DOWN);

    world.pass(Duration.ofSeconds(2));
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_DOWN);
  }

  @Test
  void aNodeWrittenByAnotherMeanwhileIsWrittenAgain() {
    world.quorum = false;
    var session = world.open("n1");
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_UNKNOWN);
    world.quorum = true;

    world.pass(Duration.ofSeconds(1), session);

    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_READY);
  }

  // ---- Nodes that say too much

  @Test
  void aNodeWithAnAbsurdDescriptionHidesNobodysDeath() {
    var bad =
        world.open(
            "n1",
            AgentHello.newBuilder()
                .setAddr("10.0.0.1")
                .setDescription(
                    NodeDescription.newBuilder()
                        .setFeatureLevel(FeatureLevels.PROGRAM)
                        .setHostname("x".repeat(600_000))));
    var other = world.open("n2");
    world.closed(other, false);
    world.pass(PERIOD.multipliedBy(4), bad);

    assertThat(world.stateOf("n2")).isEqualTo(NODE_STATE_DOWN);
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_READY);
    assertThat(world.nodeOf("n1").getDescription().getHostname())
        .hasSize(ReportSanitizer.HOSTNAME_CHARS);
    assertThat(world.warnings.get("n1")).contains("host name of 600000 characters");
  }

  @Test
  void aNodeThatTheLogRefusesTakesNoOtherOfItsSetAlong() {
    for (var i = 3; i < 60; i++) {
      world.node("n" + i, NODE_STATE_READY);
    }
    world.tooLarge =
        change -> change.getUpdate().getNode().getDescription().getHostname().equals("n5");
    world.newLeader();
    world.open("n5");
    // Nobody else comes: all are judged in one moment.
    world.pass(PERIOD.multipliedBy(7));

    for (var i = 1; i < 60; i++) {
      assertThat(world.stateOf("n" + i)).as("n%d", i).isEqualTo(NODE_STATE_DOWN);
    }
    assertThat(world.warnings.get("n5")).contains("ignored").contains("too large");
    world.proposals.clear();
    world.pass(PERIOD.multipliedBy(10));
    assertThat(world.proposals).isEmpty();
  }

  @Test
  void aStatusThatTheLogRefusesIsDroppedAloneAndTheRestCommitted() {
    for (var i = 0; i < 20; i++) {
      world.task("t" + i, "web", "n1", TASK_STATE_ASSIGNED);
    }
    var session = world.open("n1");
    world.tooLarge = change -> change.getTaskStatus().getTaskId().equals("t7");

    world.report(
        session,
        4,
        IntStream.range(0, 20)
            .mapToObj(i -> status("t" + i, TASK_STATE_RUNNING))
            .toArray(TaskStatusUpdate[]::new));
    world.pass(TICK);

    for (var i = 0; i < 20; i++) {
      assertThat(world.observed("t" + i))
          .isEqualTo(i == 7 ? TASK_STATE_ASSIGNED : TASK_STATE_RUNNING);
    }
    assertThat(world.acksTo(session)).containsExactly(4L);
    assertThat(world.warnings.get("n1")).contains("task t7 is dropped");
  }

  @Test
  void aStateThatThereIsNotIsLeftOutOfAReport() {
    world.task("t1", "web", "n1", TASK_STATE_ASSIGNED);
    world.task("t2", "web", "n1", TASK_STATE_ASSIGNED);
    var session = world.open("n1");
    var unknown =
        TaskStatusUpdate.newBuilder()
            .setTaskId("t1")
            .setStatus(TaskStatus.newBuilder().setStateValue(5_000))
            .build();

    world.report(session, 1, unknown, status("t2", TASK_STATE_RUNNING));
    world.pass(TICK);

    assertThat(world.observed("t1")).isEqualTo(TASK_STATE_ASSIGNED);
    assertThat(world.observed("t2")).isEqualTo(TASK_STATE_RUNNING);
  }

  @Test
  void aNodeThatKeepsChangingItsDescriptionFillsTheLogSlowlyAndItsLastOneIsKept() {
    var session = world.open("n1");
    world.pass(PERIOD.multipliedBy(2), session);
    world.proposals.clear();

    for (var i = 1; i <= 1_000; i++) {
      var engine = EngineDescription.newBuilder();
      for (var label = 0; label < 10; label++) {
        engine.putLabels("l" + label, "x".repeat(4_000));
      }
      var description = NodeDescription.newBuilder().setHostname("h" + i).setEngine(engine);
      world.receive(session, AgentMessage.newBuilder().setDescription(description));
      world.pass(TICK);
    }

    // The quota of ten periods and one saved, and the rest of the last description.
    assertThat(bytesProposed()).isBetween(100_000, 11 * DetailThrottle.BYTES_PER_PERIOD + 50_000);
    world.pass(PERIOD.multipliedBy(5), session);
    assertThat(world.nodeOf("n1").getDescription().getHostname()).isEqualTo("h1000");
  }

  @Test
  void aNodeThatKeepsChangingATasksMessageFillsTheLogSlowlyAndDelaysNoState() {
    world.task("t1", "db", "n1", TASK_STATE_RUNNING);
    world.task("t2", "db", "n1", TASK_STATE_ASSIGNED);
    var session = world.open("n1");
    world.pass(PERIOD.multipliedBy(2), session);
    world.proposals.clear();

    for (var i = 1; i <= 1_000; i++) {
      var status = status("t1", TASK_STATE_RUNNING).toBuilder();
      status.getStatusBuilder().setMessage(i + "x".repeat(4_000)).setErr("x".repeat(4_000));
      world.report(session, i, status.build());
      world.pass(TICK);
    }

    assertThat(bytesProposed()).isBetween(100_000, 11 * DetailThrottle.BYTES_PER_PERIOD + 10_000);
    assertThat(world.acksTo(session)).last().isEqualTo(1_000L);
    var unhealthy = status("t1", TASK_STATE_RUNNING).toBuilder();
    unhealthy.getStatusBuilder().getHealthBuilder().setStatus(HealthState.HEALTH_STATE_UNHEALTHY);
    world.report(session, 1_001, unhealthy.build(), status("t2", TASK_STATE_RUNNING));
    world.pass(TICK);
    assertThat(world.observed("t2")).isEqualTo(TASK_STATE_RUNNING);
    assertThat(healthOf("t1")).isEqualTo(HealthState.HEALTH_STATE_UNHEALTHY);

    world.report(session, 1_002, status("t1", TASK_STATE_RUNNING));
    world.pass(TICK);
    assertThat(healthOf("t1")).isEqualTo(HealthState.HEALTH_STATE_UNHEALTHY);
    world.pass(PERIOD, session);
    assertThat(healthOf("t1")).isEqualTo(HealthState.HEALTH_STATE_UNSPECIFIED);
  }

  private int bytesProposed() {
    return world.proposals.stream().mapToInt(ChangeSet::getSerializedSize).sum();
  }

  private HealthState healthOf(String task) {
    return requireNonNull(world.store.state().task(task)).getStatus().getHealth().getStatus();
  }

  // ---- Assignments

  @Test
  void aSessionBeginsWithAllTasksOfItsNodeAndNoOthers() {
    world.task("t1", "web", "n1", TASK_STATE_ASSIGNED);
    world.task("t2", "web", "n2", TASK_STATE_ASSIGNED);
    world.task("t3", "web", "n1", TASK_STATE_PENDING);

    var session = world.open("n1");

    var first = assignments(session).getFirst();
    assertThat(first.getType()).isEqualTo(Assignments.Type.TYPE_COMPLETE);
    assertThat(first.getUpdatedList()).hasSize(1);
    var assigned = first.getUpdated(0);
    assertThat(assigned.getTask().getId()).isEqualTo("t1");
    assertThat(assigned.getSpec().getRuntime()).isEqualTo("process");
    assertThat(assigned.getServiceName()).isEqualTo("web");
    assertThat(assigned.getPortsList()).containsExactly(ingress(8080));
  }

  @Test
  void whatChangesIsSentAsIncrementsInSequence() {
    var session = world.open("n1");
    world.task("t1", "db", "n1", TASK_STATE_ASSIGNED);
    world.desire("t1", TASK_STATE_SHUTDOWN);
    world.remove(Kinds.TASK, "t1");

    var all = assignments(session);

    assertThat(all).hasSize(4);
    for (var i = 0; i < all.size(); i++) {
      assertThat(all.get(i).getAppliesTo()).isEqualTo(i);
      assertThat(all.get(i).getResultsIn()).isEqualTo(i + 1);
    }
    assertThat(all.get(1).getUpdated(0).hasSpec()).isTrue();
    assertThat(all.get(2).getUpdated(0).hasSpec()).isFalse();
    assertThat(all.get(3).getRemovedList()).containsExactly("t1");
  }

  @Test
  void aStatusThatTheNodeItselfReportedIsNotSentBack() {
    world.task("t1", "db", "n1", TASK_STATE_ASSIGNED);
    var session = world.open("n1");
    world.forgetSent();

    world.report(session, 1, status("t1", TASK_STATE_RUNNING));
    world.pass(TICK);

    assertThat(assignments(session)).isEmpty();
  }

  // ---- Statuses

  @Test
  void aReportIsAcknowledgedOnlyAfterItsCommit() {
    world.task("t1", "db", "n1", TASK_STATE_ASSIGNED);
    var session = world.open("n1");
    world.quorum = false;
    world.report(session, 7, status("t1", TASK_STATE_RUNNING));
    world.pass(TICK);
    assertThat(world.acksTo(session)).isEmpty();
    assertThat(world.observed("t1")).isEqualTo(TASK_STATE_ASSIGNED);

    world.quorum = true;
    world.pass(StatusBatch.RETRY_AFTER);

    assertThat(world.observed("t1")).isEqualTo(TASK_STATE_RUNNING);
    assertThat(world.acksTo(session)).containsExactly(7L);
  }

  @Test
  void reportsOfOneMomentShareOneChangeSet() {
    world.task("t1", "db", "n1", TASK_STATE_ASSIGNED);
    world.task("t2", "db", "n2", TASK_STATE_ASSIGNED);
    var first = world.open("n1");
    var second = world.open("n2");
    world.proposals.clear();

    world.report(first, 1, status("t1", TASK_STATE_STARTING));
    world.report(first, 2, status("t1", TASK_STATE_RUNNING));
    world.report(second, 1, status("t2", TASK_STATE_RUNNING));
    world.pass(TICK);

    assertThat(world.proposals).hasSize(1);
    assertThat(world.proposals.getFirst().getChangesList()).hasSize(2);
    assertThat(world.observed("t1")).isEqualTo(TASK_STATE_RUNNING);
    assertThat(world.acksTo(first)).containsExactly(2L);
    assertThat(world.acksTo(second)).containsExactly(1L);
  }

  @Test
  void whatTheLogKnowsAlreadyIsAcknowledgedWithoutACommit() {
    world.task("t1", "db", "n1", TASK_STATE_FAILED);
    var session = world.open("n1");
    world.proposals.clear();

    world.report(session, 1, status("t1", TASK_STATE_RUNNING), status("gone", TASK_STATE_FAILED));
    world.pass(TICK);

    assertThat(world.proposals).isEmpty();
    assertThat(world.acksTo(session)).containsExactly(1L);
    assertThat(world.observed("t1")).isEqualTo(TASK_STATE_FAILED);
  }

  @Test
  void theHelloTellsWhatTheManagersMissed() {
    world.task("t1", "db", "n1", TASK_STATE_ASSIGNED);

    world.open("n1", status("t1", TASK_STATE_FAILED));
    world.pass(TICK);

    assertThat(world.observed("t1")).isEqualTo(TASK_STATE_FAILED);
  }

  @Test
  void aStatusOfAnotherNodesTaskEndsTheSession() {
    world.task("t1", "db", "n2", TASK_STATE_ASSIGNED);
    var session = world.open("n1");

    world.report(session, 1, status("t1", TASK_STATE_FAILED));
    world.pass(TICK);

    assertThat(statusOf(session).getCode()).isEqualTo(Status.Code.PERMISSION_DENIED);
    assertThat(world.observed("t1")).isEqualTo(TASK_STATE_ASSIGNED);
  }

  @Test
  void aReportBeyondTheLimitEndsTheSession() {
    var session = world.open("n1");
    var updates = new TaskStatusUpdate[ReportHandler.ITEMS_MAX + 1];
    Arrays.fill(updates, status("t", TASK_STATE_RUNNING));

    world.report(session, 1, updates);

    assertThat(statusOf(session).getCode()).isEqualTo(Status.Code.INVALID_ARGUMENT);
  }

  @Test
  void moreStatusesThanOneSetHoldsAreAcknowledgedAfterTheLastSet() {
    var count = StatusBatch.CHANGES_MAX + 10;
    var updates = new TaskStatusUpdate[count];
    for (var i = 0; i < count; i++) {
      world.task("t" + i, "db", "n1", TASK_STATE_ASSIGNED);
      updates[i] = status("t" + i, TASK_STATE_RUNNING);
    }
    var session = world.open("n1");
    world.proposals.clear();

    world.report(session, 1, updates);
    world.pass(TICK);

    assertThat(world.proposals.stream().map(set -> set.getChangesCount()))
        .containsExactly(StatusBatch.CHANGES_MAX, 10);
    assertThat(world.acksTo(session)).containsExactly(1L);
    assertThat(world.observed("t" + (count - 1))).isEqualTo(TASK_STATE_RUNNING);
  }

  // ---- The mesh

  @Test
  void onlyARunningWantedTaskOnANodeThatIsThereIsAReadyEndpoint() {
    var first = world.open("n1");
    var second = world.open("n2");
    world.task("t1", "web", "n2", TASK_STATE_STARTING);
    assertThat(endpoints(first)).isEmpty();

    world.report(second, 1, status("t1", TASK_STATE_RUNNING));
    world.pass(TICK);
    assertThat(endpoints(first))
        .singleElement()
        .satisfies(endpoint -> {
          assertThat(endpoint.getTaskId()).isEqualTo("t1");
          assertThat(endpoint.getAddr()).isEqualTo("10.0.0.2");
          assertThat(endpoint.getDraining()).isFalse();
        });

    world.closed(second, false);
    world.pass(PERIOD.multipliedBy(2), first);
    assertThat(endpoints(first)).isEmpty();
  }

  @Test
  void aTaskThatItsNodeSaysIsUnhealthyGetsNoNewConnection() {
    var first = world.open("n1");
    var second = world.open("n2");
    world.task("t1", "web", "n2", TASK_STATE_RUNNING);
    assertThat(endpoints(first)).noneMatch(MeshEndpoint::getDraining).hasSize(1);

    var unhealthy = status("t1", TASK_STATE_RUNNING).toBuilder();
    unhealthy.getStatusBuilder().getHealthBuilder().setStatus(HealthState.HEALTH_STATE_UNHEALTHY);
    world.report(second, 1, unhealthy.build());
    world.pass(TICK);

    assertThat(endpoints(first)).allMatch(MeshEndpoint::getDraining).hasSize(1);
  }

  @Test
  void onlyTheTaskPortsBehindPublishedOnesGoToTheMeshes() {
    var first = world.open("n1");
    var second = world.open("n2");
    world.task("t1", "web", "n2", TASK_STATE_ASSIGNED);
    var udp = ingress(30_000).toBuilder().setProtocol(Protocol.PROTOCOL_UDP).build();
    var running = status("t1", TASK_STATE_RUNNING).toBuilder();
    running.getStatusBuilder().addPorts(udp).addPorts(ingress(30_001)).addPorts(ingress(30_002));
    for (var i = 1; i < 1_000; i++) {
      running.getStatusBuilder().addPorts(ingress(i).toBuilder().setTargetPort(1_000 + i));
    }

    world.report(second, 1, running.build());
    world.pass(TICK);

    assertThat(endpoints(first).getFirst().getPortsList()).containsExactly(ingress(30_001));
  }

  @Test
  void aTaskThatIsToStopIsDrainedAndReleasedWhenEveryConnectedMeshLetGo() {
    var first = world.open("n1");
    var second = world.open("n2");
    world.task("t1", "web", "n1", TASK_STATE_RUNNING);

    world.desire("t1", TASK_STATE_SHUTDOWN);
    assertThat(endpoints(second)).allMatch(MeshEndpoint::getDraining).hasSize(1);
    world.letGo(first, "t1");
    assertThat(world.drainedTo(first)).isEmpty();
    world.letGo(second, "t1");

    assertThat(world.drainedTo(first)).containsExactly("t1");
    assertThat(world.drainedTo(second)).isEmpty();
  }

  @Test
  void theWordThatATaskDrainsIsSentBeforeTheWordToStopIt() {
    var session = world.open("n1");
    world.pass(PERIOD, session);
    world.task("t1", "web", "n1", TASK_STATE_RUNNING);
    world.forgetSent();

    world.desire("t1", TASK_STATE_SHUTDOWN);

    assertThat(world.sentTo(session).stream().map(DispatcherMessage::getMessageCase))
        .containsExactly(
            DispatcherMessage.MessageCase.MESH, DispatcherMessage.MessageCase.ASSIGNMENTS);
  }

  @Test
  void aNodeThatLosesItsSessionIsWaitedForUntilItIsDown() {
    var first = world.open("n1");
    var second = world.open("n2");
    world.task("t1", "web", "n1", TASK_STATE_RUNNING);
    world.desire("t1", TASK_STATE_SHUTDOWN);
    world.letGo(first, "t1");

    world.closed(second, false);
    world.pass(PERIOD, first);
    assertThat(world.drainedTo(first)).isEmpty();
    world.pass(PERIOD, first);

    assertThat(world.stateOf("n2")).isEqualTo(NODE_STATE_DOWN);
    assertThat(world.drainedTo(first)).containsExactly("t1");
  }

  @Test
  void aNodeWhoseDaemonWasStoppedOrThatWasRemovedIsNotWaitedFor() {
    world.node("n3", NODE_STATE_UNKNOWN);
    var first = world.open("n1");
    var second = world.open("n2");
    world.open("n3");
    world.task("t1", "web", "n1", TASK_STATE_RUNNING);
    world.desire("t1", TASK_STATE_SHUTDOWN);
    world.letGo(first, "t1");

    world.closed(second, true);
    assertThat(world.drainedTo(first)).isEmpty();
    world.remove(Kinds.NODE, "n3");

    assertThat(world.drainedTo(first)).containsExactly("t1");
  }

  @Test
  void aNodeThatLeavesDoesNotAnswerForAnother() {
    world.node("n3", NODE_STATE_UNKNOWN);
    var first = world.open("n1");
    var leaving = world.open("n2");
    var last = world.open("n3");
    world.task("t1", "web", "n1", TASK_STATE_RUNNING);
    world.desire("t1", TASK_STATE_SHUTDOWN);

    world.receive(leaving, AgentMessage.newBuilder().setLeaving(Leaving.getDefaultInstance()));
    world.letGo(first, "t1");
    world.letGo(leaving, "t1");
    assertThat(world.drainedTo(first)).isEmpty();
    world.letGo(last, "t1");

    assertThat(world.drainedTo(first)).containsExactly("t1");
  }

  @Test
  void theWaitForTheMeshesEndsWithTheStopGracePeriod() {
    var first = world.open("n1");
    world.pass(PERIOD, first);
    world.task("t1", "web", "n1", TASK_STATE_RUNNING);
    world.desire("t1", TASK_STATE_SHUTDOWN);

    world.pass(Duration.ofSeconds(9), first);
    assertThat(world.drainedTo(first)).isEmpty();
    world.pass(Duration.ofSeconds(1), first);

    assertThat(world.drainedTo(first)).containsExactly("t1");
  }

  @Test
  void aTaskThatNoMeshKnowsIsReleasedAtOnce() {
    var session = world.open("n1");
    world.task("t1", "db", "n1", TASK_STATE_RUNNING);
    world.task("t2", "web", "n1", TASK_STATE_STARTING);

    world.desire("t1", TASK_STATE_SHUTDOWN);
    world.desire("t2", TASK_STATE_SHUTDOWN);

    assertThat(world.drainedTo(session)).containsExactly("t1", "t2");
  }

  @Test
  void aNewLeaderWaitsForTheMeshesOfNodesThatHaveYetToConnect() {
    world.open("n1");
    world.open("n2");
    world.task("t1", "web", "n1", TASK_STATE_RUNNING);
    world.desire("t1", TASK_STATE_SHUTDOWN);
    world.newLeader();

    var first = world.open("n1");
    world.letGo(first, "t1");
    world.pass(PERIOD.multipliedBy(2), first);
    assertThat(world.drainedTo(first)).isEmpty();
    var second = world.open("n2");
    world.pass(PERIOD.multipliedBy(2), first, second);
    assertThat(world.drainedTo(first)).isEmpty();
    world.letGo(second, "t1");

    assertThat(world.drainedTo(first)).containsExactly("t1");
  }

  @Test
  void aReleaseThatTheNodeMissedIsToldWhenItConnects() {
    var first = world.open("n1");
    var second = world.open("n2");
    world.pass(PERIOD, first, second);
    world.task("t1", "web", "n1", TASK_STATE_RUNNING);
    world.desire("t1", TASK_STATE_SHUTDOWN);
    world.letGo(first, "t1");
    world.closed(first, false);
    world.letGo(second, "t1");

    var again = world.open("n1");

    assertThat(world.drainedTo(again)).containsExactly("t1");
  }

  // ---- Membership

  @Test
  void aNodeThatNamesNoAddressOfItsOwnGetsNoSession() {
    for (var address : List.of("", "example.org", "0.0.0.0", "10.0.0.1:80")) {
      var session = world.open("n1", address);

      assertThat(statusOf(session).getCode()).isEqualTo(Status.Code.INVALID_ARGUMENT);
      assertThat(statusOf(session).getDescription()).startsWith("\"" + address + "\"");
    }
    assertThat(world.stateOf("n1")).isEqualTo(NODE_STATE_UNKNOWN);
  }

  @Test
  void onlyALocalClusterHasNodesAtAddressesOfTheirOwnMachine() {
    for (var address : List.of("127.0.0.1", "::1", "::ffff:127.0.0.1", "169.254.169.254")) {
      var refused = world.open("n1", address);

      assertThat(statusOf(refused).getCode()).isEqualTo(Status.Code.INVALID_ARGUMENT);
      assertThat(statusOf(refused).getDescription())
          .startsWith("\"" + address + "\"")
          .contains("--advertise-addr");
    }

    var manager = world.nodeOf("n2").toBuilder();
    manager.getManagerStatusBuilder().setAddr("127.0.0.2:2377");
    world.change(ChangeSets.update(manager.build()).toBuilder());

    assertThat(world.ended).doesNotContainKey(world.open("n1", "127.0.0.1"));
  }

  @Test
  void theSessionOfARemovedNodeEndsAndNoOtherIsOpened() {
    var session = world.open("n1");
    world.remove(Kinds.NODE, "n1");
    assertThat(statusOf(session).getCode()).isEqualTo(Status.Code.PERMISSION_DENIED);

    var again = world.open("n1");

    assertThat(statusOf(again).getCode()).isEqualTo(Status.Code.PERMISSION_DENIED);
    assertThat(world.core().sessionOf("n1")).isNull();
  }

  @Test
  void aNodeThatOpensSessionsWithoutEndGetsTenAtOnceAndThenOneAPeriod() {
    var last = 0L;
    for (var i = 0; i < HeartbeatMonitor.SESSIONS_AT_ONCE; i++) {
      last = world.open("n1");
    }

    var refused = world.open("n1");

    assertThat(statusOf(refused).getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
    assertThat(statusOf(refused).getDescription()).contains("wait PT1S");
    assertThat(world.ended).doesNotContainKey(last);
    var other = world.open("n2");
    assertThat(world.ended).doesNotContainKey(other);
    world.pass(PERIOD, last, other);
    var next = world.open("n1");
    assertThat(world.ended).doesNotContainKey(next).containsKey(last);
    assertThat(statusOf(world.open("n1")).getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
  }

  @Test
  void theTableSaysWhichServicesAnswerOnlyAtTheAdvertisedAddresses() {
    assertThat(firstService(world.open("n1")).getAdvertisedOnly()).isFalse();

    var web = Objects.requireNonNull(world.store.state().service("web")).toBuilder();
    world.change(ChangeSets.update(web.setFromFirstRelease(true).build()).toBuilder());
    assertThat(firstService(world.open("n2")).getAdvertisedOnly()).isTrue();
  }

  private MeshService firstService(long session) {
    return world.sentTo(session).stream()
        .filter(DispatcherMessage::hasMesh)
        .findFirst()
        .orElseThrow()
        .getMesh()
        .getServices(0);
  }

  @Test
  @Tag("slow")
  void aTableThatNoMessageHoldsIsSentInParts() {
    var count = 150_000;
    world.crowd(count, "web", "n1");

    var sent = world.sentTo(world.open("n2")).stream().filter(DispatcherMessage::hasMesh).toList();
    var parts = sent.stream().map(DispatcherMessage::getMesh).toList();

    assertThat(sent).allMatch(part -> part.hasTableVersion() != part.getMesh().getMore());
    assertThat(parts).hasSizeGreaterThan(1);
    assertThat(parts)
        .allMatch(part -> part.getSerializedSize() < ManagerChannels.MESSAGE_BYTES_MAX);
    assertThat(parts.subList(0, parts.size() - 1)).allMatch(MeshUpdate::getMore);
    assertThat(parts.getLast().getMore()).isFalse();
    assertThat(parts.stream().map(MeshUpdate::getComplete)).startsWith(true).containsOnlyOnce(true);
    assertThat(
            parts.stream()
                .flatMap(part -> part.getServicesList().stream())
                .flatMap(service -> service.getEndpointsList().stream())
                .map(MeshEndpoint::getTaskId))
        .hasSize(count)
        .doesNotHaveDuplicates();
  }

  @Test
  void theCoreIsQuietWhenNothingIsToBeDone() {
    world.task("t1", "web", "n1", TASK_STATE_RUNNING);
    var session = world.open("n1");
    world.pass(PERIOD.multipliedBy(20), session);
    world.proposals.clear();
    world.forgetSent();

    world.pass(Duration.ofMinutes(5), session);

    assertThat(world.proposals).isEmpty();
    assertThat(world.sentTo(session)).allMatch(DispatcherMessage::hasHeartbeat);
  }

  private List<Assignments> assignments(long session) {
    return world.sentTo(session).stream()
        .filter(DispatcherMessage::hasAssignments)
        .map(DispatcherMessage::getAssignments)
        .toList();
  }

  /// The endpoints of the first service in the last table that a session was sent.
  private List<MeshEndpoint> endpoints(long session) {
    var last =
        world.sentTo(session).stream()
            .filter(DispatcherMessage::hasMesh)
            .map(DispatcherMessage::getMesh)
            .reduce(MeshUpdate.getDefaultInstance(), (before, after) -> after);
    return last.getServicesCount() == 0 ? List.of() : last.getServices(0).getEndpointsList();
  }

  private Status statusOf(long session) {
    return requireNonNull(world.ended.get(session), "session " + session + " goes on");
  }
}
