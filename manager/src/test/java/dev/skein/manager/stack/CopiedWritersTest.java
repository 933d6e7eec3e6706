package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.ServiceSpec;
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
