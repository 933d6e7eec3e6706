package dev.skein.cli.command.swarm;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.service.ServiceFlags;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.progress.Poller;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/// `skein swarm ca`
final class SwarmCaCommand {
  private static final long LOOK_AGAIN_NANOS = 200_000_000;
  private static final int NODES_SHOWN = 5;

  private SwarmCaCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS]",
            "Show or rotate the swarm root CA certificate. Rotation replaces all node"
                + " certificates.")
        .flags(
            Flag.bool("rotate", "Rotate the root CA, which also changes the join tokens"),
            SwarmCommands.CERT_EXPIRY,
            Flag.bool("wait", "Wait for a rotation in progress"),
            Flag.bool("detach", 'd', "Do not wait for the rotation"),
            ServiceFlags.QUIET)
        .examples("skein swarm ca", "skein swarm ca --rotate")
        .calls(SwarmCaCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    boolean rotate = arguments.is("rotate");
    if (!rotate && (arguments.has("cert-expiry") || arguments.has("detach"))) {
      throw new UsageException("--cert-expiry and --detach need --rotate");
    }
    if (rotate) {
      SwarmCommands.change(
          client,
          query -> {},
          spec -> {
            SwarmCommands.applySettings(spec, arguments);
            Json.make(spec, "CAConfig")
                .addProperty("ForceRotate", Json.number(spec, "CAConfig.ForceRotate", 0) + 1);
          });
    }
    if (arguments.is("detach")) {
      return ExitCode.SUCCESS;
    }
    if ((rotate || arguments.is("wait")) && !follow(context, client, arguments.is("quiet"))) {
      context
          .err()
          .println("The rotation continues in the background: see 'skein swarm ca --wait'.");
      return ExitCode.UNKNOWN;
    }
    context.out().print(Json.text(client.object("/swarm"), "TLSInfo.TrustRoot"));
    return ExitCode.SUCCESS;
  }

  /// @return false after `^C`
  private static boolean follow(CommandContext context, EngineClient client, boolean quiet)
      throws IOException {
    var poller = Poller.armed(context, LOOK_AGAIN_NANOS, () -> progress(client));
    for (String shown = ""; poller.next(); shown = poller.answer()) {
      if (poller.answer().isEmpty()) {
        return true;
      }
      if (!quiet && !poller.answer().equals(shown)) {
        context.err().println(poller.answer());
      }
    }
    return false;
  }

  /// Returns what the rotation waits for; empty once it is over.
  private static String progress(EngineClient client) throws IOException {
    try {
      JsonObject swarm = client.object("/swarm");
      boolean rotating = Json.flag(swarm, "RootRotationInProgress");
      List<String> behind = new ArrayList<>();
      for (JsonElement node : client.list("/nodes")) {
        boolean down = Json.text(node, "Status.State").equals("down");
        String roots = Json.text(node, "Description.TLSInfo.TrustRoot");
        // After the rotation, a node that is down has its new certificate. A node that has not
        // connected yet has no roots.
        if ((rotating || (!down && !roots.isEmpty()))
            && !roots.equals(Json.text(swarm, "TLSInfo.TrustRoot"))) {
          behind.add(
              Json.text(node, "Description.Hostname")
                  + (down ? " (down: start or remove it)" : ""));
        }
      }
      if (behind.isEmpty()) {
        return rotating ? "waiting for the leader" : "";
      }
      return "waiting for "
          + (behind.size() > NODES_SHOWN ? behind.size() + " nodes, among them " : "")
          + String.join(", ", behind.stream().limit(NODES_SHOWN).toList());
    } catch (ApiException e) {
      if (e.status() != 503) {
        throw e;
      }
      return "waiting: " + e.getMessage();
    }
  }
}
