package dev.skein.cli.command.service;

import static dev.skein.cli.command.service.ServiceSpecEdit.CONTAINER;

import com.google.gson.JsonObject;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.value.TemplateRuntime;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.SettleExceptionsRequest;
import dev.skein.proto.v1.SettleExceptionsResponse;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// `skein service update`
public final class ServiceUpdateCommand {
  private ServiceUpdateCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] SERVICE [-- COMMAND [ARG...]]",
            "Update a service and wait until its tasks are replaced. For a process"
                + " service, COMMAND replaces the current command and arguments.")
        .flags(ServiceFlags.update())
        .flags(ImagePinning.FLAGS)
        .flags(RouteFlags.SET, Confirmation.STRICT, Confirmation.ACCEPT_LOSSES)
        .flagGroups(ServiceFlags.groups())
        .naming(Naming.SERVICES)
        .examples(
            "skein service update --image nginx:1.28 web",
            "skein service update --env-add MODE=fast --publish-add 8443:443 web",
            "skein service update --route-add example.com/api:8080,strip-prefix,max-body=10m web",
            "skein service update --route-set example.com/api,hsts,no-max-body web",
            "skein service update --update-parallelism 2 --update-delay 10s --force web",
            "skein service update --update-canary 1 --image nginx:1.28 web",
            "skein service update web -- skein whoami --port 9000",
            "skein service update --schedule '*/10 * * * *' --concurrency replace report",
            "skein service update --rollback web")
        .calls(RouteFlags.blamingWildcards(ServiceUpdateCommand::run));
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    String name = arguments.argument(0);
    List<String> command = arguments.positional().subList(1, arguments.positional().size());
    if (!command.isEmpty() && arguments.beforeSeparator() != 1) {
      throw new UsageException(
          "\"" + command.getFirst() + "\" is too many: put -- before a new command");
    }
    boolean rollback = arguments.is("rollback");
    if (rollback) {
      var others =
          new ArrayList<>(
              arguments.others("rollback", "detach", "quiet", "strict", "accept-losses"));
      if (!command.isEmpty()) {
        others.add("a new command");
      }
      if (!others.isEmpty()) {
        throw new UsageException(
            "--rollback does not go with %s: roll back first, and then update the service"
                .formatted(String.join(", ", others)));
      }
    }
    JsonObject service =
        rollback
            ? ServiceRollbackCommands.ROLLBACK.send(context, client, name)
            : client.change(() -> {
              JsonObject read = ServiceCommands.require(client, name);
              JsonObject spec = Json.make(read, "Spec");
              client.accept(new NamedRemovals(arguments, spec.deepCopy(), spec)::names);
              NetworkFlags.remove(spec, arguments, client);
              String before = ImagePinning.image(spec);
              edit(context, spec, arguments, command);
              ImagePinning.apply(context, arguments, client, spec, before);
              SecretAndConfigFlags.apply(spec, arguments, client);
              if (mayCostData(spec, arguments)) {
                // Here --force replaces the tasks, and skips no prompt. With --strict, the leader's
                // refusal comes in place of one.
                var update = query(read).withSwitch("moveVolumes", arguments.is("move-volumes"));
                postAfterPreview(context, client, update, spec, arguments.is("strict"));
              } else {
                post(context, client, read, spec, false);
              }
              return read;
            });
    confirmAddedExceptions(client, arguments, Json.text(service, "ID"));
    arguments.printWarnings(context);
    return ServiceCommands.await(context, arguments, client, service, rollback);
  }

  /// Adding an exception that the upgrade has recorded changes no spec, so the leader must be told
  /// that the admin wants it.
  private static void confirmAddedExceptions(EngineClient client, Arguments arguments, String id)
      throws IOException {
    var added = arguments.texts("task-firewall-allow-add");
    if (added.isEmpty()) {
      return;
    }
    var request = SettleExceptionsRequest.newBuilder().addServices(id).addAllNames(added).build();
    try {
      client.post(
          "/skein/v1/exceptions/settle", request, SettleExceptionsResponse.getDefaultInstance());
    } catch (ApiException refused) {
      // A deployer confirms nothing, and a cluster that is not upgraded has nothing to confirm.
      if (!Set.of(400, 403, 404, 409, 501).contains(refused.status())) {
        throw refused;
      }
    }
  }

  /// A constraint or a mount can part a replica from its data, and any change can discard a disk.
  private static boolean mayCostData(JsonObject spec, Arguments arguments) {
    JsonObject template = Json.object(spec, "TaskTemplate");
    return Stream.of("constraint-add", "move-volumes", "mount-add", "mount-rm")
            .anyMatch(arguments::has)
        || TemplateRuntime.of(template) == RuntimeKind.VM
        || Json.flag(template, "ContainerSpec.System");
  }

  /// Replaces a service's spec, unless it has changed since it was read, and prints the warnings.
  static void post(
      CommandContext context,
      EngineClient client,
      JsonObject service,
      JsonObject spec,
      boolean rollback)
      throws IOException {
    RequestTarget query = query(service);
    if (rollback) {
      query.with("rollback", "previous");
    }
    context.warnOf(client.post(query.toString(), spec));
  }

  private static RequestTarget query(JsonObject service) {
    return RequestTarget.of("/services", Json.text(service, "ID")).path("/update").version(service);
  }

  /// Applies the options to the spec.
  static void edit(
      CommandContext context, JsonObject spec, Arguments arguments, List<String> command)
      throws IOException {
    ServiceSpecEdit.apply(spec, arguments);
    if (!command.isEmpty()) {
      if (arguments.has("args") || arguments.has("entrypoint")) {
        throw new UsageException("--args and --entrypoint do not go with a new command");
      }
      if (TemplateRuntime.of(Json.object(spec, "TaskTemplate")).hasImage()) {
        throw new UsageException(
            "only a process service takes a command: use --args, --entrypoint");
      }
      Json.set(spec, CONTAINER + "Command", command.subList(0, 1));
      Json.set(spec, CONTAINER + "Args", command.subList(1, command.size()));
    }
    ServiceSpecEdit.addEnvironment(spec, arguments, context.environment());
    if (arguments.is("force")) {
      JsonObject template = Json.make(spec, "TaskTemplate");
      template.addProperty("ForceUpdate", Json.number(template, "ForceUpdate", 0) + 1);
    }
  }

  /// Updates a node or a service, after [Confirmation#confirm] with what the leader says to that
  /// update.
  public static void postAfterPreview(
      CommandContext context,
      EngineClient client,
      RequestTarget update,
      JsonObject spec,
      boolean skipsPrompt)
      throws IOException {
    String preview =
        "/skein/v1"
            + update
                .toString()
                .replaceFirst("/update\\?version=\\d*&?", "/preview?")
                .replaceFirst("\\?$", "");
    List<String> told = Json.texts(client.post(preview, spec), "Warnings");
    if (Confirmation.confirm(context, told, skipsPrompt)) {
      client.told(told);
    }
    Json.texts(client.post(update.toString(), spec), "Warnings").stream()
        .filter(Predicate.not(told::contains))
        .forEach(context::warn);
  }
}
