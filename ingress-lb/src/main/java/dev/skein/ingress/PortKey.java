package dev.skein.ingress;

import dev.skein.model.network.Ports;
import dev.skein.proto.v1.Protocol;

/// A port and its protocol: unique among the published ports of a node.
///
/// @param port 1 to 65,535
/// @param protocol the port's transport protocol

public record PortKey(int port, Protocol protocol) {
  /// As users write it, for example `8080/tcp`.
  @Override
  public String toString() {
    return Ports.text(protocol, port);
  }

  /// `tcp`, `udp` or `sctp`.
  public String protocolName() {
    return Ports.name(protocol);
  }
}
