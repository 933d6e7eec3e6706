package dev.skein.api.json;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.ServiceSpec;
import org.junit.jupiter.api.Test;

final class ChangedSpecFieldsTest {
  @Test
  void changedFieldsAreNamedWithoutTheirText() {
    var before = ServiceSpec.newBuilder().putLabels("a", "1").putLabels("b", "2");
    var after = ServiceSpec.newBuilder().putLabels("b", "2").putLabels("a", "1");
    after.getModeBuilder().getReplicatedBuilder().setReplicas(3);
    after
        .getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .setImage("web:2")
        .addEnv("KEY=secret")
        .setHostname("secret");
    assertThat(ChangedSpecFields.between(before.build(), after.build(), false))
        .containsExactlyInAnyOrder(
            "Mode.Replicated.Replicas=3",
            "TaskTemplate.ContainerSpec.Image=web:2",
            "TaskTemplate.ContainerSpec.Env",
            "TaskTemplate.ContainerSpec.Hostname");
  }

  @Test
  void aDockerClientDoesNotChangeTheFieldsThatItLacks() {
    var before = NodeSpec.newBuilder().setEphemeral(true).build();
    var after = NodeSpec.getDefaultInstance();
    assertThat(ChangedSpecFields.between(before, after, true)).isEmpty();
    assertThat(ChangedSpecFields.between(before, after, false)).containsExactly("Ephemeral=false");
  }
}
