package dev.skein.cli.command.stackimport;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.cluster.RootShell;
import dev.skein.cli.train.FakeDaemon;
import dev.skein.cli.train.FakeDaemon.Answer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Docker's responses are canned, and `import.sh` runs on this machine.
@Tag("root")
class ComposeContainersAsRootTest {
  private static final Path SCRATCH = Path.of("/run/skein-import");
  private static final String OF_IMAGE =
      """
      "com.docker.compose.project": "shop", "com.docker.compose.service": "web"
      """;
  private static final String OF_COMPOSE =
      OF_IMAGE
          + """
          , "com.docker.compose.config-hash": "1", "com.docker.compose.container-number": "1",
          "com.docker.compose.project.working_dir": "/nonexistent"
          """;

  @TempDir Path directory;

  private static String container(String id, String labels, String mounts) {
    return """
    {"Id": "%1$s", "Name": "/%1$s", "Image": "sha256:0123456789ab", "Labels": {%2$s}, "Mounts": [%3$s],
     "Config": {"Image": "shop-web", "Labels": {%2$s}}, "HostConfig": {"NetworkMode": "none"}}
    """
        .formatted(id, labels, mounts);
  }

  private SourceStack read(Map<String, String> containers) throws IOException {
    var socket = directory.resolve("s");
    var name = directory.getFileName().toString();
    var host =
        new ImportHost(
            DaemonAddress.unix(directory.resolve("none")), RootShell.OF_THIS_MACHINE, name);
    try (var _ = new FakeDaemon(socket, it -> Answer.json(200, body(it.target(), containers)));
        var docker = new EngineClient(DaemonAddress.unix(socket), null)) {
      return Objects.requireNonNull(ComposeContainers.read(host, docker, "shop", List.of("shop")));
    } finally {
      Files.delete(SCRATCH.resolve(name));
      var _ = SCRATCH.toFile().delete();
    }
  }

  private static String body(String target, Map<String, String> containers) {
    return target.startsWith("/containers/json")
        ? "[" + String.join(",", containers.values()) + "]"
        : containers.getOrDefault(target.split("/", -1)[2], "{\"Id\": \"sha256:0123456789ab\"}");
  }

  @Test
  void aContainerThatOnlyInheritsItsImagesLabelsIsNoReplica() throws IOException {
    var stack =
        read(
            Map.of(
                "shop-web-stray", container("shop-web-stray", OF_IMAGE, ""),
                "shop-web-own", container("shop-web-own", OF_COMPOSE, "")));

    assertThat(stack.containers).containsExactly("shop-web-own");
  }

  @Test
  void theRetainedContainerOfAJobRefusesTheImport() throws IOException {
    var labels = OF_COMPOSE + ", \"com.docker.job.id\": \"1\"";

    var stack = read(Map.of("shop-web-run", container("shop-web-run", labels, "")));

    assertThat(stack.refusals).singleElement().asString().startsWith("web is a job");
  }

  @Test
  void imageMountsAndPropagationAreNamedAsLost() throws IOException {
    var mounts =
        """
        {"Type": "image", "Destination": "/models"},
        {"Type": "bind", "Source": "/mnt", "Destination": "/host", "Propagation": "rslave"},
        {"Type": "bind", "Source": "/srv", "Destination": "/srv", "Propagation": "rprivate"}
        """;

    var stack = read(Map.of("shop-web-own", container("shop-web-own", OF_COMPOSE, mounts)));

    assertThat(stack.notes)
        .containsExactly(
            "service web loses these settings: the image mount /models, the propagation rslave of"
                + " /host");
  }
}
