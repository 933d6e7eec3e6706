package dev.skein.api.route;

import static dev.skein.api.ApiException.notFound;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import java.util.List;

/// `/distribution`, where clients look up images in a registry.
final class LaterRoutes {
  List<Route> routes() {
    return List.of(Route.of("GET", "/distribution/{name...}/json", LaterRoutes::distribution));
  }

  private static Response distribution(Request request) {
    var name = request.parameter("name");
    if (!ProcessImage.matches(name)) {
      throw notFound("no digest for " + name + ": images are not resolved yet");
    }
    // An empty digest keeps Docker's client from warning that there is none.
    var json = new JsonObject();
    json.add("Descriptor", new JsonObject());
    json.add("Platforms", new JsonArray());
    return Response.json(json);
  }
}
