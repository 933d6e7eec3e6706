package dev.skein.manager.service.update;

import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.image.state.ServiceImages;
import dev.skein.manager.plan.World;
import dev.skein.model.image.PullPolicy;
import dev.skein.model.replica.Singletons;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateState;
import dev.skein.proto.v1.UpdateStatus;
import dev.skein.proto.v1.Workload;
import dev.skein.state.ChangeSets;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class FetchBeforeStopTest {
  private final World world = new World().cluster(5);
  private final ServiceSpec.Builder web = World.replicated("web", 1);

  @BeforeEach
  void aNodeWithContainers() {
    world.node(
        "a",
        node -> {
          for (var name : List.of("container", Singletons.CAPABILITY)) {
            node.getDescriptionBuilder().addCapabilitiesBuilder().setName(name).setAvailable(true);
          }
          return node;
        });
    web.getTaskTemplateBuilder().setRuntime("container").getContainerSpecBuilder().setImage("app");
  }

  /// Returns the old task.
  private Task update() {
    world.create(web).work();
    world.update(
        "web",
        spec -> {
          spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage("new.test/app:2");
          return spec;
        });
    return world.settle().at("web", 1).getFirst();
  }

  private UpdateStatus status() {
    return world.service("web").getUpdateStatus();
  }

  @Test
  void anImageThatMustNeverBePulledIsNotPulledAheadEither() {
    web.getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .putLabels(PullPolicy.LABEL, PullPolicy.NEVER);
    assertThat(update().getNextImages().getWithoutPull()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(strings = {"replica", "global", "volume", "host port", "singleton"})
  void noTaskIsStoppedForAnImageThatCannotBeFetched(String kind) {
    switch (kind) {
      case "global" -> web.getModeBuilder().getGlobalBuilder();
      case "volume" ->
          web.getTaskTemplateBuilder()
              .getContainerSpecBuilder()
              .addMountsBuilder()
              .setType(MountType.MOUNT_TYPE_VOLUME)
              .setSource("data")
              .setTarget("/data");
      case "host port" ->
          web.getEndpointSpecBuilder()
              .addPortsBuilder()
              .setTargetPort(80)
              .setPublishedPort(80)
              .setPublishMode(PublishMode.PUBLISH_MODE_HOST);
      case "singleton" -> web.setWorkload(Workload.WORKLOAD_SINGLETON);
      default -> {}
    }
    var old = update();
    assertThat(status().getWaiting()).contains("node a", "new.test/app:2");
    world.fetched(old, "manifest unknown").passWorking(ofMinutes(30));
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_PAUSED);
    assertThat(status().getMessage()).contains("manifest unknown");
    assertThat(world.running("web")).map(Task::getId).containsExactly(old.getId());

    world.update("web", spec -> spec).work();
    assertThat(world.at("web", 2)).as("a resumed update tries again").hasSize(1);
  }

  @Test
  void aFetchThatHangsFailsTheUpdateAtItsDeadline() {
    web.getUpdateConfigBuilder().setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
    var old = update();
    world.pass(ofMinutes(9)).changeLeader().pass(ofMinutes(2));
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_ROLLBACK_COMPLETED);
    assertThat(world.tasks("web")).map(Task::getId).containsExactly(old.getId());
  }

  @Test
  void theNodeGetsTheLoginOnlyWhileItFetches() {
    var old = update();
    var login = RegistryAuth.newBuilder().setUsername("ada").build();
    world.change(
        ChangeSets.update(
            world.service("web").toBuilder().putRegistryAuths("new.test", login).build()));
    assertThat(ServiceImages.authFor(world.state(), "a", old.getId())).isEqualTo(login);
    assertThat(ServiceImages.authFor(world.state(), "b", old.getId())).isNotEqualTo(login);
    world.fetched(old, "");
    assertThat(ServiceImages.authFor(world.state(), "a", old.getId())).isNotEqualTo(login);
  }

  @Test
  void aNodeOfThePreviousReleaseIsNotAsked() {
    world.node(
        "a", node -> node.setDescription(node.getDescription().toBuilder().setFeatureLevel(13)));
    world.create(web).work();
    world.update(
        "web",
        spec -> {
          spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage("app:2");
          return spec;
        });
    assertThat(world.settle().at("web", 2)).hasSize(1);
  }
}
