package dev.skein.cli.command.volume;

import static dev.skein.cli.command.volume.VolumeBackupCommands.post;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.common.text.UserText;
import dev.skein.common.time.GoDuration;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.CheckpointList;
import dev.skein.proto.v1.CheckpointVolumeRequest;
import dev.skein.proto.v1.RevertVolumeRequest;
import dev.skein.proto.v1.VolumeCheckpoint;
import dev.skein.proto.v1.VolumeJobStatus;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/// `skein volume checkpoint`, `checkpoints` and `revert`, and what `discard` and `recover` do for a
/// checkpoint.
final class CheckpointCommands {
  private static final String VOLUMES = "/skein/v1/volumes";

  private CheckpointCommands() {}

  static Leaf checkpoint() {
    return Leaf.of(
            "[OPTIONS] VOLUME|REPLICA|SERVICE",
            "Create a checkpoint: a point-in-time copy of volumes or VM disks, taken"
                + " while tasks are running. Unlike a backup, a checkpoint is stored on the"
                + " same node and is lost with that node.")
        .flags(
            Flag.string("name", "name", "Checkpoint name"),
            Flag.of(
                    "keep",
                    "duration",
                    "How long to keep the checkpoint",
                    GoDuration::parseWithDays)
                .byDefault("7d"),
            Flag.string("node", "node", "Node that stores the volume, if the name is ambiguous"),
            Flag.duration("pause-limit", "Maximum time to freeze the tasks").byDefault("10s"),
            Confirmation.ACCEPT_LOSSES)
        .flags(VolumeJobProgress.FLAGS)
        .naming(VolumeMoveCommands.VOLUMES)
        .examples("skein volume checkpoint db", "skein volume checkpoint db.1 --name v16 --keep 2d")
        .calls(CheckpointCommands::take);
  }

  private static int take(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    arguments.refuseEmpty("name", "node");
    var request =
        CheckpointVolumeRequest.newBuilder()
            .setNode(arguments.text("node", ""))
            .setCheckpoint(arguments.text("name", ""));
    arguments.copyDuration("keep", request::setKeep);
    arguments.copyDuration("pause-limit", request::setPauseLimit);
    var target = RequestTarget.of(VOLUMES, arguments.name(0)).path("/checkpoint");
    return VolumeJobProgress.follow(context, arguments, post(client, target, request.build()));
  }

  static Leaf checkpoints() {
    return Leaf.of(
            "[OPTIONS] [VOLUME|REPLICA|SERVICE]", "List checkpoints on all nodes, newest first.")
        .flags(Flag.string("node", "node", "List only checkpoints on this node"))
        .flags(ListingFlags.FORMAT, ListingFlags.QUIET, ListingFlags.NO_TRUNC)
        .naming(VolumeMoveCommands.VOLUMES)
        .examples("skein volume checkpoints", "skein volume checkpoints db")
        .calls(CheckpointCommands::show);
  }

  private static int show(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var found = list(client, String.join("", arguments.positional()), arguments.text("node", ""));
    found.getWarningsList().forEach(context::warn);
    var listing =
        new Listing<VolumeCheckpoint>("ID")
            .column("ID", each -> HumanUnits.id(each.getId(), arguments.is("no-trunc")))
            .column("Name", VolumeCheckpoint::getName)
            .column("Volumes", each -> String.join(",", each.getVolumesList()))
            .column("Replicas", CheckpointCommands::replicas)
            .column("Node", VolumeCheckpoint::getNode)
            .column("Instant", each -> HumanUnits.time(each.getInstant()))
            .column("Size", each -> HumanUnits.bytes(each.getBytes()))
            .field("Bytes", VolumeCheckpoint::getBytes)
            .column("Expires", each -> HumanUnits.time(each.getExpiresAt()));
    return ListingFlags.print(context, arguments, listing.addAll(found.getCheckpointsList()));
  }

  private static CheckpointList list(EngineClient client, String name, String node)
      throws IOException {
    var target = RequestTarget.of("/skein/v1/volume-checkpoints").with("name", name);
    return client.get(target.with("node", node), CheckpointList.getDefaultInstance());
  }

  private static String replicas(VolumeCheckpoint checkpoint) {
    return checkpoint.getClaimsList().stream()
        .flatMap(claim -> claim.getSlotsList().stream().map(n -> claim.getService() + "." + n))
        .distinct()
        .collect(Collectors.joining(","));
  }

