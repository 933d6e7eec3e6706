package dev.skein.cli.command.service;

import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.command.task.StatsCommands;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.progress.ServiceProgress;
import dev.skein.proto.v1.ConvergenceRequest;
import java.io.IOException;

/// `skein service …`
public final class ServiceCommands {
  private ServiceCommands() {}

  public static Group group() {
    return new Group(
        "Manage services",
        new Entry("create", "Create a service", ServiceCreateCommand::leaf),
        Entry.ls("List services", ServiceListCommand::leaf),
        new Entry("ps", "List the tasks of services", ServicePsCommand::leaf),
        new Entry("inspect", "Show detailed information on services", ServiceInspectCommand::leaf),
        new Entry(
            "explain",
            "Explain why services are not in their desired state",
            ServiceExplainCommand::leaf),
        new Entry("scale", "Scale replicated services", ServiceScaleCommand::leaf),
        new Entry("stop", "Stop services without removing them", StopStartCommands::stop),
        new Entry("start", "Start stopped services", StopStartCommands::start),
        new Entry("update", "Update a service", ServiceUpdateCommand::leaf),
        new Entry(
            "autoscale",
            "Scale a service automatically with its load",
            ServiceAutoscaleCommand::leaf),
        new Entry("rebalance", "Spread a service's tasks evenly", RebalanceCommands::service),
        new Entry(
            "stats", "Show live CPU, memory and traffic of a service", StatsCommands::service),
        new Entry(
            "rollback",
            "Roll back the last update of a service",
            ServiceRollbackCommands::rollback),
        new Entry("promote", "Continue a canary update", ServiceRollbackCommands::promote),
        new Entry("logs", "Show the logs of a service or task", ServiceLogsCommand::leaf),
        Entry.rm("Remove services", ServiceCommands::rm));
  }

  /// A service by id or name; fails with a clear message if there is none.
  static JsonObject require(EngineClient client, String reference) throws IOException {
    return client
        .find(RequestTarget.of("/services", reference).toString())
        .orElseThrow(() -> new FailureException("no such service: " + reference));
  }

  /// Ends a command that has updated a service: prints the service's name, and waits as
  /// [ServiceFlags#DETACH] and [ServiceFlags#QUIET] say.
  ///
  /// @param before the service as it was before the update
  /// @param rollback whether the user requested a rollback
  static int await(
      CommandContext context,
      Arguments arguments,
      EngineClient client,
      JsonObject before,
      boolean rollback)
      throws IOException {
    context.announce(arguments.argument(0));
    if (arguments.is("detach")) {
      return ExitCode.SUCCESS;
    }
    ConvergenceRequest.Builder request =
        ConvergenceRequest.newBuilder()
            .setRef(Json.text(before, "ID"))
            .setRollback(rollback)
            .setAfterRun(Json.number(before, "JobStatus.JobIteration.Index", 0));
    return ServiceProgress.follow(context, client, request, arguments.is("quiet"));
  }

  static Leaf rm() {
    return Leaf.of("[OPTIONS] SERVICE [SERVICE...]", "Remove services and stop their tasks.")
        .flags(Confirmation.STRICT, Confirmation.ACCEPT_LOSSES)
        .naming(Naming.SERVICES)
        .examples("skein service rm web")
        .simpleChange()
        .calls(ForEachArgument.removing("/services"));
  }
}
