package dev.skein.manager.fact;

import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Which routes need their certificates and secrets.
public final class RouteUses {

  private RouteUses() {}

  /// A service that is being removed has none.
  public static List<Route> of(@Nullable Service service) {
    return service == null || service.getPendingDelete()
        ? List.of()
        : service.getSpec().getRoutesList();
  }
}
