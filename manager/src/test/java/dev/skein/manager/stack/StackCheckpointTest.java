package dev.skein.manager.stack;

import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_COMPLETED;
import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_HEALTHY;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_DEPLOYED;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_DEPLOYING;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_FAILED;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.CheckpointRules;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RevisionSummary;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import dev.skein.state.SpecRevisions;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Deployments with a checkpoint, and rollbacks with the data. `db` and `files` have a volume each.
class StackCheckpointTest extends StackWorld {
  private static final Principal DEPLOYER =
      Principal.newBuilder()
          .setUser("ci")
          .setRole(UserRole.USER_ROLE_DEPLOYER)
          .addStacks("shop")
          .build();

  @BeforeEach
  void deployTheFirstVersion() throws Rejection {
    mount("db", "shop_data");
    mount("files", "shop_files");
    job("migrate");
    depend("migrate", "db", DEPENDENCY_CONDITION_HEALTHY);
    depend("web", "migrate", DEPENDENCY_CONDITION_COMPLETED);
    version("1");
    deployed();
    version("2");
    file.setCheckpointKeep(Times.proto(ofDays(2)));
  }

  private MountSpec.Builder mount(String service, String volume) {
    spec(service).getTaskTemplateBuilder().setRuntime("container");
    return container(service)
        .setImage("app")
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource(volume)
        .setTarget("/" + container(service).getMountsCount());
  }

  private void version(String version) {
    List.of("db", "migrate", "web")
        .forEach(name -> container(name).clearEnv().addEnv("V=" + version));
  }

  /// The versions of the tasks that may run.
  private List<String> versions() {
    return world.state().tasks().values().stream()
        .filter(task -> !TaskStates.isTerminal(task.getStatus().getState()))
        .map(task -> SpecRevisions.of(world.state(), task).getTask().getContainerSpec())
        .flatMap(container -> container.getEnvList().stream())
        .distinct()
        .toList();
  }

  private List<VolumeJob> jobs() {
    return VolumeJobs.unfinished(world.state());
  }

  private void fail(VolumeJob job) {
    world.change(
        ChangeSets.update(Kinds.VOLUME_JOB, VolumeJobs.failed(job, "no room", world.now())));
    world.work();
  }

  /// The nodes complete the jobs' phases one by one, with another leader after each.
  private void completeJobs(Runnable check) {
    world.work();
    for (var round = 0; !jobs().isEmpty(); round++) {
      assertThat(round).isLessThan(10);
      for (var job : jobs()) {
        check.run();
        VolumeWorld.report(world, job.getId());
        world.changeLeader().work();
      }
    }
  }

  private void deployedWithCheckpoint() throws Rejection {
    deploy();
    completeJobs(() -> assertThat(versions()).containsExactly("V=1"));
    finish();
  }

  private DeployStackResponse revert(StackAdmission admission) throws Rejection {
    var request = RollbackStackRequest.newBuilder().setName("shop").setCheckpoint(true).build();
    var answer = commit(admission.rollback(world.state(), request));
    world.settle();
    return answer;
  }

  private List<Boolean> history() throws Rejection {
    return StackViews.history(ReadScope.all(world.state()), "shop", world.now())
        .getRevisionsList()
        .stream()
        .map(RevisionSummary::hasCheckpointExpiresAt)
        .toList();
  }

  @Test
  void noVersionRunsOnTheOthersDataWhileTheLeaderChangesAtEachStep() throws Rejection {
    container("worker").addEnv("V=2");
    deployedWithCheckpoint();
    assertThat(history()).containsExactly(false, true);
    var begun = world.now();

    var answer = revert(admission());
    assertThat(answer.getRestores()).isEqualTo(1);
    assertThat(answer.getWarningsList())
        .singleElement()
        .asString()
        .contains("shop_data, shop_files", "written since");
    var reverts = jobs();
    assertThat(reverts).hasSize(2).allMatch(job -> !job.getCheckpointId().isEmpty());

    VolumeWorld.report(world, reverts.getFirst().getId());
    world.changeLeader().passWorking(ofSeconds(5));
    assertThat(names()).noneMatch(name -> service(name).getStopped());
    VolumeWorld.report(world, reverts.getLast().getId());
    world.changeLeader().pass(ofSeconds(5));
    assertThat(names()).allMatch(name -> service(name).getStopped());
    assertThat(jobs()).allMatch(job -> job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_COPYING);
    assertThat(status().getServices(0).getMessage()).endsWith(" to stop");

    world.changeLeader();
    completeJobs(() -> assertThat(versions()).isEmpty());
    assertThat(versions()).doesNotContain("V=2");
    finish();

    assertThat(versions()).containsExactly("V=1");
    assertThat(names()).doesNotContain("worker").noneMatch(name -> service(name).getStopped());
    assertThat(world.tasks(service("migrate").getId()))
        .noneMatch(task -> Times.instant(task.getCreatedAt()).isAfter(begun));
  }

