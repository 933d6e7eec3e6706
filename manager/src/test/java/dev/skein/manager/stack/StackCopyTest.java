package dev.skein.manager.stack;

import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.copy.SourceVolumes;
import dev.skein.manager.stack.state.StackCopies;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// How a deployment copies another stack's volumes, and what a failure leaves.
class StackCopyTest extends CopyWorld {
  @BeforeEach
  void deployTheSource() throws Rejection {
    write("shop");
    mount("shop_files", "shop_uploads");
    constrain("shop_files", "node.hostname==a");
    deployed();
    writeStaging();
  }

  private void writeStaging() {
    write("staging");
    mount("staging_files", "staging_uploads");
  }

  private List<Service> staging() {
    return List.copyOf(Stacks.members(world.state(), Kinds.SERVICE, "staging").values());
  }

  private void fail(VolumeJob job) {
    var stored = VolumeWorld.job(world, job.getId());
    world.change(
        ChangeSets.update(Kinds.VOLUME_JOB, VolumeJobs.failed(stored, "no room", world.now())));
    world.passWorking(ofSeconds(1));
  }

  /// Begins a refresh, and lets its restores stage their data.
  private List<VolumeJob> stagedRefresh() throws Rejection {
    copied();
    deploy();
    world.work();
    VolumeWorld.report(world, jobs().getFirst().getId());
    world.work();
    var restores = jobs();
    restores.forEach(job -> VolumeWorld.report(world, job.getId()));
    world.passWorking(ofSeconds(2));
    assertThat(jobs())
        .hasSize(2)
        .allMatch(job -> job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_STOPPING);
    assertThat(staging()).allMatch(Service::getStopped);
    return restores;
  }

  @Test
  void oneCheckpointHoldsANodesVolumesAndNothingStartsBeforeTheyAreInPlace() throws Rejection {
    var source = task("shop_db");
    constrain("staging_db", "node.hostname==b");

    var answer = deploy();
    world.work();

    assertThat(pairs(answer))
        .containsExactlyInAnyOrder(
            "a:shop_data > b:staging_data",
            "a:shop_wal > b:staging_wal",
            "a:shop_uploads > a:staging_uploads");
    assertThat(answer.getLossesList()).isEmpty();
    assertThat(answer.getCopy().getWorkersList()).containsExactly("staging_web", "staging_files");
    var checkpoint = jobs().getFirst();
    assertThat(checkpoint.getVolumesList())
        .containsExactly("shop_data", "shop_uploads", "shop_wal");
    completeJobs(() -> assertThat(staging()).isEmpty());
    finish();
    assertThat(task("staging_db").getNodeId()).isEqualTo("b");
    assertThat(task("staging_files").getNodeId()).isEqualTo("a");
    assertThat(task("shop_db")).isEqualTo(source);
    assertThat(
            StackCopies.isSpentCheckpoint(
                world.state(), VolumeWorld.job(world, checkpoint.getId())))
        .isTrue();
  }

  @Test
  void aRefreshNeedsConsentStaysOnItsNodeAndRunsTheMigrationAgain() throws Rejection {
    constrain("staging_db", "node.hostname==b");
    job("staging_migrate");
    copied();
    var run = service("staging_migrate").getJobStatus().getJobIteration();
    spec("staging_db").getTaskTemplateBuilder().clearPlacement();

    var answer = copied();

    assertThat(pairs(answer)).contains("a:shop_data > b:staging_data");
    assertThat(answer.getLossesList()).singleElement().matches(Loss::getNeedsConsent);
    assertThat(service("staging_migrate").getJobStatus().getJobIteration()).isNotEqualTo(run);
    assertThat(staging()).noneMatch(Service::getStopped);
  }

  @Test
  void aRequestWithoutContentRefreshesTheCurrentRevisionAndKeepsItsExpiry() throws Rejection {
    file.setExpiresAfter(Times.proto(ofHours(2)));
    copied();
    var expiry = stack().getExpiry();

    file.clearContent().clearExpiresAfter();
    var answer = copied();

    assertThat(pairs(answer)).hasSize(3);
    assertThat(staging()).hasSize(3).noneMatch(Service::getStopped);
    assertThat(stack().getExpiry())
        .isEqualTo(expiry)
        .matches(it -> it.getVolumes() && it.getErases());
    assertThat(Stacks.latest(stack()).getCopy().getRestoresList())
        .isNotEmpty()
        .map(draft -> VolumeWorld.job(world, draft.getId()))
        .allMatch(job -> Times.duration(job.getKeepOld()).compareTo(ofHours(2)) <= 0);
  }

