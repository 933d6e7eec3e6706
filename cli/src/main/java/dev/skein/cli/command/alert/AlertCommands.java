package dev.skein.cli.command.alert;

import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;

/// `skein alert …`
public final class AlertCommands {
  private AlertCommands() {}

  public static Group group() {
    return new Group(
        "Show the cluster's problems, and manage who is told of them",
        Entry.ls("List the problems", ProblemListCommand::leaf),
        new Entry("channel", "Manage the receivers of notifications", ChannelCommands::group),
        new Entry("test", "Send a test message to channels", ChannelCommands::test),
        new Entry("mute", "Keep problems from the channels for a time", MuteCommands::mute),
        new Entry("unmute", "End a mute", MuteCommands::unmute),
        new Entry("mutes", "List the mutes", MuteCommands::ls));
  }
}
