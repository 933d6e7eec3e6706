package dev.skein.cli.command.stack;

import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureMessages;
import dev.skein.model.route.LabelRoutes;
import dev.skein.proto.v1.RouteList;
import dev.skein.proto.v1.RouteSummary;
import dev.skein.proto.v1.Service;
import java.io.IOException;

/// Ends a command that has waited for a stack's services with the state of their routes.
final class StackRoutes {
  private StackRoutes() {}

  /// After a success, prints the URL of each route that answers, and warns of the others.
  ///
  /// @return `code`
  static int report(CommandContext context, Arguments arguments, String stack, int code) {
    if (code != ExitCode.SUCCESS || arguments.is("detach")) {
      return code;
    }
    try (var client = context.client()) {
      var ids =
          StackLookup.services(client, stack).stream()
              .filter(StackRoutes::hasRoutes)
              .map(Service::getId)
              .toList();
      if (!ids.isEmpty()) {
        client.get("/skein/v1/routes", RouteList.getDefaultInstance()).getRoutesList().stream()
            .filter(route -> ids.contains(route.getServiceId()))
            .forEach(route -> print(context, route, arguments.is("quiet")));
      }
    } catch (IOException e) {
      context.warn("the routes can't be listed: " + FailureMessages.message(e));
    }
    return code;
  }

  private static boolean hasRoutes(Service service) {
    return service.getSpec().getRoutesCount() > 0
        || service.getSpec().getLabelsMap().keySet().stream().anyMatch(LabelRoutes::isKey);
  }

  private static void print(CommandContext context, RouteSummary route, boolean quiet) {
    if (!route.getUnanswered().isEmpty()) {
      context.warn(
          "route %s%s does not answer: %s"
              .formatted(route.getHost(), route.getPath(), route.getUnanswered()));
    } else if (!quiet && !route.getRedirect().isEmpty()) {
      context.announce(route.getUrl() + " redirects to " + route.getRedirect());
    } else if (!quiet) {
      context.announce(route.getServiceName() + " is at " + route.getUrl());
    }
  }
}
