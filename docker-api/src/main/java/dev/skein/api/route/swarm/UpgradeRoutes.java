package dev.skein.api.route.swarm;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.Queries;
import dev.skein.proto.v1.PackageChunk;
import dev.skein.proto.v1.UpgradeRequest;
import io.grpc.StatusException;
import java.util.List;

/// `/skein/v1/swarm/upgrade`: takes a package in parts, and starts or stops an upgrade. `GET
/// /swarm` shows its progress.
public record UpgradeRoutes(ControlClient control) {
  public List<Route> routes() {
    return List.of(
        Route.of("POST", "/skein/v1/swarm/upgrade/package", this::upload),
        Route.of("POST", "/skein/v1/swarm/upgrade", this::change));
  }

  private Response upload(Request request) throws StatusException {
    var _ =
        control
            .upgrades()
            .upload(ProtoJson.fromJson(request.json(), PackageChunk.getDefaultInstance(), false));
    return new Response.Empty(204);
  }

  private Response change(Request request) throws StatusException {
    var asked = Queries.body(request, UpgradeRequest.getDefaultInstance());
    var done = control.upgrades().change(asked);
    return Response.json(ProtoJson.toJson(done.getUpgrade())).at(done.getIndex());
  }
}
