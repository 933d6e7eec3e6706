package dev.skein.manager.stack;

import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_DEPLOYED;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_DEPLOYING;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_FAILED;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class CrashingDeploymentTest extends StackWorld {
  @BeforeEach
  void aNewWorkerBesideASlowUpdate() throws Exception {
    spec("web").getUpdateConfigBuilder().setMonitor(Times.proto(ofSeconds(15)));
    container("worker").addArgs("old");
    deployed();
    container("web").addArgs("new");
    container("worker").addArgs("new");
    deploy();
  }

  /// Runs the deployment to its end, while so many tasks of the worker exit after eight seconds.
  private void crash(int times) throws Exception {
    var left = times;
    while (status().getState() == DEPLOYMENT_STATE_DEPLOYING) {
      world.passWorking(ofSeconds(1));
      for (var task : world.running(service("worker").getId())) {
        var ran = world.now().getEpochSecond() - task.getRunningSince().getSeconds();
        if (ran >= 8 && left-- > 0) {
          world.fail(task).settle();
        }
      }
    }
  }

  @Test
  void aServiceThatKeepsCrashingAfterItsMonitorPeriodFailsTheDeployment() throws Exception {
    crash(Integer.MAX_VALUE);
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
    assertThat(status().getMessage()).contains("worker", "its task has failed");
  }

  @Test
  void earlyCrashesAreTolerated() throws Exception {
    crash(2);
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYED);
  }
}
