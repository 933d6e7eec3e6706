package dev.skein.cli.command.access;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import java.io.IOException;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.List;

/// `skein audit`
public final class AuditCommand {
  private static final String TABLE =
      "{{.Time}}\t{{.Node}}\t{{.User}}\t{{.From}}\t{{.Action}}\t{{if"
          + " .Target}}{{.Target}}{{else}}{{.ID}}{{end}}\t{{.Outcome}}\t{{.Index}}\t{{.Details}}";

  private static final int TAIL_DEFAULT = 100;

  private AuditCommand() {}

  public static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS]",
            "Show the audit log of changes and rejected requests. A manager shows the"
                + " records of all nodes; a worker shows only its own. Filters: action, node,"
                + " outcome, target, user.")
        .flags(
            ListingFlags.FILTER,
            ListingFlags.FORMAT,
            Flag.string("since", "string", "Show only records since this time"),
            Flag.string("until", "string", "Show only records until this time"),
            Flag.string("tail", 'n', "number", "Number of recent records to show")
                .byDefault(Integer.toString(TAIL_DEFAULT)))
        .examples(
            "skein audit",
            "skein audit --filter user=alice",
            "skein audit --filter target=web --since 24h",
            "skein audit --filter action=secret --filter user=auid=1000",
            "skein audit --filter outcome=refused --format json")
        .calls(AuditCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    RequestTarget query = RequestTarget.of("/skein/v1/audit").filters(ListingFlags.of(arguments));
    ListingFlags.time(context, arguments, "since", query);
    ListingFlags.time(context, arguments, "until", query);
    String tail = arguments.text("tail");
    JsonObject answer = client.object(query.withAny("tail", tail).toString());
    String format = arguments.text("format");
    Listing<JsonElement> listing = listing(context.zone());
    for (JsonElement record : Json.array(answer, "Records")) {
      listing.addRow("json".equals(format) ? record.getAsJsonObject() : listing.row(record));
    }
    context.out().print(listing.render(format, false));
    context.out().flush();
    if (tail == null && Json.array(answer, "Records").size() == TAIL_DEFAULT) {
      context.err().println("Only the latest records are shown: use --tail or --until for others.");
    }
    Json.texts(answer, "Notes").forEach(note -> context.printError("Incomplete: " + note));
    List<String> warnings = Json.texts(answer, "Warnings");
    warnings.forEach(warning -> context.printError("Incomplete: " + warning));
    return warnings.isEmpty() ? ExitCode.SUCCESS : ExitCode.FAILURE;
  }

  private static Listing<JsonElement> listing(ZoneId zone) {
    Listing<JsonElement> listing = new Listing<>(TABLE, "ID");
    listing.field("Time", record -> time(Json.text(record, "Time"), zone));
    for (String name : List.of("Node", "User", "From", "Action", "Target", "ID")) {
      listing.field(name, record -> Json.text(record, name));
    }
    return listing
        .field("Outcome", AuditCommand::outcome)
        .field("Index", record -> Json.text(record, "Index"))
        .field("Details", record -> String.join(" ", Json.texts(record, "Details")));
  }

  private static String time(String text, ZoneId zone) {
    Instant time = HumanUnits.instant(text);
    return time == null
        ? text
        : DateTimeFormatter.ISO_OFFSET_DATE_TIME.format(time.atZone(zone).withNano(0));
  }

  private static String outcome(JsonElement record) {
    String reason = Json.text(record, "Reason");
    return Json.text(record, "Outcome") + (reason.isEmpty() ? "" : ": " + reason);
  }
}
