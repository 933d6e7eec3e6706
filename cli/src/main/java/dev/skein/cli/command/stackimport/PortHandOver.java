package dev.skein.cli.command.stackimport;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.SshChannel;
import dev.skein.cli.client.UnreachableException;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.progress.Poller;
import dev.skein.model.node.NodePorts;
import dev.skein.proto.v1.Node;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/// Removes the ports of the project that a node takes over from its setting `reserved-port`.
///
/// @param ports such as `80/tcp`
record PortHandOver(ImportHost node, List<String> ports) {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final Duration PAUSE = Duration.ofMillis(250);

  /// @param published the ports that the source publishes on the node's machine
  static PortHandOver of(ImportHost node, List<String> published, EngineClient client)
      throws IOException {
    return new PortHandOver(
        node, reserved(node, client).stream().filter(published::contains).distinct().toList());
  }

  private static List<String> reserved(ImportHost node, EngineClient client) throws IOException {
    return client.list("/nodes", Node.getDefaultInstance()).stream()
        .filter(each -> each.getId().equals(node.fact("node")))
        .flatMap(each -> each.getDescription().getHost().getReservedPortsList().stream())
        .filter(port -> !port.getSshd() && !NodePorts.isAutomatic(port))
        .map(port -> port.getPort() + "/" + port.getProtocol())
        .toList();
  }

  /// Restarts the node's daemon, which stops no task.
  void carryOut(CommandContext context) throws IOException {
    if (ports.isEmpty()) {
      return;
    }
    context.announce("Ending the reservation of " + String.join(", ", ports));
    var words = new ArrayList<>(List.of("unreserve"));
    words.addAll(ports);
    var _ = node.ask(words.toArray(String[]::new));
    var poller = new Poller<>(context, PAUSE.toNanos(), () -> isFree(context));
    if (!poller.within(LIMIT.toNanos()).until(isFree -> isFree)) {
      throw new FailureException(
          "%s still reserves %s after %d minutes: take that out of reserved-port in its /etc/skein/daemon.yaml, and restart its daemon. The source still runs."
              .formatted(node.name(), String.join(", ", ports), LIMIT.toMinutes()));
    }
  }

  private boolean isFree(CommandContext context) throws IOException {
    SshChannel.hideMessages(true);
    try (var client = context.client()) {
      return reserved(node, client).stream().noneMatch(ports::contains);
    } catch (UnreachableException | ApiException _) {
      // The daemon that restarts may be the one that answers.
      return false;
    } finally {
      SshChannel.hideMessages(false);
    }
  }
}
