package dev.skein.manager.stack;

import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.ServiceSpec;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// A volume's name means the volume in use. The cluster has the nodes `a` and `b`.
class VolumesInUseTest extends WriterWorld {
  private static final String REFUSAL = "would get an empty volume data";

  private static ServiceSpec.Builder onB(ServiceSpec.Builder spec) {
    spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==b");
    return spec;
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aSecondServiceCannotExcludeTheNodeWithTheData(boolean isReadOnly) throws Rejection {
    create(onA(writer("db", 1, "data")));
    var second = onB(writer("backup", 1, "data"));
    var container = second.getTaskTemplateBuilder().getContainerSpecBuilder();
    container.getMountsBuilder(0).setReadOnly(isReadOnly);

    assertThatThrownBy(() -> create(second))
        .hasMessageContainingAll(
            REFUSAL, "'node.id==b'", "node a", "service db", "add --replicas-max-per-node 1")
        .hasMessageNotContaining("volume move");
  }

  @Test
  void theRefusalNamesAMoveIfTheDataCanMove() throws Rejection {
    create(writer("db", 1, "data"));
    VolumeWorld.join(world, "a");
    VolumeWorld.join(world, "b");

    assertThatThrownBy(() -> create(onB(writer("backup", 1, "data"))))
        .hasMessageContaining("\"skein volume move data --to b\"");
  }

  @Test
  void anUpdateCannotAddSuchAMountOrConstraint() throws Rejection {
    create(onA(writer("db", 1, "data")));
    create(onB(writer("backup", 1, "other")));
    var idle = writer("idle", 0, "data");
    idle.getTaskTemplateBuilder().getContainerSpecBuilder().setImage("tool");
    create(idle);
    var mount = mount("data").toBuilder().setTarget("/db");

    assertThatThrownBy(() ->
            update(
                "backup",
                it -> it.getTaskTemplateBuilder().getContainerSpecBuilder().addMounts(mount)))
        .hasMessageContaining(REFUSAL);
    assertThatThrownBy(() -> update("idle", VolumesInUseTest::onB)).hasMessageContaining(REFUSAL);
  }

  @ParameterizedTest
  @ValueSource(strings = {"each", "roaming", "global"})
  void aDeclarationGivesTheServiceItsOwnVolume(String kind) throws Rejection {
    create(onA(writer("db1", 1, "data")));
    var second = onB(writer("db2", 1, "data"));
    switch (kind) {
      case "each" -> second.getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
      case "roaming" -> second.setVolumeRoaming(true);
      default -> second.getModeBuilder().getGlobalBuilder();
    }
    create(second);

    assertThat(nodes("db1", "db2")).containsExactly("a", "b");
  }

  @Test
  void membersThatAreDeployedTogetherKeepTheirVolumes() throws Rejection {
    spec("db1").mergeFrom(onA(writer("db1", 1, "data")).build());
    spec("db2").mergeFrom(onB(writer("db2", 1, "data")).build());
    deployed();
    world.passWorking(ofMinutes(5));

    spec("db2").getTaskTemplateBuilder().getContainerSpecBuilder().setImage("app:2");
    deployed();
    assertThat(nodes("db1", "db2")).containsExactly("a", "b");
  }

  @Test
  void aLaterMemberOfAStackMustDeclareItsOwnVolume() throws Rejection {
    spec("db1").mergeFrom(onA(writer("db1", 1, "data")).build());
    deployed();
    spec("db2").mergeFrom(onB(writer("db2", 1, "data")).build());
    assertThatThrownBy(this::deploy)
        .hasMessageContainingAll(REFUSAL, "set deploy.placement.max_replicas_per_node: 1");

    spec("db2").getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
    deployed();
    assertThat(nodes("db1", "db2")).containsExactly("a", "b");
  }

  @Test
  void anUnfinishedDeploymentOfMembersCanBeRepeated() throws Rejection {
    spec("db1").mergeFrom(onA(writer("db1", 1, "data")).build());
    spec("db2").mergeFrom(onB(writer("db2", 1, "data")).build());
    job("setup");
    depend("db2", "setup", DependencyCondition.DEPENDENCY_CONDITION_COMPLETED);
    deploy();
    world.passWorking(ofMinutes(2));
    assertThat(names()).contains("db1").doesNotContain("db2");

    deployed();
    assertThat(nodes("db1", "db2")).containsExactly("a", "b");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aSeedFillsTheVolumeOnEveryNodeUnlessATaskWritesToIt(boolean isWritten) throws Rejection {
    var first = onA(writer("proxy", 1, "data"));
    var second = onB(writer("mail", 1, "data"));
    for (var spec : List.of(first, second)) {
      var mount = spec.getTaskTemplateBuilder().getContainerSpecBuilder().getMountsBuilder(0);
      mount.setReadOnly(!isWritten).getVolumeOptionsBuilder().setSeedImage("certificates");
    }
    create(first);

    if (isWritten) {
      assertThatThrownBy(() -> create(second)).hasMessageContaining(REFUSAL);
    } else {
      create(second);
      assertThat(nodes("proxy", "mail")).containsExactly("a", "b");
    }
  }

  @Test
  void theRefusalNamesNoServiceOfAnotherStack() throws Rejection {
    create(onA(writer("bank_ledger", 1, "data")).putLabels(Stacks.LABEL, "bank"));

    assertThatThrownBy(
            () -> create(onB(writer("shop_db", 1, "data")).putLabels(Stacks.LABEL, "shop")))
        .hasMessageContaining(REFUSAL)
        .hasMessageNotContaining("bank");
  }

  @Test
  void dockersClientCreatesTheMembersOfAStackOneByOne() throws Rejection {
    create(onA(writer("db1", 1, "data")).putLabels(Stacks.LABEL, "kv"));
    create(onB(writer("db2", 0, "data")).putLabels(Stacks.LABEL, "kv"));
    world.passWorking(ofMinutes(5));

    assertThatThrownBy(() -> create(onB(writer("db3", 1, "data")).putLabels(Stacks.LABEL, "kv")))
        .hasMessageContaining(REFUSAL);
    update("db2", replicas(1));
    assertThat(nodes("db1", "db2")).containsExactly("a", "b");
  }
}
