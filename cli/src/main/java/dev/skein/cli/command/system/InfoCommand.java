package dev.skein.cli.command.system;

import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.swarm.ClusterBackupFlags;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.InspectPrinter;
import dev.skein.cli.framework.PrettyFields;
import java.io.IOException;
import java.util.TreeSet;

/// `skein info`
public final class InfoCommand {
  private InfoCommand() {}

  public static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS]",
            "Show daemon and swarm information, including which features are unavailable"
                + " on this node and why.")
        .flags(InspectPrinter.FORMAT_ONE)
        .examples("skein info", "skein info --format '{{.Swarm.LocalNodeState}}'")
        .readOnly()
        .calls(InfoCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    JsonObject info = client.object("/info");
    context
        .out()
        .print(InspectPrinter.text(arguments, info, words(info, client.endpoint().toString())));
    return ExitCode.SUCCESS;
  }

  static String words(JsonObject info, String endpoint) {
    PrettyFields sheet = new PrettyFields();
    sheet.line("Daemon", endpoint);
    sheet.line("Name", Json.text(info, "Name"));
    sheet.lineIf("ID", Json.text(info, "ID"));
    sheet.lineIf("Server Version", Json.text(info, "ServerVersion"));
    sheet.lineIf("Operating System", Json.text(info, "OperatingSystem"));
    sheet.lineIf("Kernel Version", Json.text(info, "KernelVersion"));
    sheet.lineIf("Architecture", Json.text(info, "Architecture"));
    sheet.lineIf("CPUs", Json.text(info, "NCPU"));
    long memory = Json.number(info, "MemTotal", 0);
    if (memory > 0) {
      sheet.line("Total Memory", HumanUnits.bytes(memory));
    }
    sheet.lineIf(
        "Runtimes", String.join(", ", new TreeSet<>(Json.object(info, "Runtimes").keySet())));
    sheet.lineIf("VM Accelerator", Json.text(info, "VM.Accelerator"));
    sheet.lineIf("State Directory", Json.text(info, "DockerRootDir"));
    String state = Json.text(info, "Swarm.LocalNodeState");
    sheet.line("Swarm", state.isEmpty() ? "inactive" : state);
    sheet.innerIf("Error", Json.text(info, "Swarm.Error"));
    sheet.innerIf("NodeID", Json.text(info, "Swarm.NodeID"));
    if (!Json.text(info, "Swarm.NodeID").isEmpty()) {
      boolean manager = Json.flag(info, "Swarm.ControlAvailable");
      sheet.inner("Is Manager", Boolean.toString(manager));
      if (manager) {
        sheet.innerIf("ClusterID", Json.text(info, "Swarm.Cluster.ID"));
        if (Json.flag(info, "Swarm.Cluster.Restoration.Copy")) {
          sheet.inner("Copy", "true; backups, alerts and certificate orders are off");
        }
        sheet.innerIf("Feature Level", Json.text(info, "Swarm.Cluster.FeatureLevel"));
        sheet.innerIf(
            "Autolock Managers",
            Json.text(info, "Swarm.Cluster.Spec.EncryptionConfig.AutoLockManagers"));
        if (Json.flag(info, "Swarm.Cluster.RootRotationInProgress")) {
          sheet.inner("Root Rotation", "in progress");
        }
        String phase = Json.text(info, "Swarm.Cluster.TunnelPhase");
        boolean isOff = phase.isEmpty() || phase.equals("off");
        boolean isWanted = Json.flag(info, "Swarm.Cluster.Spec.Tunnel.Enabled");
        String off = isWanted ? "pending (no other machine can join)" : "off";
        sheet.inner("Encryption", isOff ? off : phase);
        Json.texts(info, "Swarm.Cluster.TunnelWaits")
            .forEach(each -> sheet.inner(" Waiting", each));
        boolean isFirewallOn = Json.flag(info, "Swarm.Cluster.Spec.TaskFirewall.Enabled");
        sheet.inner("Task Firewall", isFirewallOn ? "on" : "off");
        long retention = Json.number(info, "Swarm.Cluster.Spec.ImageRetention", 0);
        if (retention != 0) {
          sheet.inner("Image Retention", retention + " unused tags per repository");
        }
        String floating = Json.text(info, "Swarm.Cluster.Spec.Floating.Address");
        if (!floating.isEmpty()) {
          String holder = Json.text(info, "Swarm.Cluster.FloatingHolder.NodeName");
          sheet.inner("Floating Address", floating);
          sheet.inner(" Holder", holder.isEmpty() ? "none" : holder);
          sheet.innerIf(" Job", Json.text(info, "Swarm.Cluster.Spec.Floating.Job"));
        }
        sheet.inner("Managers", Long.toString(Json.number(info, "Swarm.Managers", 0)));
        sheet.inner("Nodes", Long.toString(Json.number(info, "Swarm.Nodes", 0)));
        ClusterBackupFlags.show(Json.object(info, "Swarm.Cluster"), sheet);
      }
      sheet.innerIf("Node Address", Json.text(info, "Swarm.NodeAddr"));
      sheet.section(" Manager Addresses");
      Json.array(info, "Swarm.RemoteManagers").forEach(each -> sheet.item(Json.text(each, "Addr")));
    }
    sheet.section("Warnings");
    Json.texts(info, "Warnings").forEach(sheet::item);
    return sheet.toString();
  }
}
