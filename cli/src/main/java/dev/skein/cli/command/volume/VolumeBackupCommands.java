package dev.skein.cli.command.volume;

import com.google.protobuf.Message;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.common.text.CommandWords;
import dev.skein.common.text.LetterCase;
import dev.skein.common.time.Times;
import dev.skein.model.volume.BackupSettings;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.BackupVolumeRequest;
import dev.skein.proto.v1.ForgetSnapshotRequest;
import dev.skein.proto.v1.RestoreVolumeRequest;
import dev.skein.proto.v1.SnapshotList;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.proto.v1.VolumeJobStatus;
import dev.skein.proto.v1.VolumeSnapshot;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// `skein volume backup`, `snapshots` and `restore`.
public final class VolumeBackupCommands {
  /// A node may take long to open a repository.
  static final int SECONDS = 900;

  private static final String VOLUMES = "/skein/v1/volumes";
  private static final Flag REPOSITORY =
      Flag.string("repository", "name", "Search only this repository");

  private VolumeBackupCommands() {}

  static Leaf backup() {
    return Leaf.of(
            "[OPTIONS] VOLUME",
            "Back up a volume and the other volumes of the replicas that use it."
                + " Retention and omitted options follow the --backup-* settings of the"
                + " service.")
        .flags(
            Flag.string("node", "node", "Node that stores the volume, if the name is ambiguous"),
            Flag.string("repository", "name", "Backup repository; by default the only one"),
            Flag.choice(
                    "consistency",
                    "Keep the backup consistent by freezing tasks, stopping them or running a"
                        + " command first",
                    "freeze",
                    "stop",
                    "command")
                .byDefault("freeze"),
            Flag.duration("pause-limit", "Maximum time a backup may freeze or stop tasks")
                .byDefault("10s, or 2m with stop"),
            Flag.of(
                "command",
                "command",
                "Command to run in the task before a backup, such as a database dump into"
                    + " the volume",
                text -> CommandWords.split(text).toArray(String[]::new)))
        .flags(VolumeJobProgress.FLAGS)
        .naming(VolumeMoveCommands.VOLUMES)
        .examples("skein volume backup data", "skein volume backup data --consistency stop")
        .calls(SECONDS, VolumeBackupCommands::beginBackup);
  }

  private static int beginBackup(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var request = BackupVolumeRequest.newBuilder().setNode(arguments.text("node", ""));
    var config = request.getConfigBuilder().setRepository(arguments.text("repository", ""));
    for (var word : arguments.texts("consistency")) {
      config.setConsistency(
          BackupConsistency.valueOf("BACKUP_CONSISTENCY_" + LetterCase.upper(word)));
    }
    arguments.copyDuration("pause-limit", config::setPauseLimit);
    for (var command : arguments.all("command", String[].class)) {
      config.addAllCommand(List.of(command));
    }
    var name = arguments.name(0);
    return VolumeJobProgress.follow(
        context,
        arguments,
        post(client, RequestTarget.of(VOLUMES, name).path("/backup"), request.build()));
  }

  static Leaf snapshots() {
    return Leaf.of(
            "[OPTIONS] [VOLUME]",
            "List backup snapshots, newest first, including those created by other swarms.")
        .flags(REPOSITORY, ListingFlags.FORMAT, ListingFlags.QUIET, ListingFlags.NO_TRUNC)
        .naming(VolumeMoveCommands.VOLUMES)
        .examples("skein volume snapshots", "skein volume snapshots data")
        .calls(SECONDS, VolumeBackupCommands::list);
  }

