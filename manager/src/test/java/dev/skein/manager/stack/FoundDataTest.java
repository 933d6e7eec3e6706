package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeAnswer;
import java.util.List;
import java.util.Map;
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

  @Test
  void aSilentNodeIsNamedAndAPlainServiceGetsAdvice() {
    mount("/srv/pg");
    onB.getFoundBuilder().addPaths("/srv/pg");
    assertThat(found().warnings(world.state(), spec("db").build()))
        .singleElement()
        .asString()
        .startsWith("only node b has files in /srv/pg");

    onB.clear().setError("it has not answered");
    assertThat(found().warnings(world.state(), spec("db").build()))
        .containsExactly("node b did not tell within 3 s whether it has data for the new mounts");
  }
}
