package dev.skein.manager.volume.state;

import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.plan.World;
import dev.skein.manager.review.ChangeReview;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.manager.service.successor.Successors;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.state.ChangeSets;
import dev.skein.state.IdSource;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Services outside any stack, whose image has `VOLUME /data`. They begin on node `z`, and a task
/// without data would go to node `a`.
class AnonymousDataTest {
  private static final String VOLUME = AnonymousVolumes.name("db.1", "/data");
  private final World world = VolumeWorld.create("z");

  private static ServiceSpec.Builder db() {
    var spec = VolumeWorld.stateful("db");
    spec.getTaskTemplateBuilder().setRuntime("container").getContainerSpecBuilder().setImage("db");
    return spec;
  }

  private Task start(ServiceSpec.Builder spec) {
    join("z");
    world.create(spec).work();
    join("a");
    lists("z", List.of(), List.of(VOLUME));
    return world.slot("db", 1);
  }

  private void join(String name) {
    VolumeWorld.join(world, name);
    world.node(
        name,
        node -> {
          node.getDescriptionBuilder()
              .addCapabilitiesBuilder()
              .setName("container")
              .setAvailable(true);
          return node;
        });
  }

  private void lists(String node, List<String> withData, List<String> withoutData) {
    var names =
        NodeVolumeNames.newBuilder().addAllWithData(withData).addAllWithoutData(withoutData);
    world.node(node, it -> it.setDescription(it.getDescription().toBuilder().setVolumes(names)));
    world.work();
  }

  private String nodeAfterLossOfZ() {
    world.nodeState("z", NodeState.NODE_STATE_DOWN).passWorking(ofSeconds(60));
    return world.slot("db", 1).getNodeId();
  }

  @Test
  void aWrittenVolumePinsItsReplica() {
    start(db());
    lists("z", List.of(VOLUME), List.of());
    assertThat(world.newArgs("db", "two").work().slot("db", 1).getNodeId()).isEqualTo("z");
    assertThat(nodeAfterLossOfZ()).isEmpty();
  }

