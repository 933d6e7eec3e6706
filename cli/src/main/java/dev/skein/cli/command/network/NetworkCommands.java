package dev.skein.cli.command.network;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.command.doctor.NetworkDoctorCommand;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.InspectPrinter;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.cli.framework.PrettyFields;
import java.io.IOException;
import java.util.List;
import java.util.Set;

/// `skein network …`
public final class NetworkCommands {

  private NetworkCommands() {}

  public static Group group() {
    return new Group(
        "Manage networks",
        new Entry("create", "Create an overlay or LAN network", NetworkCreateCommand::leaf),
        Entry.ls("List networks", NetworkCommands::ls),
        new Entry("inspect", "Show detailed information on networks", NetworkCommands::inspect),
        Entry.rm("Remove networks", NetworkCommands::rm),
        new Entry("prune", "Remove all unused networks", NetworkCommands::prune),
        new Entry("doctor", "Test overlay connectivity between nodes", NetworkDoctorCommand::leaf));
  }

  private static Leaf ls() {
    return Leaf.of("[OPTIONS]", "List networks. A worker lists only those that it has joined.")
        .flags(ListingFlags.FILTER, ListingFlags.FORMAT, ListingFlags.NO_TRUNC, ListingFlags.QUIET)
        .examples("skein network ls", "skein network ls --filter dangling=true -q")
        .readOnly()
        .calls(NetworkCommands::list);
  }

  private static int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    boolean full = arguments.is("no-trunc");
    Listing<JsonElement> listing =
        new Listing<JsonElement>("ID")
            .column("ID", "NETWORK ID", network -> HumanUnits.id(Json.text(network, "Id"), full))
            .column("Name", network -> Json.text(network, "Name"))
            .column("Driver", network -> Json.text(network, "Driver"))
            .column("Scope", network -> Json.text(network, "Scope"))
            .field("IPv6", network -> Json.text(network, "EnableIPv6"))
            .field("Internal", network -> Json.text(network, "Internal"))
            .field("Labels", network -> String.join(",", Json.pairs(network, "Labels")))
            .field("CreatedAt", "CREATED AT", network -> Json.text(network, "Created"))
            .addAll(client.list(ListingFlags.target("/networks", arguments)));
    return ListingFlags.print(context, arguments, listing);
  }

  private static Leaf inspect() {
    return Leaf.of(
            "[OPTIONS] NETWORK [NETWORK...]", "Show detailed information on networks, as JSON.")
        .flags(
            InspectPrinter.FORMAT,
            InspectPrinter.PRETTY,
            Flag.bool("verbose", 'v', "Also show the services, and their tasks on all nodes"))
        .naming(Naming.NETWORKS)
        .examples("skein network inspect --pretty backend")
        .readOnly()
        .calls(InspectPrinter.of("network", NetworkCommands::fetch, NetworkCommands::pretty));
  }

  private static JsonObject fetch(EngineClient client, Arguments arguments, String name)
      throws IOException {
    String verbose = Boolean.toString(arguments.is("verbose") || arguments.is("pretty"));
    return client.object(RequestTarget.of("/networks", name).with("verbose", verbose).toString());
  }

  private static String pretty(JsonObject network) {
    PrettyFields sheet = new PrettyFields();
    sheet.line("ID", Json.text(network, "Id"));
    for (String field : List.of("Name", "Driver", "Created", "Attachable", "Internal", "Ingress")) {
      sheet.line(field, Json.text(network, field));
    }
    sheet.map("Labels", network, "Labels");
    sheet.map("Options", network, "Options");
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
        String address = Json.text(task, "EndpointIP");
        sheet.inner(address.isEmpty() ? "Guest" : address, Json.text(task, "Name") + note);
      }
    }
    return sheet.toString();
  }

  private static Leaf rm() {
    return Leaf.of(
            "[OPTIONS] NETWORK [NETWORK...]", "Remove networks that no service or container uses.")
        .flags(Flag.bool("force", 'f', "Do not fail if a network does not exist"))
        .naming(Naming.NETWORKS)
        .examples("skein network rm backend")
        .simpleChange()
        .calls(ForEachArgument.calling(NetworkCommands::remove));
  }

  private static void remove(
      CommandContext context, Arguments arguments, EngineClient client, String name)
      throws IOException {
    Set<Integer> ignored = arguments.is("force") ? Set.of(404) : Set.of();
    ApiException.unless(
            ignored, () -> client.delete(RequestTarget.of("/networks", name).toString()))
        .ifPresent(_ -> context.println(name));
  }

  private static Leaf prune() {
    return Leaf.of("[OPTIONS]", "Remove all networks that no service or container uses.")
        .flags(
            ListingFlags.FILTER.named("filter", "Filter networks: label=, label!= or until="),
            Confirmation.FORCE)
        .examples("skein network prune --force --filter until=24h")
        .calls((context, arguments, client) -> {
          if (!Confirmation.ask(
              context,
              arguments,
              "This will remove all networks that no service or container uses.")) {
            return ExitCode.SUCCESS;
          }
          JsonElement pruned = client.post(ListingFlags.target("/networks/prune", arguments), null);
          List<String> deleted = Json.texts(pruned, "NetworksDeleted");
          if (!deleted.isEmpty()) {
            context.println("Deleted Networks:");
          }
          deleted.forEach(context::println);
          return ExitCode.SUCCESS;
        });
  }
}
