package dev.skein.cli.command.service;

import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.progress.ServiceProgress;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// `skein service scale`
final class ServiceScaleCommand {
  private ServiceScaleCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] SERVICE=REPLICAS [SERVICE=REPLICAS...]",
            "Scale replicated services and wait until their tasks are running. For a"
                + " replicated job, set the number of tasks that must complete.")
        .flags(ServiceFlags.DETACH, Confirmation.STRICT, Confirmation.ACCEPT_LOSSES)
        .naming(Naming.SERVICES)
        .examples("skein service scale web=5", "skein service scale --detach web=5 api=3")
        .simpleChange()
        .calls(ServiceScaleCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    Map<String, Long> wanted = new LinkedHashMap<>();
    for (String text : arguments.positional()) {
      parse(text, wanted);
    }
    List<String> scaled = new ArrayList<>();
    int code =
        ForEachArgument.run(
            context,
            wanted.keySet(),
            name -> {
              long replicas = wanted.getOrDefault(name, 0L);
              scaled.add(client.change(() -> scale(context, client, name, replicas)));
              context.println(name + " scaled to " + replicas);
            });
    context.out().flush();
    if (!arguments.is("detach")) {
      for (String id : scaled) {
        code = Math.max(code, ServiceProgress.follow(context, client, id, false));
      }
    }
    return code;
  }

  private static String scale(
      CommandContext context, EngineClient client, String name, long replicas) throws IOException {
    JsonObject service = ServiceCommands.require(client, name);
    JsonObject spec = Json.make(service, "Spec");
    if (Json.at(spec, "Mode.Replicated") == null && Json.at(spec, "Mode.ReplicatedJob") == null) {
      throw new FailureException(
          name + ": scale can only be used with replicated or replicated-job mode");
    }
    ServiceSpecEdit.setReplicas(spec, replicas);
    ServiceUpdateCommand.post(context, client, service, spec, false);
    return Json.text(service, "ID");
  }

  private static void parse(String text, Map<String, Long> wanted) {
    int equals = text.lastIndexOf('=');
    if (equals <= 0) {
      throw new UsageException("invalid scale specifier '" + text + "': want SERVICE=REPLICAS");
    }
    if (text.startsWith("+", equals + 1)) {
      // A user who means "one more" would lose all other replicas.
      throw new UsageException(
          "invalid replicas value in '" + text + "': give the new total, without a sign");
    }
    try {
      wanted.put(text.substring(0, equals), Flag.readUnsigned(text.substring(equals + 1)));
    } catch (IllegalArgumentException e) {
      throw new UsageException(
          "invalid replicas value '%s' in '%s': %s"
              .formatted(text.substring(equals + 1), text, e.getMessage()));
    }
  }
}
