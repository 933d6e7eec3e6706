package dev.skein.api.endpoint.swarm;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.endpoint.service.DockerViews;
import dev.skein.api.http.Response;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.AuditMode;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.Quirk;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.api.operation.WarningsReply;
import dev.skein.proto.v1.LeadNodeRequest;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.RebootRequest;
import dev.skein.proto.v1.RebootResponse;
import dev.skein.proto.v1.RemoveNodeRequest;
import dev.skein.proto.v1.UpdateNodeRequest;
import dev.skein.proto.v1.UpdateWarnings;
import io.grpc.StatusException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// `/nodes`: the swarm's nodes.
public record NodeEndpoints(ControlClient control, LocalNode node) {

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /nodes?filters", "node.list", VIEW)
            .answers(ReplyFormat.views(Node.class), this::list),
        operation("GET /nodes/{id}", "node.inspect", VIEW)
            .answers(ReplyFormat.view(Node.class), this::inspect),
        operation("POST /nodes/{id}/update?version", "node.update", ADMIN)
            .takes(NodeSpec.class)
            .forDocker(Quirk.IGNORES_UNKNOWN_FIELDS, Quirk.KEEPS_OWN_FIELDS)
            .answers(ReplyFormat.view(UpdateWarnings.class), this::update),
        operation("POST /skein/v1/nodes/{id}/preview", "node.preview", ADMIN)
            .takes(NodeSpec.class)
            .audited(AuditMode.NEVER)
            .answers(UpdateWarnings.class, this::preview),
        operation("DELETE /nodes/{id}?force", "node.remove", ADMIN)
            .answers(ReplyFormat.view(UpdateWarnings.class), this::remove),
        operation("POST /skein/v1/swarm/reboot", "node.reboot", ADMIN)
            .takes(RebootRequest.class)
            .answers(RebootResponse.class, this::reboot),
        operation("POST /skein/v1/nodes/{id}/lead", "node.lead", ADMIN)
            .answersEmpty(200, this::lead));
  }

  private Response list(ApiRequest<?> request) throws StatusException, InterruptedException {
    var nodes = new JsonArray();
    var found = control.list(ObjectKind.OBJECT_KIND_NODE, request.filters(), false);
    var parsed = new HashMap<String, JsonObject>();
    found.getObjectsList().forEach(object -> nodes.add(view(object.getNode(), parsed)));
    return Response.json(nodes).at(found.getIndex());
  }

  private Response inspect(ApiRequest<?> request) throws StatusException {
    var found = control.get(ObjectKind.OBJECT_KIND_NODE, request.parameter("id"));
    return Response.json(view(found.getObject().getNode(), new HashMap<>())).at(found.getIndex());
  }

  /// @param parsed remembers root certificates, which most nodes share
  private JsonObject view(Node shown, Map<String, JsonObject> parsed) {
    var roots = shown.getDescription().getTlsInfo().getTrustRoot();
    return DockerViews.node(
        shown, parsed.computeIfAbsent(roots.isEmpty() ? root() : roots, SwarmView::tlsInfo));
  }

  /// Returns the cluster's root from this manager's own replica, for nodes that have reported none.
  private String root() {
    var replica = node.replica();
    var cluster = replica == null ? null : replica.cluster();
    return cluster == null ? "" : cluster.getRootCa().getCertificate();
  }

  private Response update(ApiRequest<NodeSpec> request) throws StatusException {
    var update =
        UpdateNodeRequest.newBuilder()
            .setRef(request.parameter("id"))
            .setVersion(request.objectVersion("node"))
            .setKeepBeyondDocker(request.has(Quirk.KEEPS_OWN_FIELDS))
            .setSpec(request.body());
    var updated = control.call().updateNode(update.build());
    return WarningsReply.of(updated.getWarningsList()).at(updated.getVersion().getIndex());
  }

  private UpdateWarnings preview(ApiRequest<NodeSpec> request) throws StatusException {
    var update =
        UpdateNodeRequest.newBuilder().setRef(request.parameter("id")).setSpec(request.body());
    var warnings = control.call().previewNodeUpdate(update.build()).getWarningsList();
    return UpdateWarnings.newBuilder().addAllWarnings(warnings).build();
  }

  private RebootResponse reboot(ApiRequest<RebootRequest> request) throws StatusException {
    var done = control.upgrades().reboot(request.body());
    request.answerAt(done.getIndex());
    return done;
  }

  private void lead(ApiRequest<?> request) throws StatusException {
    control.call().leadNode(LeadNodeRequest.newBuilder().setRef(request.parameter("id")).build());
  }

  private Response remove(ApiRequest<?> request) throws StatusException {
    var removal =
        RemoveNodeRequest.newBuilder()
            .setRef(request.parameter("id"))
            .setForce(request.flag("force"));
    var removed = control.call().removeNode(removal.build());
    return WarningsReply.of(removed.getWarningsList()).at(removed.getIndex());
  }
}