  @Test
  void aRequestWithoutContentDoesNotUndoARunningDeployment() throws Rejection {
    copied();
    file.clearDataFrom();
    container("staging_web").addEnv("V=2");
    deploy();

    file.clearContent().getDataFromBuilder().setStack("shop");

    assertThatThrownBy(this::dryRun).hasMessageContaining("is being deployed");
  }

  @Test
  void noJobSwitchesIfAnotherFailsAtTheLastMomentAndTheStackRunsAgain() throws Rejection {
    var restores = stagedRefresh();
    VolumeWorld.report(world, restores.getFirst().getId());
    world.changeLeader().passWorking(ofSeconds(5));

    fail(restores.getLast());

    assertThat(VolumeWorld.job(world, restores.getFirst().getId()).getPhase())
        .isEqualTo(VolumeJobPhase.VOLUME_JOB_PHASE_FAILED);
    assertThat(status().getMessage()).contains("no room", "nothing was changed");
    assertThat(staging()).hasSize(3).noneMatch(Service::getStopped);
  }

  @Test
  void onceAllAreSealedAllSwitchEvenIfANodeIsLost() throws Rejection {
    constrain("staging_db", "node.hostname==b");
    var restores = stagedRefresh();
    restores.forEach(job -> VolumeWorld.report(world, job.getId()));

    world.nodeState("b", NodeState.NODE_STATE_DOWN);
    world.changeLeader().work();

    assertThat(restores)
        .noneMatch(job -> VolumeJobs.isBeforeSwitch(VolumeWorld.job(world, job.getId())))
        .allMatch(job ->
            VolumeWorld.job(world, job.getId()).getPhase()
                != VolumeJobPhase.VOLUME_JOB_PHASE_FAILED);
  }

  @Test
  void aFirstCopyThatFailsSaysWhyAndLeavesNoStack() throws Rejection {
    deploy();
    world.work();
    file.clearDataFrom();
    assertThatThrownBy(this::dryRun).hasMessageContaining("is getting the data of stack shop");

    fail(jobs().getFirst());

    assertThat(status().getMessage()).contains("no room", "nothing was changed");
    assertThat(staging()).isEmpty();
    world.passWorking(ofMinutes(2));
    assertThat(world.state().byName(Kinds.STACK, "staging")).isNull();
  }

  @Test
  void aCopyOutlastsTheDefaultTimeoutButNotItsOwn() throws Rejection {
    deploy();
    world.work().pass(ofHours(1));
    assertThat(status().getServices(0).getMessage())
        .startsWith("waits for the checkpoint of volume");

    world.pass(CopyAdmission.COPY_TIME.minus(ofHours(1)).plusSeconds(5));

    assertThat(status().getMessage()).contains("not deployed within 6h", "checkpoint");
    assertThat(jobs()).isEmpty();
  }

  @Test
  void theCopyGoesWhereThereIsSpace() throws Rejection {
    freeBytes.put("a", 3L << 29);
    assertThat(pairs(dryRun().answer())).allMatch(pair -> pair.contains("> b:"));

    freeBytes.put("b", 1L << 20);
    assertThatThrownBy(this::dryRun).hasMessageContaining("needs 2048 MiB, and it has 1 MiB free");
  }

  @Test
  void volumesWithoutACounterpartAreNamed() throws Rejection {
    drop("staging_files");
    mount("staging_web", "staging_cache");

    assertThat(dryRun().answer().getWarningsList())
        .anyMatch(each -> each.matches("without a counterpart.*: staging_cache"))
        .contains("not copied from stack shop: shop_uploads");
  }

