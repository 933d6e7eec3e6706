package dev.skein.cli.command.image;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RegistryLoginStore;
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
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.InspectPrinter;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.cli.framework.UsageException;
import dev.skein.model.image.ImageName;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// `skein image …`
public final class ImageCommands {

  /// Removing large images from a slow disk takes minutes.
  private static final int REMOVAL_SECONDS = 900;

  private ImageCommands() {}

  public static Group group() {
    return new Group(
        "Manage node and cluster images",
        Entry.ls("List images", ImageCommands::ls),
        new Entry("pull", "Download an image from a registry", ImageCommands::pull),
        new Entry("push", "Upload a local image to the cluster", ImageTransferCommands::push),
        new Entry("load", "Load images from an archive", ImageTransferCommands::load),
        new Entry(
            "import",
            "Create an image from a root file system or a VM",
            ImageTransferCommands::importFiles),
        new Entry("tag", "Tag an image", ImageTransferCommands::tag),
        new Entry("save", "Save images to an archive", ImageTransferCommands::save),
        new Entry("inspect", "Show detailed information on images", ImageCommands::inspect),
        new Entry("outdated", "List services whose images have updates", OutdatedCommand::leaf),
        Entry.rm("Remove images", ImageCommands::rm),
        new Entry("prune", "Remove unused images", ImageCommands::prune));
  }

  private static Leaf ls() {
    return Leaf.of(
            "[OPTIONS] [REPOSITORY[:TAG]]",
            "List the images on this node. A manager also lists cluster images.")
        .flags(
            Flag.bool("cluster", "List cluster images and the nodes that store them"),
            Flag.bool("digests", "Show digests"),
            ListingFlags.FILTER,
            ListingFlags.FORMAT,
            ListingFlags.NO_TRUNC,
            ListingFlags.QUIET)
        .naming(Naming.IMAGES)
        .examples(
            "skein image ls",
            "skein image ls --cluster",
            "skein image ls --filter dangling=true -q")
        .readOnly()
        .calls(ImageCommands::list);
  }

