package dev.skein.cli.option;

import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;

/// A message inside a service's spec.
public enum SpecPart {
  SERVICE(""),
  AUTOSCALE("Autoscale."),
  BACKUP("VolumeBackup."),
  ENDPOINT("EndpointSpec."),
  ROLLBACK("RollbackConfig."),
  SCHEDULE("Schedule."),
  STANDBY("Standby."),
  UPDATE("UpdateConfig."),
  CONTAINER("TaskTemplate.ContainerSpec."),
  DNS("TaskTemplate.ContainerSpec.DNSConfig."),
  HEALTH("TaskTemplate.ContainerSpec.Healthcheck."),
  OWNERS("TaskTemplate.ContainerSpec.NamespaceOwners."),
  LIMITS("TaskTemplate.Resources.Limits."),
  LOG("TaskTemplate.LogDriver."),
  PLACEMENT("TaskTemplate.Placement."),
  RESERVATIONS("TaskTemplate.Resources.Reservations."),
  RESTART("TaskTemplate.RestartPolicy."),
  VM("TaskTemplate.VM.");

  private final String prefix;

  SpecPart(String prefix) {
    this.prefix = prefix;
  }

  /// Returns the JSON path from the spec to a field of this message.
  public String path(String field) {
    return prefix + field;
  }

  /// Returns this message within a spec, or an empty object outside the spec if it is absent.
  public JsonObject in(JsonObject spec) {
    return prefix.isEmpty() ? spec : Json.object(spec, prefix.substring(0, prefix.length() - 1));
  }
}