  static Leaf revert() {
    return Leaf.of(
            "[OPTIONS] VOLUME|REPLICA|SERVICE [CHECKPOINT]",
            "Revert volumes to a checkpoint (the newest by default), and restart their"
                + " tasks on the node that stores it. Skein keeps the checkpoint and retains a"
                + " copy of the replaced data.")
        .flags(
            Flag.string("node", "node", "Node that stores the checkpoint"),
            Flag.bool("dry-run", "Only show the checkpoint's age, and what would be lost"),
            Confirmation.FORCE)
        .flags(VolumeJobProgress.FLAGS)
        .naming(VolumeMoveCommands.VOLUMES)
        .examples("skein volume revert db", "skein volume revert db.1 v16")
        .calls(CheckpointCommands::beginRevert);
  }

  private static int beginRevert(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    arguments.refuseEmpty("node");
    var target = RequestTarget.of(VOLUMES, arguments.name(0)).path("/revert");
    var request = RevertVolumeRequest.newBuilder().setNode(arguments.text("node", ""));
    arguments.positional().stream().skip(1).forEach(request::addCheckpoints);
    var planned = post(client, target, request.setDryRun(true).build());
    var warnings = new ArrayList<>(planned.getWarningsList());
    // While the user thinks about it, a newer checkpoint may come.
    request.setDryRun(false).clearCheckpoints();
    for (var plan : planned.getJobsList()) {
      warnings.add(loss(plan, context.now()));
      request.addCheckpoints(plan.getCheckpoint().getId());
    }
    if (arguments.is("dry-run")) {
      warnings.forEach(context::warn);
      return ExitCode.SUCCESS;
    }
    Confirmation.warnFirst(context, arguments, warnings);
    var begun = post(client, target, request.build()).toBuilder().clearWarnings();
    return VolumeJobProgress.follow(context, arguments, begun.build());
  }

  private static String loss(VolumeJobStatus plan, Instant now) {
    var job = plan.getJob();
    return "a return to %s undoes all that was written to %s since %s (%s ago)%s. The present data becomes an old copy on %s%s"
        .formatted(
            VolumeJobText.checkpoint(job.getCheckpointId(), job.getCheckpointName()),
            VolumeJobText.volumes(plan),
            HumanUnits.time(plan.getCheckpoint().getInstant()),
            HumanUnits.words(Times.instant(plan.getCheckpoint().getInstant()), now),
            plan.getSource().equals(plan.getTarget())
                ? ""
                : ", and brings the replicas back to " + plan.getTarget(),
            plan.getSource(),
            job.hasKeepOld()
                ? " for " + UserText.count(Times.duration(job.getKeepOld()).toDays(), "day")
                : " if that node returns");
  }

  static int discard(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var found = find(arguments, client);
    var _ = client.delete(VolumeMoveCommands.address(found.getNodeId(), found.getId()).toString());
    context.printOneLine("Deleted %s on %s.".formatted(title(found), found.getNode()));
    return ExitCode.SUCCESS;
  }

  static int recover(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    arguments.refuseEmpty("volume");
    var found = find(arguments, client);
    if (found.getVolumesCount() != 1 && !arguments.has("volume")) {
      throw new FailureException(title(found) + " has several volumes: choose one with --volume");
    }
    var name = arguments.name(1);
    var volume = arguments.text("volume", found.getVolumes(0));
    var target = VolumeMoveCommands.address(found.getNodeId(), found.getId()).path("/recover");
    var _ = client.post(target.with("name", name).with("volume", volume).toString(), null);
    context.printOneLine(
        "The volume %s on %s has the files of %s from %s."
            .formatted(name, found.getNode(), volume, HumanUnits.time(found.getInstant())));
    return ExitCode.SUCCESS;
  }

  /// Finds the checkpoint whose name or id is the first argument, which names no old copy.
  private static VolumeCheckpoint find(Arguments arguments, EngineClient client)
      throws IOException {
    var asked = arguments.name(0);
    var missing =
        new FailureException(
            "no old copy of %s was found, and no such checkpoint".formatted(asked));
    CheckpointList all;
    try {
      all = list(client, "", arguments.text("node", ""));
    } catch (ApiException tooOld) {
      throw missing;
    }
    var found =
        all.getCheckpointsList().stream()
            .filter(each ->
                List.of(each.getName(), each.getId(), HumanUnits.shortId(each.getId()))
                    .contains(asked))
            .toList();
    if (found.size() > 1) {
      throw new FailureException(
          "%d checkpoints have the name %s: give an id from \"skein volume checkpoints\""
              .formatted(found.size(), asked));
    }
    return found.stream().findFirst().orElseThrow(() -> missing);
  }

  private static String title(VolumeCheckpoint checkpoint) {
    return VolumeJobText.checkpoint(checkpoint.getId(), checkpoint.getName())
        + " of "
        + String.join(", ", checkpoint.getVolumesList());
  }
}
