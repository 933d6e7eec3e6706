package dev.skein.manager.service.update;

import static java.time.Duration.ofMinutes;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.image.state.ServiceImages;
import dev.skein.manager.plan.World;
import dev.skein.model.image.PullPolicy;
import dev.skein.model.replica.Singletons;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.RouteProbeResult;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateState;
import dev.skein.proto.v1.UpdateStatus;
import dev.skein.proto.v1.Workload;
import dev.skein.state.ChangeSets;
import dev.skein.state.SpecRevisions;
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

  private void newImage() {
    world.update(
        "web",
        spec -> {
          spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage("app:2");
          return spec;
        });
    world.settle();
  }

  private void joinB() {
    var description = requireNonNull(world.state().node("a")).getDescription().toBuilder();
    world.node("b", node -> node.setDescription(description.setHostname("b")));
  }

  @Test
  void aFailedFetchOnANodeThatTheReplicaLeavesFailsNoUpdate() {
    var old = world.create(web).work().slot("web", 1);
    joinB();
    world.availability("a", NodeAvailability.NODE_AVAILABILITY_PAUSE);
    newImage();
    world.fetched(world.task(old.getId()), "no space left on device").passWorking(ofMinutes(1));
    assertThat(status().getState()).isEqualTo(UpdateState.UPDATE_STATE_COMPLETED);
    assertThat(world.running("web")).map(Task::getNodeId).containsExactly("b");
  }

  @ParameterizedTest
  @ValueSource(strings = {"crashes", "does not answer"})
  void aFailedFetchBlocksNoRollbackOfAReplicaThat(String fault) {
    web.addRoutes(RouteText.parse("shop.test:8080,tls=off"));
    world.create(web).work();
    newImage();
    world.passWorking(ofMinutes(1));
    var service = world.service("web");
    var restored =
        service.toBuilder()
            .setSpec(service.getPreviousSpec())
            .addRevisions(SpecRevisions.current(service))
            .setSpecVersion(3);
    restored
        .getUpdateStatusBuilder()
        .clear()
        .setState(UpdateState.UPDATE_STATE_ROLLBACK_STARTED)
        .setStartedAt(Times.timestamp(world.now()));
    world.change(ChangeSets.update(restored.build()));
    var bad = world.fetched(world.settle().slot("web", 1), "timeout").work().slot("web", 1);
    assertThat(bad.getSpecVersion()).as("a healthy replica stays").isEqualTo(2);

    if (fault.equals("crashes")) {
      world.fail(bad);
    } else {
      var status = bad.getStatus().toBuilder();
      status
          .addRouteProbesBuilder()
          .setPort(8080)
          .setResult(RouteProbeResult.ROUTE_PROBE_RESULT_REFUSES);
      world.change(ChangeSets.status(bad, status.build()));
    }
    assertThat(world.work().at("web", 3)).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "manifest unknown"})
  void anUpdateOfAllReplicasAtOnceAwaitsAllFetches(String error) {
    joinB();
    web.getModeBuilder().getGlobalBuilder();
    web.getUpdateConfigBuilder().setParallelism(0);
    world.create(web).work();
    newImage();
    assertThat(world.fetched(world.on("web", "a"), "").settle().at("web", 1)).hasSize(2);
    assertThat(status().getWaiting()).contains("node b is still fetching");
    world.fetched(world.on("web", "b"), error).settle();
    assertThat(world.at("web", 1)).hasSize(error.isEmpty() ? 0 : 2);
    assertThat(status().getState())
        .isEqualTo(
            error.isEmpty() ? UpdateState.UPDATE_STATE_UPDATING : UpdateState.UPDATE_STATE_PAUSED);
  }
}
