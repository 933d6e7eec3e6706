package dev.skein.cli.framework;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Json;
import dev.skein.cli.format.Listing;
import dev.skein.template.Template;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/// Prints whole objects: as a JSON array, through a template, or as readable text.
public final class InspectPrinter {
  public static final Flag FORMAT =
      Flag.string(
          "format",
          'f',
          "string",
          "Output format: 'json' (one line) or a Go template, such as '{{json .Spec}}'");
  public static final Flag PRETTY = Flag.bool("pretty", "Print in a human-readable format");

  /// For a command that prints one object, in words by default.
  public static final Flag FORMAT_ONE =
      Flag.string("format", 'f', "string", "Output format: 'json' (all fields) or a Go template");

  /// Fetches one object by its id or name.
  public interface Fetch {
    JsonObject fetch(EngineClient client, Arguments arguments, String reference) throws IOException;
  }

  private InspectPrinter() {}

  /// Fetches from below a path of the API.
  public static Fetch below(String path) {
    return (client, _, name) -> client.object(path, name);
  }

  /// The action that prints the objects that exist and reports the missing ones.
  ///
  /// @param kind the objects' name in messages
  /// @param pretty formats an object as readable text
  public static Command.ClientAction of(
      String kind, Fetch fetch, Function<JsonObject, String> pretty) {
    return (context, arguments, client) ->
        run(context, arguments, client, kind, fetch, pretty, false);
  }

  /// As [#of], with readable text as the default format.
  public static Command.ClientAction inWords(
      String kind, Fetch fetch, Function<JsonObject, String> pretty) {
    return (context, arguments, client) ->
        run(context, arguments, client, kind, fetch, pretty, true);
  }

  /// One object as [#FORMAT_ONE] says.
  public static String text(Arguments arguments, JsonObject object, String words) {
    String format = arguments.text("format", "");
    return switch (format) {
      case "" -> words;
      case "json" -> Json.write(object) + "\n";
      default -> Template.parse(Listing.unescape(format), false).apply(object) + "\n";
    };
  }

  private static int run(
      CommandContext context,
      Arguments arguments,
      EngineClient client,
      String kind,
      Fetch fetch,
      Function<JsonObject, String> pretty,
      boolean inWords)
      throws IOException {
    String format = arguments.text("format");
    if (format != null && arguments.is("pretty")) {
      throw new UsageException("--format is incompatible with --pretty");
    }
    Template template =
        format == null || format.equals("json")
            ? null
            : Template.parse(Listing.unescape(format), false);
    JsonArray found = new JsonArray();
    List<String> missing = new ArrayList<>();
    for (String reference : arguments.positional()) {
      ApiException.unlessMissing(() -> fetch.fetch(client, arguments, reference))
          .ifPresentOrElse(
              found::add, () -> missing.add("Error: no such " + kind + ": " + reference));
    }
    if (arguments.is("pretty") || (inWords && format == null)) {
      String separator = "";
      for (var object : found) {
        context.out().print(separator + pretty.apply(object.getAsJsonObject()));
        separator = "\n";
      }
    } else if (template != null) {
      found.forEach(object -> context.out().println(template.apply(object)));
    } else if (format != null) {
      found.forEach(object -> context.println(Json.write(object)));
    } else {
      context.println(Json.writeIndented(found));
    }
    missing.forEach(context::printError);
    return missing.isEmpty() ? ExitCode.SUCCESS : ExitCode.FAILURE;
  }
}
