package dev.skein.cli.image;

import com.google.gson.JsonElement;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.FailureException;
import dev.skein.host.process.Programs;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// The user's Docker, Podman or Buildah.
public record ImageBuilder(Kind kind, BuilderProgram tool) {
  private static final String VARIABLE = "SKEIN_BUILDER";
  private static final List<String> NAMES = List.of("docker", "podman", "buildah");

  /// Docker's contexts on this computer: its own daemon, Docker Desktop and Colima.
  private static final List<String> LOCAL_CONTEXTS = List.of("default", "desktop-linux", "colima");

  enum Kind {
    DOCKER,
    PODMAN,
    BUILDAH
  }

  /// Takes or passes over a builder.
  @FunctionalInterface
  public interface Choice {
    boolean takes(ImageBuilder builder) throws IOException;
  }

  /// The first working builder that `choice` takes.
  ///
  /// @throws Missing if there is none
  public static ImageBuilder find(
      Map<String, String> environment, CommandWorkspace workspace, Path scratch, Choice choice)
      throws IOException {
    var chosen = environment.getOrDefault(VARIABLE, "");
    if (!chosen.isEmpty() && !NAMES.contains(new File(chosen).getName())) {
      throw new FailureException(
          "%s is \"%s\": set it to docker, podman or buildah, or to the path of one"
              .formatted(VARIABLE, chosen));
    }
    var directory = workspace.directoryIn(scratch);
    var reasons = new ArrayList<String>();
    for (var name : chosen.isEmpty() ? NAMES : List.of(chosen)) {
      var path = name.contains("/") ? "/" : environment.getOrDefault("PATH", "");
      var program = Programs.find(name, path).orElse(null);
      var builder =
          program == null
              ? null
              : working(new BuilderProgram(program, environment, workspace, directory));
      if (builder != null && choice.takes(builder)) {
        return builder;
      }
      reasons.add(
          name
              + (program == null
                  ? " is not installed"
                  : builder == null ? " reaches no Docker daemon" : " does not have it"));
    }
    throw new Missing(String.join(", ", reasons));
  }

  /// No builder works. The message gives each builder's reason.
  public static final class Missing extends IOException {
    Missing(String reasons) {
      super(reasons);
    }
  }

  /// Docker's client may have no daemon, or be pointed at Skein while the computer's own Docker can
  /// build.
  private static @Nullable ImageBuilder working(BuilderProgram tool) throws IOException {
    var kind = Kind.values()[NAMES.indexOf(tool.name())];
    if (kind != Kind.DOCKER) {
      return new ImageBuilder(kind, tool);
    }
    var server = server(tool);
    if (!"Skein".equals(server)) {
      return server == null ? null : new ImageBuilder(kind, tool);
    }
    for (var context : LOCAL_CONTEXTS) {
      var local =
          tool.without("DOCKER_HOST", "DOCKER_TLS", "DOCKER_TLS_VERIFY", "DOCKER_CERT_PATH")
              .with(Map.of("DOCKER_CONTEXT", context));
      server = server(local);
      if (server != null && !server.equals("Skein")) {
        return new ImageBuilder(kind, local);
      }
    }
    return null;
  }

  private static @Nullable String server(BuilderProgram docker) throws IOException {
    return docker.ask("version", "--format={{.Server.Platform.Name}}");
  }

  /// Builds for one platform, and leaves the image under its tags in the builder.
  void build(BuildSpec build, String platform, boolean cached, Consumer<String> output)
      throws IOException {
    var command = new ArrayList<String>();
    var variables = new HashMap<String, String>();
    if (kind != Kind.DOCKER) {
      // OCI's format has no HEALTHCHECK and no SHELL.
      command.addAll(List.of("build", "--layers", "--force-rm", "--format=docker"));
    } else if (tool.ask("buildx", "version") != null) {
      command.addAll(List.of("buildx", "build", "--load"));
      variables.put("BUILDX_NO_DEFAULT_ATTESTATIONS", "1");
    } else {
      command.add("build");
      if (!build.secrets().isEmpty()) {
        variables.put("DOCKER_BUILDKIT", "1");
      }
    }
    command.add("--platform=" + platform);
    if (!cached) {
      command.add("--no-cache");
    }
    build.tags().forEach(tag -> command.add("--tag=" + tag));
    var dockerfile = build.dockerfile();
    if (!build.inline().isEmpty()) {
      var directory = tool.workspace().directoryIn(tool.scratch());
      dockerfile = Files.writeString(directory.resolve("Dockerfile"), build.inline()).toString();
    }
    if (!dockerfile.isEmpty()) {
      command.add("--file=" + dockerfile);
    }
    new TreeMap<>(build.args()).forEach((key, is) -> command.add("--build-arg=" + key + "=" + is));
    new TreeMap<>(build.additionalContexts())
        .forEach((name, place) -> command.add("--build-context=" + name + "=" + place));
    for (var secret : new TreeMap<>(build.secrets()).entrySet()) {
      var variable = "SKEIN_BUILD_SECRET_" + variables.size();
      var source =
          switch (secret.getValue()) {
            case BuildSpec.Secret.InFile(var file) -> "src=" + file;
            case BuildSpec.Secret.Given(var value) -> {
              variables.put(variable, value);
              yield "env=" + variable;
            }
          };
      command.add("--secret=id=" + secret.getKey() + "," + source);
    }
    command.addAll(build.options());
    command.add(build.context());
    try {
      tool.with(variables)
          .run("building " + build.tags().getFirst() + " for " + platform, command, output);
    } catch (FailureException e) {
      if (!String.valueOf(e.getMessage()).matches("(?is).*exec format error.*")) {
        throw e;
      }
      throw new FailureException(
          """
          %s
          The builder cannot run programs for %s. On Linux, install qemu-user-static. On a Mac, \
          update and restart Docker Desktop, Colima or Podman's machine, which bring an emulator. Or \
          compile in a stage that begins with FROM --platform=$BUILDPLATFORM.\
          """
              .formatted(e.getMessage(), platform));
    }
  }

  /// The builder's description of an image; null if it has no such image.
  public @Nullable JsonElement inspect(String image) throws IOException {
    var text =
        kind == Kind.BUILDAH
            ? tool.ask("inspect", "--type=image", image)
            : tool.ask("image", "inspect", image);
    try {
      return text == null ? null : Json.parse(text);
    } catch (Json.SyntaxException e) {
      throw new IOException(tool.name() + " does not describe " + image + " as JSON", e);
    }
  }
}
