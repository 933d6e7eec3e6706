package dev.skein.cli.command.volume;

import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.UsageException;
import java.io.IOException;
import java.util.List;

/// `skein volume abandon`
final class VolumeAbandonCommand {
  private VolumeAbandonCommand() {}

  static Leaf command() {
    return Leaf.of(
            "[OPTIONS] SERVICE.SLOT [SERVICE.SLOT...]",
            "Let replicas start once without their volumes and bind-mounted files, if the node"
                + " that has them can't run the replica. Nothing is deleted or restarted. Each"
                + " replica is pinned again where it next starts, or after an hour if it"
                + " hasn't started by then.")
        .flags(Confirmation.FORCE)
        .examples("skein volume abandon db.1")
        .simpleChange()
        .calls(VolumeAbandonCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var replicas = arguments.positional();
    for (var replica : replicas) {
      if (!replica.matches(".+\\.[1-9][0-9]{0,8}")) {
        throw new UsageException(
            "\"%s\" is not a replica: give SERVICE.SLOT, such as db.1".formatted(replica));
      }
    }
    var warning =
        "within the next hour, %s may start on another node with empty volumes. Scheduled backups then continue from those, and eventually replace the earlier backups"
            .formatted(String.join(", ", replicas));
    Confirmation.warnFirst(context, arguments, List.of(warning));
    return ForEachArgument.run(
        context,
        replicas,
        replica -> {
          var dot = replica.lastIndexOf('.');
          var target =
              RequestTarget.of("/skein/v1/services", replica.substring(0, dot))
                  .path("/abandon")
                  .with("slot", replica.substring(dot + 1));
          context.warnOf(client.post(target.toString(), new JsonObject()));
          context.println(replica);
        });
  }
}
