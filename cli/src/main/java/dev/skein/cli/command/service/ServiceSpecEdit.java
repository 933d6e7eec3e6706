package dev.skein.cli.command.service;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.value.KeyValue;
import dev.skein.cli.value.PublishedPort;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/// Applies options to a service's spec, kept as the API's JSON. All other values stay, including
/// fields that this client doesn't know.
final class ServiceSpecEdit {
  private static final String CONTAINER = "TaskTemplate.ContainerSpec";

  private final JsonObject spec;
  private final Arguments arguments;

  ServiceSpecEdit(JsonObject spec, Arguments arguments) {
    this.spec = spec;
    this.arguments = arguments;
  }

  /// Applies the options shared by `create` and `update`.
  void applyCommon() {
    text("hostname", CONTAINER, "Hostname");
    text("user", CONTAINER, "User");
    text("workdir", CONTAINER, "Dir");
    text("stop-signal", CONTAINER, "StopSignal");
    number("stop-grace-period", CONTAINER, "StopGracePeriod");
    words("entrypoint", "Command");
    words("args", "Args");
    number("limit-cpu", "TaskTemplate.Resources.Limits", "NanoCPUs");
    number("limit-memory", "TaskTemplate.Resources.Limits", "MemoryBytes");
    number("limit-pids", "TaskTemplate.Resources.Limits", "Pids");
    number("reserve-cpu", "TaskTemplate.Resources.Reservations", "NanoCPUs");
    number("reserve-memory", "TaskTemplate.Resources.Reservations", "MemoryBytes");
    text("restart-condition", "TaskTemplate.RestartPolicy", "Condition");
    number("restart-delay", "TaskTemplate.RestartPolicy", "Delay");
    number("restart-max-attempts", "TaskTemplate.RestartPolicy", "MaxAttempts");
    number("restart-window", "TaskTemplate.RestartPolicy", "Window");
    number("restart-backoff", "TaskTemplate.RestartPolicy", "MaxDelay");
    HealthFlags.apply(spec, arguments);
    ContainerFlags.apply(spec, arguments);
    ScheduleFlags.apply(spec, arguments);
    PlacementFlags.apply(spec, arguments);
    number("replicas-max-per-node", "TaskTemplate.Placement", "MaxReplicas");
    NetworkFlags.apply(spec, arguments);
    rollout("update", "UpdateConfig");
    rollout("rollback", "RollbackConfig");
    arguments.copy("max-unavailable", spec, "MaxUnavailable");
    Long replicas = arguments.get("replicas", Long.class);
    if (replicas != null) {
      setReplicas(spec, replicas);
    }
    Long concurrent = arguments.get("max-concurrent", Long.class);
    if (concurrent != null) {
      setMaxConcurrent(concurrent);
    }
  }

  /// Sets the number of tasks; for a job, the number of completions.
  ///
  /// @throws UsageException if the service is global
  static void setReplicas(JsonObject spec, long replicas) {
    JsonObject mode = Json.make(spec, "Mode");
    if (mode.has("ReplicatedJob")) {
      Json.make(mode, "ReplicatedJob").addProperty("TotalCompletions", replicas);
      return;
    }
    if (mode.size() > 0 && !mode.has("Replicated")) {
      throw new UsageException(
          "replicas can only be used with replicated or replicated-job mode; this service is "
              + ServiceListing.mode(mode));
    }
    Json.make(mode, "Replicated").addProperty("Replicas", replicas);
  }

  private void setMaxConcurrent(long concurrent) {
    JsonObject mode = Json.make(spec, "Mode");
    if (!mode.has("ReplicatedJob")) {
      throw new UsageException(
          "max-concurrent can only be used with replicated-job mode; this service is "
              + ServiceListing.mode(mode));
    }
    Json.make(mode, "ReplicatedJob").addProperty("MaxConcurrent", concurrent);
  }

  private void rollout(String prefix, String config) {
    number(prefix + "-parallelism", config, "Parallelism");
    number(prefix + "-delay", config, "Delay");
    number(prefix + "-monitor", config, "Monitor");
    text(prefix + "-failure-action", config, "FailureAction");
    text(prefix + "-order", config, "Order");
    number(prefix + "-progress-deadline", config, "ProgressDeadline");
    number(prefix + "-canary", config, "Canary");
    arguments.copy(prefix + "-max-failure-ratio", spec, config + ".MaxFailureRatio");
    JsonObject written = Json.object(spec, config);
    if (!written.isEmpty() && !written.has("Parallelism")) {
      // The API takes an absent number for 0, which means all at once.
      written.addProperty("Parallelism", 1);
    }
  }

  private void text(String flag, String parent, String field) {
    arguments.copy(flag, spec, parent + "." + field);
  }

  private void number(String flag, String parent, String field) {
    arguments.copy(flag, spec, parent + "." + field);
  }

  private void words(String flag, String field) {
    List<?> value = arguments.get(flag, List.class);
    if (value != null) {
      JsonArray words = new JsonArray();
      value.forEach(word -> words.add(String.valueOf(word)));
      Json.make(spec, CONTAINER).add(field, words);
    }
  }

  /// Adds labels to the service and to its tasks.
  void addLabels(String flag, String containerFlag) {
    for (KeyValue label : arguments.all(flag, KeyValue.class)) {
      Json.make(spec, "Labels").addProperty(label.key(), label.value());
    }
    for (KeyValue label : arguments.all(containerFlag, KeyValue.class)) {
      Json.make(spec, CONTAINER + ".Labels").addProperty(label.key(), label.value());
    }
  }

