package dev.skein.cli.command.config;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.command.service.SecretAndConfigFlags;
import dev.skein.cli.command.service.ServiceFlags;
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
import dev.skein.cli.progress.ServiceProgress;
import dev.skein.common.file.TextFile;
import dev.skein.common.text.UserText;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Locale;

/// `skein secret …` and `skein config …`
public enum ConfigCommands {
  SECRETS("secret", "site.key", Naming.SECRETS, 500 << 10),
  CONFIGS("config", "nginx.conf", Naming.CONFIGS, 1_000 << 10);

  private final String noun;
  private final String example;

  @SuppressWarnings("ImmutableEnumChecker") // A record of two texts.
  private final Naming naming;

  /// The daemon refuses data of this size or more, so reading can stop here.
  private final int bytesLimit;

  ConfigCommands(String noun, String example, Naming naming, int bytesLimit) {
    this.noun = noun;
    this.example = example;
    this.naming = naming;
    this.bytesLimit = bytesLimit;
  }

  private String worded(String help) {
    return help.replace("{noun}", noun)
        .replace("{NOUN}", noun.toUpperCase(Locale.ROOT))
        .replace("{name}", example);
  }

  private String path() {
    return "/" + noun + "s";
  }

  public Group group() {
    return new Group(
        worded("Manage {noun}s: small files that the swarm delivers to tasks"),
        new Entry("create", worded("Create a {noun} from a file"), this::create),
        new Entry(
            "update", worded("Replace a {noun}'s data and update its services"), this::update),
        Entry.ls(worded("List {noun}s"), this::ls),
        new Entry("inspect", worded("Show detailed information on {noun}s"), this::inspect),
        Entry.rm(worded("Remove {noun}s"), this::rm));
  }

  private Leaf create() {
    return Leaf.of(
            worded("[OPTIONS] {NOUN} FILE|-"),
            worded("Create a {noun} from a file or standard input."))
        .flags(
            Flag.pairs("label", 'l', worded("Set a label (KEY=VALUE)")),
            Flag.choice("template-driver", "Render the data as a template for each task", "golang"))
        .examples(
            worded("skein {noun} create {name} ./{name}"),
            worded("date | skein {noun} create now -"))
        .calls((context, arguments, client) -> {
          JsonObject spec = new JsonObject();
          spec.addProperty("Name", arguments.argument(0));
          arguments.copyPairs("label", spec, "Labels");
          spec.addProperty("Data", read(arguments.argument(1)));
          arguments.copy("template-driver", spec, "Templating.Name");
          context.println(Json.text(client.post(path() + "/create", spec), "ID"));
          return ExitCode.SUCCESS;
        });
  }

  /// The file's content in base64.
  private String read(String file) throws IOException {
    byte[] data =
        file.equals("-")
            ? System.in.readNBytes(bytesLimit)
            : TextFile.firstBytes(Path.of(file), bytesLimit);
    if (data.length == bytesLimit) {
      throw new FailureException(noun + " data must be less than " + bytesLimit + " bytes");
    }
    return Base64.getEncoder().encodeToString(data);
  }

  private Leaf update() {
    return Leaf.of(
            worded("[OPTIONS] {NOUN} FILE|-"),
            worded(
                "Create a new version of a {noun}, and wait until the services that use it"
                    + " have replaced their tasks. Rolling back a service returns it to the"
                    + " previous version."))
        .flags(ServiceFlags.DETACH, ServiceFlags.QUIET)
        .naming(naming)
        .examples(worded("skein {noun} update {name} ./{name}"))
        .calls(this::runUpdate);
  }

  private int runUpdate(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    String data = read(arguments.argument(1));
    if (data.isEmpty()) {
      throw new FailureException("the new data is empty: nothing was changed");
    }
    List<JsonObject> users = users(client, arguments.argument(0));
    JsonObject before = client.change(() -> replace(context, client, arguments.argument(0), data));
    String id = Json.text(client.object(path(), Json.text(before, "Spec.Name")), "ID");
    context.announce(id);
    return arguments.is("detach") || id.equals(Json.text(before, "ID"))
        ? ExitCode.SUCCESS
        : followUsers(context, client, users, arguments.is("quiet"));
  }

