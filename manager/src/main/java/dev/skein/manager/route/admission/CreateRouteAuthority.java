package dev.skein.manager.route.admission;

import dev.skein.manager.member.ca.RouteIssuer;
import dev.skein.manager.mutation.Admitted;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.query.Lookup;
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
  public Admitted decide(ClusterState state) throws Rejection {
    var cluster = Lookup.cluster(state);
    if (cluster.hasRouteAuthority()) {
      return new Admitted(cluster.getId(), List.of(), List.of());
    }
    var authority = RouteIssuer.create(cluster.getId(), now, new SecureRandom());
    return Admitted.of(
        cluster.getId(),
        ChangeSets.update(cluster.toBuilder().setRouteAuthority(authority).build()));
  }
}
