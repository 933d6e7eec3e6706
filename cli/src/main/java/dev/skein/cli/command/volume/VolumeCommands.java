package dev.skein.cli.command.volume;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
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
        "Manage volumes",
        new Entry("create", "Create a volume", VolumeCommands::create),
        Entry.ls("List the volumes", VolumeCommands::ls),
        new Entry("inspect", "Show everything about volumes", VolumeCommands::inspect),
        Entry.rm("Remove volumes with their data", VolumeCommands::rm),
        new Entry("prune", "Remove unused volumes", VolumeCommands::prune),
        new Entry(
            "move", "Move a volume and its replicas to another node", VolumeMoveCommands::move),
        new Entry(
            "failover",
            "Start a lost node's replica on its standby",
            VolumeFailoverCommand::command),
        new Entry(
            "checkpoint",
            "Keep one instant of volumes on their node",
            CheckpointCommands::checkpoint),
        new Entry("checkpoints", "List the checkpoints", CheckpointCommands::checkpoints),
        new Entry("revert", "Return volumes to a checkpoint", CheckpointCommands::revert),
        new Entry("backup", "Back up a volume", VolumeBackupCommands::backup),
        new Entry("forget", "Remove a backup of a volume", VolumeBackupCommands::forget),
        new Entry("snapshots", "List the backups of volumes", VolumeBackupCommands::snapshots),
        new Entry(
            "restore", "Restore a volume, or all of a lost node", VolumeBackupCommands::restore),
        new Entry("repository", "Manage the places for backups", RepositoryCommands::group),
        new Entry(
            "jobs",
            "List or follow moves, backups, restores and standbys",
            VolumeMoveCommands::jobs),
        new Entry(
            "cancel", "Undo an unfinished move, backup or restore", VolumeMoveCommands::cancel),
        new Entry(
            "recover", "Make a volume of an old copy or a checkpoint", VolumeMoveCommands::recover),
        new Entry("discard", "Delete an old copy or a checkpoint", VolumeMoveCommands::discard));
  }

  private static Leaf create() {
    return Leaf.of(
            "[OPTIONS] [VOLUME]",
            "Create a volume on this node. Services make theirs by themselves.")
        .flags(
            Flag.string("driver", 'd', "string", "Driver of the volume").byDefault("local"),
            Flag.pairs("label", "Label of the volume (KEY=VALUE)"),
            Flag.pairs("opt", 'o', "What to mount: type=, device= and o=, as for mount(8)"))
        .examples(
            "skein volume create data",
            "skein volume create -o type=nfs -o device=:/export -o o=addr=10.0.0.9 shared")
        .calls(
            (context, arguments, client) -> {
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
            "List the volumes of this node. Filters: dangling, driver, label, name;"
                + " with --cluster: dangling, name, node.")
        .flags(
            ListingFlags.FILTER, ListingFlags.FORMAT, Flag.bool("quiet", 'q', "Print only names"))
        .flags(
            Flag.bool(
                "cluster", "List all nodes' volumes, with sizes, replicas, backups and standbys"))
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
      return VolumeBackupCommands.ofNewDaemon(ClusterVolumeListing::print)
          .run(context, arguments, client);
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
    return Leaf.of("[OPTIONS] VOLUME [VOLUME...]", "Show everything about volumes, as JSON.")
        .flags(InspectPrinter.FORMAT, InspectPrinter.PRETTY)
        .naming(Naming.VOLUMES)
        .examples("skein volume inspect --format '{{.Mountpoint}}' data")
        .readOnly()
        .calls(
            InspectPrinter.of("volume", InspectPrinter.below("/volumes"), VolumeCommands::pretty));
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
            "Remove volumes with their data, unless a container has them or a service refers to"
                + " them.")
        .flags(Flag.bool("force", 'f', "Do not fail for a volume that does not exist"))
        .flags(
            Flag.bool(
                "ignore-services", "Remove a volume although a service without tasks refers to it"))
        .naming(Naming.VOLUMES)
        .examples("skein volume rm data", "skein volume rm --ignore-services data")
        .calls(REMOVAL_SECONDS, ForEachArgument.calling(VolumeCommands::remove));
  }

  private static void remove(
      CommandContext context, Arguments arguments, EngineClient client, String name)
      throws IOException {
    RequestTarget query =
        RequestTarget.of("/volumes", name)
            .withSwitch("ignoreServices", arguments.is("ignore-services"));
    client.delete(query.withSwitch("force", arguments.is("force")).toString());
    context.println(name);
  }

  private static Leaf prune() {
    return Leaf.of(
            "[OPTIONS]",
            "Remove the anonymous volumes that no container has and no service refers to.")
        .flags(
            Flag.bool("all", 'a', "Remove unused named volumes too"),
            Confirmation.FORCE,
            ListingFlags.FILTER.named(
                "filter", "Only volumes with label=KEY[=VALUE] or label!=KEY[=VALUE]"))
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
