package dev.skein.manager.review;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DroppedMountsTest {
  private final World world = VolumeWorld.create("z");

  private void start(String kind) {
    start(kind, _ -> {});
  }

  private void start(String kind, Consumer<ServiceSpec.Builder> edit) {
    var spec = VolumeWorld.stateful("db", "data");
    edit.accept(spec);
    var mount = spec.getTaskTemplateBuilder().getContainerSpecBuilder().getMountsBuilder(0);
    mount.setTarget("/data");
    switch (kind) {
      case "path" -> mount.setType(MountType.MOUNT_TYPE_BIND).setSource("/srv/data");
      case "share" ->
          mount
              .getVolumeOptionsBuilder()
              .getDriverConfigBuilder()
              .putOptions("type", "nfs")
              .putOptions("device", ":/data");
      case "reader" -> mount.setReadOnly(true);
      case "roaming" -> spec.setVolumeRoaming(true);
      default -> {}
    }
    world.node(
        "z",
        node -> {
          var description = node.getDescriptionBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
          if (kind.equals("empty")) {
            description.getVolumesBuilder().addWithoutData("data");
          } else {
            description.getVolumesBuilder().addWithData("data");
          }
          return node;
        });
    world.create(spec).work();
  }

  private List<String> needingConsent(Consumer<ContainerSpec.Builder> edit) {
    var before = world.state();
    world.update(
        "db",
        spec -> {
          edit.accept(spec.getTaskTemplateBuilder().getContainerSpecBuilder());
          return spec;
        });
    return ChangeReview.needingConsent(before, world.state(), Map.of(), List.of()).stream()
        .filter(Loss::getNeedsConsent)
        .map(Loss::getText)
        .toList();
  }

  @ParameterizedTest
  @CsvSource({
    "volume, volume data on node z",
    "path, path /srv/data on node z",
    "share, shared volume data"
  })
  void droppingAMountWithDataNeedsConsent(String kind, String described) {
    start(kind);
    assertThat(needingConsent(ContainerSpec.Builder::clearMounts))
        .containsExactly("db no longer mounts the " + described + ", where its data stays");
  }

  @ParameterizedTest
  @CsvSource({"empty", "reader", "roaming"})
  void droppingAMountWithoutDataOfItsOwnNeedsNone(String kind) {
    start(kind);
    assertThat(needingConsent(ContainerSpec.Builder::clearMounts)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"volume, 1", "path, 1", "share, 1", "empty, 0", "reader, 0", "roaming, 0"})
  void aGlobalServiceFollowsTheSameRule(String kind, int losses) {
    start(kind, spec -> spec.getModeBuilder().getGlobalBuilder());
    assertThat(needingConsent(ContainerSpec.Builder::clearMounts)).hasSize(losses);
  }

  @ParameterizedTest
  @CsvSource({"volume", "path", "share"})
  void dataCountsAtZeroReplicas(String kind) {
    start(kind);
    world.scale("db", 0).passWorking(Duration.ofMinutes(5));
    assertThat(needingConsent(ContainerSpec.Builder::clearMounts)).hasSize(1);
  }

  @ParameterizedTest
  @CsvSource({"path", "share"})
  void roamingDoesNotMakeAShareDisposable(String kind) {
    start(kind, spec -> spec.setVolumeRoaming(true));
    assertThat(needingConsent(ContainerSpec.Builder::clearMounts)).hasSize(1);
  }

  @Test
  void anotherTargetKeepsTheDataButAnotherSourceDoesNot() {
    start("volume");
    assertThat(needingConsent(it -> it.getMountsBuilder(0).setTarget("/db"))).isEmpty();
    assertThat(needingConsent(it -> it.getMountsBuilder(0).setSource("dta"))).hasSize(1);
  }
}
