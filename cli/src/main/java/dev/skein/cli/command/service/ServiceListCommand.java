package dev.skein.cli.command.service;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.command.task.TaskCells;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ListingFlags;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// `skein service ls`
public final class ServiceListCommand {

  private ServiceListCommand() {}

  static Leaf leaf() {
    return Leaf.of("[OPTIONS]", "List services.")
        .flags(ListingFlags.FILTER, ListingFlags.FORMAT, ListingFlags.QUIET)
        .examples(
            "skein service ls",
            "skein service ls --filter label=tier=front -q",
            "skein service ls --format 'table {{.Name}}\\t{{.Replicas}}'")
        .readOnly()
        .calls((context, arguments, client) ->
            print(context, arguments, client, ListingFlags.of(arguments)));
  }

  /// Prints the services that match the filters, and returns the exit code.
  public static int print(
      CommandContext context,
      Arguments arguments,
      EngineClient client,
      Map<String, List<String>> filters)
      throws IOException {
    RequestTarget query = RequestTarget.of("/services").with("status", "true").filters(filters);
    Listing<JsonElement> listing =
        new Listing<JsonElement>("ID")
            .column("ID", service -> HumanUnits.id(Json.text(service, "ID"), arguments.is("quiet")))
            .column("Name", service -> Json.text(service, "Spec.Name"))
            .column("Mode", service -> modeAndNextRun(service, context.now()))
            .column("Replicas", ServiceListCommand::replicas)
            .column(
                "Image",
                service -> TaskCells.image(Json.object(service, "Spec.TaskTemplate"), false))
            .column("Ports", ServiceListCommand::ports)
            .addAll(client.list(query.toString()));
    return ListingFlags.print(context, arguments, listing.sortBy("Name"));
  }

  private static String modeAndNextRun(JsonElement service, Instant now) {
    String next = ScheduleFlags.next(service, now);
    return mode(Json.object(service, "Spec.Mode")) + (next == null ? "" : " (" + next + ")");
  }

  /// A service mode's name in listings and messages.
  static String mode(JsonObject mode) {
    if (mode.has("Global")) {
      return "global";
    }
    if (mode.has("ReplicatedJob")) {
      return "replicated job";
    }
    return mode.has("GlobalJob") ? "global job" : "replicated";
  }

  private static String replicas(JsonElement service) {
    long desired = Json.number(service, "ServiceStatus.DesiredTasks", 0);
    String text = Json.number(service, "ServiceStatus.RunningTasks", 0) + "/" + desired;
    if (Json.text(service, "Stopped").equals("true")) {
      text += " (stopped)";
    } else if (isJob(Json.object(service, "Spec.Mode"))) {
      long completed = Json.number(service, "ServiceStatus.CompletedTasks", 0);
      long total =
          Json.number(service, "Spec.Mode.ReplicatedJob.TotalCompletions", desired + completed);
      text += " (" + completed + "/" + total + " completed)";
    }
    long perNode = Json.number(service, "Spec.TaskTemplate.Placement.MaxReplicas", 0);
    return perNode == 0 ? text : text + " (max " + perNode + " per node)";
  }

  /// Whether tasks run until they complete.
  static boolean isJob(JsonObject mode) {
    return mode.has("ReplicatedJob") || mode.has("GlobalJob");
  }

  private static String ports(JsonElement service) {
    List<String> texts = new ArrayList<>();
    for (JsonElement port : Json.array(service, "Endpoint.Ports")) {
      if (!Json.text(port, "PublishMode").equals("host")
          && Json.number(port, "PublishedPort", 0) != 0) {
        texts.add(TaskCells.port(port));
      }
    }
    for (JsonElement route : Json.array(service, "Spec.Routes")) {
      String to = Json.text(route, "Redirect.To");
      texts.add(
          RouteFlags.address(route) + "->" + (to.isEmpty() ? Json.text(route, "TargetPort") : to));
    }
    return String.join(", ", texts);
  }
}
