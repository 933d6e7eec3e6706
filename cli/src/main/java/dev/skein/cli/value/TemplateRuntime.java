package dev.skein.cli.value;

import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.model.service.RuntimeKind;

/// Finds the runtime of a task template.
public final class TemplateRuntime {
  private TemplateRuntime() {}

  /// Checks `VM` and the image too, because Docker's client and answers in Docker's format omit the
  /// runtime. A runtime that only a newer daemon knows counts as the default.
  public static RuntimeKind of(JsonObject taskTemplate) {
    if (Json.at(taskTemplate, "VM") != null) {
      return RuntimeKind.VM;
    }
    RuntimeKind kind = ofImage(Json.text(taskTemplate, "ContainerSpec.Image"));
    return kind.hasImage()
        ? RuntimeKind.named(Json.text(taskTemplate, "Runtime")).orElse(RuntimeKind.DEFAULT)
        : kind;
  }

  /// The runtime that an image's name stands for.
  public static RuntimeKind ofImage(String image) {
    for (RuntimeKind kind : RuntimeKind.values()) {
      if (!kind.hasImage() && kind.placeholderImage().equals(image)) {
        return kind;
      }
    }
    return RuntimeKind.DEFAULT;
  }
}
