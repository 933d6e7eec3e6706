package dev.skein.cli.command.service;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.progress.Poller;
import dev.skein.common.text.UserText;
import dev.skein.common.time.GoDuration;
import dev.skein.proto.v1.StackServiceState;
import dev.skein.proto.v1.StopStartRequest;
import dev.skein.proto.v1.StopStartResponse;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;

/// `skein service stop` and `start`, and the waiting that they share with the commands for stacks.
public final class StopStartCommands {
  public static final Flag TIMEOUT =
      Flag.duration("timeout", "Maximum time to wait for the services").byDefault("10m");

  private static final long TIMEOUT_NANOS = 600_000_000_000L;
  private static final long PAUSE_NANOS = 1_000_000_000;

  private StopStartCommands() {}

  static Leaf stop() {
    return leaf("stop", "Stop services, keeping their settings, replica counts and volumes.");
  }

  static Leaf start() {
    return leaf(
        "start",
        "Start stopped services with their previous replica counts, and wait until"
            + " they are healthy.");
  }

  private static Leaf leaf(String verb, String description) {
    return Leaf.of("[OPTIONS] SERVICE [SERVICE...]", description)
        .flags(TIMEOUT)
        .naming(Naming.SERVICES)
        .examples("skein service " + verb + " web")
        .calls((context, arguments, client) -> {
          var request = StopStartRequest.newBuilder().setRerun(true).build();
          warnOfStop(context, List.of(verb));
          var code = ExitCode.SUCCESS;
          for (var name : arguments.positional()) {
            var target =
                RequestTarget.of("/skein/v1/services", ForEachArgument.requireName(name))
                    .path("/" + verb);
            code = Math.max(code, follow(context, arguments, client, target, request));
            if (code == ExitCode.UNKNOWN) {
              break;
            }
          }
          return code;
        });
  }

  /// Says what the tasks lose, if one of the operations is `stop`.
  public static void warnOfStop(CommandContext context, List<String> operations) {
    if (operations.contains("stop")) {
      context.printError(
          "Unlike in Compose, a stop ends the containers: only files in volumes and binds stay.");
      context.err().flush();
    }
  }

  /// Repeats the request until all its services are done, and prints each change of their states.
  ///
  /// @return the exit code
  public static int follow(
      CommandContext context,
      Arguments arguments,
      EngineClient client,
      RequestTarget target,
      StopStartRequest first)
      throws IOException {
    long timeout = arguments.number("timeout", TIMEOUT_NANOS);
    var request = first.toBuilder();
    var shown = new HashSet<String>();
    var open = new ArrayList<String>();
    var poller =
        Poller.armed(
                context,
                PAUSE_NANOS,
                () -> client.post(target, request.build(), StopStartResponse.getDefaultInstance()))
            .within(timeout);
    while (poller.next()) {
      request.clearRerun();
      open.clear();
      poller.answer().getWarningsList().forEach(context::warn);
      if (poller.answer().getHaveStopped()) {
        // The leader may have stopped and started a service between two requests.
        poller.answer().getServicesList().stream()
            .map(service -> UserText.oneLine(service.getName() + ": stopped"))
            .filter(shown::add)
            .forEachOrdered(context::announce);
      }
      for (var service : poller.answer().getServicesList()) {
        var isDone = service.getState() == StackServiceState.STACK_SERVICE_STATE_DONE;
        var usual = isDone ? "started" : "waits for its tasks to be healthy";
        var line =
            UserText.oneLine(
                service.getName()
                    + ": "
                    + (service.getMessage().isEmpty() ? usual : service.getMessage()));
        if (service.getState() == StackServiceState.STACK_SERVICE_STATE_FAILED) {
          context.printError(line);
          return ExitCode.FAILURE;
        }
        if (shown.add(line)) {
          context.announce(line);
        }
        if (!isDone) {
          open.add(line.replaceFirst("\\.$", ""));
        }
      }
      if (open.isEmpty()) {
        return ExitCode.SUCCESS;
      }
    }
    var why =
        poller.hasTimedOut() ? "Not done within " + GoDuration.format(timeout) : "Interrupted";
    context.printError(
        "%s: %s. Repeat the command to go on.".formatted(why, String.join("; ", open)));
    return poller.hasTimedOut() ? ExitCode.FAILURE : ExitCode.UNKNOWN;
  }
}
