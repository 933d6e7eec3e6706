package dev.skein.cli.command.alert;

import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;

/// `skein alert …`
public final class AlertCommands {
  private AlertCommands() {}

  public static Group group() {
    return new Group(
        "Show problems and manage alerts",
        Entry.ls("List problems", ProblemListCommand::leaf),
        new Entry("channel", "Manage notification channels", ChannelCommands::group),
        new Entry("test", "Send a test message to channels", ChannelCommands::test),
        new Entry("mute", "Mute alerts temporarily", MuteCommands::mute),
        new Entry("unmute", "Unmute alerts", MuteCommands::unmute),
        new Entry("mutes", "List mutes", MuteCommands::ls));
  }
}
