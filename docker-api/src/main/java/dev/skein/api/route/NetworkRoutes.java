package dev.skein.api.route;

import static dev.skein.api.ApiException.badRequest;
import static dev.skein.api.ApiException.notFound;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.api.LocalNode;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import dev.skein.api.json.ProtoJson;
import dev.skein.model.Networks;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.DiagnoseRequest;
import dev.skein.proto.v1.Filter;
import dev.skein.proto.v1.JoinedNetworksGrpc;
import dev.skein.proto.v1.JoinedNetworksRequest;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkDelta;
import dev.skein.proto.v1.NetworkDoctorGrpc;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.RemoveObjectRequest;
import io.grpc.Status;
import io.grpc.StatusException;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// `/networks`. A manager shows the cluster's networks; any other node those that it has joined.
final class NetworkRoutes {
  private static final ObjectKind KIND = ObjectKind.OBJECT_KIND_NETWORK;

  private final ControlClient control;
  private final LocalNode node;
  private final InstantSource clock;

  NetworkRoutes(ControlClient control, LocalNode node, InstantSource clock) {
    this.control = control;
    this.node = node;
    this.clock = clock;
  }

  List<Route> routes() {
    return List.of(
        Route.of("GET", "/networks", this::list),
        Route.of("GET", "/skein/v1/network-doctor", _ -> diagnose()),
        Route.of("POST", "/networks/create", this::create),
        Route.of("POST", "/networks/prune", this::prune),
        Route.of("GET", "/networks/{id}", this::inspect),
        Route.of(
            "DELETE",
            "/networks/{id}",
            request -> new Response.Empty(204).at(remove(request.parameter("id")))));
  }

  private Response diagnose() throws StatusException {
    var doctor = NetworkDoctorGrpc.newBlockingV2Stub(node.requireLocal());
    return Response.json(ProtoJson.toJson(doctor.diagnose(DiagnoseRequest.getDefaultInstance())));
  }

  private Response list(Request request) throws StatusException, InterruptedException {
    var filters = Queries.filters(request);
    var chosen = NetworkFilter.of(filters, NetworkFilter.OF_LIST, clock.instant());
    var dangling =
        filters.stream().filter(each -> each.getName().equals(NetworkFilter.DANGLING)).toList();
    var networks =
        node.info().getControlAvailable() || !dangling.isEmpty()
            ? ofCluster(dangling)
            : ofNode().map(NetworkDelta::getNetwork);
    var json = new JsonArray();
    networks
        .filter(chosen)
        .sorted(Comparator.comparing(network -> network.getSpec().getName()))
        .forEach(network -> json.add(NetworkViews.summary(network)));
    return Response.json(json);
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
    if (local == null) {
      return predefined;
    }
    var joined =
        JoinedNetworksGrpc.newBlockingV2Stub(local)
            .list(JoinedNetworksRequest.getDefaultInstance());
    return Stream.concat(predefined, joined.getNetworksList().stream());
  }

  private Response inspect(Request request) throws StatusException {
    var ref = request.parameter("id");
    var detail = find(ref);
    // The predefined networks are in both scopes: services may name them.
    if (detail == null
        || ("local".equals(request.query("scope"))
            && !Networks.isLocal(detail.getNetwork().getId()))) {
      throw notFound("network " + ref + " not found");
    }
    return Response.json(
        NetworkViews.inspected(detail, node.info().getNodeId(), request.flag("verbose")));
  }

  private @Nullable NetworkDelta find(String ref) throws StatusException {
    if (node.info().getControlAvailable()) {
      var found = control.get(KIND, ref);
      return found.getNetworkDetail().toBuilder()
          .setNetwork(found.getObject().getNetwork())
          .build();
    }
    var all = ofNode().toList();
    var byId = all.stream().filter(each -> each.getNetwork().getId().startsWith(ref)).toList();
    return all.stream()
        .filter(each -> each.getNetwork().getSpec().getName().equals(ref))
        .findAny()
        .orElse(byId.size() == 1 ? byId.getFirst() : null);
  }

  private Response create(Request request) throws StatusException {
    var asked = CreateObjectRequest.newBuilder();
    asked.getObjectBuilder().getNetworkBuilder().setSpec(spec(request));
    var created = control.call().createObject(asked.build());
    var json = new JsonObject();
    json.addProperty("Id", created.getId());
    json.addProperty("Warning", String.join("; ", created.getWarningsList()));
    return new Response.Json(201, json).at(created.getIndex());
  }

  private static NetworkSpec spec(Request request) {
    var body = request.json();
    if (body.remove("Scope") instanceof JsonPrimitive scope
        && !Set.of("", "swarm").contains(scope.getAsString())) {
      throw badRequest("invalid scope " + scope + ": networks have the scope swarm");
    }
    if (body.remove("EnableIPv4") instanceof JsonPrimitive ipv4 && !ipv4.getAsBoolean()) {
      throw badRequest("IPv4 cannot be disabled in an overlay network");
    }
    return AuditEntry.noted(
        ProtoJson.fromJson(body, NetworkSpec.getDefaultInstance(), request.isDockers()));
  }

  /// Returns the Raft index of the change.
  private long remove(String ref) throws StatusException {
    var removal = RemoveObjectRequest.newBuilder().setKind(KIND).setRef(ref);
    return control.call().removeObject(removal.build()).getIndex();
  }

  private Response prune(Request request) throws StatusException, InterruptedException {
    var chosen =
        NetworkFilter.of(Queries.filters(request), NetworkFilter.OF_PRUNE, clock.instant());
    var dangling = Filter.newBuilder().setName(NetworkFilter.DANGLING).addValues("true").build();
    // `docker system prune` asks workers too, which hold no unused networks.
    var unused =
        node.info().getControlAvailable() ? ofCluster(List.of(dangling)) : Stream.<Network>of();
    var deleted = new JsonArray();
    var index = 0L;
    for (var network : unused.filter(chosen).toList()) {
      try {
        index = remove(network.getId());
        deleted.add(network.getSpec().getName());
      } catch (StatusException e) {
        // Someone may have removed the network, or begun to use it, since it was listed.
        var code = e.getStatus().getCode();
        if (code != Status.Code.NOT_FOUND && code != Status.Code.FAILED_PRECONDITION) {
          throw e;
        }
      }
    }
    var json = new JsonObject();
    json.add("NetworksDeleted", deleted);
    return Response.json(json).at(index);
  }
}
