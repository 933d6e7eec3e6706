package dev.skein.cli.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Scripts stand in for the builders, as the tests have no Docker daemon. A story runs Buildah.
class ImageBuilderTest {
  @TempDir Path bin;
  @TempDir Path scratch;
  private final CommandWorkspace workspace = new CommandWorkspace();
  private final Map<String, String> environment = new HashMap<>();

  @AfterEach
  void nothingIsLeft() {
    workspace.close();
    assertThat(scratch).isEmptyDirectory();
  }

  private void install(String name, String script) throws IOException {
    var file = Files.writeString(bin.resolve(name), "#!/bin/sh\n" + script + "\n");
    Files.setAttribute(file, "unix:mode", 0755);
  }

  private ImageBuilder find() throws IOException {
    environment.put("PATH", bin.toString());
    return ImageBuilder.find(environment, workspace, scratch, _ -> true);
  }

  private static BuildSpec build() {
    return new BuildSpec(
        List.of("web:1"),
        "/project",
        "/project/Dockerfile",
        "",
        Map.of("A", "$(two words)"),
        Map.of(),
        List.of(),
        Map.of("token", new BuildSpec.Secret.Given("hidden")),
        List.of("--target=test"),
        false);
  }

  @Test
  void aDockerWithoutADaemonIsNoBuilder() throws IOException {
    install("docker", "exit 1");
    assertThatThrownBy(this::find)
        .hasMessage(
            "docker reaches no Docker daemon, podman is not installed, buildah is not installed");
    install("docker", "echo Skein");
    install("buildah", "");
    assertThat(find().kind()).isEqualTo(ImageBuilder.Kind.BUILDAH);
    install("podman", "");
    assertThat(find().kind()).isEqualTo(ImageBuilder.Kind.PODMAN);
    environment.put("SKEIN_BUILDER", bin.resolve("buildah").toString());
    assertThat(find().kind()).isEqualTo(ImageBuilder.Kind.BUILDAH);
    environment.put("SKEIN_BUILDER", "kaniko");
    assertThatThrownBy(this::find).hasMessageContaining("set it to docker, podman or buildah");
  }

  @Test
  void aDockerThatPointsAtSkeinBuildsOnItsOwnDaemon() throws IOException {
    environment.put("DOCKER_HOST", "unix:///skein.sock");
    install(
        "docker",
        """
        [ -z "$DOCKER_HOST" ] || { echo Skein; exit; }
        printf '%s\\n' "$*" "$DOCKER_CONTEXT $SKEIN_BUILD_SECRET_1"
        """);
    var lines = new ArrayList<String>();
    find().build(build(), "linux/arm64", true, lines::add);
    assertThat(lines)
        .containsExactly(
            "buildx build --load --platform=linux/arm64 --tag=web:1 --file=/project/Dockerfile"
                + " --build-arg=A=$(two words) --secret=id=token,env=SKEIN_BUILD_SECRET_1"
                + " --target=test /project",
            "default hidden");
  }

  @Test
  void aDockerThatPointsAtSkeinFindsColima() throws IOException {
    install("docker", "case $DOCKER_CONTEXT in '') echo Skein ;; colima) ;; *) exit 1 ;; esac");
    assertThat(find().tool().environment()).containsEntry("DOCKER_CONTEXT", "colima");
  }

  @Test
  void aBuilderThatCannotEmulateNamesTheRemedy() throws IOException {
    install("buildah", "echo 'exec /bin/sh: Exec format error'; exit 1");
    assertThatThrownBy(() -> find().build(build(), "linux/arm64", true, _ -> {}))
        .hasMessageContaining("Exec format error\nThe builder cannot run programs for linux/arm64.")
        .hasMessageContaining("qemu-user-static");
  }

  @Test
  void aFailureEndsWithTheLastLines() throws IOException {
    install(
        "buildah",
        "i=0; while [ $((i += 1)) -le 99 ]; do echo $i; done\n"
            + "printf '\\033[91mbad\\r"
            + "' >&2; exit 7");
    assertThatThrownBy(() -> find().build(build(), "linux/amd64", true, _ -> {}))
        .hasMessageStartingWith(
            "building web:1 for linux/amd64 failed: buildah ended with 7\n  71\n")
        .hasMessageEndingWith("\n  99\n  bad");
  }
}
