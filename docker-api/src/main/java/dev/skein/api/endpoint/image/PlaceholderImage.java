package dev.skein.api.endpoint.image;

import static dev.skein.api.http.ApiException.badRequest;

import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.ServiceSpec;
import java.util.Optional;
import java.util.regex.Pattern;

/// An image name that means "no image": its services run host processes.
///
/// Docker's clients can't name a runtime, so `docker service create skein/process sleep 100`
/// selects the process runtime by this image, with any tag. They send the words after the image as
/// `Args`, so the first is the program. `Command` and `Args` together always form the process's
/// argument vector. Each runtime without images has such a name.
public final class PlaceholderImage {
  private static final Pattern PATTERN =
      Pattern.compile("(?:docker\\.io/)?skein/([a-z]+)(?::[\\w.-]{1,128})?(?:@[\\w:+.-]{1,256})?");

  private PlaceholderImage() {}

  /// Removes the runtime from a task template's JSON, as the image or `VM` implies it. Docker's
  /// client refuses to send back a runtime other than `container`, so it could neither scale nor
  /// update the service.
  public static void hideRuntime(JsonObject taskTemplate) {
    if (taskTemplate.get("Runtime") instanceof JsonPrimitive runtime
        && (withoutImages(runtime.getAsString()).isPresent() || taskTemplate.has("VM"))) {
      taskTemplate.remove("Runtime");
    }
  }

  static boolean matches(String image) {
    return selectedBy(image).isPresent();
  }

  private static Optional<RuntimeKind> selectedBy(String image) {
    var match = PATTERN.matcher(image);
    return match.matches() ? withoutImages(match.group(1)) : Optional.empty();
  }

  private static Optional<RuntimeKind> withoutImages(String runtime) {
    return RuntimeKind.named(runtime).filter(kind -> !kind.hasImage());
  }

  /// The spec with matching runtime and image.
  ///
  /// @throws dev.skein.api.http.ApiException 400 for the process runtime with another image
  public static ServiceSpec normalized(ServiceSpec spec) {
    var task = spec.getTaskTemplate();
    if (task.hasVm() && task.getRuntime().isEmpty()) {
      var machine = task.toBuilder().setRuntime(RuntimeKind.VM.id());
      return normalized(spec.toBuilder().setTaskTemplate(machine).build());
    }
    var image = task.getContainerSpec().getImage();
    var runtime = selectedBy(image).or(() -> withoutImages(task.getRuntime())).orElse(null);
    if (runtime == null) {
      return spec;
    }
    if (!image.isEmpty() && !matches(image)) {
      throw badRequest(
          "TaskTemplate.ContainerSpec.Image: the runtime %s has no images, got %s: leave it out or use %s"
              .formatted(runtime.id(), image, runtime.placeholderImage()));
    }
    if (!task.getRuntime().isEmpty() && !task.getRuntime().equals(runtime.id())) {
      throw badRequest(
          "TaskTemplate.Runtime: the image %s runs as %s, not as %s"
              .formatted(runtime.placeholderImage(), runtime.id(), task.getRuntime()));
    }
    var normalized = spec.toBuilder();
    normalized
        .getTaskTemplateBuilder()
        .setRuntime(runtime.id())
        .getContainerSpecBuilder()
        .setImage(runtime.placeholderImage());
    return normalized.build();
  }
}
