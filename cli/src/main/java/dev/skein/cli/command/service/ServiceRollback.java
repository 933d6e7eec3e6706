package dev.skein.cli.command.service;

import com.google.gson.JsonObject;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.Query;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.progress.ServiceProgress;
import java.io.IOException;

/// `skein service rollback` and `skein service promote`: undo or continue an update after its
/// canaries.
final class ServiceRollback {
  /// Restores the previous spec.
  static final Request ROLLBACK =
      new Request(
          (client, service) ->
              ServiceUpdate.post(client, service, Json.make(service, "Spec"), true),
          true);

  private static final Request PROMOTE =
      new Request(
          (client, service) ->
              client.post(
                  Query.of("/skein/v1/services", Json.text(service, "ID"))
                      .path("/promote")
                      .with("version", Json.number(service, "Version.Index", 0))
                      .toString(),
                  new JsonObject()),
          false);

  private ServiceRollback() {}

  static Leaf rollback() {
    return Leaf.of(
            "[OPTIONS] SERVICE",
            "Go back to the specification before a service's last update, and wait until its tasks"
                + " are replaced.")
        .flags(ServiceFlags.DETACH, ServiceFlags.QUIET)
        .arguments(1, 1)
        .naming(Naming.SERVICES)
        .examples("skein service rollback web", "skein service rollback --detach web")
        .does((context, arguments) -> run(context, arguments, ROLLBACK));
  }

  static Leaf promote() {
    return Leaf.of(
            "[OPTIONS] SERVICE",
            "Go on with an update that waits after its canaries (see update --update-canary), and"
                + " wait until the other tasks are replaced.")
        .flags(ServiceFlags.DETACH, ServiceFlags.QUIET)
        .arguments(1, 1)
        .naming(Naming.SERVICES)
        .examples("skein service promote web")
        .does((context, arguments) -> run(context, arguments, PROMOTE));
  }

  /// A request about a service's last update.
  ///
  /// @param post sends it, with the service's version as read
  record Request(Post post, boolean rollback) {
    interface Post {
      void send(EngineClient client, JsonObject service) throws IOException;
    }

    /// Sends the request once. If somebody else has changed the service meanwhile, its last update
    /// is a different one, and the user must decide again.
    ///
    /// @return the service before the request
    JsonObject send(EngineClient client, String name) throws IOException {
      JsonObject service = ServiceCommands.require(client, name);
      try {
        post.send(client, service);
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

  private static int run(CommandContext context, Arguments arguments, Request request)
      throws IOException {
    String name = arguments.argument(0);
    try (EngineClient client = context.client()) {
      JsonObject service = request.send(client, name);
      context.println(name);
      context.out().flush();
      return arguments.is("detach")
          ? ExitCode.SUCCESS
          : ServiceProgress.follow(
              context, client, service, arguments.is("quiet"), request.rollback());
    }
  }
}
