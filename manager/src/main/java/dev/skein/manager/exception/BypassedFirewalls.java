package dev.skein.manager.exception;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.Ports;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.PortConfig;
import dev.skein.state.ClusterState;
import java.util.List;
import java.util.stream.Stream;

/// Finds the nodes on which a published port may work only by bypassing the host firewall. Pure.
final class BypassedFirewalls {
  /// A node reports no more spans than this, so a full list may be incomplete.
  private static final int SPANS_MAX = 256;

  /// The range from which a node chooses the number of a host-mode port that has none.
  private static final int FIRST_CHOSEN_PORT = 20_000;

  private static final int LAST_CHOSEN_PORT = 29_998;

  private final List<Node> candidates;

  BypassedFirewalls(ClusterState state) {
    candidates =
        state.nodes().values().stream()
            .filter(BypassedFirewalls::canBypass)
            .filter(node -> isUnknown(node) || node.getDescription().hasFirewall())
            .toList();
  }

  /// Returns the nodes whose firewall closes the port without an exception, or might.
  Stream<Node> findNodes(PortConfig port) {
    return candidates.stream().filter(node -> isUnknown(node) || isBypassed(node, port));
  }

  boolean mayClose(PortConfig port) {
    return findNodes(port).findAny().isPresent();
  }

  private static boolean canBypass(Node node) {
    var description = node.getDescription();
    return !description.getFirewall().getForbidden()
        && description.getCapabilitiesList().stream()
            .noneMatch(each -> each.getName().equals("root") && !each.getAvailable());
  }

  /// The firewall of a node that is down may have changed since its last report. Release 0.9.0
  /// reports only the ports that are closed to the whole internet.
  private static boolean isUnknown(Node node) {
    return NodeStates.isDown(node)
        || FeatureLevels.level(node) < Feature.FEATURE_SAFE_DEFAULTS_VALUE
        || node.getDescription().getCapabilitiesCount() == 0
        || node.getDescription().getFirewall().getBypassedCount() >= SPANS_MAX;
  }

  private static boolean isBypassed(Node node, PortConfig port) {
    var protocol = Ports.name(Ports.protocol(port));
    var first = port.getPublishedPort() == 0 ? FIRST_CHOSEN_PORT : port.getPublishedPort();
    var last = port.getPublishedPort() == 0 ? LAST_CHOSEN_PORT : port.getPublishedPort();
    return node.getDescription().getFirewall().getBypassedList().stream()
        .filter(span -> span.getProtocol().equals(protocol))
        .anyMatch(span -> span.getFirst() <= last && first <= span.getLast());
  }
}
