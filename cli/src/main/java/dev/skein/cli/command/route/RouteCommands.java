package dev.skein.cli.command.route;

import com.google.protobuf.Message;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.proto.v1.RouteList;
import dev.skein.proto.v1.RouteRoot;
import dev.skein.proto.v1.RouteSummary;
import java.io.IOException;

/// `skein route …`
public final class RouteCommands {
  private static final String PATH = "/skein/v1/routes";

  private RouteCommands() {}

  public static Group group() {
    return new Group(
        "Show the routes by host name and their certificates",
        Entry.ls("List the routes", RouteCommands::ls),
        new Entry("ca", "Print the root of the internal certificates", RouteCommands::ca));
  }

  private static Leaf ls() {
    return Leaf.of(
            "[OPTIONS]",
            "List the routes of all services, with their healthy replicas and their certificates."
                + " 'skein service explain' says why a certificate is missing.")
        .flags(ListingFlags.FORMAT, Flag.bool("quiet", 'q', "Print only hosts and paths"))
        .examples("skein route ls", "skein route ls --format '{{.URL}} {{.Problem}}'")
        .readOnly()
        .calls(RouteCommands::list);
  }

  private static int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var listing =
        new Listing<RouteSummary>("Route")
            .column("Route", route -> route.getHost() + route.getPath())
            .column("Service", RouteSummary::getServiceName)
            .column("Replicas", each -> each.getHealthyReplicas() + "/" + each.getWantedReplicas())
            .column("Certificate", RouteSummary::getCertificate)
            .field("URL", RouteSummary::getUrl)
            .field("Problem", RouteSummary::getProblem)
            .addAll(get(client, PATH, RouteList.getDefaultInstance()).getRoutesList());
    return ListingFlags.print(context, arguments, listing.sortBy("Route"));
  }

  private static Leaf ca() {
    return Leaf.of(
            "",
            "Print the root certificate of the cluster's own authority for routes, in PEM. Clients"
                + " that trust it accept the hosts with an internal certificate.")
        .examples("skein route ca > skein-routes.crt")
        .readOnly()
        .calls(
            (context, _, client) -> {
              var root = get(client, PATH + "/ca", RouteRoot.getDefaultInstance());
              context.out().print(root.getCertificate());
              return ExitCode.SUCCESS;
            });
  }

  private static <M extends Message> M get(EngineClient client, String target, M prototype)
      throws IOException {
    return FailureException.ifUnknownRoute(
        "This daemon is too old for `skein route`: upgrade the cluster.",
        () -> client.get(target, prototype));
  }
}
