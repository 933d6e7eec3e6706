package dev.skein.cli.framework;

import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Listing;
import dev.skein.cli.value.KeyValue;
import dev.skein.cli.value.Timestamp;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// The options shared by all listings.
public final class ListingFlags {
  public static final Flag FILTER =
      Flag.list("filter", 'f', "filter", "Filter output by KEY=VALUE (repeatable)")
          .reading(KeyValue::filter);
  public static final Flag FORMAT =
      Flag.string(
              "format",
              "string",
              "Output format: 'table', 'table TEMPLATE', 'json' or a Go template, such as"
                  + " '{{.ID}}\\t{{.Name}}'")
          .byDefault("table");
  public static final Flag QUIET = Flag.bool("quiet", 'q', "Print only IDs");
  public static final Flag NO_TRUNC = Flag.bool("no-trunc", "Do not truncate output");

  private ListingFlags() {}

  /// The given filters: each key's values, in order.
  public static Map<String, List<String>> of(Arguments arguments) {
    Map<String, List<String>> filters = new LinkedHashMap<>();
    for (KeyValue pair : arguments.all("filter", KeyValue.class)) {
      filters.computeIfAbsent(pair.key(), key -> new ArrayList<>()).add(pair.value());
    }
    return filters;
  }

  /// The target that asks a path of the API with the given filters.
  public static String target(String path, Arguments arguments) {
    return RequestTarget.of(path).filters(of(arguments)).toString();
  }

  /// Prints a listing as [#FORMAT] and [#QUIET] say, and returns the exit code for success.
  public static int print(CommandContext context, Arguments arguments, Listing<?> listing) {
    context.out().print(listing.render(arguments.text("format"), arguments.is("quiet")));
    return ExitCode.SUCCESS;
  }

  /// Adds a time option to a request.
  public static void time(
      CommandContext context, Arguments arguments, String flag, RequestTarget query) {
    String text = arguments.text(flag);
    if (text != null && !text.isEmpty()) {
      try {
        query.with(flag, Timestamp.parse(text, context.now(), context.zone()));
      } catch (IllegalArgumentException e) {
        throw UsageException.invalid(text, "--" + flag, e.getMessage());
      }
    }
  }
}
