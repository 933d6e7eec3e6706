package dev.skein.api.endpoint.volume;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.Operation.operation;

import com.google.protobuf.Empty;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiVersion;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.Quirk;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.Filter;
import dev.skein.proto.v1.PrunedVolumes;
import dev.skein.proto.v1.Volume;
import dev.skein.proto.v1.VolumeList;
import dev.skein.proto.v1.VolumeQuery;
import dev.skein.proto.v1.VolumeRef;
import dev.skein.proto.v1.VolumeUsers;
import dev.skein.proto.v1.VolumesGrpc;
import io.grpc.Status;
import io.grpc.StatusException;
import java.util.List;

/// `/volumes`: the volumes of this node.
public record VolumeEndpoints(LocalNode node) {

  /// Older clients expect that pruning removes named volumes too.
  private static final ApiVersion PRUNES_ANONYMOUS = new ApiVersion(42);

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /volumes?filters", "volume.list", ADMIN)
            .answers(VolumeList.class, request -> volumes().list(query(request).build())),
        operation("POST /volumes/create", "volume.create", ADMIN)
            .takes(CreateVolumeRequest.class)
            .forDocker(Quirk.IGNORES_UNKNOWN_FIELDS)
            .answers(ReplyFormat.created(Volume.class), this::create),
        operation("POST /volumes/prune?filters", "volume.prune", ADMIN)
            .answers(PrunedVolumes.class, this::prune),
        operation("GET /volumes/{name}", "volume.inspect", ADMIN)
            .answers(Volume.class, request -> volumes().get(named(request))),
        operation("GET /skein/v1/volume-users", "volume.users", ADMIN)
            .answers(VolumeUsers.class, this::users),
        operation("DELETE /volumes/{name}?force&ignoreServices", "volume.remove", ADMIN)
            .answersEmpty(204, this::remove));
  }

  private VolumesGrpc.VolumesBlockingV2Stub volumes() {
    return VolumesGrpc.newBlockingV2Stub(node.requireLocal());
  }

  /// A node outside a swarm need not start its worker to answer.
  private VolumeUsers users(ApiRequest<?> request) throws StatusException {
    return node.local() == null
        ? VolumeUsers.getDefaultInstance()
        : volumes().listUsers(Empty.getDefaultInstance());
  }

  private Volume create(ApiRequest<CreateVolumeRequest> request) throws StatusException {
    var asked = request.body();
    return volumes().create(asked);
  }

  private void remove(ApiRequest<?> request) throws StatusException {
    try {
      volumes()
          .remove(
              named(request).toBuilder().setIgnoreServices(request.flag("ignoreServices")).build());
    } catch (StatusException e) {
      if (e.getStatus().getCode() != Status.Code.NOT_FOUND || !request.flag("force")) {
        throw e;
      }
    }
  }

  private PrunedVolumes prune(ApiRequest<?> request) throws StatusException {
    var query = query(request);
    if (request.version().compareTo(PRUNES_ANONYMOUS) < 0) {
      query.addFilters(Filter.newBuilder().setName("all").addValues("true"));
    }
    return volumes().prune(query.build());
  }

  private static VolumeQuery.Builder query(ApiRequest<?> request) {
    return VolumeQuery.newBuilder().addAllFilters(request.filters());
  }

  private static VolumeRef named(ApiRequest<?> request) {
    return VolumeRef.newBuilder().setName(request.parameter("name")).build();
  }
}
