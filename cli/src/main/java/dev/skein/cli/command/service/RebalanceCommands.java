package dev.skein.cli.command.service;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.command.capacity.ConsolidateByUsage;
import dev.skein.cli.format.Csv;
import dev.skein.cli.format.Json;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.progress.Poller;
import dev.skein.common.text.UserText;
import java.io.IOException;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/// `skein service rebalance`, `skein swarm rebalance` and `skein swarm consolidate`
public final class RebalanceCommands {
  private static final long WAIT_NANOS = 300_000_000;
  private static final String TABLE = "{{.Task}}\t{{.From}}\t{{.To}}";

  private static final Flag DRY_RUN = Flag.bool("dry-run", "Only show the planned moves");
  private static final Flag MAX_MOVES =
      Flag.of("max-moves", "uint", "Maximum tasks moved simultaneously", Flag::readPositive)
          .byDefault("1");
  private static final Flag DETACH = Flag.bool("detach", 'd', "Do not wait for completion");

  private static final Flag MOVE_VOLUMES =
      Flag.bool("move-volumes", "Also move replicas that have volumes, stopping each briefly");

  private RebalanceCommands() {}

  static Leaf service() {
    return Leaf.of(
            "[OPTIONS] SERVICE",
            "Spread the tasks of a service evenly across eligible nodes. Each new task starts"
                + " before the old task stops, unless the two must not run at the same time.")
        .flags(DRY_RUN, MAX_MOVES, MOVE_VOLUMES, DETACH, ListingFlags.FORMAT)
        .naming(Naming.SERVICES)
        .examples("skein service rebalance --dry-run web", "skein service rebalance web")
        .calls((context, arguments, client) -> {
          RequestTarget query =
              RequestTarget.of("/skein/v1/services", arguments.argument(0)).path("/rebalance");
          return run(context, arguments, client, query, arguments.is("dry-run"));
        });
  }

  public static Leaf swarm() {
    return Leaf.of(
            "[OPTIONS]",
            "Make room for pending tasks, and spread the tasks of each service evenly across nodes."
                + " Also balance the total number of tasks per node, unless that would unbalance a"
                + " service.")
        .flags(
            DRY_RUN,
            MAX_MOVES,
            MOVE_VOLUMES,
            DETACH,
            Flag.bool("stop", "Stop the current rebalance"),
            ListingFlags.FORMAT)
        .examples(
            "skein swarm rebalance --dry-run",
            "skein swarm rebalance --max-moves 3 --detach",
            "skein swarm rebalance --stop")
        .calls((context, arguments, client) -> {
          if (!arguments.is("stop")) {
            RequestTarget query = RequestTarget.of("/skein/v1/swarm/rebalance");
            return run(context, arguments, client, query, arguments.is("dry-run"));
          }
          return stop(context, arguments, client);
        });
  }

  private static int stop(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    arguments.warnOfOthers("stop", "by");
    client.post("/skein/v1/swarm/rebalance/stop", null);
    context.println("Stopped: what is on its way arrives, nothing else is moved.");
    return ExitCode.SUCCESS;
  }

  public static Leaf consolidate() {
    return Leaf.of(
            "[OPTIONS]",
            "Show which nodes could be freed by packing their tasks onto other nodes,"
                + " based on reservations or measured usage. With --apply, pause these nodes"
                + " and move their tasks.")
        .flags(
            Flag.bool("dry-run", "Only show the plan (same as omitting --apply)"),
            Flag.bool("apply", "Pause the nodes and move their tasks"),
            MAX_MOVES,
            MOVE_VOLUMES,
            DETACH,
            Flag.bool("stop", "Stop the current consolidation"),
            ListingFlags.FORMAT)
        .flags(ConsolidateByUsage.flags())
        .examples(
            "skein swarm consolidate --dry-run",
            "skein swarm consolidate --apply",
            "skein swarm consolidate --by usage --without node-2 --load 2",
            "skein swarm consolidate --by usage --moves --format csv",
            "skein swarm consolidate --by usage --apply")
        .calls((context, arguments, client) -> {
          if (arguments.is("stop")) {
            int code = stop(context, arguments, client);
            ConsolidateByUsage.sayWhatStaysPaused(context, client);
            return code;
          }
          if (arguments.is("dry-run") && arguments.is("apply")) {
            throw new UsageException("--dry-run and --apply do not go together");
          }
          if (ConsolidateByUsage.isChosen(arguments)) {
            return ConsolidateByUsage.run(context, arguments, client);
          }
          RequestTarget query = RequestTarget.of("/skein/v1/swarm/consolidate");
          return run(context, arguments, client, query, !arguments.is("apply"));
        });
  }

