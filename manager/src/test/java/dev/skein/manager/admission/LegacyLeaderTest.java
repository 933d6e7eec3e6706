package dev.skein.manager.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.NodeRole;
import io.grpc.Status;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class LegacyLeaderTest {
  private final World world = new World().cluster(5);
  private final CreateServiceRequest.Builder create = CreateServiceRequest.newBuilder();

  @BeforeEach
  void anOldAndANewManager() {
    manager("old", 0);
    manager("new", FeatureLevels.PROGRAM);
  }

  @Test
  void aSettingThatTheLeaderWouldIgnoreIsRefused() {
    create.getSpecBuilder().getTaskTemplateBuilder().getContainerSpecBuilder().setReadOnly(true);

    var refusal = LegacyLeader.refusal(world.state(), "old", create.build());

    assertThat(refusal.getCode()).isEqualTo(Status.Code.FAILED_PRECONDITION);
    assertThat(refusal.getDescription()).contains("read_only", "update skein on old");
    assertThat(LegacyLeader.refusal(world.state(), "new", create.build())).isNull();
  }

  @Test
  void theEmptySettingsThatDockersClientSendsAreNotRefused() {
    create
        .getSpecBuilder()
        .getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .getDnsConfigBuilder();

    assertThat(LegacyLeader.refusal(world.state(), "old", create.build())).isNull();
  }

  private void manager(String name, int level) {
    world.node(
        name,
        node -> {
          node.getSpecBuilder().setRole(NodeRole.NODE_ROLE_MANAGER);
          node.getManagerStatusBuilder().setRaftId(name);
          node.getDescriptionBuilder().setFeatureLevel(level);
          return node;
        });
  }
}
