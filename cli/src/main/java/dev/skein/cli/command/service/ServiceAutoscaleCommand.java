package dev.skein.cli.command.service;

import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.option.AutoscaleOptions;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// `skein service autoscale`
final class ServiceAutoscaleCommand {

  private ServiceAutoscaleCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] SERVICE",
            "Scale a service automatically with its load. Without options, show its"
                + " autoscaling settings. With --min 0, an idle service scales to zero, and"
                + " new connections wait until a task is ready.")
        .flags(AutoscaleOptions.ROWS.flags(true))
        .flags(Flag.bool("off", "Disable autoscaling"))
        .naming(Naming.SERVICES)
        .examples(
            "skein service autoscale --min 2 --max 20 --target-cpu 70% web",
            "skein service autoscale --min 0 --max 5 --target-connections 100 web",
            "skein service autoscale --max 30 web",
            "skein service autoscale --off web")
        .simpleChange()
        .calls(ServiceAutoscaleCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    String name = arguments.argument(0);
    boolean changes = arguments.otherThan(Set.of("off", "help")) != null;
    if (arguments.is("off") && changes) {
      throw new UsageException("--off goes with no other option");
    }
    if (changes || arguments.is("off")) {
      client.change(() -> {
        JsonObject service = ServiceCommands.require(client, name);
        JsonObject spec = Json.make(service, "Spec");
        if (changes) {
          edit(spec, arguments);
        } else {
          spec.remove("Autoscale");
        }
        ServiceUpdateCommand.post(context, client, service, spec, false);
        return service;
      });
      context.println(name);
    } else {
      context.println(text(ServiceCommands.require(client, name)));
    }
    return ExitCode.SUCCESS;
  }

  /// New targets replace all old ones.
  private static void edit(JsonObject spec, Arguments arguments) {
    JsonObject autoscale = Json.make(spec, "Autoscale");
    if (Stream.of("target-cpu", "target-connections", "target-rps").anyMatch(arguments::has)) {
      List.of("TargetCPU", "TargetConnections", "TargetRPS").forEach(autoscale::remove);
    }
    AutoscaleOptions.ROWS.edit(spec, arguments);
  }

  /// A service's autoscaling settings, in one or two lines.
  private static String text(JsonObject service) {
    JsonObject autoscale = Json.object(service, "Spec.Autoscale");
    if (autoscale.isEmpty()) {
      return "not scaled by itself";
    }
    String last = Json.text(service, "AutoscaleStatus.Message");
    return "%s to %s tasks"
            .formatted(Json.number(autoscale, "Min", 1), Json.number(autoscale, "Max", 0))
        + target(autoscale, "TargetCPU", "% of CPU each")
        + target(autoscale, "TargetConnections", " open connections each")
        + target(autoscale, "TargetRPS", " requests or connections per second each")
        + (last.isEmpty() ? "" : "\nlast " + last);
  }

  private static String target(JsonObject autoscale, String field, String words) {
    String number = Json.text(autoscale, field).replaceFirst("\\.0$", "");
    return number.isEmpty() ? "" : ", " + number + words;
  }
}
