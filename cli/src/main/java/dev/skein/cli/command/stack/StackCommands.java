package dev.skein.cli.command.stack;

import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import java.util.List;

/// `skein stack …`
public final class StackCommands {
  private StackCommands() {}

  public static Group group() {
    return new Group(
        "Manage stacks: the services, networks, secrets and configs of Compose projects",
        new Entry("deploy", List.of("up"), "Build and deploy a project", StackDeploy::deploy),
        new Entry("diff", "Show what a deployment would change", StackDeploy::diff),
        new Entry("config", "Print a project as Skein reads it", StackConfig::leaf),
        new Entry("export", "Print a running stack as a Compose file", StackExport::leaf),
        Entry.ls("List stacks", StackListings::stacks),
        new Entry("services", "List the services of a stack", StackListings::services),
        new Entry("ps", "List the tasks of a stack", StackListings::tasks),
        new Entry("logs", "Show what a stack has printed", StackLogs::leaf),
        new Entry("run", "Run a service's command once", StackRun::leaf),
        new Entry("exec", "Run a command in a running service", StackControl::exec),
        new Entry("stop", "Stop a stack's services", StackControl::stop),
        new Entry("start", "Start a stack's stopped services", StackControl::start),
        new Entry("restart", "Stop and start a stack's services", StackControl::restart),
        new Entry("history", "List the revisions of a stack", StackRevisions::history),
        new Entry("rollback", "Take a stack back to an earlier revision", StackRevisions::rollback),
        new Entry("rm", List.of("remove", "down"), "Remove stacks", StackRemoval::leaf));
  }
}
