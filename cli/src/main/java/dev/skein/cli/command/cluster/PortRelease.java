package dev.skein.cli.command.cluster;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.progress.Poller;
import dev.skein.model.node.NodePorts;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodePort;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/// Ends the reservations that a node has made because another program was using a port.
public final class PortRelease {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final Duration PAUSE = Duration.ofMillis(100);

  private PortRelease() {}

  /// Releases the ports that a user has named, and waits for the node. A port that is not reserved
  /// is no error, so that the command can be repeated.
  public static void run(
      CommandContext context, EngineClient client, String nodeId, List<String> arguments)
      throws IOException {
    var ports = new TreeSet<String>();
    for (var text : arguments) {
      try {
        NodePorts.parse(text).forEach(port -> ports.add(name(port)));
      } catch (IllegalArgumentException e) {
        throw new UsageException(
            "invalid --release-port \"%s\": it %s".formatted(text, e.getMessage()));
      }
    }
    var node = get(client, nodeId);
    var reserved = reservedAmong(node, ports);
    for (var port : reserved) {
      if (!NodePorts.isAutomatic(port)) {
        throw new FailureException(
            "port %s of %s is %s"
                .formatted(
                    name(port),
                    name(node),
                    port.getSshd()
                        ? "reserved for sshd: move sshd to another port"
                        : "reserved by its daemon: remove it from reserved-port in"
                            + " /etc/skein/daemon.yaml there, and restart the daemon. If it isn't"
                            + " listed there, finish the cluster's upgrade and repeat this"
                            + " command"));
      }
    }
    if (reserved.isEmpty()) {
      context.warn("%s has not reserved %s".formatted(name(node), String.join(", ", arguments)));
    }
    release(context, client, node, ports);
  }

  /// Releases those of the ports, such as `80/tcp`, that the node has reserved automatically.
  public static void releaseIfReserved(
      CommandContext context, EngineClient client, String nodeId, List<String> ports)
      throws IOException {
    release(context, client, get(client, nodeId), Set.copyOf(ports));
  }

  private static void release(
      CommandContext context, EngineClient client, Node node, Set<String> ports)
      throws IOException {
    var ids = ids(reservedAmong(node, ports));
    if (ids.isEmpty()) {
      return;
    }
    var present = ids(node.getDescription().getHost().getReservedPortsList());
    NodeSpecs.update(
        client,
        node.getId(),
        spec -> {
          // An earlier request may still wait for the node.
          var all = new TreeSet<>(spec.getReleasedPortsList());
          all.retainAll(present);
          all.addAll(ids);
          spec.clearReleasedPorts().addAllReleasedPorts(all);
        });
    var looks =
        new Poller<>(
                context, PAUSE.toNanos(), () -> reservedAmong(get(client, node.getId()), ports))
            .within(LIMIT.toNanos())
            .toleratingSilence(LIMIT.toNanos(), client);
    while (looks.next()) {
      var left = looks.answer().stream().filter(NodePorts::isAutomatic).toList();
      if (left.isEmpty()) {
        return;
      } else if (ids(left).stream().noneMatch(ids::contains)) {
        var names = left.stream().map(PortRelease::name).distinct().toList();
        throw new FailureException(
            "another program still listens on %s on %s, so the reservation stays: stop the program that \"ss -tulpn\" shows there, and repeat this command"
                .formatted(String.join(", ", names), name(node)));
      } else if (looks.round() == Duration.ofSeconds(2).dividedBy(PAUSE)) {
        context.announce("Waiting for %s to release the port".formatted(name(node)));
      }
    }
    throw new FailureException(
        "%s has not responded within %d s. When it reconnects, it releases the port unless another program is listening there."
            .formatted(name(node), LIMIT.toSeconds()));
  }

  private static Node get(EngineClient client, String nodeId) throws IOException {
    return client.get(RequestTarget.of("/nodes", nodeId), Node.getDefaultInstance());
  }

  private static List<NodePort> reservedAmong(Node node, Set<String> ports) {
    return node.getDescription().getHost().getReservedPortsList().stream()
        .filter(port -> ports.contains(name(port)))
        .toList();
  }

  private static Set<String> ids(List<NodePort> ports) {
    return ports.stream()
        .filter(NodePorts::isAutomatic)
        .map(NodePort::getId)
        .collect(Collectors.toSet());
  }

  private static String name(NodePort port) {
    return port.getPort() + "/" + port.getProtocol();
  }

  private static String name(Node node) {
    return "node " + node.getDescription().getHostname();
  }
}
