package dev.skein.cli.command.task;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.cli.value.TemplateRuntime;
import dev.skein.model.service.RuntimeKind;

/// The cells that the listings of services and of tasks share.
public final class TaskCells {
  private TaskCells() {}

  /// The image without its digest, or `process: PROGRAM`.
  ///
  /// @param full whether to keep the digest
  public static String image(JsonObject taskTemplate, boolean full) {
    String image = Json.text(taskTemplate, "ContainerSpec.Image");
    RuntimeKind runtime = TemplateRuntime.of(taskTemplate);
    if (!runtime.hasImage()) {
      JsonArray command = Json.array(taskTemplate, "ContainerSpec.Command");
      if (command.isEmpty()) {
        command = Json.array(taskTemplate, "ContainerSpec.Args");
      }
      return command.isEmpty() ? runtime.id() : runtime.id() + ": " + command.get(0).getAsString();
    }
    int digest = image.indexOf("@sha256:");
    return full || digest < 0 ? image : image.substring(0, digest);
  }

  /// A published port as in `*:8080->80/tcp`.
  public static String port(JsonElement port) {
    String target = Json.text(port, "TargetPort") + "/" + Json.text(port, "Protocol");
    String address = Json.text(port, "HostAddr");
    String where = address.isEmpty() ? "*" : address.contains(":") ? "[" + address + "]" : address;
    return where + ":" + Json.text(port, "PublishedPort") + "->" + target;
  }
}
