package dev.skein.manager.image.state;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.RegistryAuths;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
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
