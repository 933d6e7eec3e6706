package dev.skein.cli.command.stack;

import dev.skein.cli.command.stackimport.StackImportCommand;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import java.util.List;

/// `skein stack …`
public final class StackCommands {
  private StackCommands() {}

  public static Group group() {
    return new Group(
        "Manage stacks: the services, networks, secrets and configs of Compose projects",
        new Entry(
            "deploy", List.of("up"), "Build and deploy a project", StackDeployCommands::deploy),
        new Entry("diff", "Show what a deployment would change", StackDeployCommands::diff),
        new Entry("config", "Print the resolved Compose file", StackConfigCommand::leaf),
        new Entry("export", "Print a running stack as a Compose file", StackExportCommand::leaf),
        new Entry(
            "import",
            "Import a running Compose project or Swarm stack",
            () -> StackImportCommand.leaf(StackCommands::group)),
        Entry.ls("List stacks", StackListCommands::stacks),
        new Entry("services", "List the services of a stack", StackListCommands::services),
        new Entry("ps", "List the tasks of a stack", StackListCommands::tasks),
        new Entry("logs", "Show the logs of a stack", StackLogsCommand::leaf),
        new Entry("run", "Run a one-off command for a service", StackRunCommand::leaf),
        new Entry("exec", "Run a command in a running service", StackControlCommands::exec),
        new Entry("stop", "Stop a stack's services", StackControlCommands::stop),
        new Entry("start", "Start a stack's stopped services", StackControlCommands::start),
        new Entry("restart", "Restart a stack's services", StackControlCommands::restart),
        new Entry("history", "List the revisions of a stack", StackHistoryCommands::history),
        new Entry(
            "rollback", "Roll back a stack to an earlier revision", StackHistoryCommands::rollback),
        new Entry("rm", List.of("remove", "down"), "Remove stacks", StackRemoveCommand::leaf));
  }
}
