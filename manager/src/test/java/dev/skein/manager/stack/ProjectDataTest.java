package dev.skein.manager.stack;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.plan.schedule.WaitReasons;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.proto.v1.Task;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// A task without data would go to node `a`, so the data lies on `b`.
class ProjectDataTest extends StackWorld {
  private static final String ANONYMOUS = AnonymousVolumes.name("db.1", "/0");

  private MountSpec.Builder mount(String service, String source) {
    spec(service).getTaskTemplateBuilder().setRuntime("container");
    var target = "/" + container(service).getMountsCount();
    return container(service)
        .setImage("app")
        .addMountsBuilder()
        .setType(source.startsWith("/") ? MountType.MOUNT_TYPE_BIND : MountType.MOUNT_TYPE_VOLUME)
        .setSource(source)
        .setTarget(target);
  }

  private void replicas(String service, int replicas) {
    spec(service).getModeBuilder().getReplicatedBuilder().setReplicas(replicas);
  }

  private void deployedOnB() throws Rejection {
    world.nodeState("a", NodeState.NODE_STATE_DOWN);
    deployed();
    world.nodeState("a", NodeState.NODE_STATE_READY);
  }

  private void reports(String node, List<String> withData, List<String> withoutData) {
    var names =
        NodeVolumeNames.newBuilder().addAllWithData(withData).addAllWithoutData(withoutData);
    world.node(node, it -> it.setDescription(it.getDescription().toBuilder().setVolumes(names)));
    world.work();
  }

  private List<String> nodes(String... services) {
    return Stream.of(services)
        .flatMap(name ->
            world.live(service(name).getId()).stream()
                .sorted(Comparator.comparingInt(Task::getSlot)))
        .map(Task::getNodeId)
        .toList();
  }

  private String reason(String service) {
    return new WaitReasons(world.state()).explained(task(service)).getStatus().getErr();
  }