  @Test
  void eachSlotGetsItsOwnVolumeAndANamedVolumeIsFoundByItsPath() throws Rejection {
    for (var stack : List.of("shop", "staging")) {
      file.clear().setName(stack);
      mount(stack + "_kv", stack + "_kv");
      mount(stack + "_kv", stack + "_log{{.Task.Slot}}");
      mount(stack + "_mq", stack.equals("shop") ? "queue" : "staging_mq");
      spec(stack + "_kv").getModeBuilder().getReplicatedBuilder().setReplicas(2);
      spec(stack + "_kv").getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
      constrain(stack + "_mq", "node.hostname==a");
      if (stack.equals("shop")) {
        deployed();
      }
    }
    file.getDataFromBuilder().setStack("shop");
    var first = task("shop_kv").getNodeId();

    assertThat(pairs(copied()))
        .hasSize(5)
        .contains("a:shop_kv > a:staging_kv", "b:shop_kv > b:staging_kv", "a:queue > a:staging_mq")
        .contains("%1$s:shop_log1 > %1$s:staging_log1".formatted(first));
    assertThat(task("staging_kv").getNodeId()).isEqualTo(first);
  }

  private void backUp(String volume, String service, int minutesAgo) {
    snapshots.add(
        VolumeSnapshot.newBuilder()
            .setId(volume + minutesAgo)
            .setVolume(volume)
            .setSwarm("cluster")
            .setNode("gone")
            .setRepository("nas")
            .setTime(Times.timestamp(world.now().minus(ofMinutes(minutesAgo))))
            .addClaims(VolumeClaim.newBuilder().setService(service).setVolume(volume).addSlots(1))
            .build());
  }

  @Test
  void aTimeChoosesTheLastBackupThatHasAllOfAReplicasVolumesAlsoOfARemovedStack() throws Rejection {
    commit(admission().remove(world.state(), "shop", false));
    world.passWorking(ofSeconds(5));
    backUp("shop_data", "shop_db", 10);
    backUp("shop_uploads", "shop_files", 70);
    backUp("shop_data", "shop_db", 80);
    backUp("shop_data", "shop_db", 120);
    backUp("shop_wal", "shop_db", 120);
    file.getDataFromBuilder().setTime(Times.timestamp(world.now().minus(ofHours(1))));

    deploy();
    world.work();

    assertThat(jobs().stream().flatMap(job -> job.getSnapshotsList().stream()))
        .extracting(each -> each.getId() + " > " + each.getVolume())
        .containsExactlyInAnyOrder(
            "shop_data120 > staging_data",
            "shop_wal120 > staging_wal",
            "shop_uploads70 > staging_uploads");
  }

  @Test
  void aVolumeWithoutABackupAtThatTimeIsRefusedWithTheTimesThatExist() {
    backUp("shop_data", "shop_db", 10);
    backUp("shop_wal", "shop_db", 10);
    var taken = SourceVolumes.format(snapshots.getFirst().getTime());

    file.getDataFromBuilder().setTime(Times.timestamp(world.now().minus(ofHours(1))));
    assertThatThrownBy(this::dryRun)
        .hasMessageContainingAll("shop_data has no backup", "are from " + taken);
    file.getDataFromBuilder().setTime(Times.timestamp(world.now()));
    assertThatThrownBy(this::dryRun).hasMessageContainingAll("shop_uploads", "none at all");
  }

  @Test
  void aDeployerNeedsBothStacks() throws Rejection {
    user =
        Principal.newBuilder()
            .setUser("ci")
            .setRole(UserRole.USER_ROLE_DEPLOYER)
            .addStacks("staging")
            .build();
    drop("staging_web");
    assertThatThrownBy(this::dryRun)
        .hasMessageContainingAll("stack shop", "not one of your stacks");

    user = user.toBuilder().addStacks("shop").build();
    assertThat(pairs(copied())).hasSize(3);
  }

  @Test
  void requestsThatCannotWorkAreRefused() {
    file.getDataFromBuilder().setStack("staging");
    assertThatThrownBy(this::dryRun).hasMessageContaining("copy of itself");
    file.getDataFromBuilder().setStack("shpo");
    assertThatThrownBy(this::dryRun).hasMessageContaining("stack shpo not found");
    file.getDataFromBuilder().setStack("shop");
    file.setRollbackOnFailure(true);
    assertThatThrownBy(this::dryRun).hasMessageContaining("--rollback-on-failure");
    file.clearRollbackOnFailure().clearContent();
    assertThatThrownBy(this::dryRun).hasMessageContaining("no deployed revision");
    mount("staging_other", "staging_other");
    assertThatThrownBy(this::dryRun).hasMessageContaining("no volume of stack staging matches");
  }
}
