package dev.skein.cli.command.volume;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.time.Times;
import dev.skein.model.volume.StandbyText;
import dev.skein.proto.v1.ClusterVolume;
import dev.skein.proto.v1.ClusterVolumeList;
import dev.skein.proto.v1.StandbyStatus;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// `skein volume ls --cluster`
final class ClusterVolumeListing {
  static final List<String> FILTERS = List.of("dangling", "name", "node");

  private ClusterVolumeListing() {}

  static int print(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var filters = ListingFlags.of(arguments);
    for (var key : filters.keySet()) {
      if (!FILTERS.contains(key)) {
        throw new UsageException(
            "invalid filter '%s': with --cluster, use one of %s"
                .formatted(key, String.join(", ", FILTERS)));
      }
    }
    var names = filters.getOrDefault("name", List.of(""));
    var dangling =
        UsageException.unless(() ->
            filters.getOrDefault("dangling", List.of("true", "false")).stream()
                .map(Flag::readBoolean)
                .toList());
    var volumes = new ArrayList<ClusterVolume>();
    for (var node : filters.getOrDefault("node", List.of(""))) {
      var found = list(client, node);
      found.getWarningsList().forEach(context::warn);
      for (var volume : found.getVolumesList()) {
        // A script that gets names takes them for volumes.
        if (!(volume.hasRetired() && arguments.is("quiet"))
            && names.stream().anyMatch(volume.getName()::contains)
            && dangling.contains(volume.getReplicasCount() == 0)) {
          volumes.add(volume);
        }
      }
    }
    var listing = listing(context, volumes.stream().anyMatch(ClusterVolume::hasStandby));
    return ListingFlags.print(context, arguments, listing.addAll(volumes));
  }

  private static Listing<ClusterVolume> listing(CommandContext context, boolean showsStandbys) {
    var listing =
        new Listing<ClusterVolume>("Name")
            .column("Name", "VOLUME NAME", ClusterVolume::getName)
            .column("Node", ClusterVolume::getNode)
            .field("NodeID", "NODE ID", ClusterVolume::getNodeId)
            .column("Size", each -> each.getBytes() < 0 ? "" : HumanUnits.bytes(each.getBytes()))
            .field("Bytes", ClusterVolume::getBytes)
            .column("Replicas", "REPLICA", each -> String.join(",", each.getReplicasList()))
            .column("LastBackup", "LAST BACKUP", each -> lastBackup(each, context));
    if (showsStandbys) {
      listing.column("Standby", ClusterVolumeListing::standby);
    } else {
      listing.field("Standby", ClusterVolumeListing::standby);
    }
    return listing
        .field("StandbyNode", "STANDBY NODE", each -> each.getStandby().getNode())
        .field("StandbyAge", "STANDBY AGE", each -> age(each.getStandby()))
        .field("StandbyInstant", "STANDBY INSTANT", each -> instant(each.getStandby()))
        .column("Status", each -> status(each, context))
        .field("JobID", "JOB", ClusterVolume::getJobId)
        .field("RetiredID", "OLD COPY", each -> each.getRetired().getId())
        .field("RetiredPath", "PATH", each -> each.getRetired().getPath());
  }

  private static String standby(ClusterVolume volume) {
    var standby = volume.getStandby();
    if (standby.getNode().isEmpty()) {
      return volume.hasStandby() ? "none" : "";
    }
    return standby.getNode() + ", " + (standby.hasRound() ? age(standby) + " old" : "no copy yet");
  }

  private static String age(StandbyStatus standby) {
    return standby.hasRound() ? StandbyText.time(Times.duration(standby.getAge())) : "";
  }

  private static String instant(StandbyStatus standby) {
    return standby.hasRound() ? Times.instant(standby.getRound().getInstant()).toString() : "";
  }

  /// The volumes and old copies of a node, or of all nodes for the empty name.
  static ClusterVolumeList list(EngineClient client, String node) throws IOException {
    var target = RequestTarget.of("/skein/v1/volumes").with("node", node).toString();
    return client.get(target, ClusterVolumeList.getDefaultInstance());
  }

  private static String lastBackup(ClusterVolume volume, CommandContext context) {
    if (volume.hasLastBackup()) {
      return HumanUnits.ago(volume.getLastBackup(), context.now());
    }
    return volume.hasRetired() ? "" : "none";
  }

  private static String status(ClusterVolume volume, CommandContext context) {
    if (volume.hasRetired()) {
      return "old copy, kept " + VolumeJobText.until(volume.getRetired(), context.zone());
    }
    var problem = volume.getBackupProblem();
    var ofStandby = volume.getStandby().getProblem();
    return Stream.of(
            volume.getStatus(),
            problem.isEmpty() ? "" : "backup " + problem,
            ofStandby.isEmpty() ? "" : "standby: " + ofStandby)
        .filter(text -> !text.isEmpty())
        .collect(Collectors.joining("; "));
  }
}
