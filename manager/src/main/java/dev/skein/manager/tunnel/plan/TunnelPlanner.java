package dev.skein.manager.tunnel.plan;

import static dev.skein.proto.v1.TunnelPhase.TUNNEL_PHASE_OFF;
import static dev.skein.proto.v1.TunnelPhase.TUNNEL_PHASE_ON;
import static dev.skein.proto.v1.TunnelPhase.TUNNEL_PHASE_PREPARING;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.tunnel.state.AutomaticEncryption;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.manager.tunnel.state.TunnelProgress;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.state.ClusterState;
import java.time.Instant;

/// Moves the tunnel's phase from OFF over PREPARING to ON. Only the setting ends the phase ON.
public final class TunnelPlanner implements Planner {

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    var cluster = state.cluster();
    if (cluster == null) {
      return plan.build();
    }
    var undecided = cluster.getEncryptionUndecided();
    var servicesMatter = undecided && !(dirty.services().isEmpty() && dirty.tasks().isEmpty());
    if (dirty.cluster() || !dirty.nodes().isEmpty() || servicesMatter) {
      var phase = AutomaticEncryption.isWanted(state) ? automatic(state) : chosen(state);
      var next = cluster.toBuilder().setTunnelPhase(phase);
      if (phase != cluster.getTunnelPhase()) {
        next.setTunnelSince(Times.timestamp(now));
      }
      if (undecided && phase == TUNNEL_PHASE_ON) {
        next.getSpecBuilder().getTunnelBuilder().setEnabled(true);
      }
      if (next.getSpec().getTunnel().hasEnabled()) {
        next.clearEncryptionUndecided();
      }
      if (!next.build().equals(cluster)) {
        plan.update(next.build());
      }
    }
    return plan.build();
  }

  private static TunnelPhase chosen(ClusterState state) {
    if (!ClusterTunnel.settings(state).getEnabled()) {
      return TUNNEL_PHASE_OFF;
    }
    return switch (ClusterTunnel.phase(state)) {
      // A founder that can't encrypt goes on running tasks, and no other machine joins it.
      case TUNNEL_PHASE_OFF ->
          ClusterTunnel.isLocal(state)
                  || (ClusterTunnel.isOnOneMachine(state)
                      && !TunnelProgress.obstacles(state).isEmpty())
              ? TUNNEL_PHASE_OFF
              : TUNNEL_PHASE_PREPARING;
      case TUNNEL_PHASE_PREPARING ->
          TunnelProgress.waits(state).isEmpty() ? TUNNEL_PHASE_ON : TUNNEL_PHASE_PREPARING;
      case TUNNEL_PHASE_ON, UNRECOGNIZED -> TUNNEL_PHASE_ON;
    };
  }

  /// Without the setting, the preparation refuses no node and no service, and yields to any risk.
  private static TunnelPhase automatic(ClusterState state) {
    if (!AutomaticEncryption.risks(state).isEmpty()) {
      return TUNNEL_PHASE_OFF;
    }
    return ClusterTunnel.phase(state) == TUNNEL_PHASE_PREPARING
            && AutomaticEncryption.waits(state).isEmpty()
        ? TUNNEL_PHASE_ON
        : TUNNEL_PHASE_PREPARING;
  }
}
