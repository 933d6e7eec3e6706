package dev.skein.api.route;

import com.google.gson.JsonArray;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import java.util.List;

/// The routes of Docker's API that Skein lacks. Each says what is missing, and what to do instead.
final class UnsupportedRoutes {
  private static final String BUILD = "build with another tool, and push the image to a registry";
  private static final String STOP = "stop the container, and start it again later";
  private static final String PLUGINS = "volumes have the driver local, and logs stay on the nodes";

  private UnsupportedRoutes() {}

  /// To follow all other routes.
  static List<Route> routes() {
    return List.of(
        refused("POST /build", "building images", BUILD),
        refused("POST /build/cancel", "building images", BUILD),
        refused("POST /session", "BuildKit", BUILD),
        refused("POST /grpc", "BuildKit", BUILD),
        refused("GET /containers/{id}/attach/ws", "attaching over a WebSocket", "use POST attach"),
        refused("GET /containers/{id}/checkpoints", "checkpointing a container", STOP),
        refused("POST /containers/{id}/checkpoints", "checkpointing a container", STOP),
        refused("DELETE /containers/{id}/checkpoints/{name}", "checkpointing a container", STOP),
        refused("PUT /volumes/{name}", "updating a cluster volume", "volumes belong to one node"),
        Route.of("GET", "/plugins", _ -> Response.json(new JsonArray())),
        // `docker inspect` goes on to other kinds only after a 404.
        Route.of(
            "GET",
            "/plugins/{name...}/json",
            request -> {
              throw ApiException.notFound(
                  "plugin " + request.parameter("name") + " not found: Skein has no plugins");
            }),
        refused("GET /plugins/{name...}", "using plugins", PLUGINS),
        refused("POST /plugins/{name...}", "using plugins", PLUGINS),
        refused("DELETE /plugins/{name...}", "using plugins", PLUGINS));
  }

  private static Route refused(String route, String what, String instead) {
    var parts = route.split(" ", 2);
    return Route.of(
        parts[0],
        parts[1],
        _ -> {
          throw ApiException.unsupported(what + " is not supported by Skein: " + instead);
        });
  }
}