  private static int run(
      CommandContext context,
      Arguments arguments,
      EngineClient client,
      RequestTarget query,
      boolean dryRun)
      throws IOException {
    query.withAny("maxMoves", arguments.get("max-moves", Long.class));
    query.withSwitch("dryRun", dryRun).withSwitch("moveVolumes", arguments.is("move-volumes"));
    JsonElement answer = client.post(query.toString(), null);
    Map<String, String> names = client.names("/nodes", "Description.Hostname");
    names.putAll(client.names("/services", "Spec.Name"));
    UnaryOperator<String> name = id -> names.getOrDefault(id, id);
    Function<JsonElement, String> task =
        move -> name.apply(Json.text(move, "ServiceID")) + "." + Json.text(move, "Slot");
    Function<JsonElement, String> from = move -> name.apply(Json.text(move, "FromNodeID"));
    Function<JsonElement, String> to = move -> name.apply(Json.text(move, "ToNodeID"));
    var moves = Json.array(answer, "Moves");
    Json.texts(answer, "Warnings").forEach(context::warn);
    Function<JsonElement, String> live = move -> Json.flag(move, "Live") ? "yes" : "";
    String table =
        TABLE
            + (arguments.is("move-volumes") ? "\t{{.Volumes}}" : "")
            + (moves.asList().stream().map(live).allMatch(String::isEmpty) ? "" : "\t{{.Live}}");
    boolean isCsv = "csv".equals(arguments.text("format"));
    context
        .out()
        .print(
            isCsv
                ? new Csv<JsonElement>()
                    .text("replica", task)
                    .text("from", from)
                    .text("to", to)
                    .text("volumes", move -> String.join(" ", Json.texts(move, "Volumes")))
                    .render(moves.asList())
                : new Listing<JsonElement>(table, "Task")
                    .field("Task", task)
                    .field("From", from)
                    .field("To", to)
                    .field("Volumes", move -> String.join(",", Json.texts(move, "Volumes")))
                    .field("Live", live)
                    .addAll(moves)
                    .render(arguments.text("format"), false));
    Consumer<String> say = isCsv ? context::printError : context::println;
    Json.texts(answer, "EmptiedNodeIDs").forEach(id -> say.accept("emptied: " + name.apply(id)));
    for (JsonElement remark : Json.array(answer, "Remarks")) {
      String why = UserText.oneLine(Json.text(remark, "Text"));
      say.accept("stays: " + name.apply(Json.text(remark, "NodeID")) + ": " + why);
    }
    context.out().flush();
    return dryRun || arguments.is("detach")
        ? ExitCode.SUCCESS
        : follow(context, client, Json.text(answer, "ID"), say);
  }

  /// Waits until the rearrangement ends, and prints its result.
  private static int follow(
      CommandContext context, EngineClient client, String id, Consumer<String> say)
      throws IOException {
    var poller = Poller.armed(context, WAIT_NANOS, () -> client.object("/swarm"));
    while (poller.next()) {
      JsonObject now = Json.object(poller.answer(), "Rearrangement");
      if (!Json.text(now, "ID").equals(id)) {
        say.accept("Another rearrangement was begun since.");
        return ExitCode.SUCCESS;
      }
      String state = Json.text(now, "State");
      if (!state.equals("moving")) {
        boolean completed = state.equals("completed");
        Consumer<String> end = completed ? say : context::printError;
        end.accept(UserText.oneLine(Json.text(now, "Message")));
        return completed ? ExitCode.SUCCESS : ExitCode.FAILURE;
      }
    }
    say.accept("Operation continuing in background.");
    return ExitCode.SUCCESS;
  }
}
