package dev.skein.node.swarm;

import dev.skein.api.http.ApiException;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.TunnelSettings;
import java.util.function.IntPredicate;

/// The encryption with which a new or restored cluster begins. A first node that can't encrypt yet
/// keeps the setting in an earlier phase: it runs tasks, and no other machine can join it. Pure.
record FirstEncryption(TunnelSettings settings, TunnelPhase phase) {

  /// @param isFree whether a UDP port is free
  /// @throws ApiException if the user demands encryption of a node that can't encrypt
  static FirstEncryption ofNew(TunnelSettings asked, NodeDescription founder, IntPredicate isFree) {
    if (asked.getEnabled()) {
      requireCapable(founder, "");
    }
    var settings = asked.hasEnabled() ? asked : asked.toBuilder().setEnabled(true).build();
    return new FirstEncryption(settings, phaseAlone(settings, founder, isFree));
  }

  /// @param isAlone whether no other node of the backup may return
  /// @throws ApiException if such nodes encrypt, and this one can't
  static Cluster restored(
      Cluster cluster, boolean isAlone, NodeDescription founder, IntPredicate isFree) {
    var settings = cluster.getSpec().getTunnel();
    if (isAlone) {
      return cluster.toBuilder().setTunnelPhase(phaseAlone(settings, founder, isFree)).build();
    }
    if (settings.getEnabled() && cluster.getTunnelPhase() != TunnelPhase.TUNNEL_PHASE_OFF) {
      requireCapable(
          founder,
          "; to restore without the other nodes, add --drop-nodes (from a file) or leave out"
              + " --rejoin-within (from a repository)");
    }
    return cluster;
  }

  private static TunnelPhase phaseAlone(
      TunnelSettings settings, NodeDescription founder, IntPredicate isFree) {
    if (!settings.getEnabled() || Tunnels.lack(founder) != null) {
      return TunnelPhase.TUNNEL_PHASE_OFF;
    }
    return isFree.test(Tunnels.port(settings))
        ? TunnelPhase.TUNNEL_PHASE_ON
        : TunnelPhase.TUNNEL_PHASE_PREPARING;
  }

  private static void requireCapable(NodeDescription node, String advice) {
    var lack = Tunnels.lack(node);
    if (lack != null) {
      throw new ApiException(
          400, "this node can't encrypt the traffic between nodes: " + lack + advice);
    }
  }
}
