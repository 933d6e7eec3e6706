package dev.skein.cli.command.stack;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.service.StopStartCommands;
import dev.skein.cli.command.task.ExecCommand;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.proto.v1.StopStartRequest;
import dev.skein.proto.v1.StopStartResponse;
import java.io.IOException;
import java.util.List;

/// `skein stack stop`, `start`, `restart` and `exec`
final class StackControlCommands {
  private StackControlCommands() {}

  static Leaf stop() {
    return leaf(
        "stop",
        "Stop services in reverse dependency order, keeping their replica counts and" + " volumes.",
        "stop");
  }

  static Leaf start() {
    return leaf(
        "start",
        "Start stopped services in dependency order, and wait until they are healthy.",
        "start");
  }

  static Leaf restart() {
    return leaf(
        "restart",
        "Restart services in dependency order, keeping their deployed settings.",
        "stop",
        "start");
  }

  private static Leaf leaf(String name, String description, String... operations) {
    return Leaf.of("[OPTIONS] [STACK] [SERVICE...]", description)
        .flags(StackArgument.FLAG, StopStartCommands.TIMEOUT)
        .flags(ComposeFlags.FLAGS)
        .naming(Naming.PROJECT)
        .examples(
            "skein stack " + name,
            "skein stack " + name + " web",
            "skein stack " + name + " shop web db")
        .calls((context, arguments, client) -> run(context, arguments, client, operations));
  }

  private static int run(
      CommandContext context, Arguments arguments, EngineClient client, String... operations)
      throws IOException {
    var target = StackArgument.of(context, arguments);
    var known = StackLookup.requireServices(client, target.stack()).keySet();
    var request = StopStartRequest.newBuilder().setRerun(!target.words().isEmpty());
    for (var word : target.words()) {
      request.addServices(StackLookup.service(target.stack(), word, known));
    }
    StopStartCommands.warnOfStop(context, List.of(operations));
    if (operations.length > 1 && leaderRestarts(context, client, target.stack(), request.build())) {
      var progress = StackLookup.query(target.stack(), "start").with("watch", "true");
      return StopStartCommands.follow(
          context, arguments, client, progress, request.clearRerun().build());
    }
    for (var operation : operations) {
      var code =
          StopStartCommands.follow(
              context,
              arguments,
              client,
              StackLookup.query(target.stack(), operation),
              request.build());
      if (code != ExitCode.SUCCESS) {
        return code;
      }
    }
    return ExitCode.SUCCESS;
  }

  /// Returns false if the leader has no capacity to start the services again automatically.
  private static boolean leaderRestarts(
      CommandContext context, EngineClient client, String stack, StopStartRequest request)
      throws IOException {
    var target = StackLookup.query(stack, "stop").with("restart", "true");
    var answer = client.post(target, request, StopStartResponse.getDefaultInstance());
    answer.getWarningsList().forEach(context::warn);
    return answer.getRestarts();
  }

  static Leaf exec() {
    return Leaf.of(
            "[OPTIONS] [STACK] SERVICE COMMAND [ARG...]",
            "Run a command in a running task of a service, and return its exit code.")
        .arguments(2, Integer.MAX_VALUE)
        .flags(
            StackArgument.FLAG,
            Flag.uint("index", "Replica number").byDefault("the first that runs"))
        .flags(StackRunCommand.FLAGS)
        .flags(ComposeFlags.FLAGS)
        .optionsFirst()
        .naming(Naming.PROJECT)
        .examples("skein stack exec web sh", "skein stack exec -T db pg_dump app > dump.sql")
        .calls((context, arguments, client) -> {
          var target = StackArgument.of(context, arguments);
          var known = StackLookup.requireServices(client, target.stack()).keySet();
          var service = StackLookup.service(target.stack(), target.service(), known);
          var slot = arguments.has("index") ? "." + arguments.get("index", Long.class) : "";
          return ExecCommand.run(
              context,
              arguments,
              service + slot,
              target.command(),
              "",
              StackRunCommand.hasTerminal(context, arguments),
              StackRunCommand.hasInput(arguments));
        });
  }
}
