package dev.skein.manager.image.state;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.image.RegistryAuths;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class ServiceImagesTest {
  private static final RegistryAuth LOGIN =
      RegistryAuth.newBuilder().setUsername("u").setPassword("p").build();
  private static final Service PRIVATE =
      ServiceImages.withAuth(
          Service.newBuilder()
              .setId("s")
              .setSpecVersion(1)
              .setSpec(spec("own.example/app"))
              .build(),
          LOGIN);

  private static ServiceSpec spec(String image) {
    var spec = ServiceSpec.newBuilder().setName("app");
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage(image);
    return spec.build();
  }

  private static RegistryAuth given(Service service, String caller, TaskState state) {
    var task =
        Task.newBuilder()
            .setId("t")
            .setServiceId("s")
            .setSpecVersion(1)
            .setSlot(1)
            .setNodeId("n")
            .setDesiredState(TaskState.TASK_STATE_RUNNING)
            .setStatus(TaskStatus.newBuilder().setState(state))
            .build();
    var changes =
        List.of(
            ChangeSets.create(Node.newBuilder().setId("n").build()),
            ChangeSets.create(service),
            ChangeSets.create(task));
    return ServiceImages.authFor(
        new InMemoryStore().commit(ChangeSets.of(Instant.EPOCH, changes)), caller, "t");
  }

  @Test
  void onlyTheTasksNodeGetsTheLoginAndOnlyWhileItPrepares() {
    assertThat(given(PRIVATE, "n", TaskState.TASK_STATE_PREPARING)).isEqualTo(LOGIN);
    assertThat(given(PRIVATE, "other", TaskState.TASK_STATE_PREPARING))
        .isEqualTo(RegistryAuths.NONE);
    assertThat(given(PRIVATE, "n", TaskState.TASK_STATE_READY)).isEqualTo(RegistryAuths.NONE);
  }

  @Test
  void theNodeOfAStandbyGetsTheLoginUntilTheStandbyEnds() {
    var store = new InMemoryStore();
    var standby =
        VolumeJob.newBuilder()
            .setId("j")
            .setType(VolumeJobType.VOLUME_JOB_TYPE_STANDBY)
            .setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_COPYING)
            .addVolumes("db")
            .addClaims(VolumeClaim.newBuilder().setService(PRIVATE.getSpec().getName()))
            .setSourceNodeId("owner")
            .setTargetNodeId("n");
    var changes =
        List.of(
            ChangeSets.create(Node.newBuilder().setId("n").build()),
            ChangeSets.create(Node.newBuilder().setId("other").build()),
            ChangeSets.create(PRIVATE),
            ChangeSets.create(Kinds.VOLUME_JOB, standby.build()));
    var state = store.commit(ChangeSets.of(Instant.EPOCH, changes));
    assertThat(ServiceImages.authFor(state, "n", PRIVATE.getId())).isEqualTo(LOGIN);
    assertThat(ServiceImages.authFor(state, "other", PRIVATE.getId()))
        .isEqualTo(RegistryAuths.NONE);

    var ended = state.objects(Kinds.VOLUME_JOB).get("j").toBuilder();
    ended.setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_DONE);
    var end = List.of(ChangeSets.update(Kinds.VOLUME_JOB, ended.build()));
    state = store.commit(ChangeSets.of(Instant.EPOCH, end));
    assertThat(ServiceImages.authFor(state, "n", PRIVATE.getId())).isEqualTo(RegistryAuths.NONE);
  }

  @Test
  void aLoginStaysForARollbackAndNeverGoesToAnotherRegistry() {
    var moved = PRIVATE.toBuilder().setSpec(spec("other.example/app"));
    assertThat(ServiceImages.withAuth(moved.build(), RegistryAuths.NONE).getRegistryAuthsMap())
        .isEmpty();
    var updated =
        ServiceImages.withAuth(
            moved.setPreviousSpec(PRIVATE.getSpec()).build(), RegistryAuths.NONE);
    assertThat(updated.getRegistryAuthsMap()).containsOnlyKeys("own.example");
    assertThat(given(updated, "n", TaskState.TASK_STATE_PREPARING)).isEqualTo(RegistryAuths.NONE);
  }
}
