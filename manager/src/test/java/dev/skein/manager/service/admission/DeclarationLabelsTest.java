package dev.skein.manager.service.admission;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.admission.Admission;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.Workload;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Docker's client sends a spec without the fields that it doesn't know.
class DeclarationLabelsTest {
  private final World world = VolumeWorld.create("a");

  private static ServiceSpec.Builder spec(Map<String, String> labels) {
    var spec = World.replicated("db", 1).putAllLabels(labels);
    spec.getTaskTemplateBuilder().setRuntime("container").getContainerSpecBuilder().setImage("db");
    return spec;
  }

  private ServiceSpec admit(Mutation mutation) throws Rejection {
    new Admission(List::of, new SecureRandom())
        .admit(world.state(), mutation)
        .changes()
        .forEach(world::change);
    return requireNonNull(world.state().serviceByName("db")).getSpec();
  }

  private ServiceSpec create(ServiceSpec.Builder spec) throws Rejection {
    var request = CreateServiceRequest.newBuilder().setSpec(spec).build();
    return admit(new Mutation.CreateService(request, "db-id", world.now()));
  }

  private ServiceSpec update(Map<String, String> labels) throws Rejection {
    var request =
        UpdateServiceRequest.newBuilder()
            .setRef("db")
            .setSpec(spec(labels))
            .setKeepBeyondDocker(true);
    return admit(new Mutation.UpdateService(request.build(), world.now()));
  }

  @Test
  void labelsDeclareRoamingAndTheWorkloadUntilTheyAreRemoved() throws Rejection {
    var labels = Map.of("skein.volume-roaming", "true", "skein.workload", "stateless");
    for (var declared : List.of(create(spec(labels)), update(labels))) {
      assertThat(declared.getVolumeRoaming()).isTrue();
      assertThat(declared.getWorkload()).isEqualTo(Workload.WORKLOAD_STATELESS);
    }

    var plain = update(Map.of());

    assertThat(plain.getVolumeRoaming()).isFalse();
    assertThat(plain.getWorkload()).isEqualTo(Workload.WORKLOAD_UNSPECIFIED);
  }

  @Test
  void aDeclarationWithoutALabelSurvivesAnUpdate() throws Rejection {
    create(spec(Map.of()).setVolumeRoaming(true));

    assertThat(update(Map.of("team", "shop")).getVolumeRoaming()).isTrue();
  }

  @Test
  void aValueThatWouldBeIgnoredIsRefused() {
    for (var label : List.of("volume-roaming", "volume-together", "volume-discard", "workload")) {
      assertThatThrownBy(() -> create(spec(Map.of("skein." + label, "yes"))))
          .hasMessageContainingAll("skein." + label, "\"yes\"");
    }
  }
}
