package dev.skein.cli.command.node;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.Query;
import dev.skein.cli.format.Human;
import dev.skein.cli.format.Json;
import dev.skein.cli.format.Listing;
import dev.skein.cli.format.NaturalOrder;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Filters;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/// `skein node ls`
final class NodeListing {
  private static final String TABLE =
      "{{.ID}} {{if .Self}}*{{else}} {{end}}\t{{.Hostname}}\t{{.Status}}\t{{.Availability}}"
          + "\t{{.ManagerStatus}}\t{{.EngineVersion}}";

  private NodeListing() {}

  static Leaf leaf() {
    return Leaf.of("[OPTIONS]", "List the nodes of the swarm.")
        .flags(Filters.FILTER, Filters.FORMAT.byDefault("table"), Filters.QUIET)
        .examples(
            "skein node ls",
            "skein node ls --filter role=manager",
            "skein node ls --format '{{.Hostname}}: {{.Status}}'")
        .readOnly()
        .calls(NodeListing::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    List<JsonObject> nodes = new ArrayList<>();
    JsonObject info = new JsonObject();
    for (JsonElement node :
        client.list(Query.of("/nodes").filters(Filters.of(arguments)).toString())) {
      nodes.add(node.getAsJsonObject());
    }
    if (!arguments.is("quiet") || arguments.has("format")) {
      info = client.object("/info");
    }
    // Not Comparator.comparing: the startup cache can't hold its lambda.
    nodes.sort(
        (a, b) ->
            NaturalOrder.INSTANCE.compare(
                Json.text(a, "Description.Hostname"), Json.text(b, "Description.Hostname")));
    Listing listing = listing();
    for (JsonObject node : nodes) {
      listing.add(row(node, info));
    }
    context.out().print(listing.render(arguments.text("format"), arguments.is("quiet")));
    return ExitCode.SUCCESS;
  }

  private static Listing listing() {
    return new Listing(TABLE, "ID")
        .fields("ID")
        .field("Self", "")
        .fields("Hostname", "Status", "Availability")
        .field("ManagerStatus", "MANAGER STATUS")
        .field("EngineVersion", "ENGINE VERSION")
        .field("FeatureLevel", "FEATURE LEVEL")
        .field("TLSStatus", "TLS STATUS")
        .fields("Address");
  }

  private static String managerStatus(JsonObject node) {
    if (Json.at(node, "ManagerStatus") == null) {
      return Json.text(node, "Spec.Role").equals("manager") ? "Pending" : "";
    }
    return Json.flag(node, "ManagerStatus.Leader")
        ? "Leader"
        : Human.capital(Json.text(node, "ManagerStatus.Reachability"));
  }

  private static String tlsStatus(JsonObject node, JsonObject info) {
    String has = Json.text(node, "Description.TLSInfo.TrustRoot");
    String wanted = Json.text(info, "Swarm.Cluster.TLSInfo.TrustRoot");
    if (has.isEmpty() || wanted.isEmpty()) {
      return "Unknown";
    }
    return has.equals(wanted) ? "Ready" : "Needs Rotation";
  }

  private static JsonObject row(JsonObject node, JsonObject info) {
    JsonObject row = new JsonObject();
    String id = Json.text(node, "ID");
    row.addProperty("ID", id);
    row.addProperty("Self", id.equals(Json.text(info, "Swarm.NodeID")));
    row.addProperty("Hostname", Json.text(node, "Description.Hostname"));
    row.addProperty("Status", Human.capital(Json.text(node, "Status.State")));
    row.addProperty("Availability", Human.capital(Json.text(node, "Spec.Availability")));
    row.addProperty("ManagerStatus", managerStatus(node));
    row.addProperty("EngineVersion", Json.text(node, "Description.Engine.EngineVersion"));
    row.addProperty("FeatureLevel", Json.text(node, "Description.FeatureLevel"));
    row.addProperty("TLSStatus", tlsStatus(node, info));
    row.addProperty("Address", Json.text(node, "Status.Addr"));
    return row;
  }
}
