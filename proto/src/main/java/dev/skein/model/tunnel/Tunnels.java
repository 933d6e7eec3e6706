package dev.skein.model.tunnel;

import dev.skein.model.network.Networks;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.TunnelSettings;
import org.jspecify.annotations.Nullable;

/// Names and defaults of the WireGuard tunnel that encrypts all traffic between a cluster's nodes.
public final class Tunnels {
  /// The capability of a node that can take part in the tunnel.
  public static final String CAPABILITY = "tunnel";

  /// The number of the managers' TCP port, so that a firewall needs one number.
  public static final int DEFAULT_PORT = 2377;

  /// Begins the name of each node's WireGuard link.
  public static final String LINK_PREFIX = "skw";

  /// Where daemons probe each other inside the tunnel. It is above the ephemeral ports.
  public static final int PROBE_PORT = 61_053;

  /// The command that lets nodes communicate in plain text, in quotes.
  public static final String OPT_OUT = "\"skein swarm update --encrypt=false\"";

  private Tunnels() {}

  /// The UDP port of every node.
  public static int port(TunnelSettings settings) {
    return settings.getPort() == 0 ? DEFAULT_PORT : settings.getPort();
  }

  /// Why a node can't take part in the tunnel; null if it can.
  public static @Nullable String lack(NodeDescription node) {
    return node.getCapabilitiesList().stream().anyMatch(each -> each.getName().equals(CAPABILITY))
        ? Networks.lack(node, CAPABILITY)
        : "its release of Skein is too old: update Skein there";
  }
}