  /// @return the version that was replaced
  private JsonObject replace(CommandContext context, EngineClient client, String name, String data)
      throws IOException {
    JsonObject read = client.object(path(), name);
    JsonObject spec = Json.object(read, "Spec");
    spec.addProperty("Data", data);
    context.warnOf(
        client.post(RequestTarget.of(path(), name).path("/update").version(read).toString(), spec));
    return read;
  }

  private static int followUsers(
      CommandContext context, EngineClient client, List<JsonObject> users, boolean quiet)
      throws IOException {
    int worst = ExitCode.SUCCESS;
    for (JsonObject service : users) {
      if (!quiet) {
        context.println(Json.text(service, "Spec.Name"));
      }
      worst =
          Math.max(worst, ServiceProgress.follow(context, client, Json.text(service, "ID"), quiet));
    }
    return worst;
  }

  /// The services that a new version updates; jobs don't run again.
  private List<JsonObject> users(EngineClient client, String ref) throws IOException {
    String name = Json.text(client.object(path(), ref), "Spec.Name");
    List<JsonObject> users = new ArrayList<>();
    client.each(
        "/services",
        service -> {
          if (Json.at(service, "JobStatus") == null
              && SecretAndConfigFlags.uses(Json.object(service, "Spec"), noun, name)) {
            users.add(service.getAsJsonObject());
          }
        });
    return users;
  }

  private Leaf ls() {
    return Leaf.of("[OPTIONS]", worded("List {noun}s."))
        .flags(ListingFlags.FILTER, ListingFlags.FORMAT, ListingFlags.QUIET)
        .examples(worded("skein {noun} ls"), worded("skein {noun} ls --filter label=tier=front -q"))
        .readOnly()
        .calls(this::list);
  }

  private int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    Listing<JsonElement> listing =
        new Listing<JsonElement>("ID")
            .column("ID", config -> Json.text(config, "ID"))
            .column("Name", config -> Json.text(config, "Spec.Name"))
            .column("CreatedAt", "CREATED", config -> ago(config, "CreatedAt", context.now()))
            .column("UpdatedAt", "UPDATED", config -> ago(config, "UpdatedAt", context.now()))
            .field("Labels", config -> String.join(",", Json.pairs(config, "Spec.Labels")));
    client.each(ListingFlags.target(path(), arguments), listing::add);
    return ListingFlags.print(context, arguments, listing);
  }

  private static String ago(JsonElement config, String field, Instant now) {
    Instant at = HumanUnits.instant(Json.text(config, field));
    return at == null ? "" : HumanUnits.ago(at, now);
  }

  private Leaf inspect() {
    return Leaf.of(
            worded("[OPTIONS] {NOUN} [{NOUN}...]"),
            worded("Show detailed information on {noun}s, as JSON."))
        .flags(InspectPrinter.FORMAT, InspectPrinter.PRETTY)
        .naming(naming)
        .examples(worded("skein {noun} inspect --pretty {name}"))
        .readOnly()
        .calls(InspectPrinter.of(noun, InspectPrinter.below(path()), this::pretty));
  }

  private String pretty(JsonObject config) {
    PrettyFields sheet = new PrettyFields();
    sheet.line("ID", Json.text(config, "ID"));
    sheet.line("Name", Json.text(config, "Spec.Name"));
    sheet.map("Labels", config, "Spec.Labels");
    sheet.line("Created at", Json.text(config, "CreatedAt"));
    sheet.line("Updated at", Json.text(config, "UpdatedAt"));
    sheet.lineIf("Template driver", Json.text(config, "Spec.Templating.Name"));
    if (this == SECRETS) {
      sheet.lineIf("Generated", Json.text(config, "Spec.Generate").equals("true") ? "yes" : "");
      return sheet.toString();
    }
    sheet.heading("Data");
    byte[] data = Base64.getDecoder().decode(Json.text(config, "Spec.Data"));
    return sheet
        + UserText.lines(new String(data, StandardCharsets.UTF_8).replace("\r\n", "\n"))
        + "\n";
  }

  private Leaf rm() {
    return Leaf.of(worded("{NOUN} [{NOUN}...]"), worded("Remove {noun}s."))
        .flags(this == SECRETS ? List.of(Confirmation.ACCEPT_LOSSES) : List.of())
        .naming(naming)
        .examples(worded("skein {noun} rm {name}"))
        .simpleChange()
        .calls(ForEachArgument.removing(path()));
  }
}
