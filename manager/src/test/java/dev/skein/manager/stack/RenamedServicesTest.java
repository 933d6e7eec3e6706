package dev.skein.manager.stack;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Data keeps its place and its single writer when another service takes it over. The cluster has
/// the nodes `a` and `b`.
class RenamedServicesTest extends StackWorld {
  private static ServiceSpec.Builder writer(String name, int replicas, String source) {
    var spec = World.replicated(name, replicas);
    var task = spec.getTaskTemplateBuilder().setRuntime("container");
    var mount = task.getContainerSpecBuilder().setImage("app").addMountsBuilder();
    mount.setTarget("/data").setSource(source);
    mount.setType(source.startsWith("/") ? MountType.MOUNT_TYPE_BIND : MountType.MOUNT_TYPE_VOLUME);
    if (source.startsWith("nfs")) {
      var driver = mount.getVolumeOptionsBuilder().getDriverConfigBuilder();
      driver.putOptions("type", "nfs").putOptions("device", "nas:/" + source);
    }
    return spec;
  }

  private static ServiceSpec.Builder on(String node, ServiceSpec.Builder spec) {
    spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==" + node);
    return spec;
  }

  private void create(ServiceSpec.Builder spec) throws Rejection {
    createByHand(spec);
    world.passWorking(ofSeconds(10));
  }

  private void remove(String name) throws Rejection {
    removeByHand(name);
    world.passWorking(ofSeconds(10));
  }

  @ParameterizedTest
  @ValueSource(strings = {"data", "/srv/data"})
  void aConstraintDoesNotSeparateTheNewNameFromTheData(String source) throws Rejection {
    create(on("a", writer("db", 1, source)));
    remove("db");
    create(on("b", writer("pg", 1, source)));
    assertThat(task("pg").getStatus().getErr())
        .contains("waiting for node a", "skein volume abandon pg.1");

    var abandon = UpdateServiceRequest.newBuilder().setRef("pg").addAbandonSlots(1);
    admit(new Mutation.UpdateService(abandon.build(), world.now()));
    world.passWorking(ofSeconds(10));
    assertThat(task("pg").getNodeId()).isEqualTo("b");
  }

  @Test
  void theNewNameWaitsForAFirstStartThatIsNotReportedYet() throws Rejection {
    createByHand(on("b", writer("db", 1, "data")));
    world.settle();
    var first = task("db");
    removeByHand("db");
    createByHand(writer("pg", 1, "data"));
    world.settle().report(world.task(first.getId()), TaskState.TASK_STATE_RUNNING, "");
    world.passWorking(ofSeconds(10));

    assertThat(task("pg").getNodeId()).isEqualTo("b");
  }

  @Test
  void aPathStillHasASingleWriterAfterTwoRenames() throws Rejection {
    for (var name : List.of("db", "pg")) {
      create(writer(name, 1, "/srv/data"));
      remove(name);
    }
    var request = CreateServiceRequest.newBuilder().setSpec(writer("sql", 2, "/srv/data")).build();
    var creation = new Mutation.CreateService(request, ids.next(), world.now());
    assertThatThrownBy(() -> TrialState.ADMISSION.admit(world.state(), creation))
        .hasMessageContaining("path /srv/data");
  }

  @Test
  void theNewNameKeepsWaitingForAnEphemeralNodeThatIsRemoved() throws Rejection {
    world.node("a", node -> node.setSpec(node.getSpec().toBuilder().setEphemeral(true)));
    create(on("a", writer("db", 1, "data")));
    world.nodeState("a", NodeState.NODE_STATE_DOWN).settle();
    remove("db");
    create(writer("pg", 1, "data"));
    world.passWorking(Duration.ofMinutes(11));

    assertThat(world.state().node("a")).isNull();
    assertThat(task("pg").getStatus().getErr()).contains("skein volume abandon pg.1");
  }

  @Test
  void aRecreatedServiceWaitsForATaskWhoseAnonymousVolumesAreNotKnownYet() throws Rejection {
    var spec = writer("db", 1, "data");
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().clearMounts();
    createByHand(spec);
    world.work();
    removeByHand("db");
    createByHand(spec);
    world.workExcept(task -> !TaskStates.wantsToRun(task));
    assertThat(task("db").getNodeId()).isEmpty();

    world.passWorking(ofSeconds(10));
    assertThat(world.running(service("db").getId())).hasSize(1);
  }

  @Test
  void aNewStackIsToldOnlyOfTheAnonymousVolumesOfItsOwnServices() throws Rejection {
    world.node(
        "a",
        node -> {
          for (var name : List.of("shop_db", "shop_pg")) {
            node.addVolumeClaimsBuilder()
                .setService(name)
                .setVolume(name + ".{{.Task.Slot}}.anonymous-6f1c2a9e03b7")
                .addSlots(1);
          }
          return node;
        });
    spec("shop_db").getTaskTemplateBuilder().setRuntime("container");
    container("shop_db").setImage("db");

    assertThat(dryRun().answer().getWarningsList())
        .filteredOn(warning -> warning.contains("earlier stack"))
        .singleElement()
        .asString()
        .contains("shop_db.1.anonymous");
  }

