package dev.skein.cli.command.volume;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.proto.v1.RenameVolumeRequest;
import dev.skein.proto.v1.RenamedVolume;
import java.io.IOException;

/// `skein volume rename`
final class VolumeRenameCommand {
  /// The leader waits for each node that has the volume.
  private static final int SECONDS = 900;

  private VolumeRenameCommand() {}

  static Leaf command() {
    return Leaf.of(
            "VOLUME NEW_NAME",
            "Rename a volume on all nodes that have it, without copying its data. Stop the services"
                + " that use it first. They don't start again until they mount the new name.")
        .naming(VolumeMoveCommands.VOLUMES)
        .examples("skein volume rename shop_data shop_pgdata")
        .calls(SECONDS, VolumeRenameCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var from = arguments.name(0);
    var to = arguments.name(1);
    var renamed =
        client.post(
            RequestTarget.of("/skein/v1/volumes", from).path("/rename"),
            RenameVolumeRequest.newBuilder().setNewName(to).build(),
            RenamedVolume.getDefaultInstance());
    renamed.getWarningsList().forEach(context::warn);
    context.println(
        "Renamed %s to %s on %s.".formatted(from, to, String.join(", ", renamed.getNodesList())));
    if (renamed.getWaitingServicesCount() > 0) {
      context.println(
          "These services don't start until you deploy the new name: %s"
              .formatted(String.join(", ", renamed.getWaitingServicesList())));
    }
    return ExitCode.SUCCESS;
  }
}
