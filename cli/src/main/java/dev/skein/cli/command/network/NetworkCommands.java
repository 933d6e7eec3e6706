package dev.skein.cli.command.network;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.Query;
import dev.skein.cli.command.doctor.NetworkDoctor;
import dev.skein.cli.format.Json;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Filters;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.Inspection;
import dev.skein.cli.framework.PrettyFields;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/// `skein network …`
public final class NetworkCommands {
  private static final int SHORT_ID = 12;

  private NetworkCommands() {}

  public static Group group() {
    return new Group(
        "Manage networks, in which services find each other",
        List.of(
            new Entry("create", "Create an overlay network", NetworkCreate::leaf),
            new Entry("ls", List.of("list"), "List the networks", NetworkCommands::ls),
            new Entry("inspect", "Show everything about networks", NetworkCommands::inspect),
            new Entry("rm", List.of("remove"), "Remove networks", NetworkCommands::rm),
            new Entry("prune", "Remove all unused networks", NetworkCommands::prune),
            new Entry("doctor", "Test the networks from node to node", NetworkDoctor::leaf)));
  }

  private static Leaf ls() {
    return Leaf.of("[OPTIONS]", "List the networks. A worker lists only those that it has joined.")
        .flags(Filters.FILTER, Filters.FORMAT.byDefault("table"), Filters.NO_TRUNC, Filters.QUIET)
        .examples("skein network ls", "skein network ls --filter dangling=true -q")
        .readOnly()
        .calls(
            (context, arguments, client) -> {
              Listing listing =
                  new Listing("{{.ID}}\t{{.Name}}\t{{.Driver}}\t{{.Scope}}", "ID")
                      .field("ID", "NETWORK ID")
                      .fields("Name", "Driver", "Scope", "IPv6", "Internal", "Labels")
                      .field("CreatedAt", "CREATED AT");
              client.each(
                  Query.of("/networks").filters(Filters.of(arguments)).toString(),
                  network -> listing.add(row(network, arguments.is("no-trunc"))));
              context.out().print(listing.render(arguments.text("format"), arguments.is("quiet")));
              return ExitCode.SUCCESS;
            });
  }

  private static JsonObject row(JsonElement network, boolean whole) {
    JsonObject row = new JsonObject();
    String id = Json.text(network, "Id");
    row.addProperty("ID", whole || id.length() <= SHORT_ID ? id : id.substring(0, SHORT_ID));
    for (String field : List.of("Name", "Driver", "Scope", "Internal")) {
      row.addProperty(field, Json.text(network, field));
    }
    row.addProperty("IPv6", Json.text(network, "EnableIPv6"));
    row.addProperty("CreatedAt", Json.text(network, "Created"));
    List<String> labels = new ArrayList<>();
    Json.object(network, "Labels")
        .asMap()
        .forEach((key, value) -> labels.add(key + "=" + value.getAsString()));
    row.addProperty("Labels", String.join(",", labels));
    return row;
  }

  private static Leaf inspect() {
    return Leaf.of("[OPTIONS] NETWORK [NETWORK...]", "Show everything about networks, as JSON.")
        .flags(
            Inspection.FORMAT,
            Inspection.PRETTY,
            Flag.bool("verbose", 'v', "Also show the services, and their tasks on all nodes"))
        .arguments(1, Integer.MAX_VALUE)
        .naming(Naming.NETWORKS)
        .examples("skein network inspect --pretty backend")
        .readOnly()
        .calls(
            (context, arguments, client) -> {
              String verbose = Boolean.toString(arguments.is("verbose") || arguments.is("pretty"));
              return Inspection.run(
                  context,
                  arguments,
                  "network",
                  name ->
                      client.object(
                          Query.of("/networks", name).with("verbose", verbose).toString()),
                  NetworkCommands::pretty);
            });
  }

  private static String pretty(JsonObject network) {
    PrettyFields sheet = new PrettyFields();
    sheet.line("ID", Json.text(network, "Id"));
    for (String field : List.of("Name", "Driver", "Created", "Attachable", "Internal", "Ingress")) {
      sheet.line(field, Json.text(network, field));
    }
    sheet.map("Labels", Json.object(network, "Labels"));
    sheet.map("Options", Json.object(network, "Options"));
    for (JsonElement subnet : Json.array(network, "IPAM.Config")) {
      sheet.line("Subnet", Json.text(subnet, "Subnet"));
      sheet.innerIf("Gateway", Json.text(subnet, "Gateway"));
      sheet.innerIf("IP Range", Json.text(subnet, "IPRange"));
    }
    for (var service : Json.object(network, "Services").entrySet()) {
      sheet.line("Service", service.getKey());
      sheet.innerIf("Virtual IP", Json.text(service.getValue(), "VIP"));
      for (JsonElement task : Json.array(service.getValue(), "Tasks")) {
        String note = Json.text(task, "Info.Ready").equals("true") ? "" : " (not ready)";
        sheet.inner(Json.text(task, "EndpointIP"), Json.text(task, "Name") + note);
      }
    }
    return sheet.toString();
  }

  private static Leaf rm() {
    return Leaf.of(
            "[OPTIONS] NETWORK [NETWORK...]", "Remove networks that no service or container uses.")
        .flags(Flag.bool("force", 'f', "Do not fail if a network does not exist"))
        .arguments(1, Integer.MAX_VALUE)
        .naming(Naming.NETWORKS)
        .examples("skein network rm backend")
        .calls(
            (context, arguments, client) ->
                ForEachArgument.run(
                    context,
                    arguments.positional(),
                    name -> remove(context, client, name, arguments.is("force"))));
  }

  private static void remove(
      CommandContext context, EngineClient client, String name, boolean force) throws IOException {
    try {
      client.delete(Query.of("/networks", name).toString());
      context.println(name);
    } catch (ApiException e) {
      if (!force || e.status() != 404) {
        throw e;
      }
    }
  }

  private static Leaf prune() {
    return Leaf.of("[OPTIONS]", "Remove all networks that no service or container uses.")
        .flags(
            Filters.FILTER.named("filter", "Remove only what matches label=, label!= or until="),
            Confirmation.FORCE)
        .examples("skein network prune --force --filter until=24h")
        .calls(
            (context, arguments, client) -> {
              if (!Confirmation.ask(
                  context,
                  arguments,
                  "This will remove all networks that no service or container uses.")) {
                return ExitCode.SUCCESS;
              }
              String target = Query.of("/networks/prune").filters(Filters.of(arguments)).toString();
              JsonArray deleted = Json.array(client.post(target, null), "NetworksDeleted");
              if (!deleted.isEmpty()) {
                context.println("Deleted Networks:");
              }
              deleted.forEach(name -> context.println(name.getAsString()));
              return ExitCode.SUCCESS;
            });
  }
}
