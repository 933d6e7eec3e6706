package dev.skein.cli.command.stack;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.service.ServiceLogsCommand;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Set;
import java.util.TreeSet;

/// `skein stack logs`
final class StackLogsCommand {
  private StackLogsCommand() {}

  static Leaf leaf() {
    return Leaf.of("[OPTIONS] [STACK] [SERVICE...]", "Show what the tasks of a stack have printed.")
        .flags(Flag.list("service", 's', "name", "Only this service; can be repeated"))
        .flags(ServiceLogsCommand.FLAGS)
        .naming(StackLookup.NAMING)
        .examples("skein stack logs --follow --tail 10", "skein stack logs shop web db")
        .calls(StackLogsCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var stack = StackLookup.name(context, arguments);
    if (arguments.positional().size() == 1 && StackLookup.services(client, stack).isEmpty()) {
      // Compose's users write `logs web`.
      throw new FailureException(
          "nothing found in stack: %1$s. For a service of that name, use --service %1$s"
              .formatted(stack));
    }
    var ids = StackLookup.requireServices(client, stack);
    var chosen = new ArrayList<>(arguments.texts("service"));
    arguments.positional().stream().skip(1).forEach(chosen::add);
    var names = new TreeSet<>(chosen.isEmpty() ? ids.keySet() : Set.of());
    for (var given : chosen) {
      names.add(StackLookup.service(stack, given, ids.keySet()));
    }
    return ServiceLogsCommand.print(
        context, arguments, names.stream().map(name -> "/services/" + ids.get(name)).toList());
  }
}
