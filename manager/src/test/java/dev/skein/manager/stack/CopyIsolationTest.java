package dev.skein.manager.stack;

import static java.time.Duration.ofHours;
import static java.time.Duration.ofSeconds;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.StopStartRequest;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/// What a copy must not share with its source, even when both come from the same file.
class CopyIsolationTest extends CopyWorld {
  /// Deploys the source, and writes the copy's file, both with the same additions.
  private void both(Consumer<String> additions) throws Rejection {
    write("shop");
    additions.accept("shop");
    deployed();
    write("staging");
    additions.accept("staging");
  }

  @Test
  void theSourcesRoutesAndPortsAreLeftOutEvenAfterItIsRemoved() throws Rejection {
    both(stack -> {
      publish(stack + "_web", 8080);
      spec(stack + "_web").putLabels("skein.route", "shop.test:80");
    });
    spec("staging_web").addRoutes(RouteText.parse("shop.test/beta:80"));
    spec("staging_web").addRoutes(RouteText.parse("staging.test:80"));

    assertThat(copied().getWarningsList())
        .filteredOn(each -> each.contains("the copy leaves out"))
        .hasSize(3);
    commit(admission().remove(world.state(), "shop", false));
    world.passWorking(ofSeconds(5));
    container("staging_web").addEnv("V=2");
    file.clearDataFrom();
    deployed();

    var spec = service("staging_web").getSpec();
    assertThat(spec.getRoutesList()).extracting(Route::getHost).containsExactly("staging.test");
    assertThat(spec.getEndpointSpec().getPortsList())
        .noneMatch(it -> it.getPublishedPort() == 8080);
  }

  @Test
  void aPrivateNetworkTakesThePlaceOfOneThatTheSourceUses() throws Rejection {
    both(stack -> {
      file.getContentBuilder().addNetworksBuilder().setName("back").setDriver("overlay");
      spec(stack + "_db")
          .getTaskTemplateBuilder()
          .addNetworksBuilder()
          .setTarget("back")
          .addAliases("db");
    });

    copied();

    var own = requireNonNull(world.state().byName(Kinds.NETWORK, "staging_private_back"));
    assertThat(service("staging_db").getSpec().getTaskTemplate().getNetworksList())
        .singleElement()
        .matches(it -> it.getTarget().equals(own.getId()) && it.getAliasesList().contains("db"));
  }

  @Test
  void storageThatLeadsToTheSourceIsRefusedWithTheLineToChange() throws Rejection {
    write("shop");
    mount("shop_db", "/srv/shop/files");
    mount("shop_db", "archive");
    share(mount("shop_db", "shop_nfs"), ":/export/shop");
    deployed();

    for (var source : List.of("/srv/shop/files", "/srv/shop/files/a", "/srv", "/", "archive")) {
      write("staging");
      mount("staging_web", source);
      assertThatThrownBy(this::dryRun)
          .hasMessageContainingAll("service staging_web", "shop_db of stack shop uses");
    }
    write("staging");
    share(mount("staging_web", "staging_nfs"), ":/export/shop/sub/");
    assertThatThrownBy(this::dryRun).hasMessageContaining("change \"device: :/export/shop/sub/\"");

    write("staging");
    mount("staging_web", "/srv/shop/files").setReadOnly(true);
    mount("staging_web", "/srv/shop/files2");
    share(mount("staging_web", "staging_nfs"), ":/export/staging");
    assertThat(pairs(dryRun().answer())).hasSize(2);
  }

  @Test
  void theNodesNetworkIsRefusedWhereTheSourceListensThere() throws Rejection {
    both(stack ->
        spec(stack + "_db").getTaskTemplateBuilder().addNetworksBuilder().setTarget("host"));

    assertThatThrownBy(this::dryRun).hasMessageContaining("remove \"network_mode: host\"");
  }

  private static void share(MountSpec.Builder mount, String device) {
    mount
        .getVolumeOptionsBuilder()
        .getDriverConfigBuilder()
        .setName("local")
        .putAllOptions(Map.of("type", "nfs", "o", "addr=192.0.2.1", "device", device));
  }

  @Test
  void cronJobsStayPausedUntilAUserNamesThem() throws Rejection {
    both(stack -> {
      job(stack + "_mail");
      spec(stack + "_mail").getScheduleBuilder().setExpression("* * * * * *");
    });
    assertThat(copied().getCopy().getPausedJobsList()).containsExactly("staging_mail");
    file.clearDataFrom();
    container("staging_mail").addEnv("V=2");
    deployed();
    start(StopStartRequest.newBuilder().setStack("staging"));
    assertThat(world.tasks(service("staging_mail").getId())).isEmpty();

    start(StopStartRequest.newBuilder().addServices("staging_mail"));
    container("staging_mail").addEnv("W=3");
    deployed();
    assertThat(service("staging_mail").getStopped()).isFalse();

    file.getDataFromBuilder().setStack("shop");
    copied();
    assertThat(service("staging_mail").getStopped()).isTrue();
  }

