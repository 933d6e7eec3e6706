package dev.skein.cli.command.system;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.client.UnreachableException;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.common.text.UserText;
import dev.skein.template.Template;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.Reader;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.StringJoiner;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// `skein events`
public final class EventsCommand {
  private static final long SECOND_NANOS = 1_000_000_000;

  private EventsCommand() {}

  public static Leaf leaf() {
    return Leaf.of("[OPTIONS]", "Stream swarm events in real time.")
        .flags(
            ListingFlags.FILTER,
            Flag.string("format", "string", "Output format: 'json' or a Go template"),
            Flag.string("since", "string", "Also show events since this time"),
            Flag.string("until", "string", "Stop at this time"),
            Flag.uint(
                "after-index",
                "Also show events after this index, such as the {{.index}} of the last event"
                    + " you received"))
        .examples(
            "skein events",
            "skein events --since 10m --until 0s --filter type=service",
            "skein events --after-index 1042 --format json",
            "skein events --format '{{.Type}} {{.Action}} {{.Actor.Attributes.name}}'")
        .calls(EventsCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    String format = arguments.text("format");
    Template template =
        format == null || format.isEmpty() || format.equals("json")
            ? null
            : Template.parse(Listing.unescape(format), false);
    RequestTarget query = RequestTarget.of("/events");
    ListingFlags.time(context, arguments, "since", query);
    ListingFlags.time(context, arguments, "until", query);
    query.withAny("afterIndex", arguments.get("after-index", Long.class));
    query.filters(ListingFlags.of(arguments));
    ZoneId zone = context.zone();
    try (Reader reader =
        new InputStreamReader(client.stream(query.toString()).body(), StandardCharsets.UTF_8)) {
      Json.Sequence events = new Json.Sequence(reader);
      for (JsonElement event = events.next(); event != null; event = events.next()) {
        context.out().println(line(event, format, template, zone));
        context.out().flush();
        if (context.out().checkError()) {
          return ExitCode.SUCCESS;
        }
      }
      return ExitCode.SUCCESS;
    } catch (Json.SyntaxException e) {
      throw new UnreachableException("The daemon sent an event that is not JSON.", e);
    }
  }

  private static String line(
      JsonElement event, @Nullable String format, @Nullable Template template, ZoneId zone) {
    if (template != null) {
      return Listing.line(template, withDockersNames(event));
    }
    return "json".equals(format) ? Json.write(event) : line(event, zone);
  }

  /// Adds the names that Docker's templates use for fields that are in lower case in the API.
  private static JsonElement withDockersNames(JsonElement event) {
    JsonObject named = event.getAsJsonObject();
    for (String name : List.of("time", "timeNano", "scope")) {
      if (named.has(name)) {
        named.add(HumanUnits.capital(name), named.get(name));
      }
    }
    return named;
  }

  /// An event in Docker's format: time, type, action, actor, and attributes sorted by name.
  static String line(JsonElement event, ZoneId zone) {
    long nanos = Json.number(event, "timeNano", Json.number(event, "time", 0) * SECOND_NANOS);
    Instant at =
        Instant.ofEpochSecond(
            Math.floorDiv(nanos, SECOND_NANOS), Math.floorMod(nanos, SECOND_NANOS));
    StringBuilder line = new StringBuilder(160);
    line.append(
        DateTimeFormatter.ofPattern("yyyy-MM-dd'T'HH:mm:ss.SSSSSSSSSXXX", Locale.ROOT)
            .format(at.atZone(zone)));
    line.append(' ').append(Json.text(event, "Type"));
    line.append(' ').append(Json.text(event, "Action"));
    line.append(' ').append(Json.text(event, "Actor.ID"));
    JsonObject attributes = Json.object(event, "Actor.Attributes");
    if (!attributes.isEmpty()) {
      StringJoiner all = new StringJoiner(", ", " (", ")");
      for (Map.Entry<String, JsonElement> entry : new TreeMap<>(attributes.asMap()).entrySet()) {
        all.add(entry.getKey() + "=" + entry.getValue().getAsString());
      }
      line.append(all);
    }
    return UserText.oneLine(line.toString());
  }
}
