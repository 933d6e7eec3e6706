package dev.skein.cli.command.stack;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.compose.export.StackExporter;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.StackStatus;
import java.io.IOException;
import java.util.List;
import java.util.Set;

/// `skein stack export`
final class StackExportCommand {

  private StackExportCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] STACK",
            "Print a running stack as a Compose file. Secret values are not exported.")
        .flags(
            Flag.string(
                "from",
                "host",
                "Docker Swarm or Skein manager to read from: a socket, ssh:// or tcp://"))
        .naming(StackLookup.NAMING)
        .examples(
            "skein stack export shop > compose.yaml",
            "skein stack export --from /var/run/docker.sock shop",
            "skein stack export --from ssh://root@10.0.0.5 shop")
        .does(StackExportCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments) throws IOException {
    var stack = arguments.name(0);
    try (var client = client(context, arguments.text("from", ""))) {
      var services =
          client.list(RequestTarget.of("/services").filter("label", StackLookup.label(stack)));
      if (services.isEmpty()) {
        throw new FailureException("nothing found in stack: " + stack);
      }
      var export = new StackExporter(stack, client, services.asList());
      context.out().print(export.yaml(order(client, stack)));
      export.warnings().forEach(context::warn);
      if (export.lacksSettings()) {
        throw new FailureException(
            "the file is incomplete: deploying it removes the settings that it can't say, unless"
                + " you add them by hand");
      }
    }
    return ExitCode.SUCCESS;
  }

  private static EngineClient client(CommandContext context, String from) {
    if (from.isEmpty()) {
      return context.client();
    }
    var endpoint = UsageException.unless(() -> DaemonAddress.parse(from));
    // The TLS files of a stored context are for its own daemon.
    return new EngineClient(
        endpoint instanceof DaemonAddress.Ssh ssh ? ssh.toDocker() : endpoint,
        endpoint instanceof DaemonAddress.Tcp ? context.givenTls() : null);
  }

  /// Only a stack that Skein's client has deployed has dependencies.
  static List<StackService> order(EngineClient client, String stack) throws IOException {
    var status =
        ApiException.unless(
            Set.of(400, 404, 501),
            () -> client.get(StackLookup.query(stack, "status"), StackStatus.getDefaultInstance()));
    return status.map(StackStatus::getOrderList).orElse(List.of());
  }
}
