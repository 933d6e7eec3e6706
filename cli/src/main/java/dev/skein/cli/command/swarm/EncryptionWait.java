package dev.skein.cli.command.swarm;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.progress.Poller;
import dev.skein.model.node.NodeStates;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.TunnelPhase;
import java.io.IOException;
import java.util.HashSet;
import java.util.concurrent.TimeUnit;

/// Waits until all nodes that are not down have switched encryption on or off.
final class EncryptionWait {
  private static final long LOOK_AGAIN_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
  private static final long TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(1);

  /// Peers need a moment to connect, and until then no firewall is to blame.
  private static final int QUIET_ROUNDS = 20;

  private EncryptionWait() {}

  /// Returns the command's exit code.
  static int follow(CommandContext context, EngineClient client, boolean on) throws IOException {
    var goal = on ? TunnelPhase.TUNNEL_PHASE_ON : TunnelPhase.TUNNEL_PHASE_OFF;
    var poller =
        Poller.armed(
                context, LOOK_AGAIN_NANOS, () -> client.get("/swarm", Cluster.getDefaultInstance()))
            .within(TIMEOUT_NANOS)
            .toleratingSilence(TIMEOUT_NANOS, client);
    var shown = new HashSet<String>();
    while (poller.next()) {
      var waits = poller.answer().getTunnelWaitsList();
      if (poller.answer().getTunnelPhase() == goal && waits.isEmpty()) {
        context.println("Encryption between nodes is " + (on ? "on." : "off."));
        warnOfDownNodes(context, client);
        return ExitCode.SUCCESS;
      }
      if (poller.round() >= QUIET_ROUNDS) {
        waits.stream()
            .filter(shown::add)
            .forEach(each -> context.err().println("waiting: " + each));
      }
    }
    var err = context.err();
    err.println("The switch is not complete, and goes on in the background: see 'skein info'.");
    poller.answer().getTunnelWaitsList().forEach(each -> err.println("  " + each));
    if (poller.answer().getTunnelPhase() == TunnelPhase.TUNNEL_PHASE_PREPARING) {
      err.println("The traffic between nodes is not encrypted yet.");
    }
    return poller.hasTimedOut() ? ExitCode.FAILURE : ExitCode.UNKNOWN;
  }

  /// Says why no other machine can join, if the swarm is to encrypt and does not yet.
  static void explainRefusedJoins(CommandContext context, EngineClient client) throws IOException {
    var cluster = client.get("/swarm", Cluster.getDefaultInstance());
    if (cluster.getSpec().getTunnel().getEnabled()
        && cluster.getTunnelPhase() != TunnelPhase.TUNNEL_PHASE_ON) {
      var err = context.err();
      err.println("Other machines can join once encryption is on; 'skein info' shows its status.");
      cluster.getTunnelWaitsList().forEach(each -> err.println("  " + each));
      err.println("To allow plain text instead, run " + Tunnels.OPT_OUT + ".\n");
    }
  }

  private static void warnOfDownNodes(CommandContext context, EngineClient client)
      throws IOException {
    for (var node : client.list("/nodes", Node.getDefaultInstance())) {
      if (NodeStates.isDown(node)) {
        context
            .err()
            .println(
                "Node %s is down, and switches when it returns."
                    .formatted(node.getDescription().getHostname()));
      }
    }
  }
}
