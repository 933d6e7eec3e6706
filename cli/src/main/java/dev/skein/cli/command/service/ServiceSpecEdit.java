package dev.skein.cli.command.service;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.option.ContainerOptionTypes;
import dev.skein.cli.option.ContainerOptions;
import dev.skein.cli.option.ListOptionEditor;
import dev.skein.cli.option.PlacementOptions;
import dev.skein.cli.option.ReplacementOptions;
import dev.skein.cli.option.ResourceOptions;
import dev.skein.cli.option.ServiceOptions;
import dev.skein.cli.option.SpecPart;
import dev.skein.cli.value.KeyValue;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// Applies options to a service's spec, kept as the API's JSON. All other values stay, including
/// fields that this client doesn't know.
final class ServiceSpecEdit {
  /// The beginning of the paths in a container's spec.
  static final String CONTAINER = "TaskTemplate.ContainerSpec.";

  private ServiceSpecEdit() {}

  /// Applies the options that `create` and `update` share, except secrets, configs and new
  /// variables.
  static void apply(JsonObject spec, Arguments arguments) {
    ResourceOptions.LIMIT_ROWS.edit(spec, arguments);
    ReplacementOptions.RESTART_ROWS.edit(spec, arguments);
    HealthFlags.apply(spec, arguments);
    ContainerOptions.ROWS.edit(spec, arguments);
    arguments.copy("isolation", spec, CONTAINER + "Isolation");
    VmFlags.apply(spec, arguments);
    ScheduleFlags.apply(spec, arguments);
    VolumeBackupFlags.apply(spec, arguments);
    StandbyFlags.apply(spec, arguments);
    ResourceOptions.RESERVATION_ROWS.edit(spec, arguments);
    NetworkFlags.apply(spec, arguments);
    RouteFlags.apply(spec, arguments);
    ReplacementOptions.UPDATE_ROWS.edit(spec, arguments);
    ReplacementOptions.ROLLBACK_ROWS.edit(spec, arguments);
    for (JsonObject config : List.of(SpecPart.UPDATE.in(spec), SpecPart.ROLLBACK.in(spec))) {
      if (!config.isEmpty() && !config.has("Parallelism")) {
        // The API takes an absent number for 0, which means all at once.
        config.addProperty("Parallelism", 1);
      }
    }
    ServiceOptions.SERVICE_ROWS.edit(spec, arguments);
    arguments.all("replicas", Long.class).forEach(replicas -> setReplicas(spec, replicas));
    arguments.all("max-concurrent", Long.class).forEach(most -> setMaxConcurrent(spec, most));
    ServiceOptions.LABEL_ROWS.edit(spec, arguments);
    PlacementOptions.ROWS.edit(spec, arguments);
    PortFlags.apply(spec, arguments);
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
              + ServiceListCommand.mode(mode));
    }
    Json.make(mode, "Replicated").addProperty("Replicas", replicas);
  }

  private static void setMaxConcurrent(JsonObject spec, long concurrent) {
    JsonObject mode = Json.make(spec, "Mode");
    if (!mode.has("ReplicatedJob")) {
      throw new UsageException(
          "max-concurrent can only be used with replicated-job mode; this service is "
              + ServiceListCommand.mode(mode));
    }
    Json.make(mode, "ReplicatedJob").addProperty("MaxConcurrent", concurrent);
  }

  /// Adds the variables of `--env-file`, and then those of `--env` or `--env-add`. Each replaces
  /// the variable with its name.
  ///
  /// @param here gives a bare name its value
  static void addEnvironment(JsonObject spec, Arguments arguments, Map<String, String> here)
      throws IOException {
    List<String> added = new ArrayList<>();
    for (String file : arguments.texts("env-file")) {
      added.addAll(KeyValue.environmentFile(Path.of(file), here));
    }
    for (String text : ListOptionEditor.added(arguments, "env", String.class)) {
      added.add(UsageException.unless(() -> KeyValue.environment(text, here)));
    }
    JsonArray all = Json.array(spec, CONTAINER + "Env");
    for (String variable : added) {
      ContainerOptionTypes.removeVariable(all, variable.split("=", 2)[0]);
      all.add(variable);
      Json.set(spec, CONTAINER + "Env", all);
    }
  }
}
