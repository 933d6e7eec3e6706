package dev.skein.cli.command.route;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.service.RouteMaintenanceCommand;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.RouteList;
import dev.skein.proto.v1.RouteRoot;
import dev.skein.proto.v1.RouteSummary;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;

/// `skein route …`
public final class RouteCommands {
  private static final String PATH = "/skein/v1/routes";

  private RouteCommands() {}

  public static Group group() {
    return new Group(
        "Manage HTTP routes and their TLS certificates",
        Entry.ls("List routes", RouteCommands::ls),
        new Entry("logs", "Show the requests of a route", RouteLogsCommand::leaf),
        new Entry(
            "maintenance", "Serve a maintenance page on a route", RouteMaintenanceCommand::leaf),
        new Entry("public", "List endpoints that have no access control", RoutePublicCommand::leaf),
        new Entry("renew", "Renew certificates now", RouteRenewCommand::leaf),
        new Entry("ca", "Print the root certificate of the internal CA", RouteCommands::ca));
  }

  private static Leaf ls() {
    return Leaf.of(
            "[OPTIONS]",
            "List all routes with their available replicas and certificates. Route"
                + " problems and the latest causes of 502, 503 and 504 responses are printed"
                + " to standard error.")
        .flags(ListingFlags.FORMAT, Flag.bool("quiet", 'q', "Print only hosts and paths"))
        .examples("skein route ls", "skein route ls --format '{{.URL}} {{.Problem}}'")
        .readOnly()
        .calls(RouteCommands::list);
  }

  private static int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var routes = routes(client);
    var listing =
        new Listing<RouteSummary>("Route")
            .column("Route", RouteCommands::address)
            .column("Service", RouteSummary::getServiceName)
            .column("Replicas", RouteCommands::replicas)
            .column("Certificate", RouteSummary::getCertificate)
            .optionalColumn("Guard", RouteCommands::guard)
            .field("URL", RouteSummary::getUrl)
            .field("Problem", RouteSummary::getProblem)
            .field("Problems", route -> String.join(" ", problems(route)))
            .field("Failures", route -> String.join("; ", failures(context, route)))
            .addAll(routes);
    var code = ListingFlags.print(context, arguments, listing.sortBy("Route"));
    if (!arguments.is("quiet") && !arguments.has("format")) {
      var notes = new LinkedHashSet<String>();
      for (var route : routes) {
        notes.addAll(problems(route));
        notes.addAll(
            failures(context, route).stream().map(each -> address(route) + ": " + each).toList());
      }
      context.out().flush();
      notes.forEach(context::printError);
    }
    return code;
  }

  static List<RouteSummary> routes(EngineClient client) throws IOException {
    return client.get(PATH, RouteList.getDefaultInstance()).getRoutesList();
  }

  private static String address(RouteSummary route) {
    return route.getHost() + route.getPath();
  }

  private static String guard(RouteSummary route) {
    return String.join(", ", route.getGuardsList());
  }

  private static String replicas(RouteSummary route) {
    var count = route.getHealthyReplicas() + "/" + route.getWantedReplicas();
    return route.getRedirect().isEmpty()
        ? count + (route.getMaintenance() ? " (maintenance)" : "")
        : "redirect to " + route.getRedirect();
  }

  /// A replica that may still be starting is no problem yet, but explains the count.
  private static List<String> problems(RouteSummary route) {
    var texts = new ArrayList<>(route.getProblemsList().stream().map(Problem::getText).toList());
    var isListed =
        route.getProblemsList().stream()
            .anyMatch(each -> each.getType() == ProblemType.PROBLEM_TYPE_ROUTE_UNANSWERED);
    if (!isListed && !route.getUnanswered().isEmpty()) {
      texts.add(address(route) + ": " + route.getUnanswered());
    }
    return texts;
  }

  private static List<String> failures(CommandContext context, RouteSummary route) {
    return route.getFailuresList().stream()
        .map(each ->
            "status %d for %s, last %s on %s: %s"
                .formatted(
                    each.getStatus(),
                    HumanUnits.count(each.getCount(), "request"),
                    HumanUnits.ago(each.getTime(), context.now()).toLowerCase(Locale.ROOT),
                    each.getNode(),
                    each.getDetail()))
        .toList();
  }

  private static Leaf ca() {
    return Leaf.of(
            "",
            "Print the root certificate (PEM) of the internal CA for routes. Install it"
                + " on clients so that they trust routes with internal certificates.")
        .examples("skein route ca > skein-routes.crt")
        .readOnly()
        .calls((context, _, client) -> {
          var root = client.get(PATH + "/ca", RouteRoot.getDefaultInstance());
          context.out().print(root.getCertificate());
          return ExitCode.SUCCESS;
        });
  }
}
