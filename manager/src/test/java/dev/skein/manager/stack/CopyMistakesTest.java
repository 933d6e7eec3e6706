package dev.skein.manager.stack;

import static java.time.Duration.ofHours;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.Kinds;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// What keeps production safe from the commands that follow a copy, and from mistyped ones.
class CopyMistakesTest extends CopyWorld {
  private static final String FILES = "/srv/shop/files";

  @BeforeEach
  void deployTheSource() throws Rejection {
    write("shop");
    mount("shop_db", FILES);
    addSharedAddresses();
    deployed();
    write("staging");
  }

  private void addSharedAddresses() {
    file.getContentBuilder().addNetworksBuilder().setName("back").setDriver("overlay");
    var web = spec(file.getName() + "_web").addRoutes(RouteText.parse("shop.test:80"));
    web.getTaskTemplateBuilder().addNetworksBuilder().setTarget("back").addAliases("web");
  }

  private void write(String stack, String source) {
    write(stack);
    file.getDataFromBuilder().setStack(source);
  }

  private void remove(String stack) throws Rejection {
    commit(admission().remove(world.state(), stack, false));
    world.passWorking(ofSeconds(5));
  }

  private DeployStackResponse rollBackStaging() throws Rejection {
    var request = RollbackStackRequest.newBuilder().setName("staging").build();
    return commit(admission().rollback(world.state(), request));
  }

  @Test
  void aStackNeverGetsTheDataOfItsOwnCopies() throws Rejection {
    copied();
    write("preview", "staging");
    copied();

    for (var source : List.of("staging", "preview")) {
      write("shop", source);
      assertThatThrownBy(this::dryRun)
          .hasMessageContainingAll("is a copy of stack shop", "--data-from shop " + source);
    }
    write("staging");
    assertThat(pairs(dryRun().answer())).hasSize(2);
  }

  @Test
  void theQuestionBeforeAFirstCopyNamesTheSiteThatItStops() throws Rejection {
    file.clearDataFrom();
    deployed();

    write("shop", "staging");

    assertThat(dryRun().answer().getLossesList())
        .anyMatch(loss -> loss.getText().contains("is not a copy and serves shop.test"));
  }

  @Test
  void aCopyOfACopyStaysApartFromTheOriginal() throws Rejection {
    addSharedAddresses();
    copied();
    write("preview", "staging");
    addSharedAddresses();

    assertThat(lines(copied())).contains("CREATE preview_private_back");
    assertThat(service("preview_web").getSpec().getRoutesList()).isEmpty();
    mount("preview_web", FILES);
    assertThatThrownBy(this::dryRun).hasMessageContaining("shop_db of stack shop uses");
  }

  @Test
  void aLaterDeploymentCannotAddTheSourcesStorage() throws Rejection {
    copied();
    file.clearDataFrom();

    mount("staging_web", FILES);

    assertThatThrownBy(this::dryRun).hasMessageContaining("shop_db of stack shop uses");
    file.addOnly("staging_db");
    assertThat(lines(dryRun().answer())).isEmpty();
  }

  @Test
  void aRollbackCannotBringBackTheSourcesStorage() throws Rejection {
    file.clearDataFrom();
    mount("staging_web", FILES);
    deployed();
    write("staging");
    copied();

    assertThatThrownBy(this::rollBackStaging).hasMessageContaining("shop_db of stack shop uses");
  }

  @Test
  void storageThatTheSourceBeginsToShareBlocksNoDeploymentOfTheCopy() throws Rejection {
    mount("staging_web", "/srv/other");
    copied();
    var staging = file.clearDataFrom().build();
    write("shop");
    mount("shop_db", FILES);
    mount("shop_db", "/srv/other");
    deployed();

    file.clear().mergeFrom(staging);
    container("staging_web").addEnv("V=2");

    assertThat(lines(dryRun().answer())).containsExactly("UPDATE staging_web");
  }

  @Test
  void anExpiringCopyNeverTakesDataAlongThatWasThereBefore() throws Rejection {
    file.clearDataFrom();
    mount("staging_web", "staging_notes");
    deployed();
    remove("staging");

    write("staging");
    mount("staging_web", "staging_notes");
    file.setExpiresAfter(Times.proto(ofHours(2)));

    assertThatThrownBy(this::dryRun).hasMessageContainingAll("staging_notes", "--expire-volumes");

    file.setExpireVolumes(true);
    copied();
    assertThat(stack().getRevisions(0).getCopy().getRestoresList())
        .extracting(draft -> VolumeWorld.job(world, draft.getId()).getKeepOld())
        .containsOnly(Times.proto(VolumeJobs.KEEP_REPLACED));
  }

  @Test
  void anExpiringCopyOfARemovedStackSharesNoNetworkOrDirectory() throws Rejection {
    remove("shop");
    snapshots.add(
        VolumeSnapshot.newBuilder()
            .setId("one")
            .setVolume("shop_data")
            .setSwarm("cluster")
            .setTime(Times.timestamp(world.now()))
            .addClaims(
                VolumeClaim.newBuilder().setService("shop_db").setVolume("shop_data").addSlots(1))
            .build());
    file.getDataFromBuilder().setTime(Times.timestamp(world.now()));
    file.setExpiresAfter(Times.proto(ofHours(2)));
    addSharedAddresses();

    assertThat(lines(dryRun().answer())).contains("CREATE staging_private_back");
    mount("staging_web", "/srv/uploads");
    assertThatThrownBy(this::dryRun).hasMessageContainingAll("/srv/uploads", "may belong to");
  }

  @Test
  void nothingTakesOverWhileTheCopyHasStoppedTheServices() throws Rejection {
    copied();
    deploy();
    for (var step = 0; step < 2; step++) {
      world.work();
      jobs().forEach(job -> VolumeWorld.report(world, job.getId()));
    }
    world.passWorking(ofSeconds(2));
    assertThat(service("staging_web").getStopped()).isTrue();

    file.clearDataFrom().addOnly("staging_db");

    assertThatThrownBy(this::dryRun).hasMessageContaining("is switching to the data of stack shop");
    assertThatThrownBy(this::rollBackStaging).hasMessageContaining("is switching to the data");
  }

  @Test
  void onlyTheNamedServicesGetDataAndRun() throws Rejection {
    mount("staging_web", FILES);
    file.addOnly("staging_db");

    var answer = copied();

    assertThat(pairs(answer)).hasSize(2);
    assertThat(answer.getCopy().getWorkersList()).isEmpty();
    assertThat(Stacks.members(world.state(), Kinds.SERVICE, "staging"))
        .containsOnlyKeys("staging_db");
    file.setOnly(0, "staging_bd");
    assertThatThrownBy(this::dryRun).hasMessageContaining("no such service");
    write("staging");
    file.addOnly("staging_web");
    assertThatThrownBy(this::dryRun).hasMessageContaining("no volume of staging_web matches");
  }

  @Test
  void aRefreshOfOneServiceLeavesTheOthersStopped() throws Rejection {
    copied();
    file.addOnly("staging_db");

    assertThat(copied().getWarningsList()).anyMatch(it -> it.matches(".*staging_web.*stopped.*"));

    assertThat(List.of(service("staging_db"), service("staging_web")))
        .extracting(Service::getStopped)
        .containsExactly(false, true);
  }
}
