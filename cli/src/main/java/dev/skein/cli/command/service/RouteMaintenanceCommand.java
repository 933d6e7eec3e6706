package dev.skein.cli.command.service;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.RouteList;
import dev.skein.proto.v1.RouteMaintenance;
import dev.skein.proto.v1.RouteSummary;
import java.io.IOException;

/// `skein route maintenance`, which updates the route's service.
public final class RouteMaintenanceCommand {
  private RouteMaintenanceCommand() {}

  public static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] HOST[/PATH]",
            "Serve a maintenance page with status 503 on a route. The replicas keep"
                + " running, and other route options are unchanged. Stack deployments keep it.")
        .flags(
            Flag.bool("off", "Disable maintenance mode"),
            Flag.string("page", "secret", "Secret that contains the HTML page"),
            Flag.list(
                "allow", "cidr", "Client address or subnet that bypasses the maintenance page"))
        .examples(
            "skein route maintenance --allow 10.0.0.0/8 shop.example.com",
            "skein route maintenance --off shop.example.com")
        .simpleChange()
        .calls(RouteMaintenanceCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var address = UsageException.unless(() -> RouteText.address(arguments.argument(0)));
    if (arguments.is("off") && (arguments.has("page") || arguments.has("allow"))) {
      throw new UsageException("--off does not go with --page and --allow");
    }
    var all = client.get("/skein/v1/routes", RouteList.getDefaultInstance()).getRoutesList();
    var id =
        all.stream()
            .filter(each -> address.equals(each.getHost() + each.getPath()))
            .map(RouteSummary::getServiceId)
            .filter(each -> !each.isEmpty())
            .findFirst()
            .orElseThrow(() -> noRoute(address));
    var _ =
        client.change(() -> {
          var service = ServiceCommands.require(client, id);
          var spec = service.getAsJsonObject("Spec");
          edit(spec, address, arguments);
          ServiceUpdateCommand.post(context, client, service, spec, false);
          return spec;
        });
    var host = address.split("/", 2)[0];
    var open =
        all.stream()
            .filter(each -> each.getHost().equals(host) && !each.getMaintenance())
            .filter(each -> each.getRedirect().isEmpty())
            .map(each -> each.getHost() + each.getPath())
            .filter(each -> !each.equals(address))
            .sorted()
            .toList();
    if (!arguments.is("off") && !open.isEmpty()) {
      context.warn("these routes of the host stay open: " + String.join(", ", open));
    }
    context.println(address);
    return ExitCode.SUCCESS;
  }

  private static void edit(JsonObject spec, String address, Arguments arguments)
      throws FailureException {
    var routes = spec.get("Routes") instanceof JsonArray given ? given : new JsonArray();
    int index = RouteFlags.find(routes, address);
    if (index < 0) {
      throw noRoute(address);
    }
    var route = routes.get(index).getAsJsonObject();
    route.remove("Maintenance");
    if (!arguments.is("off")) {
      var maintenance = RouteMaintenance.newBuilder().addAllAllow(arguments.texts("allow"));
      arguments.texts("page").forEach(maintenance::setPageSecret);
      route.add("Maintenance", ProtoJson.toJson(maintenance.setOn(true).build()));
    }
  }

  private static FailureException noRoute(String address) {
    return new FailureException("no service has the route " + address + ": see \"skein route ls\"");
  }
}
