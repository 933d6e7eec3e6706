package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// An admin's protections block no deployer, and give the deployer no use of the admin's secret.
class AdminsProtectionsTest extends DeployerWorld {
  private static final String WEB = "shop_web";
  private static final String GUARDED = "a.test:80,basic-auth=htpasswd,forward-auth=login.test";

  @BeforeEach
  void protect() throws Rejection {
    var repository = Repository.newBuilder().setId("nas");
    repository.getSpecBuilder().setName("nas");
    world.change(ChangeSets.create(Kinds.REPOSITORY, repository.build()));
    var secret = Config.newBuilder().setId("htpasswd");
    secret
        .getSpecBuilder()
        .setName("htpasswd")
        .setData(ByteString.copyFromUtf8("ada:$apr1$salt$" + "a".repeat(22)));
    world.change(ChangeSets.create(Kinds.SECRET, secret.build()));
    spec(WEB).addRoutes(RouteText.parse("a.test:80")).getTaskTemplateBuilder().clearRuntime();
    container(WEB)
        .setImage("app:1")
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource("shop_data")
        .setTarget("/data");
    deployed();
    isAdmin = true;
    create(named("sso_login").addRoutes(RouteText.parse("login.test:80")));
    update(WEB, spec -> spec.setRoutes(0, RouteText.parse(GUARDED)));
    isAdmin = false;
  }

  private void assertRuns(String service, String image) {
    var spec = service(service).getSpec();
    assertThat(spec.getTaskTemplate().getContainerSpec().getImage()).isEqualTo(image);
    assertThat(spec.getRoutesList()).containsExactly(RouteText.parse(GUARDED));
  }

  @Test
  void aDeployerDeploysAndRollsBackUnderThem() throws Rejection {
    isAdmin = true;
    update(
        WEB,
        spec -> {
          spec.getVolumeBackupBuilder().setRepository("nas").setSchedule("@yearly");
          spec.getStandbyBuilder().setFailover(true);
        });
    isAdmin = false;

    container(WEB).setImage("app:2");
    deployed();
    assertRuns(WEB, "app:2");
    rollBack(0);
    finish();
    assertRuns(WEB, "app:1");
    deployed();
    rollBackService(WEB);

    assertRuns(WEB, "app:1");
    assertThat(service(WEB).getSpec().getVolumeBackup().getRepository()).isEqualTo("nas");
    assertThat(service(WEB).getSpec().hasStandby()).isTrue();
  }

  @Test
  void thePasswordOutlastsTheGapWhileItsServiceIsRecreated() throws Rejection {
    container(WEB).clearMounts();
    spec(WEB).getModeBuilder().getGlobalBuilder();

    deployed();

    assertRuns(WEB, "app:1");
  }

  @Test
  void onlyAnAdminBringsBackARouteWithTheSecret() throws Rejection {
    spec(WEB).clearRoutes();
    deployed();

    assertThatThrownBy(() -> rollBack(0)).hasMessageContaining("htpasswd does not belong");

    isAdmin = true;
    rollBack(0);
    finish();
    assertRuns(WEB, "app:1");
  }

  @Test
  void theSecretServesNoOtherAddressPurposeOrTask() {
    List<Consumer<ServiceSpec.Builder>> uses =
        List.of(
            spec -> spec.addRoutes(RouteText.parse("b.test:80,basic-auth=htpasswd")),
            spec -> spec.addRoutes(RouteText.parse("a.test/x:80,basic-auth=htpasswd")),
            spec ->
                spec.setRoutes(0, RouteText.parse(GUARDED + ",tls=secret,certificate=htpasswd")),
            spec -> spec.getRoutesBuilder(0).getMaintenanceBuilder().setPageSecret("htpasswd"),
            spec ->
                spec.getTaskTemplateBuilder()
                    .getContainerSpecBuilder()
                    .addSecretsBuilder()
                    .setSecretId("htpasswd")
                    .setSecretName("htpasswd")
                    .getFileBuilder()
                    .setName("copy"));

    for (var use : uses) {
      assertThatThrownBy(() -> update(WEB, use))
          .isInstanceOf(Rejection.class)
          .hasMessageContaining("htpasswd does not belong to your stacks");
    }
  }
}
