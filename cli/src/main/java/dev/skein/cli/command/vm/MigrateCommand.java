package dev.skein.cli.command.vm;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.command.volume.VolumeBackupCommands;
import dev.skein.cli.command.volume.VolumeJobProgress;
import dev.skein.cli.command.volume.VolumeJobText;
import dev.skein.cli.command.volume.VolumeMoveCommands;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.progress.Poller;
import dev.skein.common.text.Quantity;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.MigrateTaskRequest;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskReplacement;
import dev.skein.proto.v1.TaskState;
import java.io.IOException;

/// `skein task migrate`, which begins a volume job of the type migration.
public final class MigrateCommand {
  private static final long WAIT_NANOS = 200_000_000;

  private MigrateCommand() {}

  public static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] TASK|SERVICE[.SLOT]",
            "Live-migrate a VM and its disks to another node. The VM pauses briefly, and"
                + " keeps its addresses and open connections.")
        .flags(
            Flag.string("to", "node", "Destination node (default: the best one)"),
            Flag.of("rate", "bytes", "Maximum transfer rate per second", Quantity::bytes),
            Flag.bool(
                "cold", "If live migration is impossible, move the volumes and restart the VM"),
            Flag.bool("dry-run", "Only check the migration and show the destination"))
        .flags(VolumeJobProgress.FLAGS)
        .examples("skein task migrate erp", "skein task migrate erp.2 --to w2 --rate 50m")
        .calls(VolumeMoveCommands.PATIENCE_SECONDS, MigrateCommand::migrate);
  }

  private static int migrate(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    arguments.refuseEmpty("to");
    var request =
        MigrateTaskRequest.newBuilder()
            .setTo(arguments.text("to", ""))
            .setCold(arguments.is("cold"))
            .setDryRun(arguments.is("dry-run"));
    arguments.all("rate", Long.class).forEach(request::setBytesPerSecond);
    var task = RequestTarget.of("/skein/v1/tasks", arguments.name(0));
    var begun = VolumeBackupCommands.post(client, task.path("/migrate"), request.build());
    if (!request.getDryRun() && !begun.hasReplacement()) {
      return VolumeJobProgress.follow(context, arguments, begun);
    }
    begun.getWarningsList().forEach(context::warn);
    if (begun.hasReplacement()) {
      return replace(context, arguments, client, begun.getReplacement());
    }
    var job = begun.getJobs(0);
    context.println(
        "Would %s %s."
            .formatted(VolumeJobText.migrates(job) ? "migrate" : "move", VolumeJobText.move(job)));
    return ExitCode.SUCCESS;
  }

  private static int replace(
      CommandContext context, Arguments arguments, EngineClient client, TaskReplacement begun)
      throws IOException {
    var what =
        "%s on %s with a new task on %s"
            .formatted(begun.getTask(), begun.getSource(), begun.getTarget());
    if (arguments.is("dry-run") || arguments.is("detach")) {
      context.println(arguments.is("dry-run") ? "Would replace " + what + "." : begun.getTaskId());
      return ExitCode.SUCCESS;
    }

    var target = RequestTarget.of("/tasks", begun.getTaskId()).toString();
    var poller =
        Poller.armed(context, WAIT_NANOS, () -> client.get(target, Task.getDefaultInstance()));
    var isInterrupted = context.interrupts().await(WAIT_NANOS);
    // The leader gives a replacement up after ten minutes.
    while (!isInterrupted && poller.next()) {
      var task = poller.answer();
      if (!TaskStates.isLive(task)) {
        var err = task.getStatus().getErr();
        throw new FailureException(
            "the new task %s did not run%s"
                .formatted(begun.getTaskId(), err.isEmpty() ? "" : ": " + err));
      }
      if (task.getStatus().getState() == TaskState.TASK_STATE_RUNNING) {
        if (!arguments.is("quiet")) {
          context.announce("Replaced " + what + ".");
        }
        return ExitCode.SUCCESS;
      }
    }
    return ExitCode.UNKNOWN;
  }
}
