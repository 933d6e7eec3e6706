package dev.skein.manager.stack;

import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.admission.Specs;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.AnonymousVolumes;
import dev.skein.model.Times;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.proto.v1.Stack;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class ExpiringStacksTest extends StackWorld {
  ExpiringStacksTest() {
    spec("shop_web").getTaskTemplateBuilder().setRuntime("container");
    container("shop_web").setImage("nginx");
  }

  private void expireAfter(Duration lifetime) {
    file.setExpiresAfter(Times.proto(lifetime));
  }

  private Stack stack() {
    return world.state().byName(Kinds.STACK, "shop");
  }

  private static MountSpec volume(String name, boolean isExternal) {
    var mount = MountSpec.newBuilder().setType(MountType.MOUNT_TYPE_VOLUME).setSource(name);
    if (!isExternal) {
      mount.getVolumeOptionsBuilder().putLabels(Stacks.LABEL, "shop");
    }
    return mount.setTarget("/" + Math.abs(name.hashCode() / 2)).build();
  }

  private void nodeLists(String... volumes) {
    var node = world.state().node("a").toBuilder();
    node.getDescriptionBuilder()
        .setVolumes(NodeVolumeNames.newBuilder().addAllWithData(List.of(volumes)));
    world.change(ChangeSets.update(Kinds.NODE, node.build()));
  }

  /// Deploys a stack with the volume `shop_data`, and lets it expire.
  private void expireWithAVolume() throws Rejection {
    container("shop_web").addMounts(volume("shop_data", false));
    expireAfter(ofHours(1));
    deployed();
    nodeLists("shop_data");
    world.pass(ofHours(1)).passWorking(ofSeconds(30));
  }

  @Test
  void theStackGoesAtItsTimeWithItsSecretsAndRevisions() throws Rejection {
    secret("s");
    useSecret("shop_web");
    expireAfter(ofDays(7));
    var end = Times.instant(deployed().getExpiresAt());
    world.pass(Duration.between(world.now(), end).minusSeconds(1));
    assertThat(names()).containsExactly("shop_web");
    world.passWorking(ofSeconds(30));
    assertThat(world.state().services().values()).isEmpty();
    assertThat(stack()).isNull();
    assertThat(world.state().objects(Kinds.STACK_DEFINITION).values()).isEmpty();
    assertThat(world.state().objects(Kinds.SECRET).values()).isEmpty();
  }

  @Test
  void aDeploymentThatChangesNothingRenewsTheExpiryWithoutARevision() throws Rejection {
    expireAfter(ofHours(1));
    deployed();
    world.pass(ofMinutes(50));
    assertThat(deployed().getRevision()).isEqualTo(1);
    world.pass(ofMinutes(50));
    assertThat(names()).containsExactly("shop_web");
    world.pass(ofMinutes(11));
    assertThat(names()).isEmpty();
  }

  @Test
  void aRollbackKeepsTheExpiry() throws Rejection {
    expireAfter(ofHours(1));
    deployed();
    container("shop_web").addEnv("A=1");
    var end = deployed().getExpiresAt();
    rollBack(0);
    assertThat(stack().getExpiry().getAt()).isEqualTo(end);
  }

  @Test
  void aDeploymentWithoutAnExpiryEndsItForGood() throws Rejection {
    expireAfter(ofHours(1));
    deployed();
    file.clearExpiresAfter();
    assertThat(deployed().getWarningsList())
        .contains("with this deployment, stack shop no longer expires");
    world.pass(ofDays(1));
    assertThat(names()).containsExactly("shop_web");
    expireAfter(ofHours(1));
    assertThatThrownBy(this::dryRun).hasMessageContaining("stack shop exists and does not expire");
  }

  @Test
  void aStackOfDockersClientGetsNoExpiry() throws Rejection {
    createByHand(Specs.named("shop_web").toBuilder().putLabels(Stacks.LABEL, "shop"));
    expireAfter(ofHours(1));
    assertThatThrownBy(this::dryRun).hasMessageContaining("stack shop exists and does not expire");
  }

  @Test
  void anExpiryHasLimitsAndNeedsNewManagers() throws Rejection {
    for (var lifetime : List.of(Duration.ZERO, ofSeconds(-1), ofDays(365).plusSeconds(1))) {
      expireAfter(lifetime);
      assertThatThrownBy(this::dryRun).hasMessageContaining("at most 365d");
    }
    expireAfter(ofDays(365));
    assertThat(dryRun().answer().hasExpiresAt()).isTrue();
    var older = world.state().cluster().toBuilder().setFeatureLevel(Feature.FEATURE_MACHINES_VALUE);
    world.change(ChangeSets.update(Kinds.CLUSTER, older.build()));
    assertThatThrownBy(this::dryRun).hasMessageContaining("not all managers know");
  }

  @Test
  void anExpiryEndsARunningDeployment() throws Rejection {
    expireAfter(ofSeconds(20));
    deploy();
    world.pass(ofSeconds(21)).passWorking(ofSeconds(30));
    assertThat(world.state().services().values()).isEmpty();
    assertThat(stack()).isNull();
  }

  @Test
  void volumesStayUnlessTheDeploymentSaidSo() throws Rejection {
    expireWithAVolume();
    assertThat(stack()).isNull();
  }

  @Test
  void theStackWaitsForItsVolumesAndCannotBeDeployedMeanwhile() throws Rejection {
    file.setExpireVolumes(true);
    expireWithAVolume();
    assertThat(names()).isEmpty();
    assertThatThrownBy(this::dryRun)
        .hasMessageStartingWith("stack shop is being removed, with volume shop_data on ");
    assertThatThrownBy(() -> rollBack(1)).hasMessageContaining("is being removed");
    nodeLists();
    world.pass(ofSeconds(1));
    assertThat(stack()).isNull();
  }

  @Test
  void aPlainRemovalKeepsTheRemainingVolumes() throws Rejection {
    file.setExpireVolumes(true);
    expireWithAVolume();
    commit(admission().remove(world.state(), "shop", false));
    assertThat(stack()).isNull();
  }

  @Test
  void aNewStackOfDockersClientEndsTheRemovalAndStays() throws Rejection {
    file.setExpireVolumes(true);
    expireWithAVolume();
    createByHand(Specs.named("shop_web").toBuilder().putLabels(Stacks.LABEL, "shop"));
    world.passWorking(ofSeconds(5));
    assertThat(names()).containsExactly("shop_web");
    assertThat(stack()).isNull();
  }

  @Test
  void onlyTheStacksOwnUnusedVolumesGo() throws Rejection {
    container("shop_web")
        .addMounts(volume("shop_data", false))
        .addMounts(volume("shop_slot-{{.Task.Slot}}", false))
        .addMounts(volume("shop_external", true))
        .addMounts(volume("renamed", false))
        .addMounts(volume("shop_shared", false))
        .addMounts(volume("shop_db_data", false));
    deployed();
    var other = spec("shop_web").clone().setName("shop_db_main").putLabels(Stacks.LABEL, "shop_db");
    var container = other.getTaskTemplateBuilder().getContainerSpecBuilder();
    container.clearMounts().addMounts(volume("shop_shared", true));
    createByHand(other);
    var anonymous = AnonymousVolumes.name("shop_web.1", "/data");
    nodeLists(
        "shop_data",
        "shop_slot-2",
        anonymous,
        "shop_external",
        "renamed",
        "shop_shared",
        "shop_db_data",
        "shop_by-hand");
    commit(admission().remove(world.state(), "shop", true));
    world.passWorking(ofSeconds(30));
    assertThat(StackVolumes.of(world.state(), stack()))
        .extracting(StackVolumes.Placed::name)
        .containsExactly("shop_data", "shop_slot-2", anonymous);
  }
}
