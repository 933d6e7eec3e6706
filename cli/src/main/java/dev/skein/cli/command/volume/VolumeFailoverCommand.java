package dev.skein.cli.command.volume;

import static dev.skein.cli.command.volume.VolumeBackupCommands.post;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.common.time.Times;
import dev.skein.model.volume.StandbyText;
import dev.skein.proto.v1.FailoverVolumeRequest;
import java.io.IOException;
import java.util.ArrayList;

/// `skein volume failover`
final class VolumeFailoverCommand {
  private VolumeFailoverCommand() {}

  static Leaf command() {
    return Leaf.of(
            "[OPTIONS] VOLUME",
            "Fail over a replica and all its volumes from a lost or unhealthy node to"
                + " the standby node. Writes made since the last sync remain only on the"
                + " failed node.")
        .flags(
            Flag.string("from", "node", "Failed node, if the volume name is ambiguous"),
            Flag.bool("dry-run", "Only show the standby's age, and what would be lost"),
            Confirmation.FORCE)
        .flags(VolumeJobProgress.FLAGS)
        .naming(VolumeMoveCommands.VOLUMES)
        .examples("skein volume failover data --dry-run", "skein volume failover data")
        .calls(VolumeFailoverCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    arguments.refuseEmpty("from");
    var target = RequestTarget.of("/skein/v1/volumes", arguments.name(0)).path("/failover");
    var request = FailoverVolumeRequest.newBuilder().setFrom(arguments.text("from", ""));
    var planned = post(client, target, request.setDryRun(true).build());
    var plan = planned.getJobs(0);
    if (!arguments.is("detach") || arguments.is("dry-run")) {
      context.printOneLine(
          "The standby of %s on %s is %s old."
              .formatted(
                  VolumeJobText.volumes(plan),
                  plan.getTarget(),
                  StandbyText.time(Times.duration(plan.getRoundAge()))));
      context.out().flush();
    }
    var warnings = new ArrayList<>(planned.getWarningsList());
    warnings.add("a failover loses " + StandbyText.loss(plan.getJob(), plan.getSource()));
    if (arguments.is("dry-run")) {
      warnings.forEach(context::warn);
      return ExitCode.SUCCESS;
    }
    Confirmation.warnFirst(context, arguments, warnings);
    // While the user has thought about it, the volume may have got another owner.
    request.setDryRun(false).setFrom(plan.getJob().getSourceNodeId());
    var begun = post(client, target, request.build()).toBuilder().clearWarnings();
    return VolumeJobProgress.follow(context, arguments, begun.build());
  }
}
