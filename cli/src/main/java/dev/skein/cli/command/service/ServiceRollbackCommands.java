package dev.skein.cli.command.service;

import com.google.gson.JsonObject;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.FailureException;
import java.io.IOException;

/// `skein service rollback` and `skein service promote`: undo or continue an update after its
/// canaries.
final class ServiceRollbackCommands {
  /// Restores the previous spec.
  static final Request ROLLBACK = new Request(true);

  private static final Request PROMOTE = new Request(false);

  private ServiceRollbackCommands() {}

  static Leaf rollback() {
    return Leaf.of(
            "[OPTIONS] SERVICE",
            "Roll back a service to its previous specification, and wait until its tasks"
                + " are replaced.")
        .flags(
            ServiceFlags.DETACH,
            ServiceFlags.QUIET,
            Confirmation.STRICT,
            Confirmation.ACCEPT_LOSSES)
        .naming(Naming.SERVICES)
        .examples("skein service rollback web", "skein service rollback --detach web")
        .simpleChange()
        .calls(ROLLBACK);
  }

  static Leaf promote() {
    return Leaf.of(
            "[OPTIONS] SERVICE",
            "Continue a canary update (see 'service update --update-canary'), and wait"
                + " until the remaining tasks are replaced.")
        .flags(ServiceFlags.DETACH, ServiceFlags.QUIET)
        .naming(Naming.SERVICES)
        .examples("skein service promote web")
        .simpleChange()
        .calls(PROMOTE);
  }

  /// A request about a service's last update.
  ///
  /// @param rollback whether it undoes the update, or else promotes its canaries
  record Request(boolean rollback) implements Command.ClientAction {

    @Override
    public int run(CommandContext context, Arguments arguments, EngineClient client)
        throws IOException {
      JsonObject before = send(context, client, arguments.argument(0));
      return ServiceCommands.await(context, arguments, client, before, rollback);
    }

    /// Sends the request once. If somebody else has changed the service meanwhile, its last update
    /// is a different one, and the user must decide again.
    ///
    /// @return the service before the request
    JsonObject send(CommandContext context, EngineClient client, String name) throws IOException {
      JsonObject service = ServiceCommands.require(client, name);
      try {
        if (rollback) {
          ServiceUpdateCommand.post(context, client, service, Json.make(service, "Spec"), true);
        } else {
          RequestTarget query =
              RequestTarget.of("/skein/v1/services", Json.text(service, "ID")).path("/promote");
          context.warnOf(client.post(query.version(service).toString(), new JsonObject()));
        }
        return service;
      } catch (ApiException e) {
        if (!e.isOutOfSequence()) {
          throw e;
        }
        throw new FailureException(
            "service %s was updated by somebody else just now, and nothing was done: see 'skein service inspect --pretty %s' before you try again"
                .formatted(name, name));
      }
    }
  }
}
