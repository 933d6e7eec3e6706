package dev.skein.manager.volume.plan;

import static dev.skein.manager.volume.plan.VolumeWorld.draft;
import static dev.skein.manager.volume.plan.VolumeWorld.stateful;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FAILED;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_STOPPING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING;
import static dev.skein.proto.v1.VolumeJobType.VOLUME_JOB_TYPE_BACKUP;
import static dev.skein.proto.v1.VolumeJobType.VOLUME_JOB_TYPE_MOVE;
import static dev.skein.proto.v1.VolumeJobType.VOLUME_JOB_TYPE_RESTORE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.backup.RestoredState;
import dev.skein.manager.plan.World;
import dev.skein.manager.plan.schedule.PlacementReasons;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.service.VolumeJobViews;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.GlobalMode;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobCode;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterBackup;
import dev.skein.state.Kinds;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Gatherers;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// The replica `db.1`, which is never restarted, begins on node `z`.
class VolumeJobPlannerTest {
  private final World world = VolumeWorld.create("z");
  private String id = "";

  @BeforeEach
  void start() {
    var db = stateful("db", "data");
    World.restartPolicy(db).setCondition(RestartCondition.RESTART_CONDITION_NONE);
    world.create(db).work();
    VolumeWorld.join(world, "a");
  }

  private void begin(VolumeJob.Builder draft, String node) throws Rejection {
    id = draft.getId();
    VolumeWorld.begin(world, draft, node, "data");
    world.work();
  }

  private void move() throws Rejection {
    begin(draft("move", VOLUME_JOB_TYPE_MOVE, "a"), "z");
  }

  private VolumeJob job() {
    return VolumeWorld.job(world, id);
  }

  private void report() {
    VolumeWorld.report(world, id);
  }

  private void reach(VolumeJobPhase phase) {
    VolumeWorld.reach(world, id, phase);
  }

  private String node(String service) {
    return world.work().slot(service, 1).getNodeId();
  }

  private String reason(String service) {
    return world.work().slot(service, 1).getStatus().getErr();
  }

  private List<String> owners() {
    return VolumeClaimHolders.of(world.state()).stream()
        .filter(node -> node.getVolumeClaimsCount() > 0)
        .map(Node::getId)
        .toList();
  }

  @Test
  void aMoveStopsItsReplicaOnlyForTheLastPassAndStartsItOnTheTarget() throws Rejection {
    move();
    assertThat(world.running("db")).hasSize(1);

    for (var phase : List.of(VOLUME_JOB_PHASE_STOPPING, VOLUME_JOB_PHASE_FINISHING)) {
      reach(phase);
      assertThat(reason("db"))
          .isEqualTo("waiting for the move of volume data to node a (job move)");
      assertThat(new PlacementReasons(world.state()).refusals(world.slot("db", 1))).isEmpty();
      assertThat(owners()).containsExactly("z");
    }
    reach(VOLUME_JOB_PHASE_SWITCHING);
    assertThat(node("db")).isEmpty();
    assertThat(owners()).containsExactly("a");

    reach(VOLUME_JOB_PHASE_DONE);
    assertThat(world.running("db")).containsExactly(world.on("db", "a"));
    assertThat(world.slot("db", 1).getRestarts()).isZero();
  }

  @Test
  void aTaskThatHasEndedDoesNotTakeTheClaimBack() throws Rejection {
    world.fail(world.slot("db", 1)).work();
    move();
    reach(VOLUME_JOB_PHASE_DONE);

    world.pass(VolumeJobReaper.HISTORY).changeLeader().work();

    assertThat(world.state().objects(Kinds.VOLUME_JOB).keys()).isEmpty();
    assertThat(owners()).containsExactly("a");
  }

