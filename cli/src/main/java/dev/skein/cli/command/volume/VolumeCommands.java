package dev.skein.cli.command.volume;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.Query;
import dev.skein.cli.format.Human;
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
import dev.skein.cli.framework.Filters;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.Inspection;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.cli.value.KeyValue;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;

/// `skein volume …`
public final class VolumeCommands {

  /// Deleting many files takes long.
  private static final int REMOVAL_SECONDS = 3_600;

  private VolumeCommands() {}

  public static Group group() {
    return new Group(
        "Manage the volumes of this node",
        List.of(
            new Entry("create", "Create a volume", VolumeCommands::create),
            new Entry("ls", List.of("list"), "List the volumes", VolumeCommands::ls),
            new Entry("inspect", "Show everything about volumes", VolumeCommands::inspect),
            new Entry(
                "rm", List.of("remove"), "Remove volumes with their data", VolumeCommands::rm),
            new Entry("prune", "Remove unused volumes", VolumeCommands::prune)));
  }

  private static Leaf create() {
    return Leaf.of(
            "[OPTIONS] [VOLUME]",
            "Create a volume on this node. Services make theirs by themselves.")
        .flags(
            Flag.string("driver", 'd', "string", "Driver of the volume").byDefault("local"),
            Flag.list("label", "list", "Label of the volume (KEY=VALUE)").reading(KeyValue::parse),
            Flag.list("opt", 'o', "list", "What to mount: type=, device= and o=, as for mount(8)")
                .reading(KeyValue::parse))
        .arguments(0, 1)
        .examples(
            "skein volume create data",
            "skein volume create -o type=nfs -o device=:/export -o o=addr=10.0.0.9 shared")
        .calls(
            (context, arguments, client) -> {
              JsonObject volume = new JsonObject();
              volume.addProperty("Name", String.join("", arguments.positional()));
              volume.addProperty("Driver", arguments.text("driver"));
              for (KeyValue label : arguments.all("label", KeyValue.class)) {
                Json.make(volume, "Labels").addProperty(label.key(), label.value());
              }
              for (KeyValue option : arguments.all("opt", KeyValue.class)) {
                Json.make(volume, "DriverOpts").addProperty(option.key(), option.value());
              }
              context.println(Json.text(client.post("/volumes/create", volume), "Name"));
              return ExitCode.SUCCESS;
            });
  }

  private static Leaf ls() {
    return Leaf.of(
            "[OPTIONS]", "List the volumes of this node. Filters: dangling, driver, label, name.")
        .flags(
            Filters.FILTER,
            Filters.FORMAT.byDefault("table"),
            Flag.bool("quiet", 'q', "Print only names"))
        .examples("skein volume ls", "skein volume ls --filter dangling=true -q")
        .readOnly()
        .calls(
            (context, arguments, client) -> {
              Listing listing =
                  new Listing("{{.Driver}}\t{{.Name}}", "Name")
                      .fields("Driver")
                      .field("Name", "VOLUME NAME")
                      .fields("Scope", "Mountpoint", "Labels");
              JsonObject found =
                  client.object(Query.of("/volumes").filters(Filters.of(arguments)).toString());
              Json.array(found, "Volumes").forEach(volume -> listing.add(row(volume)));
              Json.array(found, "Warnings")
                  .forEach(warning -> context.printError(warning.getAsString()));
              context.out().print(listing.render(arguments.text("format"), arguments.is("quiet")));
              return ExitCode.SUCCESS;
            });
  }

  private static JsonObject row(JsonElement volume) {
    JsonObject row = new JsonObject();
    for (String field : List.of("Driver", "Name", "Scope", "Mountpoint")) {
      row.addProperty(field, Json.text(volume, field));
    }
    StringJoiner labels = new StringJoiner(",");
    Json.object(volume, "Labels")
        .asMap()
        .forEach((key, value) -> labels.add(key + "=" + value.getAsString()));
    row.addProperty("Labels", labels.toString());
    return row;
  }

  private static Leaf inspect() {
    return Leaf.of("[OPTIONS] VOLUME [VOLUME...]", "Show everything about volumes, as JSON.")
        .flags(Inspection.FORMAT, Inspection.PRETTY)
        .arguments(1, Integer.MAX_VALUE)
        .naming(Naming.VOLUMES)
        .examples("skein volume inspect --format '{{.Mountpoint}}' data")
        .readOnly()
        .calls(Inspection.of("volume", "/volumes", VolumeCommands::pretty));
  }

  private static String pretty(JsonObject volume) {
    PrettyFields sheet = new PrettyFields();
    for (String field : List.of("Name", "Driver", "Mountpoint")) {
      sheet.line(field, Json.text(volume, field));
    }
    sheet.line("Created at", Json.text(volume, "CreatedAt"));
    sheet.map("Labels", Json.object(volume, "Labels"));
    sheet.map("Options", Json.object(volume, "Options"));
    return sheet.toString();
  }

  private static Leaf rm() {
    return Leaf.of(
            "[OPTIONS] VOLUME [VOLUME...]",
            "Remove volumes with their data, unless a container has them.")
        .flags(Flag.bool("force", 'f', "Do not fail for a volume that does not exist"))
        .arguments(1, Integer.MAX_VALUE)
        .naming(Naming.VOLUMES)
        .examples("skein volume rm data")
        .does(
            (context, arguments) -> {
              String force = Boolean.toString(arguments.is("force"));
              try (EngineClient client = context.client(REMOVAL_SECONDS)) {
                return ForEachArgument.run(
                    context,
                    arguments.positional(),
                    name -> {
                      client.delete(Query.of("/volumes", name).with("force", force).toString());
                      context.println(name);
                    });
              }
            });
  }

  private static Leaf prune() {
    return Leaf.of("[OPTIONS]", "Remove the anonymous volumes that no container has.")
        .flags(
            Flag.bool("all", 'a', "Remove unused named volumes too"),
            Confirmation.FORCE,
            Filters.FILTER.named(
                "filter", "Only volumes with label=KEY[=VALUE] or label!=KEY[=VALUE]"))
        .examples("skein volume prune", "skein volume prune --all --filter label=tier=test")
        .does(VolumeCommands::removeUnused);
  }

  private static int removeUnused(CommandContext context, Arguments arguments) throws IOException {
    Map<String, List<String>> filters = new HashMap<>(Filters.of(arguments));
    if (arguments.is("all")) {
      filters.put("all", List.of("true"));
    }
    String which = filters.containsKey("all") ? "all" : "the anonymous";
    if (!Confirmation.ask(
        context,
        arguments,
        "This removes " + which + " volumes that no container has, with their data.")) {
      return ExitCode.SUCCESS;
    }
    try (EngineClient client = context.client(REMOVAL_SECONDS)) {
      JsonElement pruned =
          client.post(Query.of("/volumes/prune").filters(filters).toString(), null);
      if (!Json.array(pruned, "VolumesDeleted").isEmpty()) {
        context.println("Deleted Volumes:");
        Json.array(pruned, "VolumesDeleted").forEach(name -> context.println(name.getAsString()));
        context.out().println();
      }
      context.println(
          "Total reclaimed space: " + Human.bytes(Json.number(pruned, "SpaceReclaimed", 0)));
    }
    return ExitCode.SUCCESS;
  }
}
