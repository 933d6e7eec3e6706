package dev.skein.cli.command.volume;

import static dev.skein.cli.command.volume.VolumeBackupCommands.post;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.text.Quantity;
import dev.skein.common.time.GoDuration;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.ClusterVolume;
import dev.skein.proto.v1.MoveVolumeRequest;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.proto.v1.VolumeJobStatus;
import java.io.IOException;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// `skein volume move`, `jobs`, `cancel`, `recover` and `discard`.
public final class VolumeMoveCommands {
  /// The volumes of all nodes.
  static final Naming VOLUMES = new Naming("/skein/v1/volumes", "Name");

  private static final String JOBS_ROUTE = "/skein/v1/volume-jobs";
  private static final Naming JOBS = new Naming(JOBS_ROUTE, "Job.ID");

  /// Measuring or deleting many files takes long.
  public static final int PATIENCE_SECONDS = 900;

  private VolumeMoveCommands() {}

  static Leaf move() {
    return Leaf.of(
            "[OPTIONS] VOLUME",
            "Move a volume and its tasks to another node. Skein copies the data while"
                + " the tasks run, stops them to copy and verify the last changes, and starts"
                + " them on the destination. Their other volumes move too.")
        .flags(
            Flag.string("to", "node", "Destination node (required)"),
            Flag.string("from", "node", "Node that stores the volume, if the name is ambiguous"),
            Flag.of("rate", "bytes", "Maximum transfer rate per second", Quantity::bytes),
            Flag.of(
                    "keep-old",
                    "duration",
                    "How long to retain the copy on the source node",
                    GoDuration::parseWithDays)
                .byDefault("24h"),
            Flag.bool("verify-all", "Verify every file checksum while the tasks are stopped"),
            Flag.bool("dry-run", "Only check the move and show what it includes"))
        .flags(VolumeJobProgress.FLAGS)
        .naming(VOLUMES)
        .examples(
            "skein volume move data --to w2",
            "skein volume move data --to w2 --rate 50m --keep-old 7d")
        .calls(PATIENCE_SECONDS, VolumeMoveCommands::beginMove);
  }

  private static int beginMove(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    if (arguments.text("to", "").isEmpty()) {
      throw new UsageException("--to is required: name the node that gets the volume");
    }
    var request =
        MoveVolumeRequest.newBuilder()
            .setTo(arguments.text("to", ""))
            .setFrom(arguments.text("from", ""))
            .setVerifyAll(arguments.is("verify-all"))
            .setDryRun(arguments.is("dry-run"));
    arguments.all("rate", Long.class).forEach(request::setBytesPerSecond);
    arguments.copyDuration("keep-old", request::setKeepOld);
    var name = arguments.name(0);
    var begun =
        post(client, RequestTarget.of("/skein/v1/volumes", name).path("/move"), request.build());
    if (!request.getDryRun()) {
      return VolumeJobProgress.follow(context, arguments, begun);
    }
    begun.getWarningsList().forEach(context::warn);
    context.println("Would move %s.".formatted(VolumeJobText.move(begun.getJobs(0))));
    return ExitCode.SUCCESS;
  }

  static Leaf jobs() {
    return Leaf.of(
            "[OPTIONS] [JOB]",
            "List volume jobs, newest first: moves, backups, restores, checkpoints,"
                + " standbys, failovers and VM migrations. With JOB, follow that job until it"
                + " finishes.")
        .flags(ListingFlags.FORMAT, ListingFlags.QUIET, ListingFlags.NO_TRUNC)
        .naming(JOBS)
        .examples("skein volume jobs", "skein volume jobs 3k9x")
        .calls(VolumeMoveCommands::showJobs);
  }

  private static int showJobs(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var follows = !arguments.positional().isEmpty() && !arguments.has("format");
    var target =
        arguments.positional().isEmpty()
            ? RequestTarget.of(JOBS_ROUTE)
            : RequestTarget.of(JOBS_ROUTE, arguments.name(0));
    var found = client.get(target, VolumeJobList.getDefaultInstance());
    // A standby has no end to wait for.
    if (follows && !StandbySettings.isStandby(found.getJobs(0).getJob())) {
      return VolumeJobProgress.follow(context, arguments, found);
    }
    var full = arguments.is("no-trunc");
    var listing =
        new Listing<VolumeJobStatus>("ID")
            .column("ID", each -> HumanUnits.id(each.getJob().getId(), full))
            .column("Type", each -> VolumeJobText.type(each.getJob()))
            .column("Volumes", each -> VolumeJobText.volumes(each).replace(", ", ","))
            .column("From", VolumeJobStatus::getSource)
            .column("To", VolumeJobStatus::getTarget)
            .column("Phase", each -> HumanUnits.word(each.getJob().getPhase()))
            .column("Started", each -> HumanUnits.ago(each.getJob().getCreatedAt(), context.now()))
            .column("Message", VolumeMoveCommands::message);
    return ListingFlags.print(context, arguments, listing.addAll(found.getJobsList()));
  }