  @Test
  void aReplicaThatComesJoinsTheMoveOrWaitsForItsEnd() throws Rejection {
    move();
    world.create(stateful("early", "data")).work();
    reach(VOLUME_JOB_PHASE_STOPPING);
    assertThat(VolumeGroup.replicas(job().getClaimsList())).containsExactly("db.1", "early.1");

    world.create(stateful("late", "data")).update("db", spec -> spec.setVolumeRoaming(true));
    assertThat(reason("late")).startsWith("waiting for the move");
    VolumeWorld.join(world, "b");
    assertThat(List.of(node("db"), node("early"), node("late"))).containsExactly("", "", "");
  }

  @Test
  void aMoveStopsBothTasksOfAStartFirstUpdate() throws Rejection {
    move();
    world.update(
        "db",
        spec -> {
          spec.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
          return spec;
        });
    world.newArgs("db", "new").settle();
    assertThat(world.live("db")).hasSize(2);

    reach(VOLUME_JOB_PHASE_DONE);

    assertThat(world.on("db", "a").getSpecVersion()).isEqualTo(2);
  }

  @Test
  void aTargetThatCanNoLongerTakeTheReplicaUndoesTheMove() throws Rejection {
    move();
    reach(VOLUME_JOB_PHASE_FINISHING);
    world.drain("a");

    reach(VOLUME_JOB_PHASE_FAILED);

    assertThat(job().getMessage()).endsWith("db.1 can't run there: the node is drained");
    assertThat(node("db")).isEqualTo("z");
  }

  @Test
  void aDeadTargetIsAwaitedOnlyWhileTheReplicaRuns() throws Rejection {
    move();
    world.nodeState("a", NodeState.NODE_STATE_DOWN).pass(VolumeJobPlanner.PATIENCE.minusSeconds(1));
    world.nodeState("a", NodeState.NODE_STATE_READY);
    reach(VOLUME_JOB_PHASE_FINISHING);

    world.nodeState("a", NodeState.NODE_STATE_DOWN);

    assertThat(node("db")).isEqualTo("z");
    assertThat(job().getMessage()).isEqualTo("node a is down");
    world.pass(VolumeJobReaper.HISTORY.multipliedBy(2));
    assertThat(VolumeJobs.hasWork(job(), "a")).isTrue();
  }

