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

/// Applies options to a service's spec, kept as the API's JSON. All other values stay, including
/// fields that this client doesn't know.
final class ServiceSpecEdit {
  /// The beginning of the paths in a container's spec.
  static final String CONTAINER = "TaskTemplate.ContainerSpec.";

  private final JsonObject spec;
  private final Arguments arguments;

  ServiceSpecEdit(JsonObject spec, Arguments arguments) {
    this.spec = spec;
    this.arguments = arguments;
  }

  /// Applies the options shared by `create` and `update`.
  void applyCommon() {
    copy("hostname", CONTAINER + "Hostname");
    copy("user", CONTAINER + "User");
    copy("workdir", CONTAINER + "Dir");
    copy("stop-signal", CONTAINER + "StopSignal");
    copy("stop-grace-period", CONTAINER + "StopGracePeriod");
    copy("entrypoint", CONTAINER + "Command");
    copy("args", CONTAINER + "Args");
    copy("limit-cpu", "TaskTemplate.Resources.Limits.NanoCPUs");
    copy("limit-memory", "TaskTemplate.Resources.Limits.MemoryBytes");
    copy("limit-pids", "TaskTemplate.Resources.Limits.Pids");
    copy("reserve-cpu", "TaskTemplate.Resources.Reservations.NanoCPUs");
    copy("reserve-memory", "TaskTemplate.Resources.Reservations.MemoryBytes");
    copy("restart-condition", "TaskTemplate.RestartPolicy.Condition");
    copy("restart-delay", "TaskTemplate.RestartPolicy.Delay");
    copy("restart-max-attempts", "TaskTemplate.RestartPolicy.MaxAttempts");
    copy("restart-window", "TaskTemplate.RestartPolicy.Window");
    copy("restart-backoff", "TaskTemplate.RestartPolicy.MaxDelay");
    HealthFlags.apply(spec, arguments);
    ContainerFlags.apply(spec, arguments);
    VmFlags.apply(Json.object(spec, "TaskTemplate"), arguments);
    ScheduleFlags.apply(spec, arguments);
    VolumeBackupFlags.apply(spec, arguments);
    PlacementFlags.apply(spec, arguments);
    copy("replicas-max-per-node", "TaskTemplate.Placement.MaxReplicas");
    NetworkFlags.apply(spec, arguments);
    RouteFlags.apply(spec, arguments);
    rollout("update", "UpdateConfig");
    rollout("rollback", "RollbackConfig");
    copy("max-unavailable", "MaxUnavailable");
    arguments.all("replicas", Long.class).forEach(replicas -> setReplicas(spec, replicas));
    arguments.all("max-concurrent", Long.class).forEach(this::setMaxConcurrent);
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
    copy(prefix + "-parallelism", config + ".Parallelism");
    copy(prefix + "-delay", config + ".Delay");
    copy(prefix + "-monitor", config + ".Monitor");
    copy(prefix + "-failure-action", config + ".FailureAction");
    copy(prefix + "-order", config + ".Order");
    copy(prefix + "-progress-deadline", config + ".ProgressDeadline");
    copy(prefix + "-canary", config + ".Canary");
    copy(prefix + "-max-failure-ratio", config + ".MaxFailureRatio");
    JsonObject written = Json.object(spec, config);
    if (!written.isEmpty() && !written.has("Parallelism")) {
      // The API takes an absent number for 0, which means all at once.
      written.addProperty("Parallelism", 1);
    }
  }

  private void copy(String flag, String path) {
    arguments.copy(flag, spec, path);
  }

  /// Adds labels to the service and to its tasks.
  void addLabels(String flag, String containerFlag) {
    arguments.copyPairs(flag, spec, "Labels");
    arguments.copyPairs(containerFlag, spec, CONTAINER + "Labels");
  }

  /// Removes labels by their keys.
  void removeLabels() {
    arguments.remove("label-rm", key -> Json.object(spec, "Labels").remove(key) != null);
    arguments.remove(
        "container-label-rm", key -> Json.object(spec, CONTAINER + "Labels").remove(key) != null);
  }

  /// Adds variables, replacing those with the same name.
  void addEnvironment(List<String> variables) {
    if (variables.isEmpty()) {
      return;
    }
    List<String> all = Json.texts(spec, CONTAINER + "Env");
    for (String variable : variables) {
      String name = name(variable);
      all.removeIf(other -> name(other).equals(name));
      all.add(variable);
    }
    Json.set(spec, CONTAINER + "Env", all);
  }

  /// Removes variables by name.
  void removeEnvironment() {
    List<JsonElement> all = Json.array(spec, CONTAINER + "Env").asList();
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
    List<String> all = Json.texts(spec, "TaskTemplate.Placement.Constraints");
    arguments.remove(removeFlag, gone -> all.removeIf(gone::equals));
    for (String constraint : added) {
      if (!all.contains(constraint)) {
        all.add(constraint);
      }
    }
    Json.set(spec, "TaskTemplate.Placement.Constraints", all);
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
  /// without a published port, all with the same target and protocol. Those with an address leave
  /// each other alone, so that one command can give a port several.
  void addPorts(String flag) {
    List<JsonElement> added = new ArrayList<>();
    for (List<?> group : arguments.all(flag, List.class)) {
      for (Object each : group) {
        PublishedPort port = (PublishedPort) each;
        JsonArray ports = Json.array(spec, "EndpointSpec.Ports");
        ports
            .asList()
            .removeIf(
                old -> names(port, false, old) && !(added.contains(old) && isElsewhere(port, old)));
        added.add(port.toJson());
        ports.add(added.getLast());
        Json.set(spec, "EndpointSpec.Ports", ports);
      }
    }
  }

  private static boolean isElsewhere(PublishedPort port, JsonElement other) {
    return !port.address().isEmpty() && !port.address().equals(Json.text(other, "HostAddr"));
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
      throw UsageException.invalid(text, "--publish-rm", e.getMessage());
    }
    boolean anyProtocol = text.indexOf('/') < 0 && text.indexOf('=') < 0;
    boolean removed = false;
    for (PublishedPort port : named) {
      removed |=
          Json.array(spec, "EndpointSpec.Ports")
              .asList()
              .removeIf(old -> names(port, anyProtocol, old) && !isElsewhere(port, old));
    }
    return removed;
  }

  private static boolean names(PublishedPort port, boolean anyProtocol, JsonElement old) {
    return Json.number(old, "TargetPort", 0) == port.target()
        && (anyProtocol || protocol(old).equals(port.protocol()))
        && (port.published() == 0 || Json.number(old, "PublishedPort", 0) == port.published());
  }

  private static String protocol(JsonElement port) {
    String protocol = Json.text(port, "Protocol");
    return protocol.isEmpty() ? "tcp" : protocol;
  }

  /// The environment variables of an option; a bare name takes its value from this process.
  List<String> environment(String flag, Map<String, String> here) {
    return UsageException.unless(
        () ->
            arguments.texts(flag).stream().map(text -> KeyValue.environment(text, here)).toList());
  }
}