  private static int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var target =
        RequestTarget.of("/skein/v1/volume-snapshots")
            .with("name", String.join("", arguments.positional()))
            .with("repository", arguments.text("repository", ""));
    var found =
        RepositoryWaitNotice.during(
            context,
            arguments.text("repository", ""),
            () -> client.get(target, SnapshotList.getDefaultInstance()));
    var full = arguments.is("no-trunc");
    var listing =
        new Listing<VolumeSnapshot>("ID")
            .column("ID", each -> full ? each.getId() : "%.8s".formatted(each.getId()))
            .column("Volume", VolumeSnapshot::getVolume)
            .column("Time", each -> HumanUnits.time(each.getTime()))
            .field("Age", each -> HumanUnits.words(Times.instant(each.getTime()), context.now()))
            .column("Replicas", each -> String.join(",", each.getReplicasList()))
            .column("Node", VolumeSnapshot::getNode)
            .column("Consistency", each -> BackupSettings.word(each.getConsistency()))
            .column("Repository", VolumeSnapshot::getRepository)
            .column("Swarm", VolumeSnapshot::getSwarm);
    var code = ListingFlags.print(context, arguments, listing.addAll(found.getSnapshotsList()));
    if (!arguments.is("quiet") && arguments.text("format") == null) {
      listOrphaned(context, found, arguments.text("repository", ""));
    }
    found.getWarningsList().forEach(context::printError);
    return found.getWarningsCount() > 0 ? ExitCode.FAILURE : code;
  }

  /// Prints commands that a user can paste into a shell.
  private static void listOrphaned(CommandContext context, SnapshotList found, String repository) {
    if (found.getOrphanedCount() > 0) {
      context.out().flush();
      context.printError(
          "No retention policy applies to the snapshots of removed services. If you no longer need"
              + " them, delete them permanently:");
    }
    for (var volume : found.getOrphanedList()) {
      context.printError(
          "  skein volume forget %s%s orphaned  # %s, the latest is %s old"
              .formatted(
                  repository.isEmpty() ? "" : "--repository " + repository + " ",
                  volume.getName(),
                  HumanUnits.count(volume.getSnapshots(), "snapshot"),
                  HumanUnits.words(Times.instant(volume.getLatest()), context.now())));
    }
  }

  static Leaf forget() {
    return Leaf.of(
            "[OPTIONS] VOLUME SNAPSHOT",
            "Permanently delete a snapshot, such as a manual backup. With 'orphaned' as SNAPSHOT,"
                + " delete all snapshots of the volume whose services were removed.")
        .flags(REPOSITORY)
        .examples("skein volume forget data 4bba301e", "skein volume forget pr-42_db orphaned")
        .calls(
            SECONDS,
            (context, arguments, client) -> {
              var request =
                  ForgetSnapshotRequest.newBuilder()
                      .setName(arguments.argument(0))
                      .setSnapshot(arguments.argument(1))
                      .setRepository(arguments.text("repository", ""))
                      .build();
              var gone =
                  RepositoryWaitNotice.during(
                      context,
                      request.getRepository(),
                      () ->
                          client.post(
                              "/skein/v1/volume-snapshots/forget",
                              request,
                              VolumeSnapshot.getDefaultInstance()));
              context.println(
                  request.getSnapshot().equals("orphaned") ? gone.getVolume() : gone.getId());
              return ExitCode.SUCCESS;
            });
  }

  static Leaf restore() {
    return Leaf.of(
            "[OPTIONS] [VOLUME]",
            "Restore a volume from a snapshot, or restore the replicas of a lost node"
                + " onto other nodes from their latest backups. Skein retains a copy of any"
                + " data it replaces.")
        .flags(
            Flag.string("snapshot", "id", "Snapshot to restore").byDefault("latest"),
            Flag.string(
                "to", "node", "Destination node for the volume; by default the one that has it"),
            Flag.string("as", "name", "Restore a copy under this name"),
            Flag.list("path", "path", "Restore only this file or directory (repeatable)"),
            Flag.bool("overwrite", "Replace the volume or the paths, and restart the tasks"),
            Flag.string("lost", "node", "Restore all replicas that are waiting for this lost node"),
            Flag.bool("all-lost", "Apply --lost to all down or removed nodes"),
            REPOSITORY,
            Flag.bool("dry-run", "Only show what would be restored, and where"),
            Confirmation.FORCE,
            Confirmation.ACCEPT_LOSSES)
        .flags(VolumeJobProgress.FLAGS)
        .naming(VolumeMoveCommands.VOLUMES)
        .examples(
            "skein volume restore data --as data-copy",
            "skein volume restore data --snapshot 4bba301e --overwrite",
            "skein volume restore data --path uploads/photo.jpg --overwrite",
            "skein volume restore --lost w1")
        .calls(SECONDS, VolumeBackupCommands::beginRestore);
  }

  private static int beginRestore(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    arguments.refuseEmpty("snapshot", "to", "as", "lost", "path");
    var request =
        RestoreVolumeRequest.newBuilder()
            .setName(String.join("", arguments.positional()))
            .setLostNode(arguments.text("lost", ""))
            .setAllLost(arguments.is("all-lost"))
            .setSnapshot(arguments.text("snapshot", ""))
            .setRepository(arguments.text("repository", ""))
            .setTo(arguments.text("to", ""))
            .setAs(arguments.text("as", ""))
            .addAllPaths(arguments.texts("path"))
            .setOverwrite(arguments.is("overwrite"));
    var isDry = arguments.is("dry-run");
    var asks = request.getName().isEmpty() && context.terminal() && !arguments.is("force");
    var target = RequestTarget.of(VOLUMES + "/restore");
    request.setDryRun(isDry || asks);
    var jobs =
        RepositoryWaitNotice.during(
            context, request.getRepository(), () -> post(client, target, request.build()));
    if (jobs.getJobsCount() + jobs.getProblemsCount() == 0) {
      context.println("No replica waits for the volumes of a lost node.");
    }
    if (!arguments.is("detach") || request.getDryRun()) {
      jobs.getJobsList().forEach(job -> describe(context, job, request.getDryRun()));
    }
    var code = ExitCode.SUCCESS;
    if (!request.getDryRun()) {
      code = VolumeJobProgress.follow(context, arguments, jobs);
    } else {
      jobs.getWarningsList().forEach(context::warn);
    }
    jobs.getProblemsList().forEach(context::printError);
    if (asks && !isDry && jobs.getJobsCount() > 0) {
      if (!Confirmation.ask(
          context, arguments, "These replicas lose what they wrote after their backups.")) {
        return ExitCode.FAILURE;
      }
      jobs = post(client, target, request.setDryRun(false).build());
      code = VolumeJobProgress.follow(context, arguments, jobs);
      jobs.getProblemsList().forEach(context::printError);
    }
    return jobs.getProblemsCount() > 0 ? Math.max(code, ExitCode.FAILURE) : code;
  }

  private static void describe(CommandContext context, VolumeJobStatus status, boolean isPlan) {
    var job = status.getJob();
    for (var snapshot : job.getSnapshotsList()) {
      var time = Times.instant(snapshot.getTime());
      context.printOneLine(
          "%s %s%s on %s from snapshot %.8s of %s, which is %s old (consistency: %s)."
              .formatted(
                  isPlan ? "Would restore" : "Restoring",
                  VolumeJobText.restored(job, snapshot),
                  job.getClaimsCount() == 0 || snapshot.getReplicasCount() == 0
                      ? ""
                      : " of " + String.join(", ", snapshot.getReplicasList()),
                  status.getTarget(),
                  snapshot.getId(),
                  time.truncatedTo(ChronoUnit.SECONDS),
                  HumanUnits.words(time, context.now()),
                  BackupSettings.word(snapshot.getConsistency())));
    }
  }

  public static VolumeJobList post(
      EngineClient client, RequestTarget target, @Nullable Message request) throws IOException {
    return client.post(target, request, VolumeJobList.getDefaultInstance());
  }
}
