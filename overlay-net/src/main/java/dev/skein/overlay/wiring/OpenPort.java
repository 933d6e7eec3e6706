package dev.skein.overlay.wiring;

import dev.skein.model.network.Ports;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import java.net.InetAddress;
import java.util.Set;

/// A port of this node that leads to a task.
///
/// @param protocol `tcp`, `udp` or `sctp`
/// @param number where clients connect
/// @param published the number by which the administrator knows it
/// @param target the task's port
/// @param addresses the only ones at which it answers; empty for all
/// @param forNodes whether it is a task's own port, which the other nodes must reach
public record OpenPort(
    String protocol,
    int number,
    int published,
    int target,
    Set<InetAddress> addresses,
    boolean forNodes) {

  /// A port that [PortNftRules] translates.
  static OpenPort of(Underlay node, PortConfig port) {
    var forNodes = port.getPublishMode() != PublishMode.PUBLISH_MODE_HOST;
    var addresses = Set.of(node.address());
    if (!forNodes && !port.getHostAddr().isEmpty()) {
      addresses = Set.of(IpArguments.address(port.getHostAddr()));
    } else if (!forNodes && node.everyAddress()) {
      addresses = Set.of();
    }
    var number = port.getPublishedPort();
    return new OpenPort(
        Ports.name(Ports.protocol(port)),
        number,
        number,
        port.getTargetPort(),
        addresses,
        forNodes);
  }

  /// Whether other machines can address it.
  boolean isRemote() {
    return addresses.isEmpty() || !addresses.stream().allMatch(InetAddress::isLoopbackAddress);
  }
}
