package dev.skein.cli.command.capacity;

import com.google.gson.JsonElement;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.client.TypedClient;
import dev.skein.cli.command.task.NodeLookup;
import dev.skein.cli.format.Csv;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.UsageException;
import dev.skein.proto.v1.Consolidation;
import dev.skein.proto.v1.Node;
import java.io.IOException;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;

/// `skein swarm consolidate --by usage`
public final class ConsolidateByUsage {
  private static final List<Flag> OWN_FLAGS =
      List.of(
          Flag.list("without", "node", "With --by usage, plan without this node"),
          Flag.of(
              "load",
              "factor",
              "With --by usage, multiply the load by this factor",
              text -> Flag.readDecimal(text, 0.01, 100, "from 0.01 to 100")),
          Flag.bool("keep-volumes", "With --by usage, do not move replicas that have volumes"),
          Flag.bool("moves", "With --by usage, print only the moves, as a table or CSV"),
          CapacityCommand.RANGE,
          CapacityCommand.MIN_HISTORY);

  private ConsolidateByUsage() {}

  public static List<Flag> flags() {
    var flags = new ArrayList<>(OWN_FLAGS);
    flags.addFirst(
        Flag.choice(
            "by", "Pack by reservations (the default) or by usage", "reservations", "usage"));
    return flags;
  }

  /// Whether `--by usage` is given. Without it, the options that need it are refused.
  public static boolean isChosen(Arguments arguments) {
    if (arguments.text("by", "").equals("usage")) {
      return true;
    }
    for (Flag flag : OWN_FLAGS) {
      if (arguments.has(flag.name())) {
        throw new UsageException("--" + flag.name() + " needs --by usage");
      }
    }
    return false;
  }

  public static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    String format = arguments.text("format", "table");
    if (!List.of("table", "json", "csv").contains(format)) {
      throw new UsageException("with --by usage, --format is table, json or csv");
    }
    if (arguments.is("keep-volumes") && arguments.is("move-volumes")) {
      throw new UsageException("--keep-volumes and --move-volumes do not go together");
    }
    RequestTarget query = CapacityCommand.query("/skein/v1/consolidation", arguments);
    for (String node : arguments.texts("without")) {
      query.with("without", NodeLookup.id(client, ForEachArgument.requireName(node)));
    }
    Double load = arguments.get("load", Double.class);
    query.withAny("loadFactor", load == null ? null : Csv.plain(load));
    query.withSwitch("keepVolumes", arguments.is("keep-volumes"));
    boolean apply = arguments.is("apply");
    JsonElement answer =
        apply
            ? client.post(
                query.withAny("maxMoves", arguments.get("max-moves", Long.class)).toString(), null)
            : client.object(query.toString());
    var plan = TypedClient.read(answer, Consolidation.getDefaultInstance());

    boolean moves = arguments.is("moves");
    context
        .out()
        .print(
            switch (format) {
              case "json" -> Json.write(answer) + "\n";
              case "csv" -> moves ? PlanTables.movesCsv(plan) : PlanTables.nodesCsv(plan);
              default -> moves ? PlanTables.moves(plan) : PlanTables.all(plan);
            });
    context.out().flush();
    plan.getWarningsList().forEach(context::warn);
    plan.getProblemsList().forEach(problem -> context.printError("Problem: " + problem));
    context.err().flush();
    if (!apply || arguments.is("detach")) {
      return plan.getProblemsCount() == 0 ? ExitCode.SUCCESS : ExitCode.FAILURE;
    }
    PrintStream progress = format.equals("table") ? context.out() : context.err();
    return new ConsolidationProgress(context, client, plan, progress).follow();
  }

  /// Says which nodes a consolidation that was stopped leaves paused.
  public static void sayWhatStaysPaused(CommandContext context, EngineClient client)
      throws IOException {
    var emptied = ConsolidationProgress.rearrangement(client).getEmptiedNodeIdsList();
    for (var node : client.list("/nodes", Node.getDefaultInstance())) {
      if (emptied.contains(node.getId()) && ConsolidationProgress.isPaused(node)) {
        context.println(ConsolidationProgress.staysPaused(node.getDescription().getHostname()));
      }
    }
  }
}
