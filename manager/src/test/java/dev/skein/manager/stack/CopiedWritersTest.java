package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/// A user repeats the command that created a database, with another name.
class CopiedWritersTest extends WriterWorld {
  private static ServiceSpec.Builder inStack(String stack, String kind) {
    return writer(stack + "_db", 1, kind).putLabels("com.docker.stack.namespace", stack);
  }

  @Test
  void theSameProgramOnTheSameDataNeedsConsent() throws Rejection {
    for (var kind : List.of("local", "bind", "nfs")) {
      create(writer("one-" + kind, 1, kind));
      var copy = writer("other-" + kind, 1, kind);
      copy.getTaskTemplateBuilder().getContainerSpecBuilder().addEnv("DATABASE=other");

      assertThatThrownBy(() -> submit(copy)).hasMessageContaining("--accept-losses second-writer");
    }
  }

  @Test
  void soDoesASecondStackOnOneHostPath() throws Rejection {
    create(inStack("shop", "bind"));

    assertThatThrownBy(() -> submit(inStack("staging", "bind")))
        .hasMessageContaining("--accept-losses second-writer");
  }

  /// A deployer with a grant for the volume can't see the other stack.
  @Test
  void theLossNamesNoServiceOfAnotherStackOnASharedVolume() throws Rejection {
    create(inStack("bank", "data"));
    var request = CreateServiceRequest.newBuilder().setSpec(inStack("shop", "data")).build();
    var creation = new Mutation.CreateService(request, ids.next(), world.now());

    assertThat(TrialState.ADMISSION.admit(world.state(), creation).warnings())
        .anyMatch(text -> text.contains("runs the same program"))
        .noneMatch(text -> text.contains("bank"));
  }

  @Test
  void soDoesAnUpdateThatAddsTheMountButNoLaterOne() throws Rejection {
    create(writer("one", 1, "data"));
    create(writer("other", 1, "own"));
    create(writer("third", 1, "data").putLabels("skein.accept-losses", "second-writer"));

    assertThatThrownBy(() ->
            update(
                "other",
                spec ->
                    spec.getTaskTemplateBuilder()
                        .getContainerSpecBuilder()
                        .addMounts(mount("data").toBuilder().setTarget("/more"))))
        .hasMessageContaining("--accept-losses second-writer");
    restart("one");
  }

  @Test
  void soDoesScalingTheOldServiceUpAgain() throws Rejection {
    create(writer("old", 1, "data"));
    update("old", replicas(0));
    create(writer("new", 1, "data"));

    assertThatThrownBy(() -> update("old", replicas(1)))
        .hasMessageContaining("--accept-losses second-writer");
    update("new", replicas(0));
    update("old", replicas(1));
    assertThat(nodes("old", "new")).hasSize(1);
  }

  @Test
  void thatHoldsInOneStackToo() throws Rejection {
    create(inStack("shop", "data"));
    update("shop_db", replicas(0));
    create(inStack("shop", "data").setName("shop_new"));

    assertThatThrownBy(() -> update("shop_db", replicas(1)))
        .hasMessageContaining("--accept-losses second-writer");
  }

  @Test
  void soDoesACopyOfAStoppedService() throws Rejection {
    create(writer("old", 1, "data"));
    world.change(ChangeSets.update(StopStartSteps.stopped(world.state(), service("old"))));
    world.passWorking(Duration.ofMinutes(1));

    assertThatThrownBy(() -> submit(writer("new", 1, "data")))
        .hasMessageContaining("--accept-losses second-writer");
  }

  @Test
  void soDoesAnUpdateToTheWritersProgram() throws Rejection {
    create(writer("db", 1, "data"));
    var backup = writer("backup", 1, "data");
    backup.getTaskTemplateBuilder().getContainerSpecBuilder().addArgs("dump");
    create(backup);

    assertThatThrownBy(() ->
            update(
                "backup",
                spec -> spec.getTaskTemplateBuilder().getContainerSpecBuilder().clearArgs()))
        .hasMessageContaining("--accept-losses second-writer");
  }

  @Test
  void anotherProgramOrAnotherNodeIsNoCopy() throws Rejection {
    create(onA(writer("one", 1, "data")));
    var backup = writer("backup", 1, "data");
    backup.getTaskTemplateBuilder().getContainerSpecBuilder().addArgs("dump");
    var elsewhere = spread(writer("elsewhere", 1, "data"));
    elsewhere.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id!=a");

    create(backup);
    create(elsewhere);

    assertThat(nodes("one", "backup", "elsewhere")).hasSize(3);
  }
}
