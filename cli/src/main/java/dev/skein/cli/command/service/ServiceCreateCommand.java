package dev.skein.cli.command.service;

import static dev.skein.cli.command.service.ServiceSpecEdit.CONTAINER;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.progress.ServiceProgress;
import dev.skein.model.service.RuntimeKind;
import java.io.IOException;
import java.util.List;

/// `skein service create`
final class ServiceCreateCommand {
  private ServiceCreateCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] IMAGE|--process [--] [COMMAND] [ARG...]",
            "Create a service and wait until its tasks are running. With --process,"
                + " tasks run COMMAND directly on the host. With --vm, tasks are virtual"
                + " machines (VMs) that boot from the disk in IMAGE.")
        .flags(ServiceFlags.create())
        .flags(ImagePinning.FLAGS)
        .flags(Confirmation.ACCEPT_LOSSES)
        .flagGroups(ServiceFlags.groups())
        .optionsFirst()
        .examples(
            "skein service create --name web --replicas 3 --publish 8080:80 nginx:1.27",
            "skein service create --name shop --replicas 3 --route shop.example.com:80 nginx:1.27",
            "skein service create --name web --process --publish 8080 -- skein whoami",
            "skein service create --name erp --vm --cpus 2 --memory 4g --keep-disk erp legacy:1",
            "skein service create --name agent --mode global --process -- /usr/bin/agent -v",
            "skein service create --name sums --mode replicated-job --replicas 20"
                + " --max-concurrent 4 --process -- ./sum.sh",
            "skein service create --name report --mode replicated-job --schedule '30 6 * * MON-FRI'"
                + " --schedule-timezone Europe/Berlin --process -- ./report.sh",
            "skein service create --constraint node.role==worker --limit-memory 256m --detach"
                + " redis")
        .calls(RouteFlags.blamingWildcards(ServiceCreateCommand::run));
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    JsonObject spec = spec(context, arguments);
    SecretAndConfigFlags.apply(spec, arguments, client);
    ImagePinning.apply(context, arguments, client, spec, "");
    JsonElement created = client.post("/services/create", spec);
    arguments.printWarnings(context);
    context.warnOf(created);
    String id = Json.text(created, "ID");
    context.announce(id);
    return arguments.is("detach")
        ? ExitCode.SUCCESS
        : ServiceProgress.follow(context, client, id, arguments.is("quiet"));
  }

  /// The spec from the options and arguments.
  static JsonObject spec(CommandContext context, Arguments arguments) throws IOException {
    JsonObject spec = new JsonObject();
    spec.addProperty("Name", arguments.text("name", ""));
    List<String> words = arguments.positional();
    RuntimeKind runtime = runtime(arguments);
    if (runtime != RuntimeKind.DEFAULT) {
      Json.make(spec, "TaskTemplate").addProperty("Runtime", runtime.id());
    }
    if (runtime.hasImage()) {
      Json.set(spec, CONTAINER + "Image", words.getFirst());
    } else if (arguments.has("entrypoint")) {
      throw new UsageException(
          "--entrypoint does not go with --" + runtime.id() + ": name the program");
    } else {
      Json.set(spec, CONTAINER + "Image", runtime.placeholderImage());
      Json.set(spec, CONTAINER + "Command", words.subList(0, 1));
    }
    if (words.size() > 1) {
      Json.set(spec, CONTAINER + "Args", words.subList(1, words.size()));
    }
    switch (arguments.text("mode")) {
      case "global" -> Json.make(spec, "Mode.Global");
      case "global-job" -> Json.make(spec, "Mode.GlobalJob");
      case "replicated-job" -> Json.make(spec, "Mode.ReplicatedJob");
      case null, default -> ServiceSpecEdit.setReplicas(spec, 1);
    }
    ServiceSpecEdit.apply(spec, arguments);
    ServiceSpecEdit.addEnvironment(spec, arguments, context.environment());
    return spec;
  }

  private static RuntimeKind runtime(Arguments arguments) {
    RuntimeKind chosen = RuntimeKind.DEFAULT;
    for (RuntimeKind kind : RuntimeKind.values()) {
      if (kind != RuntimeKind.DEFAULT && arguments.is(kind.id())) {
        if (chosen != RuntimeKind.DEFAULT) {
          throw new UsageException("--" + chosen.id() + " does not go with --" + kind.id());
        }
        chosen = kind;
      }
    }
    return chosen;
  }
}
