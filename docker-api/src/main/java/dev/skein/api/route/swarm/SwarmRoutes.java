package dev.skein.api.route.swarm;

import static dev.skein.api.http.ApiException.badRequest;
import static dev.skein.api.http.ApiException.unavailable;

import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.Queries;
import dev.skein.model.Defaults;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.InitRequest;
import dev.skein.proto.v1.JoinRequest;
import dev.skein.proto.v1.LocalNodeState;
import dev.skein.proto.v1.UnlockRequest;
import dev.skein.proto.v1.UpdateClusterRequest;
import io.grpc.StatusException;
import java.util.List;

/// `/swarm`: this node's membership and the swarm's settings.
public final class SwarmRoutes {
  private static final String EVERYWHERE = Defaults.LISTEN_ADDRESS;

  private final ControlClient control;
  private final ClusterView clusters;
  private final LocalNode node;

  public SwarmRoutes(ControlClient control, LocalNode node) {
    this.control = control;
    this.clusters = new ClusterView(control);
    this.node = node;
  }

  public List<Route> routes() {
    return List.of(
        Route.of("GET", "/swarm", this::inspect),
        Route.of("POST", "/swarm/init", this::init),
        Route.of("POST", "/swarm/join", this::join),
        Route.of("POST", "/swarm/leave", this::leave),
        Route.of("POST", "/swarm/update", this::update),
        Route.of("GET", "/swarm/unlockkey", this::unlockKey),
        Route.of("POST", "/swarm/unlock", this::unlock));
  }

  private Response inspect(Request request) throws StatusException, InterruptedException {
    var cluster = clusters.read();
    var json = ClusterView.json(cluster);
    json.add("JoinTokens", ProtoJson.toJson(cluster.getJoinTokens()));
    return Response.json(json);
  }

  private Response init(Request request) throws InterruptedException {
    var init = Queries.body(request, InitRequest.getDefaultInstance());
    if (init.hasSpec()) {
      init = init.toBuilder().setSpec(tidied(init.getSpec())).build();
    }
    if (init.getAutoLockManagers()) {
      var locked = init.toBuilder();
      locked.getSpecBuilder().getEncryptionConfigBuilder().setAutoLockManagers(true);
      init = locked.build();
    }
    if (request.isDockers()
        && init.getForceNewCluster()
        && init.getListenAddr().equals(EVERYWHERE)) {
      // Docker's client always sends this default; keep the node's listen address.
      init = init.toBuilder().clearListenAddr().build();
    }
    // A bare string, as Docker answers.
    return Response.json(new JsonPrimitive(node.init(init)));
  }

  private Response join(Request request) throws InterruptedException {
    var join = Queries.body(request, JoinRequest.getDefaultInstance());
    if (join.getRemoteAddrsCount() == 0) {
      throw badRequest("RemoteAddrs is empty: give the address of a manager, as in 10.0.0.1:2377");
    }
    if (join.getJoinToken().isEmpty()) {
      throw badRequest(
          "JoinToken is empty: give the token that \"skein swarm join-token worker\" prints");
    }
    node.join(join);
    return new Response.Empty(200);
  }

  private Response leave(Request request) throws InterruptedException {
    node.leave(request.flag("force"));
    return new Response.Empty(200);
  }

  private Response update(Request request) throws StatusException {

    var spec = tidied(Queries.body(request, ClusterSpec.getDefaultInstance()));

    var update =
        UpdateClusterRequest.newBuilder()
            .setVersion(Queries.version(request, "swarm"))
            .setKeepBeyondDocker(request.isDockers())
            .setRotateUnlockKey(request.flag("rotateManagerUnlockKey"))
            .setRotateWorkerToken(request.flag("rotateWorkerToken"))
            .setRotateManagerToken(request.flag("rotateManagerToken"));
    var rotates =
        update.getRotateUnlockKey()
            || update.getRotateWorkerToken()
            || update.getRotateManagerToken();
    // Docker's Python library asks for a rotation with an empty spec, which must reset nothing.
    if (!rotates || !request.json().isEmpty()) {
      update.setSpec(spec);
    }
    var updated = control.call().updateCluster(update.build());
    node.awaitUnlockKey(updated.getCluster().getUnlockKey());
    return new Response.Empty(200).at(updated.getIndex());
  }

  /// Docker's clients always send `TaskDefaults`, which older managers must not see.
  private static ClusterSpec tidied(ClusterSpec spec) {
    return spec.getTaskDefaults().getLogDriver().getSerializedSize() == 0
        ? spec.toBuilder().clearTaskDefaults().build()
        : spec;
  }

  private Response unlockKey(Request request) throws StatusException, InterruptedException {
    var json = new JsonObject();
    json.addProperty("UnlockKey", clusters.read().getUnlockKey());
    return Response.json(json);
  }

  private Response unlock(Request request) throws InterruptedException {
    var state = node.info().getLocalNodeState();
    if (state == LocalNodeState.LOCAL_NODE_STATE_INACTIVE) {
      throw unavailable("This node is not part of a swarm");
    }
    if (state != LocalNodeState.LOCAL_NODE_STATE_LOCKED) {
      throw new ApiException(409, "swarm is not locked");
    }
    node.unlock(Queries.body(request, UnlockRequest.getDefaultInstance()).getUnlockKey());
    return new Response.Empty(200);
  }
}
