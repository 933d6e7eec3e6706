package dev.skein.manager.route.admission;

import dev.skein.manager.member.ca.InternalRouteCa;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.List;

/// Gives the cluster its own authority for routes, unless it has one. Whoever may add a route may
/// ask for the root first.
public record CreateRouteAuthority(Instant now) implements Mutation.ForDeployers {
  @Override
  public boolean concludes() {
    return false;
  }

  @Override
  public AdmissionResult decide(ClusterState state) throws Rejection {
    var cluster = ObjectLookup.cluster(state);
    if (cluster.hasRouteAuthority()) {
      return new AdmissionResult(cluster.getId(), List.of(), List.of());
    }
    var authority = InternalRouteCa.create(cluster.getId(), now, new SecureRandom());
    return AdmissionResult.of(
        cluster.getId(),
        ChangeSets.update(cluster.toBuilder().setRouteAuthority(authority).build()));
  }
}
