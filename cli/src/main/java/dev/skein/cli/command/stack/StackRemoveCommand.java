package dev.skein.cli.command.stack;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.progress.Poller;
import dev.skein.model.TaskStates;
import dev.skein.model.UserText;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;

/// `skein stack rm`
final class StackRemoveCommand {
  private static final long WAIT_NANOS = 100_000_000;

  private StackRemoveCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] STACK [STACK...]",
            "Remove stacks with their services, networks, secrets, configs and revisions, and wait"
                + " until their tasks have stopped. Volumes stay.")
        .flags(Flag.bool("detach", 'd', "Do not wait for the tasks to stop"))
        .naming(StackLookup.NAMING)
        .examples("skein stack rm shop")
        .calls(StackRemoveCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var removed = new ArrayList<String>();
    var code =
        ForEachArgument.run(
            context,
            arguments.positional(),
            stack -> {
              context.warnOf(
                  StackLookup.call(
                      () -> client.delete(RequestTarget.of(StackLookup.PATH, stack).toString())));
              context.announce(UserText.oneLine(stack));
              removed.add(stack);
            });
    context.interrupts().arm();
    for (var stack : arguments.is("detach") ? List.<String>of() : removed) {
      var poller = new Poller<>(context, WAIT_NANOS, () -> hasLiveTasks(client, stack));
      if (!poller.until(hasLive -> !hasLive)) {
        break;
      }
    }
    return code;
  }

  private static boolean hasLiveTasks(EngineClient client, String stack) throws IOException {
    var states = new HashSet<TaskState>();
    client.each(
        RequestTarget.of("/tasks").filter("label", StackLookup.label(stack)),
        Task.getDefaultInstance(),
        task -> states.add(task.getStatus().getState()));
    return !states.stream().allMatch(TaskStates::isTerminal);
  }
}
