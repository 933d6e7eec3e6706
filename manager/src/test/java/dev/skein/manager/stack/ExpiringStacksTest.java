package dev.skein.manager.stack;

import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.admission.Specs;
import dev.skein.manager.backup.RestoredState;
import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.model.image.ImageName;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.proto.v1.Stack;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterBackup;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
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
  void anExpiryHasLimits() throws Rejection {
    for (var lifetime : List.of(Duration.ZERO, ofSeconds(-1), ofDays(365).plusSeconds(1))) {
      expireAfter(lifetime);
      assertThatThrownBy(this::dryRun).hasMessageContaining("at most 365d");
    }
    expireAfter(ofDays(365));
    assertThat(dryRun().answer().hasExpiresAt()).isTrue();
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
  void aSecretThatDockersClientCreatesBeforeItsServicesStays() throws Rejection {
    file.setExpireVolumes(true);
    expireWithAVolume();
    var secret = Config.newBuilder().setId("new");
    secret.getSpecBuilder().setName("shop_key").putLabels(Stacks.LABEL, "shop");
    world.change(ChangeSets.create(Kinds.SECRET, secret.build()));
    nodeLists("shop_data", "other");
    world.passWorking(ofSeconds(5));
    assertThat(Stacks.members(world.state(), Kinds.SECRET, "shop")).containsOnlyKeys("shop_key");
    assertThat(stack()).isNull();
  }

  @Test
  void eachNewLeaderGoesOnWithAnExpiry() throws Rejection {
    file.setExpireVolumes(true);
    container("shop_web").addMounts(volume("shop_data", false));
    expireAfter(ofHours(1));
    var end = Times.instant(deployed().getExpiresAt());
    nodeLists("shop_data");
    world.changeLeader().pass(Duration.between(world.now(), end).minusSeconds(1));
    assertThat(names()).containsExactly("shop_web");

    // The leader commits only the first step.
    world.elapse(ofSeconds(1));
    ExpiringStacks.step(world.state(), stack(), world.now(), new ArrayList<>())
        .forEach(world::change);
    assertThat(names()).containsExactly("shop_web");
    world.changeLeader().settle();
    assertThat(names()).isEmpty();

    world.changeLeader().passWorking(ofSeconds(30));
    assertThat(StackVolumes.of(world.state(), stack())).hasSize(1);
    nodeLists();
    world.changeLeader().settle();
    assertThat(stack()).isNull();
    assertThat(world.state().objects(Kinds.STACK_DEFINITION).values()).isEmpty();
  }

  @Test
  void aStackThatIsRemovedWithItsVolumesLeavesNoPlacementAndNoWarning() throws Rejection {
    VolumeWorld.join(world, "a");
    container("shop_web").addMounts(volume("shop_data", false));
    spec("shop_web").getModeBuilder().getReplicatedBuilder().setReplicas(1);
    deployed();
    nodeLists("shop_data");
    var other = spec("shop_web").clone().setName("blog_web");
    other
        .getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .setMounts(0, volume("blog_data", false));
    commit(admission().remove(world.state(), "shop", true));
    world.passWorking(ofSeconds(30));
    assertThat(OrphanedServices.ofRenamedProject(world.state(), "blog", List.of(other.build())))
        .hasSize(1);

    nodeLists();
    world.work();
    assertThat(stack()).isNull();
    assertThat(world.state().nodes().values()).allMatch(node -> node.getVolumeClaimsCount() == 0);
    assertThat(OrphanedServices.ofRenamedProject(world.state(), "blog", List.of(other.build())))
        .isEmpty();
  }

  @Test
  void aStackThatWaitsForItsVolumesDelaysNoOtherExpiry() throws Rejection {
    file.setExpireVolumes(true);
    container("shop_web").addMounts(volume("shop_data", false));
    expireAfter(ofHours(1));
    deployed();
    nodeLists("shop_data");
    for (var name : List.of("blog", "wiki", "mail")) {
      var other = file.clone().setName(name).setExpiresAfter(Times.proto(ofHours(2)));
      var spec = other.getContentBuilder().getServicesBuilder(0).getSpecBuilder();
      spec.setName(name + "_web").getTaskTemplateBuilder().getContainerSpecBuilder().clearMounts();
      commit(admission().deploy(world.state(), other.build()));
    }
    world.passWorking(ofMinutes(5)).pass(ofHours(2));
    assertThat(Stacks.counts(world.state(), Kinds.SERVICE)).isEmpty();
  }

  @Test
  void aClockThatJumpsPastTheExpiryLeavesADayToNotice() throws Rejection {
    expireAfter(ofDays(7));
    deployed();
    world.elapse(ofDays(30)).pass(ofHours(23));
    assertThat(names()).containsExactly("shop_web");
    world.pass(ofHours(1));
    assertThat(names()).isEmpty();
  }

  @Test
  void aRestoredStackGetsADayAndKeepsItsVolumes() throws Exception {
    file.setExpireVolumes(true);
    expireAfter(ofHours(1));
    deployed();
    var now = world.now().plus(ofMinutes(61));
    var cluster = world.state().cluster().toBuilder();
    cluster
        .getRestorationBuilder()
        .setIndex(world.state().index() + 1)
        .setRestoredAt(Times.timestamp(now));
    var restored =
        RestoredState.of(
            ClusterBackup.of(world.state(), world.now()),
            RestoreRequest.getDefaultInstance(),
            cluster.build(),
            World.aNode("manager"));
    var expiry = restored.byName(Kinds.STACK, "shop").getExpiry();
    assertThat(Times.instant(expiry.getAt())).isEqualTo(now.plus(ofDays(1)));
    assertThat(expiry.getVolumes()).isFalse();
  }

  @Test
  void aVolumeThatHasBecomeExternalStays() throws Rejection {
    container("shop_web").addMounts(volume("shop_data", false));
    deployed();
    container("shop_web").setMounts(0, volume("shop_data", true));
    deployed();
    nodeLists("shop_data");
    commit(admission().remove(world.state(), "shop", true));
    assertThat(StackVolumes.of(world.state(), stack())).isEmpty();
  }

  /// Lets a service of the stack run a new image of the cluster under the first of its tags.
  private void runImage(String service, String digit, String... tags) {
    var image = Image.newBuilder().setId("sha256:" + digit.repeat(64));
    Stream.of(tags).forEach(tag -> image.addTags(ImageName.parse(tag).toString()));
    world.change(ChangeSets.create(Kinds.IMAGE, image.build()));
    spec(service).getTaskTemplateBuilder().setRuntime("container");
    container(service).setImage(tags[0] + "@" + image.getId());
  }

  private Stream<String> tags() {
    return world.state().objects(Kinds.IMAGE).values().stream()
        .flatMap(image -> image.getTagsList().stream())
        .map(tag -> ImageName.parse(tag).familiar());
  }

  @Test
  void onlyTheTagsOfAnExpiringStacksOwnImagesGo() throws Rejection {
    createByHand(Specs.named("shop-admin_web").toBuilder().putLabels(Stacks.LABEL, "shop-admin"));
    runImage("shop_web", "1", "shop-web:latest");
    runImage("shop_api", "2", "shop-api:latest", "shop-api:kept");
    runImage("shop_base", "3", "base:1");
    runImage("shop_tool", "4", "shop-admin-tool:1");
    expireAfter(ofHours(1));
    deployed();
    commit(admission().remove(world.state(), "shop", true));
    world.passWorking(ofSeconds(30)).pass(StoredImages.GRACE);
    assertThat(tags()).containsExactlyInAnyOrder("shop-api:kept", "base:1", "shop-admin-tool:1");
    assertThat(world.state().objects(Kinds.IMAGE).size()).isEqualTo(3);
  }

  @Test
  void aStackThatNeverExpiredKeepsItsTags() throws Rejection {
    runImage("shop_web", "1", "shop-web:latest");
    deployed();
    commit(admission().remove(world.state(), "shop", true));
    world.passWorking(ofSeconds(30));
    assertThat(stack()).isNull();
    assertThat(tags()).containsExactly("shop-web:latest");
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
