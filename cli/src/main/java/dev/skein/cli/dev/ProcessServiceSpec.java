package dev.skein.cli.dev;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.cli.format.Json;
import dev.skein.model.service.RuntimeKind;
import java.time.Duration;
import java.util.List;

/// Builds the spec of a replicated service of host processes, for experiments and benchmarks.
///
/// @param spec in the API's format; every method changes it
public record ProcessServiceSpec(JsonObject spec) {
  /// A service whose replicas run `command`.
  public static ProcessServiceSpec of(String name, long replicas, List<String> command) {
    var spec = new JsonObject();
    spec.addProperty("Name", name);
    Json.make(spec, "Mode.Replicated").addProperty("Replicas", replicas);
    Json.make(spec, "TaskTemplate").addProperty("Runtime", RuntimeKind.PROCESS.id());
    var container = Json.make(spec, "TaskTemplate.ContainerSpec");
    container.addProperty("Image", RuntimeKind.PROCESS.placeholderImage());
    container.add("Command", Json.strings(command));
    return new ProcessServiceSpec(spec);
  }

  /// A service whose replicas do nothing for more than a day.
  public static ProcessServiceSpec sleeping(String name, long replicas) {
    return of(name, replicas, List.of("sleep", "100000"));
  }

  /// The spec of a service without tasks that holds a number in its label `n`.
  public static JsonObject counter(String name, long n) {
    return sleeping(name, 0).label("n", Long.toString(n)).spec();
  }

  /// Adds a label to the service.
  public ProcessServiceSpec label(String key, String value) {
    Json.make(spec, "Labels").addProperty(key, value);
    return this;
  }

  /// Sets the only placement constraint.
  public ProcessServiceSpec on(String constraint) {
    Json.make(spec, "TaskTemplate.Placement").add("Constraints", Json.strings(List.of(constraint)));
    return this;
  }

  /// Sets the delay before a restart.
  public ProcessServiceSpec restartDelay(Duration delay) {
    Json.make(spec, "TaskTemplate.RestartPolicy").addProperty("Delay", delay.toNanos());
    return this;
  }

  /// Sets the stop grace period.
  public ProcessServiceSpec stopGrace(Duration grace) {
    Json.make(spec, "TaskTemplate.ContainerSpec").addProperty("StopGracePeriod", grace.toNanos());
    return this;
  }

  /// Publishes the tasks' port 80 through the mesh.
  public ProcessServiceSpec publish(int port) {
    return with(
        "EndpointSpec",
        "{Ports: [{Protocol: tcp, TargetPort: 80, PublishedPort: %d}]}".formatted(port));
  }

  /// Adds the members of a JSON object to the object at a path.
  public ProcessServiceSpec with(String path, String json) {
    JsonParser.parseString(json).getAsJsonObject().asMap().forEach(Json.make(spec, path)::add);
    return this;
  }
}
