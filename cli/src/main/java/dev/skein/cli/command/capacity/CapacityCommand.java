package dev.skein.cli.command.capacity;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.progress.ServiceProgress;
import dev.skein.common.text.Quantity;
import dev.skein.proto.v1.CapacityReport;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceCapacity;
import dev.skein.proto.v1.UpdateWarnings;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;
import java.util.regex.Pattern;

/// `skein capacity`
public final class CapacityCommand {
  static final Flag RANGE =
      Flag.string("range", "duration", "Length of history to analyze, from 1m to 35d");
  static final Flag MIN_HISTORY =
      Flag.string("min-history", "duration", "Minimum history for a recommendation (default 24h)");

  private CapacityCommand() {}

  public static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] [SERVICE...]",
            "Show typical and peak CPU and memory usage of services and nodes, and"
                + " recommend reservations. Nothing changes without --apply.")
        .flags(
            RANGE,
            MIN_HISTORY,
            Flag.bool("nodes", "Show only the nodes"),
            Flag.bool("apply", "Set the recommended reservations, which replaces tasks"),
            Flag.choice(
                "format", "Print tables, JSON, or one table as CSV", "table", "json", "csv"))
        .naming(Naming.SERVICES)
        .examples(
            "skein capacity",
            "skein capacity --range 7d --format csv",
            "skein capacity --nodes --format csv",
            "skein capacity --apply web db")
        .calls(CapacityCommand::run);
  }

  static RequestTarget query(String path, Arguments arguments) {
    return RequestTarget.of(path)
        .withAny("range", arguments.text("range"))
        .withAny("minHistory", arguments.text("min-history"));
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    String format = arguments.text("format", "table");
    boolean onlyNodes = arguments.is("nodes");
    if (onlyNodes && (arguments.is("apply") || !arguments.positional().isEmpty())) {
      throw new UsageException("--nodes goes neither with --apply nor with services");
    }
    if (arguments.is("apply") && !format.equals("table")) {
      throw new UsageException("--apply does not go with --format " + format);
    }
    RequestTarget query = query("/skein/v1/capacity", arguments);
    for (String service : arguments.positional()) {
      query.with("service", ForEachArgument.requireName(service));
    }
    if (format.equals("json")) {
      context.out().println(Json.write(client.object(query.toString())));
      return ExitCode.SUCCESS;
    }
    var report = client.get(query, CapacityReport.getDefaultInstance());
    var services = report.getServicesList();
    var nodes = report.getNodesList();
    PrintStream out = context.out();
    if (format.equals("csv")) {
      out.print(onlyNodes ? CapacityTables.nodesCsv(nodes) : CapacityTables.servicesCsv(services));
    } else {
      if (!onlyNodes) {
        out.println("Typical / peak use of one replica:");
        out.print(CapacityTables.services(services));
      }
      if (arguments.positional().isEmpty() && !arguments.is("apply")) {
        out.println((onlyNodes ? "" : "\n") + "Typical / peak use of each machine:");
        out.print(CapacityTables.nodes(nodes));
      }
    }
    out.flush();
    report.getWarningsList().forEach(context::warn);
    context.err().flush();
    return arguments.is("apply") ? apply(context, client, services) : ExitCode.SUCCESS;
  }

  private static int apply(
      CommandContext context, EngineClient client, List<ServiceCapacity> services)
      throws IOException {
    int code = ExitCode.SUCCESS;
    context.println("");
    for (var row : services) {
      if (!row.getObstacle().isEmpty()) {
        context.printError(row.getName() + " is skipped: " + row.getObstacle());
        code = ExitCode.FAILURE;
      }
    }
    context.err().flush();
    var changes = services.stream().filter(ServiceCapacity::getChange).toList();
    if (changes.isEmpty()) {
      context.println("No reservation was changed.");
      return code;
    }
    context.println("Each update replaces the service's tasks. They run one after the other.");
    printStackFiles(context, changes);
    for (var row : changes) {
      context.println(
          row.getName() + ": reserving " + CapacityCells.resources(row.getRecommended()));
      context.out().flush();
      client.change(() -> reserve(client, row)).getWarningsList().forEach(context::warn);
      int result = ServiceProgress.follow(context, client, row.getId(), true);
      if (result != ExitCode.SUCCESS || context.interrupts().await(0)) {
        context.printError("The services after " + row.getName() + " were not changed.");
        return ExitCode.FAILURE;
      }
    }
    context.println("The reservations are set.");
    return code;
  }

  private static UpdateWarnings reserve(EngineClient client, ServiceCapacity row)
      throws IOException {
    var service =
        client.get(RequestTarget.of("/services", row.getId()), Service.getDefaultInstance());
    var spec = service.getSpec().toBuilder();
    spec.getTaskTemplateBuilder()
        .getResourcesBuilder()
        .getReservationsBuilder()
        .mergeFrom(row.getRecommended());
    RequestTarget update =
        RequestTarget.of("/services", row.getId())
            .path("/update")
            .with("version", service.getVersion().getIndex());
    return client.post(update, spec.build(), UpdateWarnings.getDefaultInstance());
  }

  private static void printStackFiles(CommandContext context, List<ServiceCapacity> changes) {
    var stacks = changes.stream().map(ServiceCapacity::getStack).filter(name -> !name.isEmpty());
    for (String stack : stacks.distinct().toList()) {
      context.println(
          "The next deployment of stack " + stack + " resets them, unless its file has:");
      context.println("  services:");
      for (var row : changes) {
        if (row.getStack().equals(stack)) {
          var wanted = row.getRecommended();
          long bytes = wanted.getMemoryBytes();
          context
              .out()
              .printf(
                  "    \"%s\":%n      deploy:%n        resources:%n"
                      + "          reservations: {cpus: \"%s\", memory: \"%s\"}%n",
                  row.getName().replaceFirst("^" + Pattern.quote(stack + "_"), ""),
                  Quantity.cpus(wanted.getNanoCpus()),
                  bytes % (1 << 20) == 0 ? (bytes >> 20) + "M" : bytes);
        }
      }
    }
  }
}
