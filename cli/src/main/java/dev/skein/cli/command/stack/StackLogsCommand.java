package dev.skein.cli.command.stack;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.service.LogSearchRequest;
import dev.skein.cli.command.service.ServiceLogsCommand;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/// `skein stack logs`
final class StackLogsCommand {
  private StackLogsCommand() {}

  static Leaf leaf() {
    return Leaf.of("[OPTIONS] [STACK] [SERVICE...]", "Show the logs of a stack.")
        .flags(Flag.list("service", 's', "name", "Limit to this service (repeatable)"))
        .flags(ServiceLogsCommand.FLAGS)
        .naming(StackLookup.NAMING)
        .examples("skein stack logs --follow --tail 10", "skein stack logs shop web db")
        .calls(StackLogsCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var stack = StackLookup.name(context, arguments);
    var chosen = new ArrayList<>(arguments.texts("service"));
    arguments.positional().stream().skip(1).forEach(chosen::add);
    return new LogSearchRequest(stack, chosen)
        .print(context, arguments, () -> paths(client, arguments, stack, chosen));
  }

  private static List<String> paths(
      EngineClient client, Arguments arguments, String stack, List<String> chosen)
      throws IOException {
    if (arguments.positional().size() == 1 && StackLookup.services(client, stack).isEmpty()) {
      // Compose's users write `logs web`.
      throw new FailureException(
          "nothing found in stack: %1$s. For a service of that name, use --service %1$s"
              .formatted(stack));
    }
    var ids = StackLookup.requireServices(client, stack);
    var names = new TreeSet<>(chosen.isEmpty() ? ids.keySet() : Set.of());
    for (var given : chosen) {
      names.add(StackLookup.service(stack, given, ids.keySet()));
    }
    return names.stream().map(name -> "/services/" + ids.get(name)).toList();
  }
}
