package dev.skein.api.endpoint;

import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import com.google.protobuf.Empty;
import dev.skein.api.http.Response;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.AuditMode;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.ReplyFormat;
import java.util.List;

/// The operations of Docker's API that Skein lacks. Each says what is missing.
final class UnsupportedEndpoints {
  private static final String ELSEWHERE =
      "build with Docker, Podman or Buildah, and use \"skein image push\"";
  private static final String BUILD = lacks("building images", ELSEWHERE);
  private static final String BUILDKIT = lacks("BuildKit", ELSEWHERE);
  private static final String WEB_SOCKET = lacks("attaching over a WebSocket", "use POST attach");
  private static final String CHECKPOINTS =
      lacks("checkpointing a container", "stop the container, and start it again later");
  private static final String CLUSTER_VOLUMES =
      lacks("updating a cluster volume", "volumes belong to one node");
  private static final String PLUGINS =
      lacks("using plugins", "volumes have the driver local, and logs stay on the nodes");
  private static final String IMAGES =
      "Skein neither searches registries nor pushes to them, and shows no image's history. \"skein"
          + " image push\" copies an image to the cluster";

  private UnsupportedEndpoints() {}

  /// These operations must follow all others, as some of them match any path below their own.
  static List<Operation<?, ?>> operations() {
    return List.of(
        // Without these five, Docker's client would say that the container doesn't exist.
        refused("GET /containers/{id}/changes", "container.diff", command("diff")),
        refused("GET /containers/{id}/export", "container.export", command("export")),
        recorded("POST /containers/{id}/pause", "container.pause", command("pause")),
        recorded("POST /containers/{id}/unpause", "container.unpause", command("unpause")),
        recorded("POST /commit", "commit", command("commit")),
        refused("GET /images/{name...}", "image.export", IMAGES),
        recorded("POST /images/{name...}", "image", IMAGES),
        refused("POST /build", "build", BUILD),
        refused("POST /build/cancel", "build.cancel", BUILD),
        refused("POST /session", "build.session", BUILDKIT),
        refused("POST /grpc", "build.grpc", BUILDKIT),
        refused("GET /containers/{id}/attach/ws", "container.attach.ws", WEB_SOCKET),
        refused("GET /containers/{id}/checkpoints", "checkpoint.list", CHECKPOINTS),
        refused("POST /containers/{id}/checkpoints", "checkpoint.create", CHECKPOINTS),
        refused("DELETE /containers/{id}/checkpoints/{name}", "checkpoint.remove", CHECKPOINTS),
        refused("PUT /volumes/{name}", "volume.update", CLUSTER_VOLUMES),
        operation("GET /plugins", "plugin.list", VIEW)
            .answers(ReplyFormat.list(Empty.class), _ -> List.of()),
        operation("GET /plugins/{name...}/json", "plugin.inspect", VIEW)
            .answers(ReplyFormat.empty(), UnsupportedEndpoints::inspectPlugin),
        refused("GET /plugins/{name...}", "plugin.read", PLUGINS),
        refused("POST /plugins/{name...}", "plugin.change", PLUGINS),
        refused("DELETE /plugins/{name...}", "plugin.remove", PLUGINS));
  }

  /// `docker inspect` goes on to other kinds only after a 404.
  private static Response inspectPlugin(ApiRequest<?> request) {
    return Response.error(
        404, "plugin " + request.parameter("name") + " not found: Skein has no plugins");
  }

  private static Operation<?, ?> refused(String route, String action, String message) {
    return operation(route, action, VIEW)
        .audited(AuditMode.NEVER)
        .answers(ReplyFormat.empty(), _ -> Response.error(501, message));
  }

  private static Operation<?, ?> recorded(String route, String action, String message) {
    return operation(route, action, VIEW)
        .answers(ReplyFormat.empty(), _ -> Response.error(501, message));
  }

  private static String lacks(String what, String instead) {
    return what + " is not supported by Skein: " + instead;
  }

  private static String command(String name) {
    return "Skein does not support \"docker " + name + "\"";
  }
}
