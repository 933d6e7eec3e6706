package dev.skein.cli.command.service;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.ListingFlags;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;

/// Chooses between the logs of present tasks and a search, which also finds tasks that are gone.
/// Options that look into the past mean a search, and so does a name that no longer exists.
///
/// @param stack the stack, or ""
/// @param sources the services and tasks as the user named them
public record LogSearchRequest(String stack, List<String> sources) {

  private static final int NOT_FOUND = 404;

  /// Prints the logs.
  ///
  /// @param present finds the API's paths of the sources, or fails if one does not exist
  public int print(
      CommandContext context, Arguments arguments, EngineClient.Change<List<String>> present)
      throws IOException {
    ServiceLogsCommand.requireValidSearch(arguments);
    var needed = arguments.is("all") || Stream.of("grep", "until").anyMatch(arguments::has);
    List<String> paths = List.of();
    FailureException absent = null;
    try {
      paths = present.attempt();
    } catch (FailureException e) {
      absent = e;
    }
    if (absent == null && !needed && arguments.text("since", "").isEmpty()) {
      var hadLine = ServiceLogsCommand.print(context, arguments, paths);
      if (!hadLine && !arguments.is("follow") && !arguments.text("tail", "all").equals("0")) {
        arguments.warn("no present task has a line; --all also shows the tasks that are gone");
      }
      return ExitCode.SUCCESS;
    }
    try {
      ServiceLogsCommand.print(context, arguments, query(context, arguments));
      return ExitCode.SUCCESS;
    } catch (ApiException e) {
      if (absent != null && e.status() == NOT_FOUND) {
        // After its first clause, the answer names the nodes that were not searched.
        var nodes = String.valueOf(e.getMessage()).replaceFirst("^[^;]*", "");
        throw new FailureException(absent.getMessage() + nodes);
      }
      throw e;
    }
  }

  private RequestTarget query(CommandContext context, Arguments arguments) {
    var query = ServiceLogsCommand.query(context, arguments, "/skein/v1");
    ListingFlags.time(context, arguments, "until", query);
    query.withSwitch("ignoreCase", arguments.is("ignore-case"));
    return query
        .with("stack", stack)
        .with("sources", String.join(",", sources))
        .with("grep", arguments.text("grep", ""));
  }
}
