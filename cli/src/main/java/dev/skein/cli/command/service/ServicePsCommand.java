package dev.skein.cli.command.service;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.task.TaskListing;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/// `skein service ps`
final class ServicePsCommand {
  private ServicePsCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] SERVICE [SERVICE...]",
            "List the tasks of services, including why a task cannot run.")
        .flags(TaskListing.FLAGS)
        .naming(Naming.SERVICES)
        .examples(
            "skein service ps web",
            "skein service ps --no-trunc --filter desired-state=running web api")
        .readOnly()
        .calls(ServicePsCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    List<String> missing = new ArrayList<>();
    TaskListing listing = new TaskListing(context, client, arguments);
    for (String name : arguments.positional()) {
      try {
        listing.require("service", Json.text(ServiceCommands.require(client, name), "ID"));
      } catch (FailureException e) {
        missing.add(e.getMessage());
      }
    }
    if (missing.size() < arguments.positional().size()) {
      listing.print();
    }
    missing.forEach(context.err()::println);
    return missing.isEmpty() ? ExitCode.SUCCESS : ExitCode.FAILURE;
  }
}
