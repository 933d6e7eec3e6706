package dev.skein.api.route.system;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import dev.skein.api.json.ProtoJson;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;

/// `/skein/v1/doctor` and `/skein/v1/support-bundle`. Every daemon answers, in any state.
public final class SupportRoutes {
  private final LocalNode node;

  public SupportRoutes(LocalNode node) {
    this.node = node;
  }

  public List<Route> routes() {
    return List.of(
        Route.of(
            "GET",
            "/skein/v1/doctor",
            _ -> Response.json(ProtoJson.toJson(node.support().diagnose()))),
        Route.of(
            "GET",
            "/skein/v1/support-bundle",
            _ -> new Response.Stream("application/json", this::bundle)));
  }

  /// Writes a JSON array file by file, so that the client keeps the first ones if this daemon dies.
  private void bundle(Response.Sink sink) throws IOException, InterruptedException {
    var separator = new AtomicReference<>("");
    sink.write("[".getBytes(UTF_8));
    node.support()
        .bundle(
            file ->
                sink.write((separator.getAndSet(",") + ProtoJson.toJson(file)).getBytes(UTF_8)));
    sink.write("]".getBytes(UTF_8));
  }
}
