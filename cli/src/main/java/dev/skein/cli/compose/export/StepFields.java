package dev.skein.cli.compose.export;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.cli.format.Json;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/// Writes a step of `pre_start`: how its job differs from the service.
final class StepFields {
  /// The keys that a step can't have.
  private static final Set<String> OF_SERVICES =
      Set.of("deploy", "x-skein", "healthcheck", "ports", "tty", "stdin_open");

  /// The keys that a step has only if it writes them.
  private static final Set<String> NEVER_INHERITED = Set.of("command", "hostname", "labels");

  /// The keys that steps and jobs have in place of `deploy.resources`.
  static final Map<String, String> RESOURCES =
      new TreeMap<>(
          Map.of(
              "cpus", "deploy.resources.limits.cpus",
              "mem_limit", "deploy.resources.limits.memory",
              "pids_limit", "deploy.resources.limits.pids",
              "mem_reservation", "deploy.resources.reservations.memory"));

  private StepFields() {}

  /// @param job the step's job, written as a service
  static YamlMapping step(YamlMapping job, YamlMapping service) {
    var own = containerKeys(job);
    var inherited = containerKeys(service);
    inherited.keySet().removeAll(NEVER_INHERITED);
    var step = new YamlMapping();
    var replaced = new TreeSet<>(inherited.keySet());
    own.forEach((key, value) -> {
      var before = inherited.get(key);
      var added = before == null ? value : added(key, before, value);
      // A step that shares the service's data may not inherit its entrypoint.
      if (!value.equals(before) || key.equals("entrypoint")) {
        step.json().add(key, added);
      }
      if (value.equals(before) || value.isJsonPrimitive() || !added.equals(value)) {
        replaced.remove(key);
      }
    });
    if (!inherited.containsKey("networks") && own.containsKey("networks")) {
      // The service is in the default network, or has a network_mode.
      replaced.add("networks");
    }
    return step.put(ComposeProject.NOT_INHERITED, List.copyOf(replaced))
        .put("per_replica", Json.text(job.json(), "deploy.mode").equals("global-job"));
  }

  private static Map<String, JsonElement> containerKeys(YamlMapping service) {
    var keys = new TreeMap<>(service.json().asMap());
    keys.keySet().removeAll(OF_SERVICES);
    RESOURCES.forEach((key, path) -> {
      var value = Json.at(service.json(), path);
      if (value != null) {
        keys.put(key, value);
      }
    });
    return keys;
  }

  /// What must be merged into an inherited value; the whole value if merging can't produce it.
  private static JsonElement added(String key, JsonElement inherited, JsonElement value) {
    if (key.equals("environment")
        && inherited instanceof JsonObject before
        && value instanceof JsonObject all
        && all.keySet().containsAll(before.keySet())) {
      var added = all.deepCopy();
      added.entrySet().removeIf(entry -> entry.getValue().equals(before.get(entry.getKey())));
      return added;
    }
    return value;
  }
}
