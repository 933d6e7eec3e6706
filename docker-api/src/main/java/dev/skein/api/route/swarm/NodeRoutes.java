package dev.skein.api.route.swarm;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import dev.skein.api.operation.Queries;
import dev.skein.api.route.service.ServiceRoutes;
import dev.skein.api.route.service.Views;
import dev.skein.proto.v1.LeadNodeRequest;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.RemoveNodeRequest;
import dev.skein.proto.v1.UpdateNodeRequest;
import io.grpc.StatusException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// `/nodes`: the swarm's nodes.
public final class NodeRoutes {
  private final ControlClient control;
  private final LocalNode node;

  public NodeRoutes(ControlClient control, LocalNode node) {
    this.control = control;
    this.node = node;
  }

  public List<Route> routes() {
    return List.of(
        Route.of("GET", "/nodes", this::list),
        Route.of("GET", "/nodes/{id}", this::inspect),
        Route.of("POST", "/nodes/{id}/update", this::update),
        Route.of("DELETE", "/nodes/{id}", this::remove),
        Route.of("POST", "/skein/v1/nodes/{id}/lead", this::lead));
  }

  private Response list(Request request) throws StatusException, InterruptedException {
    var nodes = new JsonArray();
    var found = control.list(ObjectKind.OBJECT_KIND_NODE, Queries.filters(request), false);
    var parsed = new HashMap<String, JsonObject>();
    found.getObjectsList().forEach(object -> nodes.add(view(object.getNode(), parsed)));
    return Response.json(nodes).at(found.getIndex());
  }

  private Response inspect(Request request) throws StatusException {
    var found = control.get(ObjectKind.OBJECT_KIND_NODE, request.parameter("id"));
    return Response.json(view(found.getObject().getNode(), new HashMap<>())).at(found.getIndex());
  }

  /// @param parsed remembers root certificates, which most nodes share
  private JsonObject view(Node shown, Map<String, JsonObject> parsed) {
    var roots = shown.getDescription().getTlsInfo().getTrustRoot();
    return Views.node(
        shown, parsed.computeIfAbsent(roots.isEmpty() ? root() : roots, ClusterView::tlsInfo));
  }

  /// For nodes that have reported none: the cluster's root, from this manager's own replica.
  private String root() {
    var replica = node.replica();
    var cluster = replica == null ? null : replica.cluster();
    return cluster == null ? "" : cluster.getRootCa().getCertificate();
  }

  private Response update(Request request) throws StatusException {
    var update =
        UpdateNodeRequest.newBuilder()
            .setRef(request.parameter("id"))
            .setVersion(Queries.version(request, "node"))
            .setKeepBeyondDocker(request.isDockers())
            .setSpec(Queries.body(request, NodeSpec.getDefaultInstance()));
    var updated = control.call().updateNode(update.build());
    return done(updated.getWarningsList()).at(updated.getVersion().getIndex());
  }

  private Response lead(Request request) throws StatusException {
    control.call().leadNode(LeadNodeRequest.newBuilder().setRef(request.parameter("id")).build());
    return new Response.Empty(200);
  }

  private Response remove(Request request) throws StatusException {
    var removal =
        RemoveNodeRequest.newBuilder()
            .setRef(request.parameter("id"))
            .setForce(request.flag("force"));
    var removed = control.call().removeNode(removal.build());
    return done(removed.getWarningsList()).at(removed.getIndex());
  }

  /// Without warnings the answer is empty, as Docker's is.
  private static Response done(List<String> warnings) {
    if (warnings.isEmpty()) {
      return new Response.Empty(200);
    }
    var json = new JsonObject();
    ServiceRoutes.addWarnings(json, warnings);
    return Response.json(json);
  }
}
