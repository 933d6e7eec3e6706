package dev.skein.cli.command.route;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.progress.Poller;
import dev.skein.model.route.RouteCheck;
import dev.skein.proto.v1.RenewRouteRequest;
import dev.skein.proto.v1.RenewRouteResponse;
import dev.skein.proto.v1.RouteTls;
import java.io.IOException;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;

/// `skein route renew`
final class RouteRenewCommand {
  private RouteRenewCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] [HOST...]",
            "Renew the certificates for the given hosts now, even if still valid, and"
                + " wait for the result. Without HOST, retry the certificates that have a"
                + " problem.")
        .flags(Flag.duration("timeout", "How long to wait").byDefault("5m"))
        .examples("skein route renew", "skein route renew '*.example.com'")
        .calls(RouteRenewCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var hosts = new TreeSet<String>();
    arguments
        .positional()
        .forEach(host -> hosts.add(UsageException.unless(() -> RouteCheck.host(host))));
    if (hosts.isEmpty()) {
      RouteCommands.routes(client).stream()
          .filter(each -> each.getTls() == RouteTls.ROUTE_TLS_ACME && !each.getProblem().isEmpty())
          .forEach(each -> hosts.add(each.getHost()));
    }
    if (hosts.isEmpty()) {
      context.out().println("No certificate from the CA has a problem: name a host to renew it.");
      return ExitCode.SUCCESS;
    }
    var code = ExitCode.SUCCESS;
    for (var host : List.copyOf(hosts)) {
      try {
        var request = RenewRouteRequest.newBuilder().setHost(host).build();
        client.post("/skein/v1/routes/renew", request, RenewRouteResponse.getDefaultInstance());
      } catch (ApiException refused) {
        context.printError(host + ": " + refused.getMessage());
        hosts.remove(host);
        code = ExitCode.FAILURE;
      }
    }
    var poller =
        Poller.armed(context, TimeUnit.SECONDS.toNanos(1), () -> RouteCommands.routes(client))
            .within(arguments.number("timeout", TimeUnit.MINUTES.toNanos(5)))
            .toleratingSilence(TimeUnit.MINUTES.toNanos(1), client);
    poller.until(all ->
        all.stream()
            .noneMatch(it -> hosts.contains(it.getHost()) && !it.getOrderAwaits().isEmpty()));
    for (var route : poller.answer().stream().filter(it -> hosts.remove(it.getHost())).toList()) {
      if (!route.getOrderAwaits().isEmpty()) {
        context.printError(route.getHost() + " still waits for " + route.getOrderAwaits());
        code = ExitCode.UNKNOWN;
      } else if (route.getProblem().isEmpty()) {
        context.out().println(route.getHost() + ": " + route.getCertificate());
      } else {
        context.printError(route.getProblem());
        code = Math.max(code, ExitCode.FAILURE);
      }
    }
    return code;
  }
}
