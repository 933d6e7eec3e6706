package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.rpc.Rejection;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/// One update by an admin takes a privilege away from a deployer's service for good.
class RemovedPrivilegeTest extends DeployerWorld {
  private static final String WEB = "shop_web";

  @Test
  void aDeployerGetsTheServiceBackButNoRollbackRestoresThePrivilege() throws Rejection {
    isAdmin = true;
    entry(WEB).setSpec(named(WEB));
    container(WEB).addCapabilityAdd("CAP_SYS_ADMIN");
    deployed();
    container(WEB).clearCapabilityAdd();
    deployed();
    world.passWorking(Duration.ofMinutes(1));

    isAdmin = false;
    assertThatThrownBy(() -> rollBackService(WEB)).hasMessageContaining("only an admin");
    assertThatThrownBy(() -> rollBack(1)).hasMessageContaining("only an admin");
    update(WEB, spec -> spec.getTaskTemplateBuilder().getContainerSpecBuilder().addEnv("A=1"));
    rollBackService(WEB);
    assertThat(service(WEB).getSpec().getTaskTemplate().getContainerSpec().getCapabilityAddList())
        .isEmpty();
  }
}
