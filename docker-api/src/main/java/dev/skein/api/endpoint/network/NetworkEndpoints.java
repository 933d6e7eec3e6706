package dev.skein.api.endpoint.network;

import static dev.skein.api.http.ApiException.badRequest;
import static dev.skein.api.http.ApiException.notFound;
import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.DEPLOY;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import com.google.gson.JsonPrimitive;
import com.google.protobuf.Empty;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalContainers;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.Quirk;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.model.filter.FilterValue;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.ContainerConnection;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.CreatedNetwork;
import dev.skein.proto.v1.DiagnoseRequest;
import dev.skein.proto.v1.Diagnosis;
import dev.skein.proto.v1.Filter;
import dev.skein.proto.v1.JoinedNetworksGrpc;
import dev.skein.proto.v1.JoinedNetworksRequest;
import dev.skein.proto.v1.LocalNodeState;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkDelta;
import dev.skein.proto.v1.NetworkDoctorGrpc;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.NetworkView;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.PrunedNetworks;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.state.Kinds;
import io.grpc.Status;
import io.grpc.StatusException;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/// `/networks`. Every node shows its own bridge networks. A manager adds the cluster's networks;
/// any other node those that it has joined.
public record NetworkEndpoints(
    ControlClient control, LocalNode node, LocalContainers containers, InstantSource clock) {
  private static final ObjectKind KIND = ObjectKind.OBJECT_KIND_NETWORK;
  private static final String COMPOSE_LABEL = "com.docker.compose.network";

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /networks?filters", "network.list", VIEW)
            .answers(ReplyFormat.list(NetworkView.class), this::list),
        operation("GET /skein/v1/network-doctor", "network.doctor", ADMIN)
            .answers(Diagnosis.class, _ -> diagnose()),
        operation("POST /networks/create", "network.create", DEPLOY)
            .takes(NetworkSpec.class, this::spec)
            .forDocker(Quirk.IGNORES_UNKNOWN_FIELDS, Quirk.MAKES_NETWORKS_ATTACHABLE)
            .answers(ReplyFormat.created(CreatedNetwork.class), this::create),
        operation("POST /networks/prune?filters", "network.prune", ADMIN)
            .answers(PrunedNetworks.class, this::prune),
        operation("GET /networks/{id}?scope&verbose", "network.inspect", VIEW)
            .answers(NetworkView.class, this::inspect),
        operation("POST /networks/{id}/connect", "network.connect", ADMIN)
            .takes(ContainerConnection.class)
            .forDocker(Quirk.IGNORES_UNKNOWN_FIELDS)
            .answersEmpty(200, request -> containers.call().connect(connection(request))),
        operation("POST /networks/{id}/disconnect", "network.disconnect", ADMIN)
            .takes(ContainerConnection.class)
            .forDocker(Quirk.IGNORES_UNKNOWN_FIELDS)
            .answersEmpty(200, request -> containers.call().disconnect(connection(request))),
        operation("DELETE /networks/{id}", "network.remove", DEPLOY)
            .answersEmpty(204, request -> request.answerAt(remove(request.parameter("id")))));
  }

  private Diagnosis diagnose() throws StatusException {
    var doctor = NetworkDoctorGrpc.newBlockingV2Stub(node.requireLocal());
    return doctor.diagnose(DiagnoseRequest.getDefaultInstance());
  }

  private List<NetworkView> list(ApiRequest<?> request)
      throws StatusException, InterruptedException {
    var filters = request.filters();
    var chosen = NetworkFilter.of(filters, NetworkFilter.OF_LIST, clock.instant());
    var dangling =
        filters.stream().filter(each -> each.getName().equals(NetworkFilter.DANGLING)).toList();
    var shared =
        node.info().getControlAvailable()
            ? ofCluster(dangling)
            : ofNode().map(NetworkDelta::getNetwork).filter(_ -> matches(dangling, false));
    var own = bridges().stream().filter(each -> matches(dangling, each.getEndpointsCount() == 0));
    return Stream.concat(shared, own.map(NetworkDelta::getNetwork))
        .filter(chosen)
        .sorted(Comparator.comparing(network -> network.getSpec().getName()))
        .map(network -> NetworkViews.summary(network).build())
        .toList();
  }

  private static boolean matches(List<Filter> dangling, boolean unused) {
    return dangling.stream()
        .flatMap(filter -> filter.getValuesList().stream())
        .allMatch(
            value -> ApiException.parsed(() -> FilterValue.isTrue("dangling", value)) == unused);
  }

  /// Bridge networks belong to the node, so only admins see them.
  private List<NetworkDelta> bridges() throws StatusException {
    return node.local() == null || !ADMIN.isGranted()
        ? List.of()
        : containers.call().listNetworks(Empty.getDefaultInstance()).getNetworksList();
  }

  private Stream<Network> ofCluster(List<Filter> filters)
      throws StatusException, InterruptedException {
    return control.list(KIND, filters, false).getObjectsList().stream()
        .map(each -> each.getNetwork());
  }

  private Stream<NetworkDelta> ofNode() throws StatusException {
    var predefined =
        Networks.LOCAL.stream().map(each -> NetworkDelta.newBuilder().setNetwork(each).build());
    var local = node.local();
    if (local == null || !ADMIN.isGranted()) {
      return predefined;
    }
    var joined =
        JoinedNetworksGrpc.newBlockingV2Stub(local)
            .list(JoinedNetworksRequest.getDefaultInstance());
    return Stream.concat(predefined, joined.getNetworksList().stream());
  }

  private NetworkView inspect(ApiRequest<?> request) throws StatusException {
    var ref = request.parameter("id");
    var detail = find(ref);
    var scope = request.query("scope");
    // The predefined networks are in both scopes: services may name them.
    if (scope != null
        && !scope.equals(NetworkViews.scope(detail.getNetwork()))
        && !Networks.isLocal(detail.getNetwork().getId())) {
      throw notFound("network " + ref + " not found");
    }
    return NetworkViews.inspected(detail, node.info().getNodeId(), request.flag("verbose"));
  }

  /// A bridge network with exactly this name or id is found without the managers.
  private NetworkDelta find(String ref) throws StatusException {
    var bridges = bridges();
    var own = exactly(bridges, ref);
    if (own.isPresent()) {
      return own.get();
    }
    if (!node.info().getControlAvailable()) {
      var all = Stream.concat(bridges.stream(), ofNode()).toList();
      return exactly(all, ref)
          .or(() -> byPrefix(all, ref))
          .orElseThrow(() -> notFound("network " + ref + " not found"));
    }
    try {
      var found = control.get(KIND, ref);
      return found.getNetworkDetail().toBuilder()
          .setNetwork(found.getObject().getNetwork())
          .build();
    } catch (StatusException e) {
      return byPrefix(bridges, ref)
          .filter(_ -> e.getStatus().getCode() == Status.Code.NOT_FOUND)
          .orElseThrow(() -> e);
    }
  }

  private static Optional<NetworkDelta> exactly(List<NetworkDelta> all, String ref) {
    return all.stream()
        .filter(each ->
            each.getNetwork().getId().equals(ref)
                || each.getNetwork().getSpec().getName().equals(ref))
        .findFirst();
  }

  private static Optional<NetworkDelta> byPrefix(List<NetworkDelta> all, String ref) {
    var found = all.stream().filter(each -> each.getNetwork().getId().startsWith(ref)).toList();
    return found.size() == 1 ? Optional.of(found.getFirst()) : Optional.empty();
  }

  /// Containers know their networks by name. A worker knows only the overlay networks that it has
  /// joined, and a stopped container may name a network that is gone.
  private ContainerConnection connection(ApiRequest<ContainerConnection> request) {
    var connection = request.body().toBuilder();
    var ref = request.parameter("id");
    try {
      return connection.setNetwork(find(ref).getNetwork().getSpec().getName()).build();
    } catch (StatusException | ApiException unknown) {
      return connection.setNetwork(ref).build();
    }
  }

  private CreatedNetwork create(ApiRequest<NetworkSpec> request) throws StatusException {
    var spec = request.body();
    if (spec.getDriver().equals(Networks.BRIDGE)) {
      var state = node.replica();
      if (state != null && state.byName(Kinds.NETWORK, spec.getName()) != null) {
        throw nameInUse(spec);
      }
      var id = containers.newId();
      containers.call().createNetwork(Network.newBuilder().setId(id).setSpec(spec).build());
      return CreatedNetwork.newBuilder().setId(id).build();
    }
    if (exactly(bridges(), spec.getName()).isPresent()) {
      throw nameInUse(spec);
    }
    var asked = CreateObjectRequest.newBuilder();
    asked.getObjectBuilder().getNetworkBuilder().setSpec(spec);
    var created = control.call().createObject(asked.build());
    request.answerAt(created.getIndex());
    var warning = String.join("; ", created.getWarningsList());
    return CreatedNetwork.newBuilder().setId(created.getId()).setWarning(warning).build();
  }

  private static ApiException nameInUse(NetworkSpec spec) {
    return new ApiException(409, "network with name " + spec.getName() + " already exists");
  }

  /// The request's spec, with the driver that it gets.
  private NetworkSpec spec(ApiRequest<?> request) {
    var body = request.json();
    var scope = body.remove("Scope") instanceof JsonPrimitive given ? given.getAsString() : "";
    if (body.remove("EnableIPv4") instanceof JsonPrimitive ipv4 && !ipv4.getAsBoolean()) {
      throw badRequest("IPv4 cannot be disabled in a network");
    }
    // Names are always unique.
    body.remove("CheckDuplicate");
    var spec = request.parse(body, NetworkSpec.class).toBuilder();
    if (spec.getDriver().isEmpty() && isMeantForThisNode(spec.build(), scope)) {
      spec.setDriver(Networks.BRIDGE);
    } else if (spec.getDriver().isEmpty()
        && request.has(Quirk.MAKES_NETWORKS_ATTACHABLE)
        && scope.isEmpty()
        && !spec.getIngress()
        && !body.has("Attachable")) {
      spec.setAttachable(true);
    }
    var own = spec.getDriver().equals(Networks.BRIDGE) ? "local" : "swarm";
    if (!scope.isEmpty() && !scope.equals(own)) {
      throw badRequest(
          "invalid scope \"%s\": this network's driver has the scope %s".formatted(scope, own));
    }
    return spec.build();
  }

  /// On a manager, a network without a driver is an overlay network, because clients go on to start
  /// services in it. Compose never does.
  private boolean isMeantForThisNode(NetworkSpec spec, String scope) {
    if (!scope.isEmpty()) {
      return scope.equals("local");
    }
    return node.info().getControlAvailable()
        ? spec.containsLabels(COMPOSE_LABEL) && !spec.getAttachable()
        : !spec.getIngress();
  }

  /// Returns the Raft index of the change, or 0 for a bridge network.
  private long remove(String ref) throws StatusException {
    var bridges = bridges();
    if (exactly(bridges, ref).or(() -> byPrefix(bridges, ref)).isPresent()
        || node.info().getLocalNodeState() == LocalNodeState.LOCAL_NODE_STATE_INACTIVE) {
      return remove(find(ref).getNetwork());
    }
    return removeFromCluster(ref);
  }

  private long remove(Network network) throws StatusException {
    if (NetworkViews.isBridge(network)) {
      containers.call().removeNetwork(network);
      return 0;
    }
    return removeFromCluster(network.getId());
  }

  private long removeFromCluster(String ref) throws StatusException {
    var removal = RemoveObjectRequest.newBuilder().setKind(KIND).setRef(ref);
    return control.call().removeObject(removal.build()).getIndex();
  }

  private PrunedNetworks prune(ApiRequest<?> request) throws StatusException, InterruptedException {
    var chosen = NetworkFilter.of(request.filters(), NetworkFilter.OF_PRUNE, clock.instant());
    var dangling = Filter.newBuilder().setName(NetworkFilter.DANGLING).addValues("true").build();
    // `docker system prune` asks workers too, which hold no unused overlay networks.
    var unused =
        Stream.concat(
            bridges().stream()
                .filter(each -> each.getEndpointsCount() == 0)
                .map(NetworkDelta::getNetwork),
            node.info().getControlAvailable() ? ofCluster(List.of(dangling)) : Stream.of());
    var pruned = PrunedNetworks.newBuilder();
    var index = 0L;
    for (var network : unused.filter(chosen).toList()) {
      try {
        index = Math.max(index, remove(network));
        pruned.addNetworksDeleted(network.getSpec().getName());
      } catch (StatusException e) {
        // Someone may have removed the network, or begun to use it, since it was listed.
        var code = e.getStatus().getCode();
        if (code != Status.Code.NOT_FOUND
            && code != Status.Code.FAILED_PRECONDITION
            && code != Status.Code.PERMISSION_DENIED) {
          throw e;
        }
      }
    }
    request.answerAt(index);
    return pruned.build();
  }
}
