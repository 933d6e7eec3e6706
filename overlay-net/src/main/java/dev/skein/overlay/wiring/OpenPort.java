package dev.skein.overlay.wiring;

import dev.skein.model.network.HostFirewalls;
import dev.skein.model.network.Ports;
import dev.skein.proto.v1.FirewallBypass;
import dev.skein.proto.v1.HostFirewallPolicy;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// A port of this node that leads to a task.
///
/// @param protocol `tcp`, `udp` or `sctp`
/// @param number where clients connect
/// @param published the number by which the administrator knows it
/// @param target the task's port
/// @param addresses the only ones at which it answers; empty for all
/// @param forNodes whether it is a task's own port, which the other nodes must reach
/// @param skipsInput whether its clients can get past the input chains, which therefore need a copy
/// @param isExcepted whether it may bypass the input rules
public record OpenPort(
    String protocol,
    int number,
    int published,
    int target,
    Set<InetAddress> addresses,
    boolean forNodes,
    boolean skipsInput,
    boolean isExcepted) {

  /// The ports of a task that [PortNftRules] translates.
  static List<OpenPort> of(
      Underlay node, List<PortConfig> ports, @Nullable HostFirewallPolicy policy) {
    var open = new ArrayList<OpenPort>();
    for (var port : ports) {
      var own = of(node, port, policy);
      if (isUsedByMesh(port, ports)) {
        // Forward rules hold for all clients, and input rules for all but the nodes.
        open.add(own.with(false, false));
        open.add(own.with(true, true));
      } else {
        open.add(own);
      }
    }
    return open;
  }

  /// The mesh and routes may reach a replica through a host-mode port that has their target.
  private static boolean isUsedByMesh(PortConfig port, List<PortConfig> ports) {
    return port.getPublishMode() == PublishMode.PUBLISH_MODE_HOST
        && port.getHostAddr().isEmpty()
        && ports.stream()
            .filter(other -> other.getPublishMode() != PublishMode.PUBLISH_MODE_HOST)
            .filter(other -> other.getTargetPort() == port.getTargetPort())
            .anyMatch(other -> Ports.protocol(other) == Ports.protocol(port));
  }

  private OpenPort with(boolean isForNodes, boolean needsCopy) {
    return new OpenPort(
        protocol, number, published, target, addresses, isForNodes, needsCopy, isExcepted);
  }

  private static OpenPort of(Underlay node, PortConfig port, @Nullable HostFirewallPolicy policy) {
    var forNodes = port.getPublishMode() != PublishMode.PUBLISH_MODE_HOST;
    var addresses = Set.of(node.address());
    if (!forNodes && !port.getHostAddr().isEmpty()) {
      addresses = Set.of(IpArguments.address(port.getHostAddr()));
    } else if (!forNodes && node.everyAddress()) {
      addresses = Set.of();
    }
    var number = port.getPublishedPort();
    var asAsked = port.toBuilder().clearPublishedPort().build();
    var isExcepted =
        forNodes
            ? policy == null
            : HostFirewalls.isExcepted(policy, port)
                || (HostFirewalls.mayBeChosen(number) && HostFirewalls.isExcepted(policy, asAsked));
    return new OpenPort(
        Ports.name(Ports.protocol(port)),
        number,
        number,
        port.getTargetPort(),
        addresses,
        forNodes,
        true,
        isExcepted);
  }

  /// Whether it obeys the input rules on a node with this setting.
  boolean obeys(FirewallBypass setting) {
    return !HostFirewalls.bypasses(setting, isExcepted);
  }

  /// Whether other machines can address it.
  boolean isRemote() {
    return addresses.isEmpty() || !addresses.stream().allMatch(InetAddress::isLoopbackAddress);
  }
}
