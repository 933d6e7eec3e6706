package dev.skein.cli.command.capacity;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.command.task.NodeLookup;
import dev.skein.cli.format.Csv;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.time.Times;
import dev.skein.model.capacity.UsageMetric;
import dev.skein.proto.v1.UsageHistory;
import dev.skein.proto.v1.UsageSummary;
import java.io.IOException;
import java.util.List;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/// `skein usage`: the history of what a service, a stack, a node or the cluster has used.
public final class UsageCommand {
  private static final String BARS = "▁▂▃▄▅▆▇█";
  private static final char GAP = '·';
  private static final int BARS_MAX = 45;

  private record Line(UsageMetric measure, UsageSummary summary, List<Double> values) {}

  private UsageCommand() {}

  public static Leaf command() {
    return Leaf.of(
            "[OPTIONS]",
            "Show up to five weeks of CPU and memory usage for a service, a stack, a"
                + " node or all nodes.")
        .flags(
            Flag.string("service", "name", "Show this service"),
            Flag.string("stack", "name", "Show the total for this stack"),
            Flag.string("node", "name", "Show this node"),
            Flag.string("range", "duration", "Time range, from 5m to 35d").byDefault("1h"),
            Flag.choice("format", "Print a table, or all data points as JSON", "table", "json"))
        .examples(
            "skein usage",
            "skein usage --service web --range 7d",
            "skein usage --node node-2 --format json")
        .calls(UsageCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    if (Stream.of("service", "stack", "node").filter(arguments::has).count() > 1) {
      throw new UsageException("give only one of --service, --stack and --node");
    }
    String node = arguments.text("node");
    RequestTarget query =
        RequestTarget.of("/skein/v1/usage")
            .withAny("range", arguments.text("range"))
            .withAny("service", arguments.text("service"))
            .withAny("stack", arguments.text("stack"))
            .withAny("node", node == null ? null : NodeLookup.id(client, node));
    if (arguments.text("format", "").equals("json")) {
      context.out().println(Json.write(client.object(query.toString())));
      return ExitCode.SUCCESS;
    }
    UsageHistory history = client.get(query, UsageHistory.getDefaultInstance());
    context.out().print(table(history));
    if (!history.getWarning().isEmpty()) {
      context.warn(history.getWarning());
    } else if (history.getSummariesCount() == 0) {
      context.err().println("Nothing was measured in this range. The first step takes up to 20 s.");
    }
    return ExitCode.SUCCESS;
  }

  static String table(UsageHistory history) {
    String since = "SINCE " + Times.instant(history.getStart());
    Listing<Line> table =
        new Listing<Line>("Name")
            .column("Name", "MEASURE", line -> name(line.measure))
            .column("Now", line -> cell(line, UsageSummary::getNow))
            .column("Average", line -> cell(line, UsageSummary::getAverage))
            .column("Peak", line -> cell(line, UsageSummary::getPeak))
            .column("History", since, line -> sparkline(line.values));
    for (UsageSummary summary : history.getSummariesList()) {
      for (UsageMetric measure : UsageMetric.ALL) {
        if (measure.jsonName().equals(summary.getMeasure())) {
          table.add(new Line(measure, summary, measure.in(history)));
        }
      }
    }
    return table.render(null, false);
  }

  private static String name(UsageMetric measure) {
    return switch (measure) {
      case CPUS -> "CPUs";
      case MEMORY -> "Memory";
      case READ -> "Disk read";
      case WRITTEN -> "Disk written";
      case RECEIVED -> "Net received";
      case SENT -> "Net sent";
      case REQUESTS -> "Requests";
      case ERRORS -> "Errors";
    };
  }

  private static String cell(Line line, ToDoubleFunction<UsageSummary> column) {
    double value = column.applyAsDouble(line.summary);
    if (value < 0) {
      return "--";
    }
    String number = Csv.plain(value);
    return switch (line.measure) {
      case CPUS -> number;
      case MEMORY -> HumanUnits.bytes(Math.round(value));
      case READ, WRITTEN, RECEIVED, SENT -> HumanUnits.bytes(Math.round(value)) + "/s";
      case REQUESTS, ERRORS -> number + "/s";
    };
  }

  /// Each bar has the highest of its steps, on a scale from 0 to the highest of all.
  private static String sparkline(List<Double> values) {
    int perBar = Math.max(1, Math.ceilDiv(values.size(), BARS_MAX));
    double top = values.stream().reduce(Double.MIN_VALUE, Math::max);
    StringBuilder line = new StringBuilder();
    for (int i = 0; i < values.size(); i += perBar) {
      double value =
          values.subList(i, Math.min(values.size(), i + perBar)).stream()
              .reduce(UsageMetric.GAP, Math::max);
      line.append(
          value < 0 ? GAP : BARS.charAt((int) Math.round(value / top * (BARS.length() - 1))));
    }
    return line.toString();
  }
}
