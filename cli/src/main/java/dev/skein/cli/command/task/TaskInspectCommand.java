package dev.skein.cli.command.task;

import dev.skein.cli.command.vm.MigrateCommand;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.InspectPrinter;

/// `skein task inspect`
public final class TaskInspectCommand {
  private TaskInspectCommand() {}

  public static Group group() {
    return new Group(
        "Inspect and migrate tasks. `skein service ps` and `skein node ps` list them.",
        new Entry("inspect", "Show detailed information on tasks", TaskInspectCommand::leaf),
        new Entry("migrate", "Live-migrate a VM to another node", MigrateCommand::leaf));
  }

  private static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] TASK [TASK...]",
            "Show detailed information on tasks, including finished tasks in the task"
                + " history.")
        .flags(InspectPrinter.FORMAT)
        .examples(
            "skein task inspect 0znn1jhdq4zo",
            "skein task inspect --format '{{.Status.State}}: {{.Status.Err}}' 0znn1jhdq4zo")
        .readOnly()
        .calls(InspectPrinter.of("task", InspectPrinter.below("/tasks"), task -> ""));
  }
}