  @Test
  void aNewReplicaThatSharesAVolumeDoesNotFollowAConstraintAwayFromIt() throws Rejection {
    create(on("a", writer("web", 1, "data")).setVolumeTogether(true));
    world.nodeState("a", NodeState.NODE_STATE_DOWN).settle();
    var id = service("web").getId();
    world.update(id, _ -> on("b", writer("web", 2, "data")).setVolumeTogether(true));

    assertThat(world.passWorking(ofSeconds(30)).running(id)).isEmpty();
  }

  @Test
  void aNewReplicaThatAConstraintKeepsFromTheSharedVolumeNamesTheCommand() throws Rejection {
    create(on("a", writer("web", 1, "data")).setVolumeTogether(true));
    var id = service("web").getId();
    world.update(id, _ -> on("b", writer("web", 2, "data")).setVolumeTogether(true));

    assertThat(world.passWorking(ofSeconds(30)).slot(id, 2).getStatus().getErr())
        .contains("\"skein service update --constraint-rm 'node.id==b' web\"");
  }

  @Test
  void aReplicaWhoseDrainDoesNotMoveItsVolumeNamesTheCommand() throws Rejection {
    create(on("a", writer("db", 1, "data")));
    world.node("a", node -> node.setSpec(node.getSpec().toBuilder().setMoveVolumes(true)));
    world.drain("a").passWorking(Duration.ofMinutes(11));

    assertThat(task("db").getStatus().getErr())
        .contains("\"skein node update --availability active a\"");
  }

  @Test
  void aMoveOfOneReplicasVolumeDoesNotHideThoseOfTheOthers() throws Rejection {
    var spec = writer("db", 2, "data");
    spec.getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
    create(spec);
    var moved = VolumeWorld.draft("move", VolumeJobType.VOLUME_JOB_TYPE_MOVE, "a");
    moved.setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_DONE).addVolumes("data");
    moved.setPhaseSince(Times.timestamp(world.now()));
    world.change(ChangeSets.create(Kinds.VOLUME_JOB, moved.build()));
    remove("db");
    world.drain("b");
    create(spec.setName("pg"));

    assertThat(world.live(service("pg").getId()))
        .anyMatch(task -> task.getStatus().getErr().contains("waiting for node b"));
  }

  @Test
  void eachSlotWaitsForTheLostWriterOfItsShare() throws Rejection {
    create(writer("db", 2, "nfs-{{.Task.Slot}}"));
    var lost = world.slot(service("db").getId(), 2).getNodeId();
    world.nodeState(lost, NodeState.NODE_STATE_DOWN).settle();
    remove("db");
    create(writer("pg", 2, "nfs-{{.Task.Slot}}"));

    assertThat(world.running(service("pg").getId())).map(Task::getSlot).containsExactly(1);
  }

  @Test
  void aStoppedOrphanMustBePrunedBecauseAStartWouldBringItBack() throws Rejection {
    spec("db").setTaskTemplate(writer("db", 1, "data").getTaskTemplate());
    deployed();
    world.change(ChangeSets.update(StopStartSteps.stopped(world.state(), service("db"))));
    world.passWorking(ofSeconds(10));
    spec("db").setName("pg");

    assertThatThrownBy(this::deploy).hasMessageContaining("--prune");
  }

  @Test
  void replicasThatGetAMountDoNotStayTogetherOnIt() throws Rejection {
    world.availability("b", NodeAvailability.NODE_AVAILABILITY_PAUSE);
    var spec = writer("db", 2, "data");
    var placement = spec.getTaskTemplateBuilder().getPlacementBuilder();
    placement.addPreferencesBuilder().getSpreadBuilder().setSpreadDescriptor("node.labels.zone");
    var without = spec.clone();
    without.getTaskTemplateBuilder().getContainerSpecBuilder().clearMounts();
    create(without);
    var id = service("db").getId();
    world.update(id, _ -> spec).passWorking(ofSeconds(60));

    assertThat(world.running(id)).filteredOn(task -> task.getSpecVersion() == 2).hasSizeLessThan(2);
  }

  @Test
  void aReplicaThatWaitsForAPausedNodeNamesTheCommand() throws Rejection {
    create(on("a", writer("db", 1, "data")));
    world.availability("a", NodeAvailability.NODE_AVAILABILITY_PAUSE).fail(task("db"));
    world.passWorking(ofSeconds(30));

    assertThat(task("db").getStatus().getErr())
        .contains("\"skein node update --availability active a\"");
  }
}
