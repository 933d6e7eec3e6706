package dev.skein.cli.value;

import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.model.Defaults;

/// Recognizes tasks that are processes of the host.
public final class ProcessRuntime {
  /// The runtime's name.
  public static final String NAME = Defaults.PROCESS_RUNTIME;

  /// The placeholder image, because the API requires one.
  public static final String IMAGE = Defaults.PROCESS_IMAGE;

  private ProcessRuntime() {}

  /// Whether a task template is for a process. Checks the image too, because Docker's client and
  /// answers in Docker's format omit the runtime.
  public static boolean is(JsonObject taskTemplate) {
    return Json.text(taskTemplate, "Runtime").equals(NAME)
        || Json.text(taskTemplate, "ContainerSpec.Image").equals(IMAGE);
  }
}