  private static String message(VolumeJobStatus status) {
    if (VolumeJobText.hasEnded(status)) {
      return status.getJob().getMessage();
    }
    return StandbySettings.isStandby(status.getJob())
        ? VolumeJobText.standby(status)
        : VolumeJobText.activity(status) + VolumeJobText.figures(status);
  }

  static Leaf cancel() {
    return Leaf.of(
            "JOB [JOB...]",
            "Cancel moves, migrations, backups or restores that have not yet switched to"
                + " the new copy. Tasks continue with their original volumes.")
        .naming(JOBS)
        .examples("skein volume cancel 3k9x")
        .calls(
            ForEachArgument.calling((context, _, client, job) -> {
              var _ = post(client, RequestTarget.of(JOBS_ROUTE, job).path("/cancel"), null);
              context.println(job);
            }));
  }

  static Leaf discard() {
    return Leaf.of(
            "[OPTIONS] VOLUME|ID",
            "Delete a checkpoint (by ID or name), or a copy retained after a move or"
                + " restore, before it expires. The volume itself is not affected.")
        .flags(Flag.string("node", "node", "Node that stores the retained copy"))
        .naming(VOLUMES)
        .examples("skein volume discard data", "skein volume discard --node w1 data")
        .calls(PATIENCE_SECONDS, VolumeMoveCommands::discardCopy);
  }

  static Leaf recover() {
    return Leaf.of(
            "[OPTIONS] COPY|ID VOLUME",
            "Create a volume from a retained copy, such as a discarded VM disk, on the"
                + " node that stores the copy. You can also give a checkpoint ID or name; the"
                + " checkpoint is kept.")
        .flags(
            Flag.string("node", "node", "Node that stores the retained copy"),
            Flag.string("volume", "name", "Volume to recover, if the checkpoint contains several"))
        .naming(VOLUMES)
        .examples("skein volume recover erp.1 erp")
        .calls(PATIENCE_SECONDS, VolumeMoveCommands::recoverCopy);
  }

  private static int recoverCopy(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var name = arguments.name(1);
    var copy = arguments.has("volume") ? null : findCopy(context, arguments, client);
    if (copy == null) {
      return CheckpointCommands.recover(context, arguments, client);
    }
    var target = address(copy.getNodeId(), copy.getRetired().getId());
    var _ = client.post(target.path("/recover").with("name", name).toString(), null);
    context.println(
        "The old copy of %s is the volume %s on %s."
            .formatted(copy.getName(), name, copy.getNode()));
    return ExitCode.SUCCESS;
  }

  private static int discardCopy(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var copy = findCopy(context, arguments, client);
    if (copy == null) {
      return CheckpointCommands.discard(context, arguments, client);
    }
    var _ = client.delete(address(copy.getNodeId(), copy.getRetired().getId()).toString());
    context.println("Deleted the old copy of %s on %s.".formatted(copy.getName(), copy.getNode()));
    return ExitCode.SUCCESS;
  }

  /// Returns the address of an old copy or a checkpoint.
  static RequestTarget address(String nodeId, String id) {
    var below = RequestTarget.of("/skein/v1/nodes", nodeId).path("/retired-volumes").toString();
    return RequestTarget.of(below, id);
  }

  private static @Nullable ClusterVolume findCopy(
      CommandContext context, Arguments arguments, EngineClient client) throws IOException {
    var asked = arguments.argument(0);
    var found = ClusterVolumeListing.list(client, arguments.text("node", ""));
    found.getWarningsList().forEach(context::warn);
    var copies =
        found.getVolumesList().stream()
            .filter(ClusterVolume::hasRetired)
            .filter(each -> each.getName().equals(asked) || each.getRetired().getId().equals(asked))
            .toList();
    if (copies.size() > 1) {
      var each =
          copies.stream()
              .map(copy ->
                  copy.getRetired().getId()
                      + " on "
                      + copy.getNode()
                      + " from "
                      + HumanUnits.time(copy.getRetired().getRetiredAt()));
      throw new FailureException(
          "%s has %d old copies: name one of them by its id: %s"
              .formatted(asked, copies.size(), each.collect(Collectors.joining(", "))));
    }
    return copies.isEmpty() ? null : copies.getFirst();
  }
}
