package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.ServiceSpec;
import org.junit.jupiter.api.Test;

/// No change gives a service with data more replicas than can be pinned.
class PinnedReplicaLimitTest extends ReviewedStack {
  private static ServiceSpec.Builder scale(ServiceSpec.Builder spec, int replicas) {
    spec.getModeBuilder().getReplicatedBuilder().setReplicas(replicas);
    return spec;
  }

  private Mutation scaling(int replicas) {
    return updating("web", spec -> scale(spec, replicas));
  }

  private void assertRefused(Mutation mutation) {
    assertThatThrownBy(() -> review(mutation))
        .hasMessageContainingAll("at most 1000 replicas", "--volume-roaming");
  }

  private void deployWithData() throws Rejection {
    mount("web", "data-{{.Task.Slot}}");
    deployed();
  }

  @Test
  void scalingAndDeployingStopAtTheLimit() throws Rejection {
    deployWithData();

    assertThat(review(scaling(1000)).changes()).isNotEmpty();
    assertRefused(scaling(1001));
    assertRefused(
        updating("web", spec -> spec.getAutoscaleBuilder().setMax(1001).setTargetCpu(0.5)));
    scale(spec("web"), 1001);
    assertThatThrownBy(this::deployed).hasMessageContaining("at most 1000 replicas");
  }

  @Test
  void aLargeServiceMayRoamButNotGetPinnedData() throws Rejection {
    deployWithData();
    var mount = service("web").getSpec().getTaskTemplate().getContainerSpec().getMounts(0);

    carryOut(updating("web", spec -> scale(spec, 1001).setVolumeRoaming(true)));
    assertRefused(updating("web", spec -> spec.setVolumeRoaming(false)));

    carryOut(
        updating(
            "web",
            spec -> {
              spec.setVolumeRoaming(false);
              spec.getTaskTemplateBuilder().getContainerSpecBuilder().clearMounts();
            }));
    for (var source : new String[] {mount.getSource(), ""}) {
      var added = mount.toBuilder().setSource(source);
      assertRefused(
          updating(
              "web",
              spec -> spec.getTaskTemplateBuilder().getContainerSpecBuilder().addMounts(added)));
    }
  }

  @Test
  void aServiceThatIsAlreadyLargerCanChangeAndShrink() throws Rejection {
    deployWithData();
    TrialState.ADMISSION.validate(world.state(), scaling(1500)).changes().forEach(world::change);

    assertThat(carryOut(updating("web", spec -> spec.putLabels("a", "b"))).changes()).isNotEmpty();
    assertThat(carryOut(scaling(1200)).changes()).isNotEmpty();
    assertRefused(scaling(1201));
  }
}
