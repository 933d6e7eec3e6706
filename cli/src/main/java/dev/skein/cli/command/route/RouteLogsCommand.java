package dev.skein.cli.command.route;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.client.TypedClient;
import dev.skein.cli.client.UnreachableException;
import dev.skein.cli.command.service.ServiceLogsCommand;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.time.GoDuration;
import dev.skein.model.log.RequestFilters;
import dev.skein.proto.v1.RequestFilter;
import dev.skein.proto.v1.RouteLogLine;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.LinkedHashSet;

/// `skein route logs`
final class RouteLogsCommand {
  /// How many requests the command shows without `--since` and `--tail`.
  static final int DEFAULT_TAIL = 100;

  private static final int WARNINGS_MAX = 100;

  private RouteLogsCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] HOST[/PATH]|URL",
            "Show the requests for a host, or for a path and all paths below it, from all nodes."
                + " Each line has the time, status, duration, method, path, client, replica,"
                + " commit and request ID.")
        .flags(
            Flag.bool("follow", 'f', "Follow new requests"),
            Flag.string("since", "string", "Show requests since this time, such as 3h"),
            Flag.string("until", "string", "Show requests before this time"),
            Flag.list("status", "status", "Show only these statuses, such as 404 or 429,5xx")
                .reading(RouteLogsCommand::checkStatuses),
            Flag.duration("slower", "Show only requests that took at least this long"),
            Flag.of("id", "string", "Show only the request with this ID", RequestFilters::parseId),
            Flag.string(
                "grep", "pattern", "Show only requests with a field that matches this expression"),
            Flag.bool("ignore-case", 'i', "Make --grep case-insensitive"),
            Flag.string(
                "tail",
                'n',
                "string",
                "Number of latest requests to show, or all (default %d, or all with --since)"
                    .formatted(DEFAULT_TAIL)),
            Flag.string("format", "string", "Output format: 'json' or a Go template"))
        .examples(
            "skein route logs shop.example.com --since 3h --status 5xx --slower 1s",
            "skein route logs --follow shop.example.com/api",
            "skein route logs shop.example.com --since 1h --format '{{.Client}} {{.UserAgent}}'")
        .calls(RouteLogsCommand::run);
  }

  private static String checkStatuses(String text) {
    var _ = RequestFilters.parseStatuses(text);
    return text;
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var address = UsageException.unless(() -> RequestFilters.parseAddress(arguments.argument(0)));
    var query = query(context, arguments, address.build());
    var format = new RequestFormat(arguments.text("format", ""), address.getHost(), context.zone());
    var warnings = new LinkedHashSet<String>();
    var isTruncated = false;
    var body = client.stream(query.toString()).body();
    try (var lines = new BufferedReader(new InputStreamReader(body, UTF_8))) {
      for (var text = lines.readLine(); text != null; text = lines.readLine()) {
        var line = TypedClient.read(Json.parse(text), RouteLogLine.getDefaultInstance());
        switch (line.getContentCase()) {
          case REQUEST -> context.out().println(format.line(line.getRequest()));
          case TRUNCATED -> isTruncated = !arguments.has("tail");
          case NOTICE -> remark(context, line.getNotice());
          case WARNING -> {
            if (arguments.is("follow")) {
              remark(context, line.getWarning());
            } else if (warnings.size() < WARNINGS_MAX) {
              warnings.add(line.getWarning());
            }
          }
          case ERROR -> throw new FailureException("the search failed: " + line.getError());
          case CONTENT_NOT_SET -> {}
        }
        if (isTruncated && arguments.is("follow")) {
          remarkTruncation(context);
          isTruncated = false;
        }
        // This flushes.
        if (context.out().checkError()) {
          return ExitCode.SUCCESS;
        }
      }
    } catch (Json.SyntaxException e) {
      throw new UnreachableException("The daemon sent a request that is not JSON.", e);
    }
    if (isTruncated) {
      remarkTruncation(context);
    }
    if (!warnings.isEmpty()) {
      throw new FailureException("incomplete result: " + String.join("; ", warnings));
    }
    return ExitCode.SUCCESS;
  }

  private static void remarkTruncation(CommandContext context) {
    remark(
        context,
        "showing the last %d requests; use --since or --tail for more".formatted(DEFAULT_TAIL));
  }

  private static void remark(CommandContext context, String text) {
    context.printError("skein: " + text);
    context.err().flush();
  }

  private static RequestTarget query(
      CommandContext context, Arguments arguments, RequestFilter address) {
    ServiceLogsCommand.requireValidSearch(arguments);
    arguments.refuseEmpty("since", "until");
    var query = RequestTarget.of("/skein/v1/routes/logs");
    query.with("route", address.getHost() + address.getPath());
    ListingFlags.time(context, arguments, "since", query);
    ListingFlags.time(context, arguments, "until", query);
    if (arguments.has("status")) {
      query.with("status", String.join(",", arguments.texts("status")));
    }
    if (arguments.has("slower")) {
      query.with("slower", GoDuration.format(arguments.number("slower", 0)));
    }
    var tail = arguments.has("since") ? "all" : String.valueOf(DEFAULT_TAIL);
    return query
        .withAny("id", arguments.text("id"))
        .withAny("grep", arguments.text("grep"))
        .withSwitch("ignoreCase", arguments.is("ignore-case"))
        .withSwitch("follow", arguments.is("follow"))
        .with("tail", arguments.text("tail", tail));
  }
}