  @Test
  void aWritableBindMountPinsItsReplica() {
    var spec = db();
    spec.getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_BIND)
        .setSource("/srv/db")
        .setTarget("/db");
    start(spec);
    assertThat(nodeAfterLossOfZ()).isEmpty();
  }

  @Test
  void anUnwrittenVolumeCostsNeitherStartFirstNorScalingNorFailover() {
    var spec = db();
    spec.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    var first = start(spec);
    world.newArgs("db", "two").workExcept(first::equals);
    assertThat(world.tasks("db"))
        .filteredOn(task -> task.getStatus().getState() == TaskState.TASK_STATE_RUNNING)
        .anyMatch(task -> !task.getId().equals(first.getId()));

    world.passWorking(ofSeconds(60)).scale("db", 2).work();
    assertThat(world.running("db")).extracting(Task::getNodeId).containsOnly("a", "z");
    assertThat(nodeAfterLossOfZ()).isEqualTo("a");
  }

  @Test
  void aDrainPlacesTheSuccessorOnlyWhenItsPredecessorCanWriteNoMore() {
    var first = start(db());
    world.drain("z").workExcept(task -> task.getId().equals(first.getId()));
    assertThat(world.slot("db", 1).getNodeId()).isEmpty();
    assertThat(world.work().slot("db", 1).getNodeId()).isEqualTo("a");
  }

  @Test
  void aFirstWriteDuringTheStopKeepsTheSuccessorFromOtherNodes() {
    var first = start(db());
    world.drain("z").workExcept(task -> task.getId().equals(first.getId()));
    var ended = first.getStatus().toBuilder().setState(TaskState.TASK_STATE_SHUTDOWN);
    world.change(ChangeSets.status(first, ended.addWrittenVolumes(VOLUME).build()));
    assertThat(world.passWorking(ofSeconds(60)).slot("db", 1).getNodeId()).isEmpty();

    world.availability("z", NodeAvailability.NODE_AVAILABILITY_ACTIVE).work();
    assertThat(world.running("db")).extracting(Task::getNodeId).containsExactly("z");
  }

  private static ServiceSpec.Builder startFirst() {
    var spec = db();
    spec.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    spec.getRollbackConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    return spec;
  }

  /// Rollbacks and rotations make such a revision, which no review has seen.
  @Test
  void startFirstWithoutConsentStopsTheWriterFirst() {
    var first = start(startFirst());
    lists("z", List.of(VOLUME), List.of());

    world.newArgs("db", "two").workExcept(task -> task.getId().equals(first.getId()));
    world.pass(ofMinutes(5));

    assertThat(world.slot("db", 1).getDesiredState()).isEqualTo(TaskState.TASK_STATE_READY);
    assertThat(world.work().running("db")).extracting(Task::getSpecVersion).containsExactly(2L);
  }

  @Test
  void startFirstWithConsentOverlaps() {
    var first = start(startFirst());
    lists("z", List.of(VOLUME), List.of());
    world.change(
        ChangeSets.update(
            world.service("db").toBuilder().setOverlapsOnAnonymousData(true).build()));

    world.newArgs("db", "two").workExcept(task -> task.getId().equals(first.getId()));
    var second = world.slot("db", 1);
    assertThat(second.getStatus().getState()).isEqualTo(TaskState.TASK_STATE_RUNNING);

    endWithData(first);
    world.update("db", spec -> spec.clearUpdateConfig().clearRollbackConfig());
    world.change(
        ChangeSets.update(world.service("db").toBuilder().clearOverlapsOnAnonymousData().build()));
    assertThat(world.work().slot("db", 1).getId()).isEqualTo(second.getId());
  }

  @Test
  void anUpdateThatMayNeitherOverlapNorStopSaysSo() {
    start(startFirst().setMaxUnavailable(0));
    lists("z", List.of(VOLUME), List.of());

    world.newArgs("db", "two").passWorking(ofSeconds(700));

    assertThat(world.service("db").getUpdateStatus().getMessage())
        .contains("paused because db.1", "--accept-losses second-writer");
  }

  @ParameterizedTest
  @CsvSource({"a,true", "a,false", "z,true", "z,false"})
  void aFirstWriteDuringAnOverlapRepeatsTheReplacement(String node, boolean isAtStop) {
    var first = start(startFirst());
    world.availability(node.equals("a") ? "z" : "a", NodeAvailability.NODE_AVAILABILITY_PAUSE);
    world.newArgs("db", "two").settle();
    var second = world.at("db", 2).getFirst();
    assertThat(second.getNodeId()).isEqualTo(node);
    world.availability("z", NodeAvailability.NODE_AVAILABILITY_ACTIVE).settle();

    if (isAtStop) {
      world.workExcept(task -> task.getId().equals(first.getId()));
      endWithData(first);
    } else {
      var names = NodeVolumeNames.newBuilder().addWithData(VOLUME);
      world.node("z", it -> it.setDescription(it.getDescription().toBuilder().setVolumes(names)));
      world.settle();
    }

    assertThat(world.state().task(second.getId()).getDesiredState())
        .isEqualTo(TaskState.TASK_STATE_SHUTDOWN);
    assertThat(world.passWorking(ofSeconds(60)).running("db"))
        .singleElement()
        .matches(task -> task.getNodeId().equals("z") && task.getSpecVersion() == 2);
  }

  @Test
  void aFirstWriteDuringAMoveBringsTheReplicaBack() {
    var first = start(db());
    var tasks = new TaskFactory(new IdSource(new Random(102)));
    var successors = new Successors(world.state(), tasks, world.now());
    world.change(ChangeSets.create(successors.move(first, "a").build()));
    world.workExcept(task -> task.getId().equals(first.getId()));

    endWithData(first);

    assertThat(world.passWorking(ofSeconds(60)).running("db"))
        .extracting(Task::getNodeId)
        .containsExactly("z");
  }

  private void endWithData(Task task) {
    var ended = task.getStatus().toBuilder().setState(TaskState.TASK_STATE_SHUTDOWN);
    world.change(ChangeSets.status(task, ended.addWrittenVolumes(VOLUME).build()));
    world.settle();
  }

  @Test
  void aServiceThatDiscardsItsVolumesIsNotPinned() {
    start(db());
    lists("z", List.of(VOLUME), List.of());
    world.update("db", spec -> spec.setVolumeDiscard(true)).work();
    assertThat(nodeAfterLossOfZ()).isEqualTo("a");
  }

  @Test
  void aVolumeThatHidesTheImagesFilesIsExplained() {
    start(db());
    world.node(
        "z", it -> it.setDescription(it.getDescription().toBuilder().addOutdatedVolumes(VOLUME)));
    var explanation = ServiceExplanation.of(world.state(), world.service("db"), world.now());
    assertThat(explanation.getSentencesList())
        .anySatisfy(it -> assertThat(it).contains(VOLUME, "hides", "--volume-discard"));
  }

  @Test
  void aSuccessorThatWasPlacedBeforeTheVolumeWasKnownIsReplaced() {
    var first = start(db());
    lists("z", List.of(), List.of());
    world.drain("z").workExcept(task -> task.getId().equals(first.getId()));
    assertThat(world.slot("db", 1).getNodeId()).isEqualTo("a");

    var ended = first.getStatus().toBuilder().setState(TaskState.TASK_STATE_SHUTDOWN);
    world.change(ChangeSets.status(first, ended.addWrittenVolumes(VOLUME).build()));
    assertThat(world.passWorking(ofSeconds(60)).running("db")).isEmpty();

    world.availability("z", NodeAvailability.NODE_AVAILABILITY_ACTIVE).work();
    assertThat(world.running("db")).extracting(Task::getNodeId).containsExactly("z");
  }

  @Test
  void theBindMountOfARunningTaskPinsOnceTheUpgradeIsComplete() {
    var spec = db();
    spec.getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_BIND)
        .setSource("/srv/db")
        .setTarget("/db");
    world.node("old", it -> it.setDescription(it.getDescription().toBuilder().setFeatureLevel(13)));
    world.featureLevel(13);
    start(spec);
    assertThat(world.state().node("z").getVolumeClaimsList()).isEmpty();

    world.featureLevel(FeatureLevels.PROGRAM).work();
    assertThat(world.state().node("z").getVolumeClaimsList()).hasSize(1);
  }

  @Test
  void aNewServiceNeedsConsentToDiscardTheDataOfItsName() {
    lists("z", List.of(VOLUME), List.of());
    var before = world.state();
    world.create(db().setVolumeDiscard(true));
    assertThat(ChangeReview.needingConsent(before, world.state(), Map.of(), List.of()))
        .anyMatch(loss -> loss.getNeedsConsent() && loss.getText().contains(VOLUME));
  }
}
