package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.DataSources;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.proto.v1.Workload;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// A task without data would go to node `a`, so the data lies on `b`.
class FoundDataTest extends StackWorld {
  private final VolumeAnswer.Builder onA = VolumeAnswer.newBuilder();
  private final VolumeAnswer.Builder onB = VolumeAnswer.newBuilder();

  FoundDataTest() {
    onA.getFoundBuilder();
    onB.getFoundBuilder();
  }

  private MountSpec.Builder mount(String source) {
    spec("db").getTaskTemplateBuilder().setRuntime("container");
    var target = "/" + container("db").getMountsCount();
    return container("db")
        .setImage("app")
        .addMountsBuilder()
        .setType(source.startsWith("/") ? MountType.MOUNT_TYPE_BIND : MountType.MOUNT_TYPE_VOLUME)
        .setSource(source)
        .setTarget(target);
  }

  private FoundData found() {
    return new FoundData(Map.of("a", onA.build(), "b", onB.build()));
  }

  private DeployStackResponse deployedWithData() throws Rejection {
    var specs = file.getContent().getServicesList().stream().map(StackService::getSpec).toList();
    var answer = commit(found().amend(world.state(), specs, dryRun(), true));
    finish();
    return answer;
  }

  private List<String> nodes() {
    return world.live(service("db").getId()).stream().map(Task::getNodeId).toList();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void allReplicasGoToTheOnlyNodeThatHasTheirPath(boolean readOnly) throws Rejection {
    mount("/srv/pg").setReadOnly(readOnly);
    spec("db").getModeBuilder().getReplicatedBuilder().setReplicas(2);
    onB.getFoundBuilder().addPaths("/srv/pg");

    var answer = deployedWithData();

    assertThat(nodes()).containsExactly("b", "b");
    assertThat(answer.getWarningsList()).contains("db goes to node b, which has files in /srv/pg");
    assertThat(answer.getLossesList()).isEmpty();
  }

  @Test
  void aBoundVolumeGoesToItsDirectory() throws Rejection {
    mount("pg")
        .getVolumeOptionsBuilder()
        .getDriverConfigBuilder()
        .putAllOptions(Map.of("type", "none", "o", "bind", "device", "/srv/pg"));
    onB.getFoundBuilder().addPaths("/srv/pg");

    deployedWithData();

    assertThat(nodes()).containsExactly("b");
  }

  @Test
  void aPathThatAllNodesHaveTiesNothing() throws Rejection {
    mount("/etc/app").setReadOnly(true);
    spec("db").getModeBuilder().getReplicatedBuilder().setReplicas(2);
    onA.getFoundBuilder().addPaths("/etc/app");
    onB.getFoundBuilder().addPaths("/etc/app");

    assertThat(deployedWithData().getWarningsList()).isEmpty();
    assertThat(nodes()).containsExactlyInAnyOrder("a", "b");
  }

  @Test
  void aConstraintThatExcludesThePathsNodeIsALoss() throws Rejection {
    mount("/srv/pg");
    spec("db").getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==a");
    onB.getFoundBuilder().addPaths("/srv/pg");

    assertThat(Losses.texts(deployedWithData().getLossesList()))
        .containsExactly(
            "db starts without the files of /srv/pg, which are on node b, because its constraints"
                + " exclude that node");
  }

  @Test
  void aServiceStaysWithItsVolumeAndIsToldOfThePathThatItLacks() throws Rejection {
    mount("pg");
    deployed();
    mount("/srv/wal");
    onB.getFoundBuilder().addPaths("/srv/wal");

    assertThat(Losses.texts(deployedWithData().getLossesList()))
        .singleElement()
        .asString()
        .endsWith("because its other data is on node a");
    assertThat(nodes()).containsExactly("a");
  }

  @Test
  void dockersVolumeOfTheSameNameIsALossThatNamesTheImport() throws Rejection {
    mount("shop_db");
    onB.getFoundBuilder().addDockerVolumes("shop_db");

    assertThat(Losses.texts(deployedWithData().getLossesList()))
        .singleElement()
        .asString()
        .contains("volume shop_db starts empty", "on node b", "skein stack import");
    container("db").addEnv("A=1");
    assertThat(deployedWithData().getLossesList()).isEmpty();
  }

  @Test
  void aVolumeThatWasJustFilledCountsBeforeItsNodeReportsIt() throws Rejection {
    mount("shop_db");
    onB.getFoundBuilder().addDockerVolumes("shop_db");
    onB.getVolumesBuilder().addWithData("shop_db");

    assertThat(deployedWithData().getLossesList()).isEmpty();
    assertThat(nodes()).containsExactly("b");
  }

  private AdmissionResult created() throws Rejection {
    return created(true);
  }

  private AdmissionResult created(boolean isAdmin) throws Rejection {
    var request = CreateServiceRequest.newBuilder().setSpec(spec("db")).build();
    var creation = new Mutation.CreateService(request, ids.next(), world.now());
    var admitted = new TrialState(world.state(), world.now()).check(creation);
    return found().amend(world.state(), request.getSpec(), admitted, isAdmin);
  }

  @Test
  void aServiceOutsideAStackGoesToItsFilesToo() throws Rejection {
    mount("/srv/pg");
    onB.getFoundBuilder().addPaths("/srv/pg");
    created().changes().forEach(world::change);
    world.passWorking(Duration.ofSeconds(10));
    assertThat(nodes()).containsExactly("b");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void oneSpreadWriterGoesToTheFilesAndTheOthersGetTheirOwn(boolean isDeployed) throws Rejection {
    mount("/srv/pg");
    spec("db").getModeBuilder().getReplicatedBuilder().setReplicas(2);
    spec("db").getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
    onB.getFoundBuilder().addPaths("/srv/pg");

    if (isDeployed) {
      var specs = List.of(spec("db").build());
      commit(found().amend(world.state(), specs, dryRun(), true));
    } else {
      created().changes().forEach(world::change);
    }
    world.passWorking(Duration.ofSeconds(10));

    assertThat(world.live(service("db").getId()))
        .map(task -> task.getSlot() + " on " + task.getNodeId())
        .containsExactlyInAnyOrder("1 on b", "2 on a");
  }

  @Test
  void aWriterThatCannotBeSentToItsFilesNeedsConsentOrAConstraint() throws Rejection {
    var mount = mount("/srv/pg");
    onB.getFoundBuilder().addPaths("/srv/pg");
    assertThat(created(false).losses()).map(Loss::getNeedsConsent).containsExactly(true);

    mount.setReadOnly(true);
    assertThat(created(false).losses()).isEmpty();

    mount.setReadOnly(false);
    spec("db").getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==b");
    assertThat(created(false).losses()).isEmpty();
  }

  @Test
  void aServiceThatReadsAParentDirectoryDoesNotHideAWritersFiles() throws Rejection {
    mount("/srv/pg");
    var monitor = spec("db").clone().setName("monitor");
    monitor.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==b");
    var read = monitor.getTaskTemplateBuilder().getContainerSpecBuilder().getMountsBuilder(0);
    read.setSource("/srv").setReadOnly(true);
    createByHand(monitor);
    world.passWorking(Duration.ofSeconds(10));
    onB.getFoundBuilder().addPaths("/srv/pg");

    assertThat(created(false).losses()).map(Loss::getNeedsConsent).containsExactly(true);
    created().changes().forEach(world::change);
    world.passWorking(Duration.ofSeconds(10));
    assertThat(nodes()).containsExactly("b");
  }

  @Test
  void aMemberIsNotSentToTheFilesOfAnotherMemberOfItsGroup() throws Rejection {
    mount("/srv/pg");
    spec("db").setWorkload(Workload.WORKLOAD_CLUSTERED).setWorkloadGroup("pg");
    var member = spec("db").clone().setName("member");
    member.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==b");
    createByHand(member);
    world.passWorking(Duration.ofSeconds(10));
    onB.getFoundBuilder().addPaths("/srv/pg");

    var created = created();
    created.changes().forEach(world::change);
    world.passWorking(Duration.ofSeconds(10));

    assertThat(created.warnings()).noneMatch(warning -> warning.contains("has files in"));
    assertThat(nodes()).containsExactly("a");
  }

  @Test
  void aReplicaInASlotThatScalingDownHasLeftGoesToTheFilesOfANewMount() throws Rejection {
    spec("db").getTaskTemplateBuilder().setRuntime("container");
    container("db").setImage("app");
    spec("db").getModeBuilder().getReplicatedBuilder().setReplicas(2);
    createByHand(spec("db"));
    world.workExcept(task -> task.getSlot() == 1).scale(service("db").getId(), 1).work();
    assertThat(world.live(service("db").getId())).map(Task::getSlot).containsExactly(2);
    spec("db").getModeBuilder().getReplicatedBuilder().setReplicas(1);
    mount("/srv/pg");
    onB.getFoundBuilder().addPaths("/srv/pg");

    var request = UpdateServiceRequest.newBuilder().setRef("db").setSpec(spec("db")).build();
    var update = new Mutation.UpdateService(request, world.now());
    var admitted = new TrialState(world.state(), world.now()).check(update);
    found()
        .amend(world.state(), request.getSpec(), admitted, true)
        .changes()
        .forEach(world::change);

    world.passWorking(Duration.ofSeconds(30));
    assertThat(nodes()).containsExactly("b");
  }

  @Test
  void aSilentNodeIsNamed() throws Rejection {
    mount("/srv/pg");
    onB.clear().setError("it has not answered");
    assertThat(created().warnings())
        .containsExactly("node b did not tell within 3 s whether it has data for the new mounts");
  }

  @ParameterizedTest
  @ValueSource(strings = {"/srv/pg", "shop_db"})
  void aWriterNeedsConsentToStartWithoutTheFoundData(String source) throws Rejection {
    var mount = mount(source);
    spec("db").getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==a");
    onB.getFoundBuilder().addPaths("/srv/pg").addDockerVolumes("shop_db");
    assertThat(created().losses()).map(Loss::getNeedsConsent).containsExactly(true);

    spec("db").putLabels("skein.accept-losses", "data");
    assertThat(created().losses()).map(Loss::getNeedsConsent).containsExactly(false);

    spec("db").removeLabels("skein.accept-losses");
    mount.setReadOnly(true);
    assertThat(created().losses()).map(Loss::getNeedsConsent).containsExactly(false);
  }

  @Test
  void theFilesOfAnotherMemberNeedNoConsent() throws Rejection {
    mount("/srv/pg");
    var member = spec("db").clone().setName("member");
    member.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==b");
    createByHand(member);
    world.passWorking(Duration.ofSeconds(10));
    onB.getFoundBuilder().addPaths("/srv/pg");
    spec("db").getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==a");
    assertThat(created().losses()).map(Loss::getNeedsConsent).containsExactly(false);
  }

  @Test
  void choosingAmongNodesWithFilesNeedsConsent() throws Rejection {
    var description = Objects.requireNonNull(world.state().node("a")).getDescription();
    world.node("c", node -> node.setDescription(description.toBuilder().setHostname("c")));
    mount("/srv/pg");
    var empty = onA.build();
    var filled = onB.clone().setFound(DataSources.newBuilder().addPaths("/srv/pg")).build();
    var found = new FoundData(Map.of("a", empty, "b", filled, "c", filled));
    var decision = found.amend(world.state(), List.of(spec("db").build()), dryRun(), true);
    assertThat(decision.answer().getLossesList())
        .singleElement()
        .matches(Loss::getNeedsConsent)
        .matches(loss -> loss.getText().contains("node c has such files too"));
  }
}
