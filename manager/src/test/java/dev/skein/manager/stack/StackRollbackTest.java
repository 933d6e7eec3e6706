package dev.skein.manager.stack;

import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_COMPLETED;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_DEPLOYED;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_FAILED;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.rpc.Rejection;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.RestartCondition;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/// What rollbacks do to jobs, to the scale of services, and to the state of their stack.
class StackRollbackTest extends ReviewedStack {
  private final List<String> migrations = new ArrayList<>();

  /// Runs the cluster for a minute. Only the old migration succeeds.
  private void runMigrations() {
    for (var second = 0; second < 60; second++) {
      world.passWorking(ofSeconds(1));
      for (var task : world.state().tasks().values()) {
        if (task.hasJobIteration() && TaskStates.isRunning(task)) {
          var version = service("migrate").getSpec().getTaskTemplate().getContainerSpec().getEnv(0);
          migrations.add(version);
          var _ = version.equals("V=old") ? world.complete(task) : world.fail(task);
        }
      }
    }
  }

  private void deployAFailingMigration() throws Rejection {
    job("migrate");
    spec("migrate")
        .getTaskTemplateBuilder()
        .getRestartPolicyBuilder()
        .setCondition(RestartCondition.RESTART_CONDITION_NONE);
    container("migrate").addEnv("V=old");
    depend("web", "migrate", DEPENDENCY_CONDITION_COMPLETED);
    deploy();
    runMigrations();
    container("migrate").clearEnv().addEnv("V=new");
    deploy();
    runMigrations();
  }

  @Test
  void theRollbackAfterAFailedMigrationDoesNotRunTheOldOneAgain() throws Rejection {
    file.setRollbackOnFailure(true);

    deployAFailingMigration();

    assertThat(migrations).containsExactly("V=old", "V=new");
    assertThat(status().getRevision()).isEqualTo(3);
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYED);
    deploy();
    runMigrations();
    assertThat(migrations).containsExactly("V=old", "V=new", "V=new");
  }

  @Test
  void theRollbackOfAJobAloneDoesNotRunItAgain() throws Rejection {
    deployAFailingMigration();

    var warnings = carryOut(rollingBack("migrate")).warnings();
    runMigrations();

    assertThat(migrations).containsExactly("V=old", "V=new");
    assertThat(warnings).anyMatch(it -> it.contains("service update --force migrate"));
  }

  /// Otherwise the next deployment would take the migration for done.
  @Test
  void aRollbackRunsAJobThatHasNeverCompletedWithTheRestoredSpec() throws Rejection {
    deployAFailingMigration();
    entry("other");
    file.addOnly("other");
    deployed();
    container("other").addEnv("BAD=1");
    deployed();

    rollBack(0);
    runMigrations();

    assertThat(migrations).containsExactly("V=old", "V=new", "V=new");
  }

  private void scale(int replicas) throws Rejection {
    carryOut(
        updating("web", it -> it.getModeBuilder().getReplicatedBuilder().setReplicas(replicas)));
    world.passWorking(ofSeconds(10));
  }

  private long replicasAfterRollback() throws Rejection {
    rollBack(0);
    finish();
    return Defaults.replicas(service("web").getSpec());
  }

  @Test
  void aRollbackRestoresTheScaleFromBeforeTheDeployment() throws Rejection {
    spec("web").getModeBuilder().getReplicatedBuilder().setReplicas(2);
    deployed();
    scale(3);
    container("web").addEnv("BAD=1");
    deployed();

    assertThat(replicasAfterRollback()).isEqualTo(3);
  }

  @Test
  void aRollbackKeepsALaterScaleButUndoesThatOfTheFile() throws Rejection {
    spec("web").getModeBuilder().getReplicatedBuilder().setReplicas(2);
    deployed();
    spec("web").getModeBuilder().getReplicatedBuilder().setReplicas(5);
    deployed();
    assertThat(replicasAfterRollback()).isEqualTo(2);

    deployed();
    scale(3);

    assertThat(replicasAfterRollback()).isEqualTo(3);
  }

  @Test
  void aStackIsNoLongerFailedOnceItsFailedServiceIsRolledBackAndHealthy() throws Rejection {
    entry("web");
    deployed();
    container("web").addEnv("BAD=1");
    deploy();
    world.work();
    world.fail(task("web")).settle();
    world.passWorking(ofSeconds(60));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);

    carryOut(rollingBack("web"));
    world.settle();
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
    world.passWorking(ofSeconds(60));

    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYED);
    assertThat(status(2).getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
  }

  @Test
  void thePreviewOfANewStackNamesTheDataOfARemovedOne() throws Rejection {
    mount("shop_db", "shop_data");
    assertThat(deployed().getWarningsList()).noneMatch(it -> it.contains("earlier stack"));
    assertThat(dryRun().answer().getWarningsList()).noneMatch(it -> it.contains("earlier stack"));
    commit(admission().remove(world.state(), "shop", false));
    world.passWorking(ofSeconds(30));

    assertThat(dryRun().answer().getWarningsList())
        .anyMatch(it -> it.contains("earlier stack") && it.contains("volume shop_data"));
  }
}
