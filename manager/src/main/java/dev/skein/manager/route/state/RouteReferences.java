package dev.skein.manager.route.state;

import com.google.protobuf.Message;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Finds the routes that need their certificates and secrets.
public final class RouteReferences {

  private RouteReferences() {}

  /// The routes of a service, or the cluster's route for its API. A service that is being removed
  /// has none.
  public static List<Route> of(@Nullable Message object) {
    return switch (object) {
      case Service service when !service.getPendingDelete() -> service.getSpec().getRoutesList();
      case Cluster cluster -> ApiPortSettings.routes(cluster.getSpec().getApi());
      case null, default -> List.of();
    };
  }

  public static List<Route> all(ClusterState state) {
    var all = new ArrayList<>(of(state.cluster()));
    state.services().values().forEach(service -> all.addAll(of(service)));
    return all;
  }
}
