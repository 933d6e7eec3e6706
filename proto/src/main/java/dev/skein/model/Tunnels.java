package dev.skein.model;

import dev.skein.proto.v1.TunnelSettings;

/// Names and defaults of the WireGuard tunnel that encrypts all traffic between a cluster's nodes.
public final class Tunnels {
  /// The capability of a node that can take part in the tunnel.
  public static final String CAPABILITY = "tunnel";

  /// The number of the managers' TCP port, so that a firewall needs one number.
  public static final int DEFAULT_PORT = 2377;

  private Tunnels() {}

  /// The UDP port of every node.
  public static int port(TunnelSettings settings) {
    return settings.getPort() == 0 ? DEFAULT_PORT : settings.getPort();
  }
}