  /// Removes labels by their keys.
  void removeLabels() {
    arguments.remove("label-rm", key -> Json.object(spec, "Labels").remove(key) != null);
    arguments.remove(
        "container-label-rm", key -> Json.object(spec, CONTAINER + ".Labels").remove(key) != null);
  }

  /// Adds variables, replacing those with the same name.
  void addEnvironment(List<String> variables) {
    if (variables.isEmpty()) {
      return;
    }
    List<String> all = strings(CONTAINER + ".Env");
    for (String variable : variables) {
      String name = name(variable);
      all.removeIf(other -> name(other).equals(name));
      all.add(variable);
    }
    set(CONTAINER, "Env", all);
  }

  /// Removes variables by name.
  void removeEnvironment() {
    List<JsonElement> all = Json.array(spec, CONTAINER + ".Env").asList();
    arguments.remove(
        "env-rm", gone -> all.removeIf(variable -> name(variable.getAsString()).equals(gone)));
  }

  /// A variable's name as it is written: the daemon judges it.
  private static String name(String variable) {
    return variable.split("=", 2)[0];
  }

  /// Adds and removes constraints.
  void constraints(String addFlag, String removeFlag) {
    List<String> added = arguments.texts(addFlag);
    if (added.isEmpty() && !arguments.has(removeFlag)) {
      return;
    }
    List<String> all = strings("TaskTemplate.Placement.Constraints");
    arguments.remove(removeFlag, gone -> all.removeIf(gone::equals));
    for (String constraint : added) {
      if (!all.contains(constraint)) {
        all.add(constraint);
      }
    }
    set("TaskTemplate.Placement", "Constraints", all);
  }

  /// Adds and removes placement preferences.
  void preferences(String addFlag, String removeFlag) {
    if (!arguments.has(addFlag) && !arguments.has(removeFlag)) {
      return;
    }
    JsonArray all = Json.array(spec, "TaskTemplate.Placement.Preferences");
    arguments.remove(
        removeFlag,
        text -> {
          String gone = descriptor(text);
          return all.asList()
              .removeIf(old -> Json.text(old, "Spread.SpreadDescriptor").equals(gone));
        });
    for (String text : arguments.texts(addFlag)) {
      JsonObject preference = new JsonObject();
      Json.make(preference, "Spread").addProperty("SpreadDescriptor", descriptor(text));
      all.add(preference);
    }
    Json.make(spec, "TaskTemplate.Placement").add("Preferences", all);
  }

  private static String descriptor(String text) {
    if (!text.startsWith("spread=") || text.length() == "spread=".length()) {
      throw new UsageException(
          "invalid placement preference \"" + text + "\": want spread=node.labels.NAME");
    }
    return text.substring("spread=".length());
  }

  /// Publishes ports. Each replaces those with the same target, protocol and published port;
  /// without a published port, all with the same target and protocol.
  void addPorts(String flag) {
    for (List<?> group : arguments.all(flag, List.class)) {
      for (Object each : group) {
        PublishedPort port = (PublishedPort) each;
        removePorts(
            old ->
                Json.number(old, "TargetPort", 0) == port.target()
                    && protocol(old).equals(port.protocol())
                    && (Json.number(old, "PublishedPort", 0) == port.published()
                        || port.published() == 0));
        JsonObject endpoint = Json.make(spec, "EndpointSpec");
        JsonArray ports = Json.array(endpoint, "Ports");
        ports.add(port.toJson());
        endpoint.add("Ports", ports);
      }
    }
  }

  /// Removes ports by target, or by any form that `--publish` accepts.
  void removePorts() {
    arguments.remove("publish-rm", this::unpublish);
  }

  private boolean unpublish(String text) {
    List<PublishedPort> named;
    try {
      named = PublishedPort.parse(text);
    } catch (IllegalArgumentException e) {
      throw new UsageException(
          "invalid argument \"" + text + "\" for \"--publish-rm\" flag: " + e.getMessage());
    }
    boolean anyProtocol = text.indexOf('/') < 0 && text.indexOf('=') < 0;
    boolean removed = false;
    for (PublishedPort port : named) {
      removed |=
          removePorts(
              old ->
                  Json.number(old, "TargetPort", 0) == port.target()
                      && (anyProtocol || protocol(old).equals(port.protocol()))
                      && (port.published() == 0
                          || Json.number(old, "PublishedPort", 0) == port.published()));
    }
    return removed;
  }

  private boolean removePorts(Predicate<JsonElement> gone) {
    return Json.array(spec, "EndpointSpec.Ports").asList().removeIf(gone);
  }

  private static String protocol(JsonElement port) {
    String protocol = Json.text(port, "Protocol");
    return protocol.isEmpty() ? "tcp" : protocol;
  }

  /// Sets a list in the container's spec.
  void containerWords(String field, List<String> words) {
    set(CONTAINER, field, words);
  }

  /// Sets a text in the container's spec.
  void containerText(String field, String value) {
    Json.make(spec, CONTAINER).addProperty(field, value);
  }

  private List<String> strings(String path) {
    List<String> all = new ArrayList<>();
    Json.array(spec, path).forEach(element -> all.add(element.getAsString()));
    return all;
  }

  private void set(String parent, String field, List<String> values) {
    Json.make(spec, parent).add(field, Json.strings(values));
  }

  /// Environment variables from options; a bare name takes its value from this process.
  static List<String> environment(List<String> given, Map<String, String> here) {
    List<String> variables = new ArrayList<>();
    for (String text : given) {
      try {
        variables.add(KeyValue.environment(text, here));
      } catch (IllegalArgumentException e) {
        throw new UsageException(String.valueOf(e.getMessage()));
      }
    }
    return variables;
  }
}
