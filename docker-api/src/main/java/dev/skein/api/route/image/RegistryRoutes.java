package dev.skein.api.route.image;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import dev.skein.model.RegistryAuths;
import dev.skein.proto.v1.ImagesGrpc;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.RegistryRequest;
import io.grpc.StatusException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;

/// `/auth` and `/distribution`: the daemon asks a registry for its client.
public final class RegistryRoutes {
  private final LocalNode node;

  public RegistryRoutes(LocalNode node) {
    this.node = node;
  }

  public List<Route> routes() {
    return List.of(
        Route.of("POST", "/auth", this::login),
        Route.of("GET", "/distribution/{name...}/json", this::distribution));
  }

  /// The login in a request's `X-Registry-Auth`; empty without one.
  public static RegistryAuth auth(Request request) {
    if (request.registryAuth().isEmpty()) {
      return RegistryAuths.NONE;
    }
    try {
      // Clients use either alphabet.
      var bytes =
          Base64.getUrlDecoder().decode(request.registryAuth().replace('+', '-').replace('/', '_'));
      var json = JsonParser.parseString(new String(bytes, StandardCharsets.UTF_8));
      return json.isJsonNull() ? RegistryAuths.NONE : auth(json.getAsJsonObject());
    } catch (IllegalArgumentException | IllegalStateException | JsonParseException e) {
      throw ApiException.badRequest("invalid X-Registry-Auth: expected a JSON object in base64");
    }
  }

  private static RegistryAuth auth(JsonObject json) {
    try {
      return RegistryAuths.of(name -> field(json, name));
    } catch (IllegalArgumentException e) {
      throw ApiException.badRequest("invalid login: auth must be USER:PASSWORD in base64");
    }
  }

  private static String field(JsonObject json, String name) {
    return json.entrySet().stream()
        .filter(
            field -> field.getKey().equalsIgnoreCase(name) && field.getValue().isJsonPrimitive())
        .map(field -> field.getValue().getAsString())
        .findFirst()
        .orElse("");
  }

  private Response login(Request request) throws StatusException {
    var body = request.json();
    var _ =
        ImagesGrpc.newBlockingV2Stub(node.requireLocal())
            .login(
                RegistryRequest.newBuilder()
                    .setName(field(body, "serveraddress"))
                    .setAuth(auth(body))
                    .build());
    var json = new JsonObject();
    json.addProperty("Status", "Login Succeeded");
    return Response.json(json);
  }

  private Response distribution(Request request) throws StatusException {
    var name = request.parameter("name");
    var descriptor = new JsonObject();
    var platforms = new JsonArray();
    // For processes, an empty digest keeps Docker's client from warning that there is none.
    if (!ProcessImage.matches(name)) {
      var image =
          ImagesGrpc.newBlockingV2Stub(node.requireLocal())
              .resolve(RegistryRequest.newBuilder().setName(name).setAuth(auth(request)).build());
      descriptor.addProperty("mediaType", image.getMediaType());
      descriptor.addProperty("digest", image.getDigest());
      descriptor.addProperty("size", image.getSize());
      for (var platform : image.getPlatformsList()) {
        var each = new JsonObject();
        each.addProperty("architecture", platform.getArchitecture());
        each.addProperty("os", platform.getOs());
        platforms.add(each);
      }
    }
    var json = new JsonObject();
    json.add("Descriptor", descriptor);
    json.add("Platforms", platforms);
    return Response.json(json);
  }
}
