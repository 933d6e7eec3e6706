package dev.skein.manager.volume.session;

import com.google.protobuf.Duration;
import dev.skein.common.time.Times;
import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.manager.stack.state.StackCopies;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.Mounts;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.NodeShares;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.proto.v1.VolumeSnapshot;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/// Validates and limits reports about volume jobs, by the rules of [ReportSanitizer].
public final class VolumeReportSanitizer {
  private static final int MESSAGE_CHARS = 1_024;

  /// Room for the names of a node's volumes in its description.
  public static final int NAMES_CHARS = 16 << 10;

  private static final int ANONYMOUS_NAMES_CHARS = 2 << 10;

  private VolumeReportSanitizer() {}

  /// The volumes with data get the room first.
  public static NodeVolumeNames names(NodeVolumeNames told) {
    var taken = NodeVolumeNames.newBuilder();
    var room = take(told.getWithDataList(), NAMES_CHARS, taken::addWithData);
    room = take(told.getWithoutDataList(), room, taken::addWithoutData);
    return taken.setIncomplete(room < 0 || told.getIncomplete()).build();
  }

  /// Keeps a few names of anonymous volumes.
  public static List<String> anonymous(List<String> told) {
    var taken = new ArrayList<String>();
    var names = told.stream().filter(AnonymousVolumes::isName).toList();
    var _ = take(names, ANONYMOUS_NAMES_CHARS, taken::add);
    return taken;
  }

  /// A part of the report could pass a local disk off as a share, so one that is too large counts
  /// as empty. The managers only compare its names, and never show them.
  public static NodeShares shares(NodeShares told) {
    var taken =
        NodeShares.newBuilder()
            .addAllPaths(told.getPathsList())
            .addAllLocalPaths(told.getLocalPathsList())
            .addAllVolumes(told.getVolumesList())
            .build();
    return taken.getSerializedSize() <= NAMES_CHARS ? taken : NodeShares.getDefaultInstance();
  }

  private static int take(List<String> names, int room, Consumer<String> add) {
    var left = room;
    for (var name : names) {
      left -= name.length();
      if (left >= 0 && Mounts.isName(name)) {
        add.accept(name);
      }
    }
    return left;
  }

  /// Returns the report with only the fields that its node may set for the job.
  static VolumeReport report(VolumeReport told, VolumeJob job, String nodeId, boolean runsRestic) {
    var intake = new ReportSanitizer();
    var taken =
        VolumeReport.newBuilder()
            .setJobId(job.getId())
            .setPhase(job.getPhase())
            .setDone(told.getDone())
            .setError(sentence(intake, told.getError()))
            .setWarning(sentence(intake, told.getWarning()))
            .setBytes(intake.amount("size", told.getBytes()));
    var progress = told.getProgress();
    taken
        .getProgressBuilder()
        .setActivity(sentence(intake, progress.getActivity()))
        .setBytesDone(intake.amount("progress", progress.getBytesDone()))
        .setBytesTotal(intake.amount("progress", progress.getBytesTotal()));
    if (Migrations.is(job)) {
      taken.addAllTaskPorts(intake.ports(told.getTaskPortsList()));
    }
    if (Migrations.is(job) && told.hasPause()) {
      taken.setPause(length(told.getPause()));
    }
    if (told.getRound().getNumber() > 0
        && nodeId.equals(job.getTargetNodeId())
        && (StandbySettings.isStandby(job) || StandbySettings.isFailover(job))) {
      addRound(intake, told, taken);
    }
    if (job.getOrigin().equals(StackCopies.ORIGIN)
        && told.hasDataTime()
        && ReportSanitizer.isTime(told.getDataTime())) {
      taken.setDataTime(Times.timestamp(Times.instant(told.getDataTime())));
    }
    taken.setNoRoom(told.getNoRoom() && nodeId.equals(job.getTargetNodeId()));
    if (progress.hasFrozen()) {
      taken.getProgressBuilder().setFrozen(progress.getFrozen());
    }
    if (runsRestic) {
      taken.setCopied(told.getCopied() && job.hasStoppedAt());
      taken.setResticId(intake.line("id", told.getResticId(), ReportSanitizer.WORD_CHARS));
    }
    if (runsRestic && job.getType() == VolumeJobType.VOLUME_JOB_TYPE_BACKUP) {
      job.getSnapshotsList().forEach(wanted -> taken.addSnapshots(made(intake, wanted, told)));
    }
    return taken.build();
  }

  /// The owner's clock alone can't date a round, so a round without an age has no instant.
  private static void addRound(
      ReportSanitizer intake, VolumeReport told, VolumeReport.Builder taken) {
    var round = told.getRound();
    taken
        .getRoundBuilder()
        .setNumber(round.getNumber())
        .setFreeze(length(round.getFreeze()))
        .setTook(length(round.getTook()))
        .setSentBytes(intake.amount("size", round.getSentBytes()));
    if (told.hasRoundAge()) {
      taken.setRoundAge(length(told.getRoundAge()));
      if (ReportSanitizer.isTime(round.getInstant())) {
        taken.getRoundBuilder().setInstant(Times.timestamp(Times.instant(round.getInstant())));
      }
    }
  }

  private static Duration length(Duration told) {
    var seconds = Math.clamp(told.getSeconds(), 0, Integer.MAX_VALUE);
    var nanos = Math.clamp(told.getNanos(), 0, 999_999_999);
    return Duration.newBuilder().setSeconds(seconds).setNanos(nanos).build();
  }

  /// The job names the snapshot's owner, which the retention goes by. The node adds the id and
  /// time.
  private static VolumeSnapshot made(
      ReportSanitizer intake, VolumeSnapshot wanted, VolumeReport told) {
    for (var each : told.getSnapshotsList()) {
      if (each.getVolume().equals(wanted.getVolume()) && ReportSanitizer.isTime(each.getTime())) {
        return wanted.toBuilder()
            .setId(intake.line("id", each.getId(), ReportSanitizer.WORD_CHARS))
            .setTime(Times.timestamp(Times.instant(each.getTime())))
            .build();
      }
    }
    return wanted;
  }

  private static String sentence(ReportSanitizer intake, String told) {
    return intake.line("message", told.replace('\n', ' '), MESSAGE_CHARS);
  }
}
