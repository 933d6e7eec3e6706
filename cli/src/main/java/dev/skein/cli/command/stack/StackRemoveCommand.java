package dev.skein.cli.command.stack;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.progress.Poller;
import dev.skein.common.text.UserText;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.StackList;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.TimeUnit;

/// `skein stack rm`
final class StackRemoveCommand {
  private static final long WAIT_NANOS = 100_000_000;

  private StackRemoveCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] STACK [STACK...]",
            "Remove stacks with their services, networks, secrets, configs and"
                + " revisions, and wait until their tasks stop. Volumes are kept unless you"
                + " use --volumes.")
        .flags(
            Flag.bool("detach", 'd', "Do not wait for the tasks to stop"),
            Flag.bool(
                "volumes",
                "Also remove volumes, even of a removed stack, retaining copies for one day"),
            Confirmation.FORCE,
            Confirmation.STRICT,
            Confirmation.ACCEPT_LOSSES)
        .naming(StackLookup.NAMING)
        .examples("skein stack rm shop")
        .calls(StackRemoveCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var volumes = arguments.is("volumes");
    if (volumes && !arguments.is("force") && Confirmation.canAsk(context)) {
      var stacks = UserText.oneLine(String.join(", ", arguments.positional()));
      var warning =
          ("this also removes the volumes of %s, on all nodes. For one day, \"skein volume ls"
               + " --cluster\" lists their old copies, and \"skein volume recover VOLUME VOLUME\""
               + " brings one back")
              .formatted(stacks);
      Confirmation.warnFirst(context, arguments, List.of(warning));
    }
    var removed = new ArrayList<String>();
    var code =
        ForEachArgument.run(
            context,
            arguments.positional(),
            stack -> {
              var target =
                  RequestTarget.of(StackLookup.PATH, stack)
                      .withAny("volumes", volumes ? true : null);
              var answer = client.delete(target.toString());
              context.warnOf(answer);
              context.announce(UserText.oneLine(stack));
              removed.add(stack);
            });
    context.interrupts().arm();
    for (var stack : arguments.is("detach") ? List.<String>of() : removed) {
      var poller = new Poller<>(context, WAIT_NANOS, () -> hasLiveTasks(client, stack));
      if (!poller.until(hasLive -> !hasLive)) {
        break;
      }
      if (volumes) {
        awaitVolumes(context, client, stack);
      }
    }
    return code;
  }

  /// A stack stays listed until its volumes are gone.
  private static void awaitVolumes(CommandContext context, EngineClient client, String stack)
      throws IOException {
    var poller =
        new Poller<>(
            context,
            WAIT_NANOS,
            () -> client.get(StackLookup.PATH, StackList.getDefaultInstance()));
    poller
        .within(TimeUnit.MINUTES.toNanos(1))
        .until(all -> all.getStacksList().stream().noneMatch(it -> it.getName().equals(stack)));
    if (poller.hasTimedOut()) {
      context.warn(
          ("volumes of %s are in use or on a node that is down, and go later: see \"skein volume ls"
                  + " --cluster\"")
              .formatted(stack));
    }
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