  private static int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    if (arguments.is("cluster")) {
      return ClusterImageListing.print(context, arguments, client);
    }
    String digest = arguments.is("digests") ? "{{.Digest}}\t" : "";
    String table = "{{.Repository}}\t{{.Tag}}\t" + digest + "{{.ID}}\t{{.CreatedSince}}\t{{.Size}}";
    Listing<Named> listing =
        new Listing<Named>(table, "ID")
            .field("Repository", Named::repository)
            .field("Tag", Named::tag)
            .field("Digest", named -> named.id(true))
            .field("ID", "IMAGE ID", named -> named.id(arguments.is("no-trunc")))
            .field(
                "CreatedSince", "CREATED", named -> HumanUnits.ago(named.created(), context.now()))
            .field("CreatedAt", "CREATED AT", named -> named.created().toString())
            .field("Size", named -> HumanUnits.bytes(Json.number(named.image(), "Size", 0)))
            .field("Containers", named -> Json.text(named.image(), "Containers"));
    Map<String, List<String>> filters = ListingFlags.of(arguments);
    arguments
        .positional()
        .forEach(name -> filters.computeIfAbsent("reference", _ -> new ArrayList<>()).add(name));
    for (JsonElement image :
        client.list(RequestTarget.of("/images/json").filters(filters).toString())) {
      List<String> tags = Json.texts(image, "RepoTags");
      List<String> names = tags.isEmpty() ? Json.texts(image, "RepoDigests") : tags;
      for (String name : names.isEmpty() ? List.of("<none>:<none>") : names) {
        listing.add(new Named(image, name));
      }
    }
    return ListingFlags.print(context, arguments, listing);
  }

  /// An image under one of its names, which has a tag or a digest.
  private record Named(JsonElement image, String name) {
    String repository() {
      return name.substring(0, name.contains("@") ? name.indexOf('@') : name.lastIndexOf(':'));
    }

    String tag() {
      return name.contains("@") ? "<none>" : name.substring(name.lastIndexOf(':') + 1);
    }

    String id(boolean full) {
      return HumanUnits.digest(Json.text(image, "Id"), full);
    }

    Instant created() {
      return Instant.ofEpochSecond(Json.number(image, "Created", 0));
    }
  }

  private static Leaf pull() {
    return Leaf.of(
            "[OPTIONS] NAME[:TAG|@DIGEST]",
            "Download an image to this node, using your registry credentials.")
        .flags(Flag.bool("quiet", 'q', "Print only the image name"))
        .naming(Naming.IMAGES)
        .examples("skein image pull nginx:1.28")
        .calls(ImageCommands::download);
  }

  private static int download(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    if (!ImageName.isValid(arguments.argument(0))) {
      throw new UsageException("\"" + arguments.argument(0) + "\" is not a valid repository/tag");
    }
    ImageName name = ImageName.parse(arguments.argument(0));
    client.useRegistryAuth(new RegistryLoginStore(context.environment()).get(name.host()));
    String target =
        RequestTarget.of("/images/create").with("fromImage", name.toString()).toString();
    try (var answer =
        new InputStreamReader(client.stream("POST", target).body(), StandardCharsets.UTF_8)) {
      var lines = new Json.Sequence(answer);
      for (JsonElement line = lines.next(); line != null; line = lines.next()) {
        if (Json.at(line, "error") != null) {
          throw new FailureException(Json.text(line, "error"));
        }
        if (!arguments.is("quiet")) {
          context.announce(Json.text(line, "status"));
        }
      }
    } catch (Json.SyntaxException e) {
      throw new IOException("the daemon's answer broke off", e);
    }
    context.println(name.toString());
    return ExitCode.SUCCESS;
  }

  private static Leaf inspect() {
    return Leaf.of("[OPTIONS] IMAGE [IMAGE...]", "Show detailed information on images, as JSON.")
        .flags(InspectPrinter.FORMAT, InspectPrinter.PRETTY)
        .naming(Naming.IMAGES)
        .examples("skein image inspect --format '{{json .Config.Env}}' nginx:1.28")
        .readOnly()
        .calls(
            InspectPrinter.of(
                "image",
                (client, _, name) ->
                    client.object(RequestTarget.of("/images", name).path("/json").toString()),
                ImageCommands::pretty));
  }

  private static String pretty(JsonObject image) {
    PrettyFields sheet = new PrettyFields();
    sheet.line("ID", Json.text(image, "Id"));
    sheet.lineIf("Tags", words(image, "RepoTags"));
    sheet.line("Created at", Json.text(image, "Created"));
    sheet.line("Platform", Json.text(image, "Os") + "/" + Json.text(image, "Architecture"));
    sheet.line("Size", HumanUnits.bytes(Json.number(image, "Size", 0)));
    sheet.lineIf("Entrypoint", words(image, "Config.Entrypoint"));
    sheet.lineIf("Command", words(image, "Config.Cmd"));
    sheet.lineIf("User", Json.text(image, "Config.User"));
    sheet.lineIf("Ports", String.join(" ", Json.object(image, "Config.ExposedPorts").keySet()));
    sheet.map("Labels", image, "Config.Labels");
    return sheet.toString();
  }

  private static String words(JsonObject image, String path) {
    return String.join(" ", Json.texts(image, path));
  }

  private static Leaf rm() {
    return Leaf.of(
            "[OPTIONS] IMAGE [IMAGE...]",
            "Remove images that no container uses from this node, or pushed images from the"
                + " cluster.")
        .flags(
            Flag.bool(
                "force",
                'f',
                "Remove even if a service references the image or it has several tags"))
        .naming(Naming.IMAGES)
        .examples("skein image rm nginx:1.27")
        .calls(REMOVAL_SECONDS, ForEachArgument.calling(ImageCommands::remove));
  }

  private static void remove(
      CommandContext context, Arguments arguments, EngineClient client, String name)
      throws IOException {
    RequestTarget query =
        RequestTarget.of("/images", name).with("force", Boolean.toString(arguments.is("force")));
    printSteps(context, client.delete(query.toString()).getAsJsonArray());
  }

  private static void printSteps(CommandContext context, JsonArray steps) {
    for (JsonElement step : steps) {
      step.getAsJsonObject()
          .asMap()
          .forEach((what, name) -> context.println(what + ": " + name.getAsString()));
    }
  }

  private static Leaf prune() {
    return Leaf.of("[OPTIONS]", "Remove untagged images that no container or service references.")
        .flags(
            Flag.bool("all", 'a', "Also remove unused tagged images"),
            Flag.bool("cluster", "Prune cluster images instead of images on this node"),
            ListingFlags.FILTER.named("filter", "Filter images: until=24h, label=KEY[=VALUE]"),
            Confirmation.FORCE)
        .examples(
            "skein image prune --all --filter until=720h", "skein image prune --cluster --all")
        .calls(REMOVAL_SECONDS, ImageCommands::removeUnused);
  }

  private static int removeUnused(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    boolean all = arguments.is("all");
    boolean cluster = arguments.is("cluster");
    String which = cluster ? "images of the cluster" : "images";
    if (Confirmation.ask(
        context,
        arguments,
        "This will remove all unused " + which + (all ? "." : " without a tag."))) {
      Map<String, List<String>> filters = ListingFlags.of(arguments);
      filters.putIfAbsent("dangling", List.of(Boolean.toString(!all)));
      String route = cluster ? "/skein/v1/images/prune" : "/images/prune";
      JsonElement removed = client.post(RequestTarget.of(route).filters(filters).toString(), null);
      printSteps(context, Json.array(removed, "ImagesDeleted"));
      context.println(
          "Total reclaimed space: " + HumanUnits.bytes(Json.number(removed, "SpaceReclaimed", 0)));
    }
    return ExitCode.SUCCESS;
  }
}