  private void lose(String node) {
    world.nodeState(node, NodeState.NODE_STATE_DOWN);
    world.passWorking(ofSeconds(60));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aStatelessReplicaReturnsToItsAnonymousVolumeButLeavesADeadNode(boolean ofImage)
      throws Rejection {
    mount("db", "");
    if (ofImage) {
      container("db").clearMounts();
    }
    deployedOnB();
    if (ofImage) {
      reports("b", List.of(), List.of(ANONYMOUS));
    }
    container("db").addEnv("A=2");
    deployed();
    assertThat(nodes("db")).containsExactly("b");
    crash("db");
    assertThat(nodes("db")).containsExactly("b");

    lose("b");
    assertThat(nodes("db")).containsExactly("a");
  }

  @Test
  void aReplicaLeavesItsEmptyAnonymousVolumeIfItKeepsFailingThere() throws Rejection {
    mount("db", "");
    deployedOnB();
    crash("db");
    crash("db");
    assertThat(nodes("db")).containsExactly("a");
  }

  @Test
  void aReplicaThatHasWrittenWaitsForItsAnonymousVolume() throws Rejection {
    mount("db", "");
    deployedOnB();
    reports("b", List.of(ANONYMOUS), List.of());
    assertThat(VolumeGroup.of(world.state(), task("db")).volumes()).containsExactly(ANONYMOUS);
    world.scale(service("db").getId(), 0).settle().scale(service("db").getId(), 1).settle();
    assertThat(nodes("db")).containsExactly("b");

    lose("b");
    assertThat(reason("db")).startsWith("waiting for node b, which has its volume " + ANONYMOUS);

    world.update(service("db").getId(), spec -> spec.setVolumeRoaming(true)).work();
    assertThat(ServiceExplanation.of(world.state(), service("db"), world.now()).getSentencesList())
        .contains("db.1 has former data in the volume " + ANONYMOUS + " on node b.");
  }

  @Test
  void aMountThatGetsAnotherNameIsWarnedOf() throws Rejection {
    mount("db", "");
    mount("db", "logs");
    deployedOnB();
    reports("b", List.of(ANONYMOUS, "logs"), List.of());

    container("db").getMountsBuilder(0).setSource("data");
    assertThat(dryRun().answer().getWarningsList())
        .containsExactly(
            "db no longer mounts the volume %s on node b, where its data stays"
                .formatted(ANONYMOUS));
  }

  @Test
  void writersAndReadersOfOverlappingPathsStayTogetherAndReturn() throws Rejection {
    mount("db", "/srv/data/db/");
    mount("web", "/srv/uploads");
    replicas("web", 3);
    mount("backup", "/srv").setReadOnly(true);
    deployed();
    assertThat(nodes("db", "web", "backup")).hasSize(5).containsOnly("a");

    lose("a");
    assertThat(reason("db")).startsWith("waiting for node a, which has its path /srv/data/db ");
    assertThat(nodes("db", "web", "backup")).containsOnly("");
  }

  @Test
  void theReplicasOfALoneWriterStayTogether() throws Rejection {
    mount("web", "/srv/uploads");
    replicas("web", 2);
    deployed();
    replicas("web", 3);
    deployed();
    assertThat(nodes("web")).containsExactly("a", "a", "a");
  }

  @ParameterizedTest
  @ValueSource(strings = {"/var/run/docker.sock", "/etc/localtime", "/dev/dri", "/proc", "/share"})
  void systemPathsAndSharesTieNothing(String path) throws Rejection {
    mount("web", path);
    replicas("web", 2);
    spec("web").setVolumeRoaming(path.equals("/share"));
    deployed();
    assertThat(nodes("web")).containsExactlyInAnyOrder("a", "b");
    lose("a");
    assertThat(nodes("web")).containsExactly("b", "b");
  }

  @Test
  void aVolumeBesideAPathIsBackedUpButNotMoved() throws Rejection {
    mount("db", "data");
    mount("db", "/srv/wal");
    deployed();
    var group = VolumeGroup.allOn(world.state(), "a").getFirst();
    assertThat(group.volumes()).containsExactly("data");
    assertThat(group.obstacle(VolumeGroup.Need.STOP)).isNull();
    assertThat(group.obstacle(VolumeGroup.Need.MOVE)).contains("/srv/wal, which Skein can't move");
  }

  @ParameterizedTest
  @ValueSource(strings = {"data", "/srv/data"})
  void aRenamedServiceTakesOverOnlyAfterTheOrphanHasStopped(String source) throws Rejection {
    mount("db", source);
    deployedOnB();
    drop("db");
    mount("pg", source);
    assertThatThrownBy(this::deploy)
        .hasMessageContainingAll("db is no longer in the file", "--prune");

    file.setPrune(true);
    deploy();
    assertOneAtATime("db", "pg");
    rollBack(0);
    assertOneAtATime("pg", "db");
  }

  private void assertOneAtATime(String former, String successor) throws Rejection {
    var old = task(former);
    world.settle().pass(ofSeconds(5));
    assertThat(TaskStates.isTerminal(world.state().task(old.getId()).getStatus().getState()))
        .isFalse();
    assertThat(world.state().serviceByName(successor)).isNull();
    assertThat(status().getServices(0).getMessage()).isEqualTo("waits for " + former + " to stop");
    finish();
    assertThat(nodes(successor)).containsExactly("b");
  }

  @Test
  void orphansAreNamedButServicesOfOtherProfilesAreNot() throws Rejection {
    mount("db", "data");
    mount("debug", "tools");
    mount("old", "archive");
    deployed();
    drop("debug");
    drop("old");
    file.addInactive("debug");
    assertThat(deployed().getWarningsList())
        .containsExactly("service old is not in the file, and stays: --prune removes it");

    file.setPrune(true);
    assertThat(deployed().getWarningsList())
        .satisfiesExactly(
            loss -> assertThat(loss).startsWith("--prune removes service old, which has data"),
            hint ->
                assertThat(hint)
                    .startsWith("service old: its data stays in the volume archive on node "));
    assertThat(world.state().serviceByName("old")).isNull();
    assertThat(nodes("debug")).hasSize(1);
  }

  @Test
  void eachRenamedReplicaGetsTheVolumeOfItsSlot() throws Rejection {
    mount("db", "data");
    deployedOnB();
    replicas("db", 2);
    spec("db").getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
    deployed();
    assertThat(nodes("db")).containsExactly("b", "a");
    drop("db");
    mount("pg", "data");
    replicas("pg", 2);
    spec("pg").getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
    file.setPrune(true);
    assertThat(deployed().getWarningsList())
        .containsExactly("--prune removes service db, which has data in the volume data");
    assertThat(nodes("pg")).containsExactly("b", "a");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aNewServiceFindsAVolumeThatNoServiceHasUsed(boolean hasData) throws Rejection {
    reports("b", hasData ? List.of("data") : List.of(), hasData ? List.of() : List.of("data"));
    mount("db", "data");
    createByHand(spec("db"));
    world.passWorking(ofSeconds(10));
    assertThat(nodes("db")).containsExactly("b");
  }

  @Test
  void choosingAmongCopiesOfAVolumeNeedsConsentOnce() throws Rejection {
    reports("a", List.of("data"), List.of());
    reports("b", List.of("data"), List.of());
    mount("db", "data");
    var answer = deployed();
    assertThat(answer.getWarningsList())
        .singleElement()
        .asString()
        .contains("db goes to node a, but the volume data also has data on node b");
    assertThat(answer.getLossesList()).map(Loss::getNeedsConsent).containsExactly(true);

    removeByHand("db");
    world.passWorking(ofSeconds(30));
    assertThat(deployed().getLossesList()).isEmpty();
    assertThat(nodes("db")).containsExactly("a");
  }

  @Test
  void aReaderNeedsConsentToChooseAmongCopiesUnlessEveryNodeHasOne() throws Rejection {
    reports("a", List.of("data"), List.of());
    reports("b", List.of("data"), List.of());
    mount("web", "data").setReadOnly(true);
    assertThat(dryRun().answer().getLossesList()).isEmpty();

    var description = Objects.requireNonNull(world.state().node("a")).getDescription();
    var empty = description.toBuilder().setHostname("c").clearVolumes();
    world.node("c", node -> node.setDescription(empty));
    assertThat(dryRun().answer().getLossesList()).map(Loss::getNeedsConsent).containsExactly(true);
  }

  @Test
  void aReaderOfASubdirectoryOfSpreadWritersNeedsNoConsent() throws Rejection {
    mount("app", "/srv/app");
    replicas("app", 2);
    spec("app").getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
    deployed();
    var description = Objects.requireNonNull(world.state().node("a")).getDescription();
    world.node("c", node -> node.setDescription(description.toBuilder().setHostname("c")));
    mount("web", "/srv/app/static").setReadOnly(true);

    var answer = dryRun().answer();

    assertThat(answer.getLossesList()).isEmpty();
    assertThat(answer.getWarningsList()).anyMatch(warning -> warning.contains("also has data"));
  }

  @Test
  void theClaimOfARemovedServiceCountsOnlyWhileItsVolumeExists() throws Rejection {
    mount("db", "data");
    deployedOnB();
    removeByHand("db");
    reports("b", List.of(), List.of());
    drop("db");
    mount("pg", "data");
    deployed();
    assertThat(nodes("pg")).containsExactly("a");
  }

  private List<String> warningsOfTheFileAsStore() throws Rejection {
    drop("shop_db");
    mount("store_db", "store_data");
    file.setName("store");
    return dryRun().answer().getWarningsList();
  }

  @Test
  void aRenamedProjectIsWarnedOf() throws Rejection {
    mount("shop_db", "shop_data");
    deployed();
    removeByHand("shop_db");
    assertThat(warningsOfTheFileAsStore())
        .singleElement()
        .asString()
        .contains(
            "does not get the data that shop_db has in the volume shop_data",
            "store && skein volume rename shop_data store_data");
  }

  @Test
  void aSecondEnvironmentIsNotAdvisedToMountTheVolumeOfTheFirst() throws Rejection {
    mount("shop_db", "shop_data");
    deployed();
    assertThat(warningsOfTheFileAsStore())
        .singleElement()
        .asString()
        .contains("does not get the data that shop_db has", "correct for a separate environment")
        .contains("add --data-from shop.")
        .contains("skein stack rm shop && skein volume rename shop_data store_data");
  }
}
