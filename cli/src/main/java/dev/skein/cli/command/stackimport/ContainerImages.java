package dev.skein.cli.command.stackimport;

import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.FailureException;
import java.io.IOException;

/// Finds the image that a container of Docker runs.
///
/// In the containerd store, an image's id is the digest of its index. An unchanged build makes a
/// new index for the same manifest, and Docker forgets the old id while the container keeps
/// running.
final class ContainerImages {
  private ContainerImages() {}

  /// Returns the image as Docker inspects it.
  ///
  /// @param recreate the command that replaces the container
  /// @throws FailureException if Docker no longer has the image
  static JsonObject of(EngineClient docker, JsonObject container, String recreate)
      throws IOException {
    var byId = docker.find("/images/" + Json.text(container, "Image") + "/json");
    if (byId.isPresent()) {
      return byId.get();
    }
    var manifest = Json.text(container, "ImageManifestDescriptor.digest");
    var tag = Json.text(container, "Config.Image");
    return docker
        .find("/images/" + tag + "/json?manifests=1")
        .filter(image ->
            Json.array(image, "Manifests").asList().stream()
                .anyMatch(it -> Json.text(it, "ID").equals(manifest)))
        .orElseThrow(() ->
            new FailureException(
                ("Docker no longer has the image that the container %s runs. Save what it has"
                        + " written outside its named volumes and bind mounts, recreate it from"
                        + " the current %s with \"%s\", and repeat this command.")
                    .formatted(Json.text(container, "Name").substring(1), tag, recreate)));
  }
}