  @Test
  void aFailedCheckpointChangesNothingAndTheNextOneServesTheRollback() throws Rejection {
    var db = service("db");
    file.setRollbackOnFailure(true);
    deploy();
    world.work();
    fail(jobs().getFirst());

    assertThat(status().getRevision()).isEqualTo(2);
    assertThat(status().getMessage()).contains("no room", "nothing was changed");
    assertThat(service("db")).isEqualTo(db);

    completeJobs(() -> {});
    for (var job : world.state().objects(Kinds.VOLUME_JOB).values()) {
      VolumeWorld.report(world, job.getId());
    }
    deployedWithCheckpoint();
    assertThat(history()).containsExactly(false, false, true);
    assertThat(revert(admission()).getRestores()).isEqualTo(1);
  }

  @Test
  void aCheckpointWaitsForAnotherJobUntilTheTimeout() throws Rejection {
    var group = VolumeGroup.of(world.state(), task("db"));
    var other = new CheckpointRules(world.state(), world.now()).take("other", group, "", ofDays(1));
    world.change(ChangeSets.create(Kinds.VOLUME_JOB, other));
    deploy();
    world.passWorking(ofSeconds(5));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYING);

    world.pass(ofMinutes(10));

    assertThat(status().getMessage()).contains("within 10m", "job other", "nothing was changed");
  }

  @Test
  void aNodeThatIsDownFailsTheDeploymentWithoutAChange() throws Rejection {
    world.nodeState(task("db").getNodeId(), NodeState.NODE_STATE_DOWN);
    deploy();
    world.work();

    assertThat(status().getMessage()).contains("is down", "nothing was changed");
    assertThat(jobs()).isEmpty();
  }

  @Test
  void aRollbackAfterAFailureKeepsTheDataUntilAUserAsks() throws Rejection {
    file.setRollbackOnFailure(true).setTimeout(Times.proto(ofMinutes(1)));
    deploy();
    completeJobs(() -> {});
    world.passWorking(ofMinutes(1));
    finish();

    assertThat(status(2).getMessage()).contains("skein stack rollback --checkpoint shop");
    assertThat(world.state().objects(Kinds.VOLUME_JOB).values())
        .noneMatch(job -> job.getType() == VolumeJobType.VOLUME_JOB_TYPE_RESTORE);

    assertThat(revert(admission()).getRestores()).isEqualTo(1);
    assertThat(jobs()).hasSize(2);
  }

  @Test
  void aPlainRollbackNamesTheCheckpointUntilThatExpires() throws Rejection {
    deployedWithCheckpoint();
    assertThat(rollBack(0).getWarningsList())
        .singleElement()
        .asString()
        .endsWith("skein stack rollback --checkpoint --to 1 shop");
    finish();

    world.pass(ofDays(2));

    assertThat(history()).containsOnly(false);
    assertThat(rollBack(1).getWarningsList()).isEmpty();
    assertThatThrownBy(() -> revert(admission())).hasMessageContaining("has expired");
  }

  @Test
  void aPartThatCannotBeCopiedLeavesTheStackRunningAndEndsTheOtherJobs() throws Rejection {
    deployedWithCheckpoint();
    var db = task("db");
    revert(admission());
    VolumeWorld.report(world, jobs().getFirst().getId());
    fail(jobs().getLast());

    assertThat(status().getMessage()).contains("no room", "nothing was changed");
    assertThat(jobs()).isEmpty();
    assertThat(task("db")).isEqualTo(db);
  }

  @Test
  void aFailureAfterTheStopKeepsTheStackStoppedAndCanBeRepeated() throws Rejection {
    deployedWithCheckpoint();
    revert(admission());
    jobs().forEach(job -> VolumeWorld.report(world, job.getId()));
    world.work();
    var failed = jobs().getFirst();
    fail(failed);
    completeJobs(() -> {});
    VolumeWorld.report(world, failed.getId());

    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
    assertThat(status().getMessage()).contains("stopped", "repeat the rollback");
    assertThat(versions()).isEmpty();

    revert(admission());
    completeJobs(() -> assertThat(versions()).isEmpty());
    finish();
    assertThat(versions()).containsExactly("V=1");
  }

  @Test
  void aNewDeploymentEndsAReturnThatHasNotSwitched() throws Rejection {
    deployedWithCheckpoint();
    var revision = revert(admission()).getRevision();
    assertThat(revert(admission()).getRevision()).isEqualTo(revision);
    file.clearCheckpointKeep();

    deployed();

    assertThat(jobs()).isEmpty();
    assertThat(versions()).containsExactly("V=2");
  }

  @Test
  void aStackWithoutVolumesIsDeployedAndHasNoCheckpoint() throws Rejection {
    List.of("db", "files").forEach(name -> container(name).clearMounts());
    deployedWithCheckpoint();
    version("3");

    assertThat(deployed().getWarningsList()).anyMatch(it -> it.contains("no checkpoint is taken"));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYED);
    assertThatThrownBy(() -> revert(admission()))
        .hasMessageContaining("no checkpoint has the data");
    assertThat(dryRun().answer().getWarningsList())
        .containsExactly("no checkpoint is taken, because nothing changes");
  }

  private void outsider(String name, String volume, boolean readOnly) throws Rejection {
    var spec = spec("files").clone().setName(name).clearLabels();
    var task = spec.getTaskTemplateBuilder();
    task.getPlacementBuilder().addConstraints("node.id==" + task("files").getNodeId());
    task.getContainerSpecBuilder().getMountsBuilder(0).setSource(volume).setReadOnly(readOnly);
    createByHand(spec);
    world.passWorking(ofSeconds(5));
  }

  @Test
  void whatOthersWriteAndWhatIsNoVolumeIsLeftOutAndNamed() throws Rejection {
    mount("files", "shared");
    mount("db", "/srv/db").setType(MountType.MOUNT_TYPE_BIND);
    deployedWithCheckpoint();
    outsider("writer", "shared", false);
    outsider("reader", "shop_files", true);
    version("3");

    var losses = deploy().getLossesList();
    assertThat(losses).allMatch(Loss::getNeedsConsent);
    assertThat(losses)
        .map(loss -> loss.getText().replaceFirst(",.*", ""))
        .containsExactly(
            "the checkpoint lacks volume shared: a service outside the stack writes to it",
            "service db: the checkpoint lacks /2");
    world.work();
    assertThat(jobs())
        .flatMap(VolumeJob::getVolumesList)
        .containsExactlyInAnyOrder("shop_data", "shop_files");

    completeJobs(() -> {});
    finish();
    outsider("late", "shop_files", false);
    assertThatThrownBy(() -> revert(admission()))
        .hasMessageContaining("volume shop_files can't return with the stack");
  }

  @Test
  void aDeployerNeitherKeepsNorReturnsAVolumeThatIsNotOfItsStacks() throws Rejection {
    mount("files", "common");
    deployedWithCheckpoint();
    version("3");
    deploy();
    completeJobs(() -> {});
    finish();

    var coverage =
        new CheckpointCoverage(
            world.state(), "shop", StackRevision.newBuilder().setDeployer(DEPLOYER));
    assertThat(coverage.omitted()).containsOnlyKeys("common");
    assertThatThrownBy(() -> revert(new StackAdmission(ids, DEPLOYER, world.now())))
        .hasMessageContaining("volume common");
  }

  @Test
  void aTimeOutOfRangeIsRefused() {
    file.setCheckpointKeep(Times.proto(ofDays(366)));
    assertThatThrownBy(this::dryRun).hasMessageContaining("at most 365d");
  }
}
