package dev.skein.cli.command.volume;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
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
import java.util.Map;

/// `skein volume …`
public final class VolumeCommands {

  /// Deleting many files takes long.
  private static final int REMOVAL_SECONDS = 3_600;

  private VolumeCommands() {}

  public static Group group() {
    return new Group(
        "Manage volumes, backups and failover",
        new Entry("create", "Create a volume", VolumeCommands::create),
        Entry.ls("List volumes", VolumeCommands::ls),
        new Entry("inspect", "Show detailed information on volumes", VolumeCommands::inspect),
        Entry.rm("Remove volumes with their data", VolumeCommands::rm),
        new Entry("prune", "Remove unused volumes", VolumeCommands::prune),
        new Entry(
            "move", "Move a volume and its replicas to another node", VolumeMoveCommands::move),
        new Entry("rename", "Rename a volume", VolumeRenameCommand::command),
        new Entry("failover", "Fail over a replica to its standby", VolumeFailoverCommand::command),
        new Entry("abandon", "Let a replica start without its data", VolumeAbandonCommand::command),
        new Entry(
            "checkpoint",
            "Create a local point-in-time copy of volumes",
            CheckpointCommands::checkpoint),
        new Entry("checkpoints", "List checkpoints", CheckpointCommands::checkpoints),
        new Entry("revert", "Revert volumes to a checkpoint", CheckpointCommands::revert),
        new Entry("backup", "Back up a volume", VolumeBackupCommands::backup),
        new Entry("forget", "Delete a volume backup", VolumeBackupCommands::forget),
        new Entry("snapshots", "List volume backups", VolumeBackupCommands::snapshots),
        new Entry(
            "restore",
            "Restore a volume, or all volumes of a lost node",
            VolumeBackupCommands::restore),
        new Entry("repository", "Manage backup repositories", RepositoryCommands::group),
        new Entry(
            "jobs",
            "List or follow moves, backups, restores and standbys",
            VolumeMoveCommands::jobs),
        new Entry("cancel", "Cancel a move, backup or restore", VolumeMoveCommands::cancel),
        new Entry(
            "recover",
            "Create a volume from a retained copy or checkpoint",
            VolumeMoveCommands::recover),
        new Entry("discard", "Delete a retained copy or checkpoint", VolumeMoveCommands::discard));
  }

  private static Leaf create() {
    return Leaf.of(
            "[OPTIONS] [VOLUME]",
            "Create a volume on this node. Services create their volumes automatically.")
        .flags(
            Flag.string("driver", 'd', "string", "Volume driver").byDefault("local"),
            Flag.pairs("label", "Volume label (KEY=VALUE)"),
            Flag.pairs("opt", 'o', "Driver option: type=, device= or o=, as in mount(8)"))
        .examples(
            "skein volume create data",
            "skein volume create -o type=nfs -o device=:/export -o o=addr=10.0.0.9 shared")
        .simpleChange()
        .calls((context, arguments, client) -> {
          JsonObject volume = new JsonObject();
          volume.addProperty("Name", String.join("", arguments.positional()));
          volume.addProperty("Driver", arguments.text("driver"));
          arguments.copyPairs("label", volume, "Labels");
          arguments.copyPairs("opt", volume, "DriverOpts");
          context.println(Json.text(client.post("/volumes/create", volume), "Name"));
          return ExitCode.SUCCESS;
        });
  }

  private static Leaf ls() {
    return Leaf.of(
            "[OPTIONS]",
            "List volumes: on a manager those of all nodes, and otherwise those of this node. With"
                + " --quiet, --format, or the filter driver or label, list only this node's unless"
                + " you add --cluster. Filters for all nodes: dangling, name, node.")
        .flags(
            ListingFlags.FILTER, ListingFlags.FORMAT, Flag.bool("quiet", 'q', "Print only names"))
        .flags(
            Flag.bool(
                "cluster", "List volumes on all nodes, with sizes, replicas, backups and standbys"))
        .examples(
            "skein volume ls",
            "skein volume ls --filter dangling=true -q",
            "skein volume ls --cluster")
        .readOnly()
        .calls(VolumeCommands::list);
  }