  @Test
  void aJobThatStandsStillLetsItsReplicaRunAgain() throws Rejection {
    move();
    reach(VOLUME_JOB_PHASE_FINISHING);

    world.passWorking(VolumeJobPlanner.PATIENCE);

    assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_FAILED);
    assertThat(node("db")).isEqualTo("z");
  }

  @Test
  void aTargetThatLeavesAfterTheSwitchCompletesTheMoveAsItsHeir() throws Rejection {
    move();
    reach(VOLUME_JOB_PHASE_FINISHING);
    report();
    world.change(
        ChangeSets.update(
            Kinds.VOLUME_JOB,
            VolumeJobs.entering(job(), VOLUME_JOB_PHASE_SWITCHING, world.now()).build()));
    world.removeNode("a").work();
    assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_DONE);
    assertThat(reason("db")).contains("the node was removed");

    VolumeWorld.join(world, "heir");
    world.node(
        "heir",
        node -> node.setDescription(node.getDescription().toBuilder().addFormerNodeIds("a")));
    assertThat(reason("db")).startsWith("waiting for the move of volume data to node heir");
    report();

    assertThat(node("db")).isEqualTo("heir");
  }

  @Test
  void aRestoreFreesTheReplicaOfATargetThatWasLostAfterTheSwitch() throws Rejection {
    move();
    reach(VOLUME_JOB_PHASE_SWITCHING);
    world.nodeState("a", NodeState.NODE_STATE_DOWN).work();
    report();

    begin(draft("restore", VOLUME_JOB_TYPE_RESTORE, "z"), "a");
    reach(VOLUME_JOB_PHASE_DONE);

    assertThat(node("db")).isEqualTo("z");
    world.nodeState("a", NodeState.NODE_STATE_READY).work();
    assertThat(owners()).containsExactly("z");
    assertThat(VolumeJobs.hasWork(job(), "a")).isTrue();
  }

  @Test
  void aLostNodeThatReturnsInTimeKeepsItsNewerData() throws Rejection {
    world.nodeState("z", NodeState.NODE_STATE_DOWN).work();
    begin(draft("restore", VOLUME_JOB_TYPE_RESTORE, "a"), "z");

    world.nodeState("z", NodeState.NODE_STATE_READY);

    assertThat(node("db")).isEqualTo("z");
    assertThat(job().getMessage()).startsWith("node z is back");
  }

  @Test
  void aMoveWaitsForTheBudgetAndGivesUpInTheEnd() throws Rejection {
    world.update("db", spec -> spec.setMaxUnavailable(1));
    world.drain("a").scale("db", 2).work().scale("db", 1).work();
    world.availability("a", NodeAvailability.NODE_AVAILABILITY_ACTIVE);
    VolumeWorld.join(world, "b");
    world.scale("db", 3).work();
    var other = world.slot("db", 3).getNodeId();
    var target = other.equals("a") ? "b" : "a";
    world.nodeState(other, NodeState.NODE_STATE_DOWN).work();
    begin(draft("move", VOLUME_JOB_TYPE_MOVE, target), "z");
    report();

    world.passWorking(Duration.ofMinutes(9));
    assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_COPYING);
    assertThat(job().getMessage()).isEqualTo("waiting for the missing replicas of service db");
    assertThat(job().getMessageCode()).isEqualTo(VolumeJobCode.VOLUME_JOB_CODE_AWAITS_REPLICAS);
    world.passWorking(Duration.ofMinutes(1));
    assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_FAILED);
    assertThat(job().getMessageCode()).isEqualTo(VolumeJobCode.VOLUME_JOB_CODE_UNSPECIFIED);

    // Both replicas on the node are more than the budget can ever allow.
    world.nodeState(other, NodeState.NODE_STATE_READY).work();
    begin(draft("again", VOLUME_JOB_TYPE_MOVE, target), "z");
    reach(VOLUME_JOB_PHASE_DONE);
  }

  @Test
  void aMoveThatGoesOnNoLongerSaysThatItWaits() throws Rejection {
    move();
    var waiting = job().toBuilder().setMessageCode(VolumeJobCode.VOLUME_JOB_CODE_AWAITS_REPLICAS);
    waiting.setMessage("other words");
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, waiting.build()));
    reach(VOLUME_JOB_PHASE_DONE);
    assertThat(job().getMessage()).isEmpty();
    assertThat(job().getMessageCode()).isEqualTo(VolumeJobCode.VOLUME_JOB_CODE_UNSPECIFIED);
  }

  @Test
  void aCancellationHasItsCode() throws Rejection {
    move();
    var cancelled = VolumeJobRules.cancelled(job(), world.now());
    assertThat(cancelled.getMessage()).isEqualTo("cancelled");
    assertThat(cancelled.getMessageCode()).isEqualTo(VolumeJobCode.VOLUME_JOB_CODE_CANCELLED);
    assertThat(VolumeJobViews.of(world.state(), cancelled).getJob().getMessageCode())
        .isEqualTo(VolumeJobCode.VOLUME_JOB_CODE_UNSPECIFIED);
  }

  @Test
  void aGlobalServiceKeepsItsRevisionWhileItsUpdateHolds() throws Rejection {
    var agent = stateful("agent", "data");
    agent.getModeBuilder().setGlobal(GlobalMode.getDefaultInstance());
    agent.getUpdateConfigBuilder().setCanary(1);
    world.create(agent).work().newArgs("agent", "new").passWorking(Duration.ofMinutes(1));
    var node = world.at("agent", 1).getFirst().getNodeId();
    backUpStopped(node);
    reach(VOLUME_JOB_PHASE_FINISHING);
    assertThat(world.running("agent")).hasSize(1);
    reach(VOLUME_JOB_PHASE_DONE);

    assertThat(world.running("agent")).hasSize(2);
    assertThat(world.on("agent", node).getSpecVersion()).isEqualTo(1);
  }

  @Test
  void theLatestBackupsStayAlsoAfterAMove() throws Rejection {
    for (var name : List.of("old", "good", "cancelled")) {
      var backup = draft(name, VOLUME_JOB_TYPE_BACKUP, "");
      backup.getBackupBuilder().setConsistency(BackupConsistency.BACKUP_CONSISTENCY_STOP);
      begin(backup, "z");
      reach(VOLUME_JOB_PHASE_FINISHING);
      assertThat(world.running("db")).isEmpty();
      if (name.equals("cancelled")) {
        world.change(
            ChangeSets.update(Kinds.VOLUME_JOB, VolumeJobRules.cancelled(job(), world.now())));
      } else {
        reach(VOLUME_JOB_PHASE_DONE);
      }
      report();
      assertThat(node("db")).isEqualTo("z");
      world.pass(Duration.ofMinutes(1));
    }
    move();
    reach(VOLUME_JOB_PHASE_DONE);

    world.pass(VolumeJobReaper.HISTORY);

    assertThat(world.state().objects(Kinds.VOLUME_JOB).keys()).containsExactly("cancelled", "good");
  }

  @Test
  void aRestoredSwarmForgetsAMoveThatHadNotSwitchedAndGoesOnWithOneThatHad() throws Exception {
    move();
    reach(VOLUME_JOB_PHASE_FINISHING);
    assertThat(restoredOn("a")).isEmpty();

    reach(VOLUME_JOB_PHASE_SWITCHING);
    assertThat(restoredOn("a"))
        .map(job -> job.getPhase() + " " + job.getTargetNodeId())
        .containsExactly("VOLUME_JOB_PHASE_SWITCHING manager");
  }

  @Test
  void aRestoredSwarmDoesNotUndoACheckpointThatMayBeComplete() throws Exception {
    begin(draft("checkpoint", VolumeJobType.VOLUME_JOB_TYPE_CHECKPOINT, ""), "z");

    assertThat(restoredOn("z")).isEmpty();
  }

  private List<VolumeJob> restoredOn(String hostname) throws IOException {
    var backup = ClusterBackup.of(world.state(), world.now());
    var self = World.aNode(hostname).toBuilder().setId("manager");
    self.getManagerStatusBuilder().setAddr("10.0.0.1:2377");
    var cluster = Objects.requireNonNull(world.state().cluster()).toBuilder();
    cluster.getRestorationBuilder().setIndex(world.state().index() + 1);
    var restored =
        RestoredState.of(
            backup, RestoreRequest.getDefaultInstance(), cluster.build(), self.build());
    return List.copyOf(restored.objects(Kinds.VOLUME_JOB).values());
  }

  private void backUpStopped(String node) throws Rejection {
    var backup = draft("backup", VOLUME_JOB_TYPE_BACKUP, "");
    backup.getBackupBuilder().setConsistency(BackupConsistency.BACKUP_CONSISTENCY_STOP);
    begin(backup, node);
  }

  @Test
  void aPausedNodeTakesBackAGlobalTaskThatAJobHasStopped() throws Rejection {
    var agent = stateful("agent", "data");
    agent.getModeBuilder().setGlobal(GlobalMode.getDefaultInstance());
    world.create(agent).work().availability("a", NodeAvailability.NODE_AVAILABILITY_PAUSE);
    backUpStopped("a");
    reach(VOLUME_JOB_PHASE_DONE);
    assertThat(world.running("agent")).hasSize(2);
  }

  @Test
  void aPausedNodeTakesBackATaskWhoseStopWasCommittedBeforeItsJob() throws Rejection {
    world.availability("z", NodeAvailability.NODE_AVAILABILITY_PAUSE);
    backUpStopped("z");
    reach(VOLUME_JOB_PHASE_STOPPING);
    var lost = job().toBuilder().setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_COPYING).clearStoppedAt();
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, lost.build()));
    world.elapse(Duration.ofSeconds(1));
    reach(VOLUME_JOB_PHASE_DONE);
    assertThat(node("db")).isEqualTo("z");
  }

  @Test
  void aServiceThatIsDeployedDuringItsRestoreWaitsForTheData() throws Rejection {
    var restore = draft("restore", VOLUME_JOB_TYPE_RESTORE, "a");
    restore.addClaimsBuilder().setService("new").setVolume("data").addSlots(1);
    begin(restore, "");
    world.create(stateful("new", "data"));
    assertThat(reason("new")).startsWith("waiting for the restore");
    reach(VOLUME_JOB_PHASE_DONE);
    assertThat(node("new")).isEqualTo("a");
  }

  /// Backups that are done, each of another slot of the service `gone`.
  private void addBackups(int count) {
    var changes = new ArrayList<Change>();
    for (var slot = 1; slot <= count; slot++) {
      var job = draft("b" + slot, VOLUME_JOB_TYPE_BACKUP, "");
      job.addClaimsBuilder().setService("gone").setVolume("files").addSlots(slot);
      var done = VolumeJobs.entering(job.build(), VOLUME_JOB_PHASE_DONE, world.now());
      changes.add(ChangeSets.create(Kinds.VOLUME_JOB, done.build()));
    }
    changes.stream()
        .gather(Gatherers.windowFixed(2_000))
        .forEach(part -> world.store().commit(ChangeSets.of(world.now(), part)));
  }

  @Test
  void aLongMoveOutlastsTheJobsThatEndedBeforeIt() throws Rejection {
    move();
    world.elapse(Duration.ofSeconds(1));
    addBackups(VolumeJobReaper.HISTORY_MAX);
    world.elapse(Duration.ofSeconds(1));
    reach(VOLUME_JOB_PHASE_DONE);
    assertThat(world.state().objects(Kinds.VOLUME_JOB).size())
        .isEqualTo(VolumeJobReaper.HISTORY_MAX);
  }

  @Test
  void theBackupsOfReplicasThatAreGoneDoNotKeepTheStateFull() throws Rejection {
    var limit = Kinds.VOLUME_JOB.limit();
    var slots = IntStream.rangeClosed(1, limit).boxed().toList();
    var claim = VolumeClaim.newBuilder().setService("gone").setVolume("files").addAllSlots(slots);
    world.node("a", node -> node.addVolumeClaims(claim));
    addBackups(limit);
    assertThatThrownBy(this::move).hasMessageContaining("limit of " + limit + " jobs");
    world.settle();
    assertThat(world.state().objects(Kinds.VOLUME_JOB).size()).isLessThan(limit / 2);
  }

  /// Begins a backup that must stop a running job, and returns the job's task.
  private Task backUpBesideAJobThatMustNotBeRepeated() throws Rejection {
    var bill = stateful("bill", "invoices");
    bill.getModeBuilder().getReplicatedJobBuilder().setTotalCompletions(1).setMaxConcurrent(1);
    World.restartPolicy(bill).setCondition(RestartCondition.RESTART_CONDITION_NONE);
    var task = world.create(bill).work().slot("bill", 1);
    id = "backup";
    var backup = draft(id, VolumeJobType.VOLUME_JOB_TYPE_BACKUP, "");
    backup.getBackupBuilder().setConsistency(BackupConsistency.BACKUP_CONSISTENCY_STOP);
    VolumeWorld.begin(world, backup, task.getNodeId(), "invoices");
    report();
    assertThat(world.passWorking(Duration.ofMinutes(9)).running("bill")).containsExactly(task);
    assertThat(job().getMessage()).contains("waiting for job bill");
    return task;
  }

  @Test
  void aBackupWaitsForAJobThatMustNotBeRepeated() throws Rejection {
    world.complete(backUpBesideAJobThatMustNotBeRepeated()).work();
    reach(VOLUME_JOB_PHASE_DONE);
    assertThat(job().getMessage()).isEmpty();
  }

  @Test
  void aBackupFailsRatherThanInterruptSuchAJob() throws Rejection {
    var task = backUpBesideAJobThatMustNotBeRepeated();
    assertThat(world.passWorking(Duration.ofMinutes(1)).running("bill")).containsExactly(task);
    assertThat(job().getPhase()).isEqualTo(VOLUME_JOB_PHASE_FAILED);
  }
}