  @Test
  void aManualJobIsReadyToRehearseAMigration() throws Rejection {
    both(stack -> {
      job(stack + "_migrate");
      spec(stack + "_migrate").getScheduleBuilder().setExpression("@manual");
    });
    for (var refresh = 0; refresh < 2; refresh++) {
      var plan = copied().getCopy();

      assertThat(plan.getPausedJobsList()).isEmpty();
      assertThat(plan.getWorkersList()).doesNotContain("staging_migrate");
      assertThat(service("staging_migrate").getStopped()).isFalse();
      assertThat(world.tasks(service("staging_migrate").getId())).isEmpty();
    }
  }

  private void start(StopStartRequest.Builder request) throws Rejection {
    new StopStartSteps(ReadScope.all(world.state()), request.setStart(true).build(), world.now())
        .changes()
        .forEach(world::change);
    world.passWorking(ofSeconds(5));
  }

  @Test
  void anExpiringCopyGetsNoStandbyAndTakesItsDataAlong() throws Rejection {
    both(_ -> {});
    spec("staging_db").getStandbyBuilder();
    file.setExpiresAfter(Times.proto(ofHours(2)));
    copied();
    file.clearDataFrom();

    deployed();

    assertThat(service("staging_db").getSpec().hasStandby()).isFalse();
    assertThat(stack().getExpiry()).matches(expiry -> expiry.getVolumes() && expiry.getErases());
  }

  @Test
  void anExpiringCopyIsRefusedAVolumeThatWouldOutliveIt() throws Rejection {
    both(_ -> {});
    container("staging_db").getMountsBuilder(0).setSource("elsewhere");
    assertThat(pairs(dryRun().answer())).contains("a:shop_data > a:elsewhere");

    file.setExpiresAfter(Times.proto(ofHours(2)));

    assertThatThrownBy(this::dryRun).hasMessageContaining("elsewhere would keep the copied data");
  }

  private void generate(String service, String name) {
    file.getContentBuilder().addSecretsBuilder().setName(name).setGenerate(true);
    container(service).addSecretsBuilder().setSecretName(name).getFileBuilder().setName("key");
  }

  @Test
  void aRefreshReplacesOnlyTheGeneratedSecretsThatTheDataNeeds() throws Rejection {
    both(stack -> {
      generate(stack + "_db", stack + "_password");
      generate(stack + "_web", stack + "_session");
      container(stack + "_db").addEnv("ADMIN_PASSWORD=" + stack + "-secret");
    });
    file.clearDataFrom();
    deployed();
    var own = secretOf("staging_db");
    var session = secretOf("staging_web");

    file.clearContent().getDataFromBuilder().setStack("shop");
    var answer = deploy();
    completeJobs(() -> assertThat(secretOf("staging_db")).isEqualTo(own));
    finish();

    assertThat(answer.getCopy().getSecretsList()).containsExactly("staging_password");
    assertThat(secretOf("staging_db")).isEqualTo(secretOf("shop_db")).isNotEqualTo(own);
    assertThat(secretOf("staging_web")).isEqualTo(session).isNotEqualTo(secretOf("shop_web"));
    assertThat(answer.getWarningsList()).anyMatch(it -> it.contains("variable ADMIN_PASSWORD"));
    assertThat(answer.toString()).doesNotContain(secretOf("shop_db"), "shop-secret");
  }

  @Test
  void servicesThatARefreshLeftStoppedGetTheCopiedPasswordWhenTheyAreDeployed() throws Rejection {
    both(stack -> {
      generate(stack + "_db", stack + "_password");
      container(stack + "_web").addSecrets(container(stack + "_db").getSecrets(0));
    });
    file.clearDataFrom();
    deployed();

    file.addOnly("staging_db").getDataFromBuilder().setStack("shop");
    copied();
    file.clearOnly().clearDataFrom();
    deployed();

    assertThat(secretOf("staging_web")).isEqualTo(secretOf("shop_db"));
    assertThat(service("staging_web").getStopped()).isFalse();
  }

  @Test
  void theVolumesOfAGlobalServiceAreNamedAsNotCopied() throws Rejection {
    both(stack -> {
      mount(stack + "_agent", stack + "_spool");
      spec(stack + "_agent").getModeBuilder().getGlobalBuilder();
    });

    assertThat(copied().getWarningsList()).contains("not copied from stack shop: shop_spool");
  }
}