  private static int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    if (arguments.is("cluster")) {
      return ClusterVolumeListing.print(context, arguments, client);
    }
    if (Json.flag(client.object("/info"), "Swarm.ControlAvailable")) {
      var filters = ListingFlags.of(arguments).keySet();
      // Scripts pass the names on to "volume rm", and must not get more of them unasked.
      var isForScript = arguments.is("quiet") || arguments.has("format");
      if (filters.contains("node")
          || (!isForScript && ClusterVolumeListing.FILTERS.containsAll(filters))) {
        try {
          return ClusterVolumeListing.print(context, arguments, client);
        } catch (ApiException e) {
          if (e.status() != VolumeLookup.UNAVAILABLE || filters.contains("node")) {
            throw e;
          }
          context.warn("only this node's volumes are listed: " + e.getMessage());
        }
      } else if (!isForScript) {
        context.warn("with this filter, only this node's volumes are listed");
      }
    }
    JsonObject found = client.object(ListingFlags.target("/volumes", arguments));
    Json.texts(found, "Warnings").forEach(context::printError);
    Listing<JsonElement> listing =
        new Listing<JsonElement>("Name")
            .column("Driver", volume -> Json.text(volume, "Driver"))
            .column("Name", "VOLUME NAME", volume -> Json.text(volume, "Name"))
            .field("Scope", volume -> Json.text(volume, "Scope"))
            .field("Mountpoint", volume -> Json.text(volume, "Mountpoint"))
            .field("Labels", volume -> String.join(",", Json.pairs(volume, "Labels")));
    return ListingFlags.print(context, arguments, listing.addAll(Json.array(found, "Volumes")));
  }

  private static Leaf inspect() {
    return Leaf.of(
            "[OPTIONS] VOLUME [VOLUME...]",
            "Show detailed information on volumes, as JSON. A manager searches all nodes.")
        .flags(InspectPrinter.FORMAT, InspectPrinter.PRETTY, VolumeLookup.NODE)
        .naming(Naming.VOLUMES)
        .examples("skein volume inspect --format '{{.Mountpoint}}' data")
        .readOnly()
        .calls((context, arguments, client) -> {
          var lookup = new VolumeLookup(context, arguments, client);
          InspectPrinter.Fetch fetch =
              (_, _, name) -> client.object(lookup.findToRead(name).toString());
          return InspectPrinter.of("volume", fetch, VolumeCommands::pretty)
              .run(context, arguments, client);
        });
  }

  private static String pretty(JsonObject volume) {
    PrettyFields sheet = new PrettyFields();
    for (String field : List.of("Name", "Driver", "Mountpoint")) {
      sheet.line(field, Json.text(volume, field));
    }
    sheet.line("Created at", Json.text(volume, "CreatedAt"));
    sheet.map("Labels", volume, "Labels");
    sheet.map("Options", volume, "Options");
    return sheet.toString();
  }

  private static Leaf rm() {
    return Leaf.of(
            "[OPTIONS] VOLUME [VOLUME...]",
            "Remove volumes and their data, unless a container or service references them. A"
                + " manager searches all nodes.")
        .flags(Flag.bool("force", 'f', "Do not fail if a volume does not exist"), VolumeLookup.NODE)
        .flags(
            Flag.bool(
                "ignore-services", "Remove even if a service with no tasks references the volume"))
        .naming(Naming.VOLUMES)
        .examples("skein volume rm data", "skein volume rm --ignore-services data")
        .calls(REMOVAL_SECONDS, ForEachArgument.calling(VolumeCommands::remove));
  }

  private static void remove(
      CommandContext context, Arguments arguments, EngineClient client, String name)
      throws IOException {
    RequestTarget query =
        new VolumeLookup(context, arguments, client)
            .findToRemove(name)
            .withSwitch("ignoreServices", arguments.is("ignore-services"));
    client.delete(query.withSwitch("force", arguments.is("force")).toString());
    context.println(name);
  }

  private static Leaf prune() {
    return Leaf.of(
            "[OPTIONS]",
            "Remove this node's anonymous volumes that no container or service references.")
        .flags(
            Flag.bool("all", 'a', "Remove unused named volumes too"),
            Confirmation.FORCE,
            ListingFlags.FILTER.named(
                "filter", "Filter volumes: label=KEY[=VALUE] or label!=KEY[=VALUE]"))
        .examples("skein volume prune", "skein volume prune --all --filter label=tier=test")
        .calls(REMOVAL_SECONDS, VolumeCommands::removeUnused);
  }

  private static int removeUnused(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    Map<String, List<String>> filters = ListingFlags.of(arguments);
    if (arguments.is("all")) {
      filters.put("all", List.of("true"));
    }
    String which = filters.containsKey("all") ? "all" : "the anonymous";
    if (!Confirmation.ask(
        context,
        arguments,
        "This removes "
            + which
            + " volumes that no container or service needs, with their data.")) {
      return ExitCode.SUCCESS;
    }
    JsonElement pruned =
        client.post(RequestTarget.of("/volumes/prune").filters(filters).toString(), null);
    if (!Json.array(pruned, "VolumesDeleted").isEmpty()) {
      context.println("Deleted Volumes:");
      Json.texts(pruned, "VolumesDeleted").forEach(context::println);
      context.out().println();
    }
    context.println(
        "Total reclaimed space: " + HumanUnits.bytes(Json.number(pruned, "SpaceReclaimed", 0)));
    return ExitCode.SUCCESS;
  }
}
