package dev.skein.cli.command.volume;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.proto.v1.ClusterVolume;
import dev.skein.proto.v1.ClusterVolumeList;
import dev.skein.proto.v1.RestoreVolumeRequest;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.proto.v1.VolumeJobType;
import java.io.IOException;

/// Restores the volumes of the nodes that a restore of the swarm has dropped.
public final class LostVolumeRestore {
  private LostVolumeRestore() {}

  /// Returns the exit code. A member that is only down keeps its replicas, since it may return with
  /// newer data.
  ///
  /// @param readable if other repositories can't be read, the one that can; otherwise empty
  public static int restore(
      CommandContext context, Arguments arguments, EngineClient client, String readable)
      throws IOException {
    var earlier = VolumeJobList.newBuilder();
    client.get("/skein/v1/volume-jobs", VolumeJobList.getDefaultInstance()).getJobsList().stream()
        .filter(status -> status.getJob().getType() == VolumeJobType.VOLUME_JOB_TYPE_RESTORE)
        .filter(status -> !VolumeJobText.hasEnded(status))
        .forEach(earlier::addJobs);
    // An interrupted command began these jobs. A job that fails is begun anew below.
    if (VolumeJobProgress.follow(context, arguments, earlier.build()) == ExitCode.UNKNOWN) {
      return ExitCode.UNKNOWN;
    }
    var members = client.names("/nodes", "ID").keySet();
    var lost =
        client
            .get("/skein/v1/volumes", ClusterVolumeList.getDefaultInstance())
            .getVolumesList()
            .stream()
            .map(ClusterVolume::getNodeId)
            .filter(id -> !members.contains(id))
            .distinct()
            .toList();
    if (!lost.isEmpty() && !readable.isEmpty()) {
      throw new FailureException(
          ("The swarm runs, but its volumes are not restored, because a repository that may have"
                  + " their latest backups can't be read. Fix that, and repeat this command. To use"
                  + " the backups in %1$s, which may be older: skein volume restore --all-lost"
                  + " --repository %1$s")
              .formatted(readable));
    }
    var jobs = VolumeJobList.newBuilder();
    for (var node : lost) {
      var request = RestoreVolumeRequest.newBuilder().setLostNode(node);
      jobs.mergeFrom(
          VolumeBackupCommands.post(
              client, RequestTarget.of("/skein/v1/volumes/restore"), request.build()));
    }
    var code = VolumeJobProgress.follow(context, arguments, jobs.build());
    jobs.getProblemsList().forEach(context::printError);
    return jobs.getProblemsCount() > 0 ? Math.max(code, ExitCode.FAILURE) : code;
  }
}
