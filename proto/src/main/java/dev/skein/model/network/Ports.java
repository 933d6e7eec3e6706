package dev.skein.model.network;

import dev.skein.common.net.NumericAddress;
import dev.skein.common.text.LetterCase;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PortOptions;
import dev.skein.proto.v1.Protocol;
import java.net.InetAddress;
import java.util.List;
import java.util.Optional;

/// The protocols of ports, and their names.
public final class Ports {
  /// The capability of a node whose kernel has SCTP sockets.
  public static final String SCTP_CAPABILITY = "sctp";

  /// Why a node does not report that capability.
  public static final String NO_SCTP = "the node's kernel has no SCTP: try \"modprobe sctp\" there";

  private Ports() {}

  /// The port's protocol; TCP by default.
  public static Protocol protocol(PortConfig port) {
    return port.getProtocolValue() == 0 ? Protocol.PROTOCOL_TCP : port.getProtocol();
  }

  /// The one address at which the port answers; empty if it has none, or an invalid one.
  public static Optional<InetAddress> address(PortConfig port) {
    return NumericAddress.parse(port.getHostAddr());
  }

  /// Whether the port is published on one address, and not on all.
  public static boolean hasSpecificAddress(PortConfig port) {
    return address(port).filter(address -> !address.isAnyLocalAddress()).isPresent();
  }

  /// Returns the targets, such as `80/tcp`, of the ports that have [a specific
  /// address][#hasSpecificAddress], sorted.
  public static List<String> confinedTargets(List<PortConfig> ports) {
    return ports.stream()
        .filter(Ports::hasSpecificAddress)
        .map(port -> text(port.getProtocol(), port.getTargetPort()))
        .distinct()
        .sorted()
        .toList();
  }

  /// The protocol with this [#name].
  ///
  /// @throws IllegalArgumentException if there is none
  public static Protocol protocol(String name) {
    return Protocol.valueOf("PROTOCOL_" + LetterCase.upper(name));
  }

  /// `tcp`, `udp` or `sctp`.
  public static String name(Protocol protocol) {
    return switch (protocol) {
      case PROTOCOL_UNSPECIFIED, PROTOCOL_TCP -> "tcp";
      case PROTOCOL_UDP -> "udp";
      case PROTOCOL_SCTP -> "sctp";
      case UNRECOGNIZED -> "unknown";
    };
  }

  /// A port as users write it, for example `8080/tcp`.
  public static String text(Protocol protocol, int port) {
    return port + "/" + name(protocol);
  }

  /// Whether only the mesh's proxy can serve a port with these options, and the kernel can't.
  public static boolean needsProxy(PortOptions options) {
    var others = options.toBuilder().clearPolicy().clearAffinity().build();
    return !others.equals(PortOptions.getDefaultInstance());
  }
}
