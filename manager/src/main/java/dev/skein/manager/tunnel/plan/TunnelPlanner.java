package dev.skein.manager.tunnel.plan;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.manager.tunnel.state.TunnelProgress;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.state.ClusterState;
import java.time.Instant;

/// Moves the tunnel's phase from OFF over PREPARING to ON. Only the setting moves it back.
public final class TunnelPlanner implements Planner {

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    var cluster = state.cluster();
    if (cluster != null && (dirty.cluster() || !dirty.nodes().isEmpty())) {
      var next = next(state);
      if (next != cluster.getTunnelPhase()) {
        plan.update(
            cluster.toBuilder().setTunnelPhase(next).setTunnelSince(Times.timestamp(now)).build());
      }
    }
    return plan.build();
  }

  private static TunnelPhase next(ClusterState state) {
    if (!ClusterTunnel.settings(state).getEnabled()) {
      return TunnelPhase.TUNNEL_PHASE_OFF;
    }
    return switch (ClusterTunnel.phase(state)) {
      case TUNNEL_PHASE_OFF -> TunnelPhase.TUNNEL_PHASE_PREPARING;
      case TUNNEL_PHASE_PREPARING ->
          TunnelProgress.waits(state).isEmpty()
              ? TunnelPhase.TUNNEL_PHASE_ON
              : TunnelPhase.TUNNEL_PHASE_PREPARING;
      case TUNNEL_PHASE_ON, UNRECOGNIZED -> TunnelPhase.TUNNEL_PHASE_ON;
    };
  }
}
