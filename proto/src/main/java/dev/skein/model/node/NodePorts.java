package dev.skein.model.node;

import dev.skein.common.net.NumericAddress;
import dev.skein.model.network.Ports;
import dev.skein.proto.v1.NodePort;
import dev.skein.proto.v1.Protocol;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The ports of a node that other programs use, or that are reserved for them. Pure.
public final class NodePorts {
  /// The most ports or networks in one list of a node's description.
  public static final int LISTED_MAX = 1_024;

  public static final String TCP = "tcp";
  public static final String UDP = "udp";

  private static final Pattern SETTING = Pattern.compile("([0-9]{1,5})(?:/(tcp|udp))?");
  private static final Pattern ID = Pattern.compile("[0-9a-f]{16}");
  private static final int PORT_MAX = 65_535;

  private NodePorts() {}

  /// Parses a value of the setting `reserved-port`. A bare number stands for TCP and UDP.
  ///
  /// @throws IllegalArgumentException if it is invalid
  public static List<NodePort> parse(String text) {
    var parts = SETTING.matcher(text);
    if (!parts.matches() || !isPort(Integer.parseInt(parts.group(1)))) {
      throw new IllegalArgumentException(
          "must be a port from 1 to 65535, such as 80/tcp or 53/udp, or 53 for both protocols");
    }
    var port = NodePort.newBuilder().setPort(Integer.parseInt(parts.group(1)));
    return (parts.group(2) == null ? Stream.of(TCP, UDP) : Stream.of(parts.group(2)))
        .map(protocol -> port.setProtocol(protocol).build())
        .toList();
  }

  public static boolean isPort(int number) {
    return number >= 1 && number <= PORT_MAX;
  }

  /// The port of a socket. A socket at `::` takes the clients of IPv4 too.
  public static NodePort of(String protocol, InetAddress address, int port) {
    var isAll = address.isAnyLocalAddress() && !(address instanceof Inet4Address);
    return NodePort.newBuilder()
        .setProtocol(protocol)
        .setPort(port)
        .setAddress(isAll ? "" : address.getHostAddress())
        .build();
  }

  /// The ports in the form of a description: sorted, distinct and limited.
  public static List<NodePort> listed(Stream<NodePort> ports) {
    return ports
        .distinct()
        .sorted(
            Comparator.comparingInt(NodePort::getPort)
                .thenComparing(NodePort::getProtocol)
                .thenComparing(NodePorts::isAutomatic)
                .thenComparing(NodePort::getSshd)
                .thenComparing(NodePort::getAddress))
        .limit(LISTED_MAX)
        .toList();
  }

  /// The first of the ports that a listener would take; null if it takes none.
  ///
  /// @param addresses those of the listener; empty for all
  public static @Nullable NodePort find(
      List<NodePort> ports, Protocol protocol, int number, Collection<InetAddress> addresses) {
    for (var port : ports) {
      if (port.getPort() == number
          && port.getProtocol().equals(Ports.name(protocol))
          && (addresses.isEmpty() || addresses.stream().anyMatch(at -> covers(port, at)))) {
        return port;
      }
    }
    return null;
  }

  /// Whether the port and a listener at this address have an address in common.
  public static boolean covers(NodePort port, InetAddress address) {
    var own = NumericAddress.parse(port.getAddress()).orElse(null);
    return own == null
        || own.equals(address)
        || (address.isAnyLocalAddress()
            ? own instanceof Inet4Address || !(address instanceof Inet4Address)
            : own.isAnyLocalAddress() && address instanceof Inet4Address);
  }

  /// For example `80/tcp`, or `22/tcp (sshd)`.
  public static String text(NodePort port) {
    return port.getPort() + "/" + port.getProtocol() + (port.getSshd() ? " (sshd)" : "");
  }

  /// Whether the port is reserved because another program had it when the node wanted it.
  public static boolean isAutomatic(NodePort port) {
    return !port.getId().isEmpty();
  }

  /// Whether the text has the form of an automatic reservation's id.
  public static boolean isId(String text) {
    return ID.matcher(text).matches();
  }

  /// The command that ends an automatic reservation, in quotes.
  ///
  /// @param port such as `80/tcp`
  public static String releaseCommand(String port, String node) {
    return "\"skein node update --release-port %s %s\"".formatted(port, node);
  }

  /// Ends the sentence "The port is …".
  public static String reservation(NodePort port) {
    return reservation(port, "NODE");
  }

  /// Works like [#reservation(NodePort)], with the node's name.
  public static String reservation(NodePort port, String node) {
    if (isAutomatic(port)) {
      return "reserved for another program that was using it (to hand it over, stop that program and run %s)"
          .formatted(releaseCommand(text(port), node));
    }
    return port.getSshd() ? "reserved for sshd" : "reserved by the daemon's setting reserved-port";
  }
}
