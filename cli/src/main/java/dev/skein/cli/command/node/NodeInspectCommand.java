package dev.skein.cli.command.node;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.command.task.NodeLookup;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.InspectPrinter;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.common.text.Quantity;
import java.util.LinkedHashSet;

/// `skein node inspect`
final class NodeInspectCommand {
  private NodeInspectCommand() {}

  static Leaf leaf() {
    return Leaf.of("[OPTIONS] self|NODE [NODE...]", "Show detailed information on nodes, as JSON.")
        .flags(InspectPrinter.FORMAT, InspectPrinter.PRETTY)
        .naming(Naming.NODES)
        .examples(
            "skein node inspect self --pretty",
            "skein node inspect --format '{{.Status.Addr}}' node-2")
        .readOnly()
        .calls(
            InspectPrinter.of(
                "node",
                (client, _, name) -> NodeLookup.get(client, name),
                NodeInspectCommand::pretty));
  }

  static String pretty(JsonObject node) {
    PrettyFields sheet = new PrettyFields();
    sheet.line("ID", Json.text(node, "ID"));
    sheet.lineIf("Name", Json.text(node, "Spec.Name"));
    sheet.map("Labels", node, "Spec.Labels");
    sheet.line("Hostname", Json.text(node, "Description.Hostname"));
    sheet.line("Joined at", Json.text(node, "CreatedAt"));
    sheet.heading("Status");
    sheet.inner("State", HumanUnits.capital(Json.text(node, "Status.State")));
    sheet.innerIf("Message", Json.text(node, "Status.Message"));
    sheet.inner("Availability", HumanUnits.capital(Json.text(node, "Spec.Availability")));
    sheet.innerIf("Draining Since", Json.text(node, "DrainStartedAt"));
    sheet.inner("Address", Json.text(node, "Status.Addr"));
    sheet.innerIf("Seen At", Json.text(node, "Status.SeenAddr"));
    sheet.section("Encryption");
    JsonObject tunnel = Json.object(node, "Description.Tunnel");
    sheet.innerIf("State", HumanUnits.capital(Json.text(tunnel, "Phase")));
    sheet.innerIf("Error", Json.text(tunnel, "Error"));
    sheet.innerIf("MTU", Json.text(tunnel, "MTU"));
    sheet.innerIf("Unreached", String.join(", ", Json.texts(tunnel, "UnreachedNodeIDs")));
    sheet.innerIf("Relayed", String.join(", ", Json.texts(tunnel, "RelayedNodeIDs")));
    if (Json.at(node, "ManagerStatus") != null) {
      sheet.heading("Manager Status");
      sheet.inner("Address", Json.text(node, "ManagerStatus.Addr"));
      sheet.inner("Raft Status", HumanUnits.capital(Json.text(node, "ManagerStatus.Reachability")));
      sheet.inner("Leader", Json.flag(node, "ManagerStatus.Leader") ? "Yes" : "No");
    }
    sheet.section("Manager Status");
    sheet.innerIf("Not Yet", Json.text(node, "ManagerProblem"));
    sheet.heading("Platform");
    sheet.inner("Operating System", Json.text(node, "Description.Platform.OS"));
    sheet.inner("Architecture", Json.text(node, "Description.Platform.Architecture"));
    sheet.heading("Resources");
    sheet.inner("CPUs", Quantity.cpus(Json.number(node, "Description.Resources.NanoCPUs", 0)));
    sheet.inner(
        "Memory", HumanUnits.bytes(Json.number(node, "Description.Resources.MemoryBytes", 0)));
    for (JsonElement resource : Json.array(node, "Description.Resources.GenericResources")) {
      sheet.innerIf(
          Json.text(resource, "NamedResourceSpec.Kind"),
          Json.text(resource, "NamedResourceSpec.Value"));
      sheet.innerIf(
          Json.text(resource, "DiscreteResourceSpec.Kind"),
          Json.text(resource, "DiscreteResourceSpec.Value"));
    }
    sheet.section("Interfaces");
    for (JsonElement link : Json.array(node, "Description.Interfaces")) {
      sheet.item(Json.text(link, "Name") + (Json.flag(link, "Bridge") ? " (bridge)" : ""));
    }
    sheet.section("Reserved Ports");
    var reserved = new LinkedHashSet<String>();
    for (JsonElement port : Json.array(node, "Description.Host.ReservedPorts")) {
      reserved.add(
          "%d/%s%s"
              .formatted(
                  Json.number(port, "Port", 0),
                  Json.text(port, "Protocol"),
                  Json.flag(port, "SSHD")
                      ? " (sshd)"
                      : Json.text(port, "ID").isEmpty()
                          ? ""
                          : " (was in use; see node update --release-port)"));
    }
    reserved.forEach(sheet::item);
    sheet.section("Virtual Machines");
    JsonObject vm = Json.object(node, "Description.VM");
    if (!vm.isEmpty()) {
      sheet.inner("Accelerator", Json.text(vm, "Accelerator"));
      sheet.inner("QEMU Version", Json.text(vm, "QEMUVersion"));
      sheet.inner("UEFI", Json.flag(vm, "UEFI") ? "Yes" : "No");
    }
    sheet.line("Engine Version", Json.text(node, "Description.Engine.EngineVersion"));
    sheet.lineIf("Feature Level", Json.text(node, "Description.FeatureLevel"));
    sheet.map("Engine Labels", node, "Description.Engine.Labels");
    for (JsonElement capability : Json.array(node, "Description.Capabilities")) {
      if (!Json.flag(capability, "Available")) {
        sheet.line(
            "Unavailable", Json.text(capability, "Name") + ": " + Json.text(capability, "Reason"));
      }
    }
    return sheet.toString();
  }
}
