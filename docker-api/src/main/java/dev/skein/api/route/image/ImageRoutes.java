package dev.skein.api.route.image;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.api.backend.Host;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.Failures;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.Queries;
import dev.skein.proto.v1.ImageQuery;
import dev.skein.proto.v1.ImageRef;
import dev.skein.proto.v1.ImagesGrpc;
import dev.skein.proto.v1.RegistryRequest;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/// `/images`: the images of this node.
public final class ImageRoutes {
  /// Fields of an image's configuration, with the names that Docker's API gives them.
  private static final Map<String, String> INSPECTED =
      new TreeMap<>(
          Map.of(
              "architecture",
              "Architecture",
              "variant",
              "Variant",
              "os",
              "Os",
              "author",
              "Author",
              "config",
              "Config"));

  private final LocalNode node;

  public ImageRoutes(LocalNode node) {
    this.node = node;
  }

  public List<Route> routes() {
    return List.of(
        Route.of("GET", "/images/json", this::list),
        Route.of("POST", "/images/create", this::pull),
        Route.of("POST", "/images/prune", this::prune),
        Route.of("GET", "/images/{name...}/json", this::inspect),
        Route.of("DELETE", "/images/{name...}", this::remove),
        Route.of("GET", "/images/{name...}", ImageRoutes::refuse),
        Route.of("POST", "/images/{name...}", ImageRoutes::refuse));
  }

  private static Response refuse(Request request) {
    throw ApiException.unsupported(
        "a Skein node pulls, lists, inspects and removes images; use another tool to make or move"
            + " them");
  }

  private ImagesGrpc.ImagesBlockingV2Stub images() {
    return ImagesGrpc.newBlockingV2Stub(node.requireLocal());
  }

  private static ImageQuery query(Request request) {
    return ImageQuery.newBuilder().addAllFilters(Queries.filters(request)).build();
  }

  private static ImageRef ref(Request request) {
    return ImageRef.newBuilder()
        .setRef(request.parameter("name"))
        .setForce(request.flag("force"))
        .build();
  }

  private Response list(Request request) throws StatusException {
    return Response.json(summaries(node.requireLocal(), query(request)));
  }

  /// All images of a node, as Docker lists them.
  public static JsonArray summaries(Channel local) throws StatusException {
    return summaries(local, ImageQuery.getDefaultInstance());
  }

  private static JsonArray summaries(Channel local, ImageQuery query) throws StatusException {
    var list = new JsonArray();
    for (var image : ImagesGrpc.newBlockingV2Stub(local).list(query).getImagesList()) {
      var json = ProtoJson.toJson(image);
      json.addProperty("ParentId", "");
      json.addProperty("VirtualSize", image.getSize());
      list.add(json);
    }
    return list;
  }

  private Response inspect(Request request) throws StatusException {
    var image = images().get(ref(request));
    var document = JsonParser.parseString(image.getDocument()).getAsJsonObject();
    var json = ProtoJson.toJson(image);
    json.keySet().retainAll(Set.of("Id", "RepoTags", "RepoDigests", "Size"));
    json.addProperty("Created", Instant.ofEpochSecond(image.getCreated()).toString());
    INSPECTED.forEach(
        (own, dockers) -> {
          if (document.has(own)) {
            json.add(dockers, document.get(own));
          }
        });
    if (document.get("rootfs") instanceof JsonObject files) {
      var layers = new JsonObject();
      layers.addProperty("Type", "layers");
      layers.add("Layers", files.get("diff_ids"));
      json.add("RootFS", layers);
    }
    return Response.json(json);
  }

  private Response remove(Request request) throws StatusException {
    return Response.json(ProtoJson.toJson(images().remove(ref(request))).get("ImagesDeleted"));
  }

  private Response prune(Request request) throws StatusException {
    return Response.json(ProtoJson.toJson(images().prune(query(request))));
  }

  /// As with Docker, a failure before the first line is the answer's status, and a later one its
  /// last line.
  private Response pull(Request request) throws StatusException, InterruptedException {
    var call =
        images()
            .pull(
                RegistryRequest.newBuilder()
                    .setName(pulled(request))
                    .setAuth(RegistryRoutes.auth(request))
                    .build());
    var first = firstLine(call);
    return new Response.Stream(
        "application/json",
        sink -> {
          try {
            for (var line = first; line != null; line = call.read()) {
              sink.write(line(object("status", line.getStatus())));
            }
          } catch (StatusException e) {
            var message = Failures.message(e.getStatus());
            var error = object("error", message);
            error.add("errorDetail", object("message", message));
            sink.write(line(error));
          } finally {
            call.cancel("the answer has ended", null);
          }
        });
  }

  /// A registry's refusal is answered with 404. After a 401, `docker pull` hides the message and
  /// waits for a user's name, even without a terminal.
  private static <T> T firstLine(BlockingClientCall<?, T> call)
      throws StatusException, InterruptedException {
    try {
      return call.read();
    } catch (StatusException e) {
      if (e.getStatus().getCode() == Status.Code.UNAUTHENTICATED) {
        throw ApiException.notFound(Failures.message(e.getStatus()));
      }
      throw e;
    }
  }

  private static String pulled(Request request) {
    var name = request.query("fromImage");
    if (name == null) {
      throw ApiException.badRequest("fromImage is missing: images come from registries only");
    }
    var platform = request.query("platform");
    var own = Host.OS + "/" + Host.ARCHITECTURE;
    if (platform != null && !platform.equals(Host.OS) && !platform.startsWith(own)) {
      throw ApiException.badRequest("this node pulls images for " + own + ", not for " + platform);
    }
    var tag = request.query("tag");
    return tag == null
        ? name
        : name.replaceFirst("(:[\\w.-]+)?(@.*)?$", "") + (tag.contains(":") ? "@" : ":") + tag;
  }

  private static JsonObject object(String name, String value) {
    var json = new JsonObject();
    json.addProperty(name, value);
    return json;
  }

  private static byte[] line(JsonObject json) {
    return (json + "\r\n").getBytes(StandardCharsets.UTF_8);
  }
}
