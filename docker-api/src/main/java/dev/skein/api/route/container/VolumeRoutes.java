package dev.skein.api.route.container;

import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiVersion;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.Queries;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.Filter;
import dev.skein.proto.v1.VolumeQuery;
import dev.skein.proto.v1.VolumeRef;
import dev.skein.proto.v1.VolumesGrpc;
import io.grpc.Status;
import io.grpc.StatusException;
import java.util.List;

/// `/volumes`: the volumes of this node.
public final class VolumeRoutes {

  /// Older clients expect that pruning removes named volumes too.
  private static final ApiVersion PRUNES_ANONYMOUS = new ApiVersion(42);

  private final LocalNode node;

  public VolumeRoutes(LocalNode node) {
    this.node = node;
  }

  public List<Route> routes() {
    return List.of(
        Route.of("GET", "/volumes", this::list),
        Route.of("POST", "/volumes/create", this::create),
        Route.of("POST", "/volumes/prune", this::prune),
        Route.of("GET", "/volumes/{name}", this::inspect),
        Route.of("DELETE", "/volumes/{name}", this::remove));
  }

  private VolumesGrpc.VolumesBlockingV2Stub volumes() {
    return VolumesGrpc.newBlockingV2Stub(node.requireLocal());
  }

  private Response list(Request request) throws StatusException {
    return Response.json(ProtoJson.toJson(volumes().list(query(request).build())));
  }

  private Response create(Request request) throws StatusException {
    var asked = Queries.body(request, CreateVolumeRequest.getDefaultInstance());
    return new Response.Json(201, ProtoJson.toJson(volumes().create(asked)));
  }

  private Response inspect(Request request) throws StatusException {
    return Response.json(ProtoJson.toJson(volumes().get(named(request))));
  }

  private Response remove(Request request) throws StatusException {
    try {
      volumes().remove(named(request));
    } catch (StatusException e) {
      if (e.getStatus().getCode() != Status.Code.NOT_FOUND || !request.flag("force")) {
        throw e;
      }
    }
    return new Response.Empty(204);
  }

  private Response prune(Request request) throws StatusException {
    var query = query(request);
    if (request.version().compareTo(PRUNES_ANONYMOUS) < 0) {
      query.addFilters(Filter.newBuilder().setName("all").addValues("true"));
    }
    return Response.json(ProtoJson.toJson(volumes().prune(query.build())));
  }

  private static VolumeQuery.Builder query(Request request) {
    return VolumeQuery.newBuilder().addAllFilters(Queries.filters(request));
  }

  private static VolumeRef named(Request request) {
    return VolumeRef.newBuilder().setName(request.parameter("name")).build();
  }
}
