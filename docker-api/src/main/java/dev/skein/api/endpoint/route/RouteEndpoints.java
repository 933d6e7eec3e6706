package dev.skein.api.endpoint.route;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.operation.Operation;
import dev.skein.proto.v1.Exposure;
import dev.skein.proto.v1.ListRoutesRequest;
import dev.skein.proto.v1.RenewRouteRequest;
import dev.skein.proto.v1.RenewRouteResponse;
import dev.skein.proto.v1.RouteList;
import dev.skein.proto.v1.RouteRoot;
import dev.skein.proto.v1.RouteRootRequest;
import io.grpc.StatusException;
import java.util.List;

/// `/skein/v1/routes`: the services' routes by host name, and the cluster's authority for them.
public record RouteEndpoints(ControlClient control) {
  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /skein/v1/routes", "route.list", VIEW)
            .answers(RouteList.class, _ -> list(false)),
        operation("GET /skein/v1/exposure", "route.public", VIEW)
            .answers(Exposure.class, _ -> list(true).getExposure()),
        operation("POST /skein/v1/routes/renew", "route.renew", ADMIN)
            .takes(RenewRouteRequest.class)
            .answers(
                RenewRouteResponse.class, request -> control.call().renewRoute(request.body())),
        operation("GET /skein/v1/routes/ca", "route.ca", VIEW)
            .answers(
                RouteRoot.class,
                _ -> control.call().getRouteRoot(RouteRootRequest.getDefaultInstance())));
  }

  private RouteList list(boolean exposure) throws StatusException, InterruptedException {
    var pages =
        control.call().listRoutes(ListRoutesRequest.newBuilder().setExposure(exposure).build());
    var all = RouteList.newBuilder();
    for (var page = pages.read(); page != null; page = pages.read()) {
      all.mergeFrom(page);
    }
    return all.build();
  }
}
