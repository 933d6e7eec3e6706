package dev.skein.cli.command.service;

import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.InspectPrinter;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.cli.option.ContainerOptions;
import dev.skein.cli.option.HealthOptions;
import dev.skein.cli.option.PlacementOptions;
import dev.skein.cli.option.ReplacementOptions;
import dev.skein.cli.option.ResourceOptions;
import dev.skein.cli.option.ServiceOptions;
import dev.skein.cli.option.SpecPart;
import dev.skein.cli.value.TemplateRuntime;
import java.io.IOException;

/// `skein service inspect`
final class ServiceInspectCommand {
  private ServiceInspectCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] SERVICE [SERVICE...]", "Show detailed information on services, as JSON.")
        .flags(InspectPrinter.FORMAT, InspectPrinter.PRETTY)
        .naming(Naming.SERVICES)
        .examples(
            "skein service inspect --pretty web",
            "skein service inspect --format '{{.Spec.Mode.Replicated.Replicas}}' web")
        .readOnly()
        .calls(
            InspectPrinter.of(
                "service", ServiceInspectCommand::fetch, ServiceInspectCommand::pretty));
  }

  /// The readable text shows effective values, including defaults, and names instead of ids.
  private static JsonObject fetch(EngineClient client, Arguments arguments, String name)
      throws IOException {
    boolean readable = arguments.is("pretty");
    RequestTarget query =
        RequestTarget.of("/services", name).with("insertDefaults", Boolean.toString(readable));
    JsonObject service = client.object(query.toString());
    return readable ? NetworkFlags.named(service, client) : service;
  }

  static String pretty(JsonObject service) {
    JsonObject spec = Json.object(service, "Spec");
    PrettyFields sheet = new PrettyFields();
    sheet.line("ID", Json.text(service, "ID"));
    sheet.line("Name", Json.text(service, "Spec.Name"));
    if (Json.at(service, "Commit") != null) {
      boolean dirty = Json.text(service, "Commit.Dirty").equals("true");
      sheet.line("Commit", Json.text(service, "Commit.ID") + (dirty ? "-dirty" : ""));
    }
    ServiceOptions.LABEL_ROWS.show(spec, sheet);
    mode(service, sheet);
    sheet.section("UpdateStatus");
    sheet.innerIf("State", Json.text(service, "UpdateStatus.State"));
    sheet.innerIf("Started", Json.text(service, "UpdateStatus.StartedAt"));
    sheet.innerIf("Completed", Json.text(service, "UpdateStatus.CompletedAt"));
    sheet.innerIf("Message", Json.text(service, "UpdateStatus.Message"));
    sheet.innerIf("Waiting", Json.text(service, "UpdateStatus.Waiting"));
    PlacementOptions.ROWS.show("Placement", spec, sheet);
    if (!SpecPart.UPDATE.in(spec).isEmpty()) {
      ReplacementOptions.UPDATE_ROWS.show("UpdateConfig", spec, sheet);
    }
    if (!SpecPart.ROLLBACK.in(spec).isEmpty()) {
      ReplacementOptions.ROLLBACK_ROWS.show("RollbackConfig", spec, sheet);
    }
    if (TemplateRuntime.of(Json.object(spec, "TaskTemplate")).hasImage()) {
      sheet.heading("ContainerSpec");
      sheet.inner("Image", Json.text(SpecPart.CONTAINER.in(spec), "Image"));
    } else {
      sheet.heading("ProcessSpec");
    }
    ContainerOptions.ROWS.show(spec, sheet);
    HealthOptions.ROWS.show("Healthcheck", spec, sheet);
    ReplacementOptions.RESTART_ROWS.show("RestartPolicy", spec, sheet);
    VmFlags.show(spec, sheet);
    sheet.map("Shipped From", spec, "ShippedFrom");
    SecretAndConfigFlags.show(spec, sheet);
    ResourceOptions.RESERVATION_ROWS.show("Resource Reservations", spec, sheet);
    ResourceOptions.LIMIT_ROWS.show("Resource Limits", spec, sheet);
    NetworkFlags.show(service, sheet);
    sheet.line("Endpoint Mode", endpointMode(service));
    PortFlags.show(Json.array(service, "Endpoint.Ports"), sheet);
    RouteFlags.show(Json.array(service, "Spec.Routes"), sheet);
    return sheet.toString();
  }

  private static void mode(JsonObject service, PrettyFields sheet) {
    JsonObject mode = Json.object(service, "Spec.Mode");
    sheet.line("Service Mode", HumanUnits.capital(ServiceListCommand.mode(mode)));
    sheet.innerIf("Replicas", Json.text(mode, "Replicated.Replicas"));
    sheet.innerIf("Stopped", Json.text(service, "Stopped"));
    sheet.innerIf("Max Concurrent", Json.text(mode, "ReplicatedJob.MaxConcurrent"));
    sheet.innerIf("Total Completions", Json.text(mode, "ReplicatedJob.TotalCompletions"));
    ServiceOptions.SERVICE_ROWS.show(Json.object(service, "Spec"), sheet);
    if (Json.at(service, "JobStatus") != null) {
      sheet.heading("JobStatus");
      sheet.inner("Iteration", Json.text(service, "JobStatus.JobIteration.Index"));
      sheet.innerIf("Last Execution", Json.text(service, "JobStatus.LastExecution"));
    }
    ScheduleFlags.show(service, sheet);
    VolumeBackupFlags.show(Json.object(service, "Spec"), sheet);
    StandbyFlags.show(Json.object(service, "Spec"), sheet);
  }

  private static String endpointMode(JsonObject service) {
    String mode = Json.text(service, "Endpoint.Spec.Mode");
    return mode.isEmpty() ? "vip" : mode;
  }
}
