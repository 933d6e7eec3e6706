package dev.skein.api.route.image;

import static dev.skein.api.http.ApiException.badRequest;

import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.model.Defaults;
import dev.skein.proto.v1.ServiceSpec;
import java.util.regex.Pattern;

/// An image name that means "no image": its services run host processes.
///
/// Docker's clients can't name a runtime, so `docker service create skein/process sleep 100`
/// selects the process runtime by this image, with any tag. They send the words after the image as
/// `Args`, so the first is the program. `Command` and `Args` together always form the process's
/// argument vector.
public final class ProcessImage {
  static final String NAME = Defaults.PROCESS_IMAGE;
  private static final String RUNTIME = Defaults.PROCESS_RUNTIME;
  private static final Pattern PATTERN =
      Pattern.compile("(?:docker\\.io/)?" + NAME + "(?::[\\w.-]{1,128})?(?:@[\\w:+.-]{1,256})?");

  private ProcessImage() {}

  /// Removes the runtime from a task template's JSON, as the image implies it. Docker's client
  /// refuses to send back a runtime other than `container`, so it could neither scale nor update
  /// the service.
  public static void hideRuntime(JsonObject taskTemplate) {
    if (taskTemplate.get("Runtime") instanceof JsonPrimitive runtime
        && runtime.getAsString().equals(RUNTIME)) {
      taskTemplate.remove("Runtime");
    }
  }

  static boolean matches(String image) {
    return PATTERN.matcher(image).matches();
  }

  /// The spec with matching runtime and image.
  ///
  /// @throws dev.skein.api.http.ApiException 400 for the process runtime with another image
  public static ServiceSpec normalized(ServiceSpec spec) {
    var task = spec.getTaskTemplate();
    var image = task.getContainerSpec().getImage();
    var isProcessImage = matches(image);
    if (task.getRuntime().equals(RUNTIME) && !image.isEmpty() && !isProcessImage) {
      throw badRequest(
          "TaskTemplate.ContainerSpec.Image: the runtime process has no images, got "
              + image
              + ": leave it out or use "
              + NAME);
    }
    if (!isProcessImage && !task.getRuntime().equals(RUNTIME)) {
      return spec;
    }
    if (!task.getRuntime().isEmpty() && !task.getRuntime().equals(RUNTIME)) {
      throw badRequest(
          "TaskTemplate.Runtime: the image "
              + NAME
              + " runs as process, not as "
              + task.getRuntime());
    }
    var normalized = spec.toBuilder();
    normalized
        .getTaskTemplateBuilder()
        .setRuntime(RUNTIME)
        .getContainerSpecBuilder()
        .setImage(NAME);
    return normalized.build();
  }
}
