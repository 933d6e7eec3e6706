package dev.skein.cli.command.volume;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.progress.LiveLines;
import dev.skein.cli.progress.Poller;
import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobStatus;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Follows moves, backups and restores that the leader carries out, and says how each has ended.
public final class VolumeJobProgress {
  public static final List<Flag> FLAGS =
      List.of(
          Flag.bool("detach", 'd', "Print the job ID and exit without waiting"),
          Flag.bool("quiet", 'q', "Suppress progress output"));

  private static final long WAIT_NANOS = 200_000_000;

  /// Maximum time without an answer from the managers.
  private static final long SILENCE_NANOS_MAX = 60_000_000_000L;

  /// Maximum wait for the tasks to run again after a job.
  private static final long START_NANOS_MAX = 60_000_000_000L;

  /// The same for the source to retire its copy, which takes a moment unless the node is away.
  private static final long RETIRE_NANOS_MAX = 3_000_000_000L;

  /// Where lines pile up, a change of the figures alone gets a line this often.
  private static final long FIGURES_NANOS = 5_000_000_000L;

  private final CommandContext context;
  private final boolean quiet;
  private EngineClient client;

  private VolumeJobProgress(CommandContext context, boolean quiet) {
    this.context = context;
    this.quiet = quiet;
    this.client = context.client();
  }

  /// Prints the warnings, waits for the jobs' ends as [#FLAGS] say, and returns the exit code.
  public static int follow(CommandContext context, Arguments arguments, VolumeJobList begun)
      throws IOException {
    begun.getWarningsList().forEach(context::warn);
    context.err().flush();
    if (arguments.is("detach")) {
      begun.getJobsList().forEach(status -> context.println(status.getJob().getId()));
      return ExitCode.SUCCESS;
    }
    context.interrupts().arm();
    var progress = new VolumeJobProgress(context, arguments.is("quiet"));
    var jobs = begun.getJobsList();
    var code = ExitCode.SUCCESS;
    var ended = 0;
    try {
      for (var job : jobs) {
        var end = progress.await(job);
        if (end == null) {
          return ExitCode.UNKNOWN;
        }
        ended++;
        code = progress.conclude(end, !VolumeJobText.hasEnded(job)) ? code : ExitCode.FAILURE;
      }
      return code;
    } finally {
      for (var left : jobs.subList(ended, jobs.size())) {
        context.printError(
            ("The %1$s continues. To follow it: skein volume jobs %2$s."
                    + " To cancel it: skein volume cancel %2$s")
                .formatted(VolumeJobText.title(left), HumanUnits.shortId(left.getJob().getId())));
      }
      progress.client.close();
    }
  }

  /// The status at the job's end, when its tasks run again; null after `^C`.
  private @Nullable VolumeJobStatus await(VolumeJobStatus begun) throws IOException {
    var lines = new LiveLines(context);
    var target = RequestTarget.of("/skein/v1/volume-jobs", begun.getJob().getId()).toString();
    var poller =
        new Poller<>(
            context,
            WAIT_NANOS,
            () -> client.get(target, VolumeJobList.getDefaultInstance()).getJobs(0));
    poller.startingWith(begun).toleratingSilence(SILENCE_NANOS_MAX, this::reconnect);
    var busyAt = poller.answeredAt();
    var shownAt = busyAt;
    var shown = "";
    while (poller.next()) {
      var status = poller.answer();
      var answeredAt = poller.answeredAt();
      if (!VolumeJobText.hasEnded(status)) {
        busyAt = answeredAt;
      } else if (VolumeJobText.hasEnded(begun) || answeredAt - busyAt >= afterEnd(status)) {
        lines.show(Map.of());
        break;
      }
      var activity = VolumeJobText.activity(status);
      if (!quiet
          && (context.terminal()
              || !activity.equals(shown)
              || answeredAt - shownAt > FIGURES_NANOS)) {
        lines.show(
            Map.of(
                "",
                VolumeJobText.volumes(status) + ": " + activity + VolumeJobText.figures(status)));
        shown = activity;
        shownAt = answeredAt;
      }
    }
    return VolumeJobText.hasEnded(poller.answer()) ? poller.answer() : null;
  }

  /// In a local cluster, the next client finds another manager.
  private void reconnect() throws IOException {
    client.close();
    client = context.client();
  }

  /// How long to wait for what follows a job's end, in nanoseconds.
  private static long afterEnd(VolumeJobStatus status) {
    if (status.getWaitingCount() > 0) {
      return START_NANOS_MAX;
    }
    return leavesOldCopy(status) && !hasRetired(status.getJob()) ? RETIRE_NANOS_MAX : 0;
  }

  /// A source that has no name but its id is missing, or was removed and is forgotten.
  private static boolean leavesOldCopy(VolumeJobStatus status) {
    var job = status.getJob();
    return job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_DONE
        && !job.getSourceNodeId().equals(status.getSource())
        && !job.getTargetNodeId().isEmpty()
        && job.getVolumesCount() > 0;
  }

  private static boolean hasRetired(VolumeJob job) {
    return job.getSourceDoneValue() >= VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING_VALUE;
  }

  /// Says how the job has ended; false if it has failed.
  ///
  /// @param watched whether it has ended just now, so that the tasks' state is its result
  private boolean conclude(VolumeJobStatus status, boolean watched) {
    var job = status.getJob();
    if (job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_FAILED) {
      context.printError(
          "The %s failed: %s".formatted(VolumeJobText.title(status), job.getMessage()));
      return false;
    }
    VolumeJobText.result(status, context.now()).forEach(this::say);
    if (watched && status.hasDowntime()) {
      var seconds = Times.duration(status.getDowntime()).toMillis() / 1e3;
      say(String.format(Locale.ROOT, "The tasks were down for %.1f s.", seconds));
    }
    if (leavesOldCopy(status)) {
      sayOldCopies(status);
    }
    if (job.hasPause()) {
      say("The guest was paused for %d ms.".formatted(Times.duration(job.getPause()).toMillis()));
    }
    if (!job.getMessage().isEmpty()) {
      context.warn(job.getMessage());
    }
    if (watched) {
      status.getWaitingList().forEach(context::warn);
    }
    return true;
  }

  private void sayOldCopies(VolumeJobStatus status) {
    var job = status.getJob();
    if (status.getNextStandby().equals(status.getSource())) {
      say("The standby is on %s now.".formatted(status.getSource()));
    }
    if (!hasRetired(job)) {
      say("Node %s retires its old copy as soon as it can.".formatted(status.getSource()));
      return;
    }
    try {
      for (var volume : ClusterVolumeListing.list(client, job.getSourceNodeId()).getVolumesList()) {
        var old = volume.getRetired();
        if (old.getPath().contains(job.getId())) {
          var until = VolumeJobText.until(old, context.zone());
          say(
              "The old copy stays in %s on %s %s."
                  .formatted(old.getPath(), volume.getNode(), until));
        }
      }
    } catch (IOException e) {
      context.warn("the old copy can't be listed: " + e.getMessage());
    }
  }

  private void say(String line) {
    if (!quiet) {
      context.announce(UserText.oneLine(line));
    }
  }
}
