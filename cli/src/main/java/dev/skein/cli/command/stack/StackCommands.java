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
        List.of(new Entry("config", "Print a project as Skein reads it", StackConfig::leaf)));
  }
}
