package dev.skein.api.endpoint.swarm;

import static dev.skein.api.http.ApiException.badRequest;
import static dev.skein.api.http.ApiException.unavailable;
import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.KEYS;
import static dev.skein.api.operation.Operation.operation;

import com.google.gson.JsonPrimitive;
import com.google.protobuf.StringValue;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.Response;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.AuditMode;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.Quirk;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.InitRequest;
import dev.skein.proto.v1.JoinRequest;
import dev.skein.proto.v1.LocalNodeState;
import dev.skein.proto.v1.SignOnGrpc;
import dev.skein.proto.v1.UnlockKey;
import dev.skein.proto.v1.UnlockRequest;
import dev.skein.proto.v1.UpdateClusterRequest;
import io.grpc.StatusException;
import java.util.List;

/// `/swarm`: this node's membership and the swarm's settings.
public record SwarmEndpoints(ControlClient control, LocalNode node) {
  private static final String EVERYWHERE = Defaults.LISTEN_ADDRESS;
  private static final String ROTATIONS =
      "rotateWorkerToken&rotateManagerToken&rotateManagerUnlockKey";

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /swarm", "swarm.inspect", KEYS)
            .audited(AuditMode.ONCE_A_MINUTE)
            .answers(ReplyFormat.view(Cluster.class), _ -> inspect()),
        operation("POST /swarm/init", "swarm.init", ADMIN)
            .takes(InitRequest.class)
            .forDocker(Quirk.IGNORES_UNKNOWN_FIELDS, Quirk.KEEPS_LISTEN_ADDRESS)
            .answers(ReplyFormat.view(StringValue.class), this::init),
        operation("POST /swarm/join", "swarm.join", ADMIN)
            .takes(JoinRequest.class)
            .forDocker(Quirk.IGNORES_UNKNOWN_FIELDS)
            .answersEmpty(200, this::join),
        operation("POST /swarm/leave?force", "swarm.leave", ADMIN)
            .answersEmpty(200, request -> node.leave(request.flag("force"))),
        operation("POST /swarm/update?version&endCopy&" + ROTATIONS, "swarm.update", ADMIN)
            .takes(ClusterSpec.class)
            .forDocker(Quirk.IGNORES_UNKNOWN_FIELDS, Quirk.KEEPS_OWN_FIELDS)
            .answersEmpty(200, this::update),
        operation("GET /swarm/unlockkey", "swarm.unlockkey", KEYS)
            .answers(UnlockKey.class, _ -> unlockKey()),
        operation("POST /swarm/unlock", "swarm.unlock", ADMIN)
            .takes(UnlockRequest.class)
            .forDocker(Quirk.IGNORES_UNKNOWN_FIELDS)
            .answersEmpty(200, this::unlock));
  }

  private Response inspect() throws StatusException, InterruptedException {
    var cluster = SwarmView.read(control);
    var json = SwarmView.json(cluster);
    json.add("JoinTokens", ProtoJson.toJson(cluster.getJoinTokens()));
    return Response.json(json);
  }

  private Response init(ApiRequest<InitRequest> request) throws InterruptedException {
    var init = request.body();
    if (init.hasSpec()) {
      init = init.toBuilder().setSpec(tidied(init.getSpec())).build();
    }
    if (init.getAutoLockManagers()) {
      var locked = init.toBuilder();
      locked.getSpecBuilder().getEncryptionConfigBuilder().setAutoLockManagers(true);
      init = locked.build();
    }
    if (request.has(Quirk.KEEPS_LISTEN_ADDRESS)
        && init.getForceNewCluster()
        && init.getListenAddr().equals(EVERYWHERE)) {
      // Docker's client always sends this default; keep the node's listen address.
      init = init.toBuilder().clearListenAddr().build();
    }
    // Docker answers with a bare string.
    return Response.json(new JsonPrimitive(node.init(init)));
  }

  private void join(ApiRequest<JoinRequest> request) throws InterruptedException {
    var join = request.body();
    if (join.getRemoteAddrsCount() == 0) {
      throw badRequest("RemoteAddrs is empty: give the address of a manager, as in 10.0.0.1:2377");
    }
    if (join.getJoinToken().isEmpty()) {
      throw badRequest(
          "JoinToken is empty: give the token that \"skein swarm join-token worker\" prints");
    }
    node.join(join);
  }

  private void update(ApiRequest<ClusterSpec> request) throws StatusException {
    var spec = tidied(request.body());
    var update =
        UpdateClusterRequest.newBuilder()
            .setVersion(request.objectVersion("swarm"))
            .setKeepBeyondDocker(request.has(Quirk.KEEPS_OWN_FIELDS))
            .setEndCopy(request.flag("endCopy"))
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
    var state = node.replica();
    var known = state == null ? null : state.cluster();
    if (spec.hasOidc() && (known == null || !known.getSpec().getOidc().equals(spec.getOidc()))) {
      // A mistyped issuer would end everybody's session.
      var _ = control.call(SignOnGrpc::newBlockingV2Stub).check(spec.getOidc());
    }
    var updated = control.call().updateCluster(update.build());
    node.awaitUnlockKey(updated.getCluster().getUnlockKey());
    request.answerAt(updated.getIndex());
  }

  /// Docker's clients always send `TaskDefaults`. An empty one is not stored.
  private static ClusterSpec tidied(ClusterSpec spec) {
    return spec.getTaskDefaults().getLogDriver().getSerializedSize() == 0
        ? spec.toBuilder().clearTaskDefaults().build()
        : spec;
  }

  private UnlockKey unlockKey() throws StatusException, InterruptedException {
    return UnlockKey.newBuilder().setUnlockKey(SwarmView.read(control).getUnlockKey()).build();
  }

  private void unlock(ApiRequest<UnlockRequest> request) throws InterruptedException {
    var state = node.info().getLocalNodeState();
    if (state == LocalNodeState.LOCAL_NODE_STATE_INACTIVE) {
      throw unavailable("This node is not part of a swarm");
    }
    if (state != LocalNodeState.LOCAL_NODE_STATE_LOCKED) {
      throw new ApiException(409, "swarm is not locked");
    }
    node.unlock(request.body().getUnlockKey());
  }
}
