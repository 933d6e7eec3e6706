package dev.skein.cli.command;

import dev.skein.cli.client.ClientSystem;
import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.command.access.AuditCommand;
import dev.skein.cli.command.access.TokenCommands;
import dev.skein.cli.command.access.UserCommands;
import dev.skein.cli.command.alert.AlertCommands;
import dev.skein.cli.command.capacity.CapacityCommand;
import dev.skein.cli.command.capacity.UsageCommand;
import dev.skein.cli.command.cluster.ClusterCommands;
import dev.skein.cli.command.config.ConfigCommands;
import dev.skein.cli.command.context.ContextCommands;
import dev.skein.cli.command.copy.CopyCommand;
import dev.skein.cli.command.copy.VmExportCommand;
import dev.skein.cli.command.dashboard.DashboardCommand;
import dev.skein.cli.command.doctor.DoctorCommand;
import dev.skein.cli.command.doctor.SupportBundleCommand;
import dev.skein.cli.command.image.ImageCommands;
import dev.skein.cli.command.image.LoginCommands;
import dev.skein.cli.command.network.NetworkCommands;
import dev.skein.cli.command.node.NodeCommands;
import dev.skein.cli.command.route.RouteCommands;
import dev.skein.cli.command.service.ServiceCommands;
import dev.skein.cli.command.service.ServiceLogsCommand;
import dev.skein.cli.command.stack.StackCommands;
import dev.skein.cli.command.swarm.SwarmCommands;
import dev.skein.cli.command.system.DialStdioCommand;
import dev.skein.cli.command.system.EventsCommand;
import dev.skein.cli.command.system.InfoCommand;
import dev.skein.cli.command.system.VersionCommand;
import dev.skein.cli.command.task.ExecCommand;
import dev.skein.cli.command.task.ForwardCommand;
import dev.skein.cli.command.task.StatsCommands;
import dev.skein.cli.command.task.TaskInspectCommand;
import dev.skein.cli.command.volume.VolumeCommands;
import dev.skein.cli.framework.Command;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Section;
import dev.skein.cli.framework.CommandProvider;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.whoami.WhoamiCommand;
import java.util.ArrayList;
import java.util.List;
import java.util.ServiceLoader;

/// All commands of the program.
public final class CommandTree {
  private CommandTree() {}

  static Group root() {
    List<Entry> entries = new ArrayList<>();
    for (Section section : sections()) {
      entries.addAll(section.entries());
    }
    return new Group("A cluster manager that runs your services across multiple nodes.", entries);
  }

  /// The top-level commands, as `skein --help` groups them.
  public static List<Section> sections() {
    return List.of(
        new Section(
            "Common commands",
            new Entry("service", "Manage services", ServiceCommands::group),
            new Entry("stack", "Deploy and manage Compose projects", StackCommands::group),
            new Entry("node", "Manage swarm nodes", NodeCommands::group),
            new Entry("swarm", "Create, join and manage a swarm", SwarmCommands::group),
            new Entry("logs", "Show the logs of a service or task", ServiceLogsCommand::leaf),
            new Entry("exec", "Run a command in a task, on any node", ExecCommand::leaf),
            new Entry("forward", "Forward a local port to a task", ForwardCommand::leaf),
            new Entry("alert", "Show problems and manage alerts", AlertCommands::group),
            new Entry("dashboard", "Open the web dashboard", DashboardCommand::leaf)),
        new Section(
            "Set up a cluster",
            new Entry("cluster", "Set up a cluster over SSH", ClusterCommands::group),
            new Entry("daemon", "Run the Skein daemon", () -> CommandTree.provided("daemon")),
            new Entry(
                "context",
                "Manage contexts (saved connections to clusters)",
                ContextCommands::group)),
        new Section(
            "Manage resources",
            new Entry(
                "route", "Manage HTTP routes and their TLS certificates", RouteCommands::group),
            new Entry("network", "Manage networks", NetworkCommands::group),
            new Entry("volume", "Manage volumes, backups and failover", VolumeCommands::group),
            new Entry("secret", "Manage secrets", () -> ConfigCommands.SECRETS.group()),
            new Entry("config", "Manage configs", () -> ConfigCommands.CONFIGS.group()),
            new Entry("image", "Manage node and cluster images", ImageCommands::group),
            new Entry("task", "Inspect and migrate tasks", TaskInspectCommand::group),
            new Entry("vm", "Export virtual machines", VmExportCommand::group),
            new Entry("cp", "Copy files to or from a task or a volume", CopyCommand::leaf),
            new Entry("console", "Attach to a virtual machine's console", ExecCommand::console)),
        new Section(
            "Watch and diagnose",
            new Entry("doctor", "Diagnose node problems and suggest fixes", DoctorCommand::leaf),
            new Entry(
                "top",
                "Show live CPU and memory usage of nodes and services",
                StatsCommands::cluster),
            new Entry("stats", "Show live CPU and memory usage of tasks", StatsCommands::everyTask),
            new Entry("usage", "Show CPU and memory usage history", UsageCommand::command),
            new Entry("capacity", "Recommend CPU and memory reservations", CapacityCommand::leaf),
            new Entry("events", "Stream swarm events", EventsCommand::leaf),
            new Entry("info", "Show daemon and swarm information", InfoCommand::leaf),
            new Entry(
                "support-bundle",
                "Collect logs, metrics and state, without secrets",
                SupportBundleCommand::leaf)),
        new Section(
            "Control access",
            new Entry("user", "Manage users and their roles", UserCommands::group),
            new Entry("token", "Manage API tokens", TokenCommands::group),
            new Entry("audit", "Show the audit log", AuditCommand::leaf),
            new Entry("login", "Log in to a registry or cluster", LoginCommands::login),
            new Entry("logout", "Log out from a registry or cluster", LoginCommands::logout)),
        new Section(
            "Test and practice",
            new Entry(
                "dev", "Run a local cluster on this machine", () -> CommandTree.provided("dev")),
            new Entry(
                "chaos",
                "Inject faults and check the cluster",
                () -> CommandTree.provided("chaos")),
            new Entry("whoami", "Run the sample service", WhoamiCommand::leaf)),
        new Section(
            "Other commands",
            new Entry("version", "Show the client and daemon versions", VersionCommand::leaf),
            new Entry("completion", "Generate a shell completion script", CompletionCommand::leaf),
            new Entry("system", "Commands for other programs", DialStdioCommand::group)));
  }

  private static Command provided(String name) {
    if (!ClientSystem.os().equals("linux")) {
      return refusal(
          "Only on Linux.",
          "'skein " + name + "' runs only on Linux. " + DaemonAddress.CLUSTER_ADVICE);
    }
    for (CommandProvider provider : ServiceLoader.load(CommandProvider.class)) {
      if (provider.name().equals(name)) {
        return provider.command();
      }
    }
    return refusal("Not in this build.", "This build of skein has no command '" + name + "'.");
  }

  private static Command refusal(String description, String message) {
    return Command.Leaf.of("", description)
        .optionsFirst()
        .arguments(0, Integer.MAX_VALUE)
        .does((context, arguments) -> {
          throw new FailureException(message);
        });
  }
}
