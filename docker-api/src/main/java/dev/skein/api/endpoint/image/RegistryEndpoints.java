package dev.skein.api.endpoint.image;

import static dev.skein.api.operation.AccessLevel.DEPLOY;
import static dev.skein.api.operation.Operation.operation;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.ErrorResponses;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.model.image.ImageName;
import dev.skein.model.image.RegistryAuths;
import dev.skein.proto.v1.Distribution;
import dev.skein.proto.v1.ImagesGrpc;
import dev.skein.proto.v1.LoginStatus;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.RegistryLogin;
import dev.skein.proto.v1.RegistryRequest;
import dev.skein.proto.v1.ResolvedImage;
import dev.skein.state.StoredImages;
import io.grpc.StatusException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;

/// `/auth` and `/distribution`: the daemon asks a registry for its client. A name that the cluster
/// has wins over a registry's.
public record RegistryEndpoints(
    LocalNode node, ClusterImageIngest cluster, RecentLookupFailures failures) {

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("POST /auth", "auth", DEPLOY)
            .takes(RegistryLogin.class)
            .answers(LoginStatus.class, this::login),
        operation("GET /distribution/{name...}/json", "image.resolve", DEPLOY)
            .answers(Distribution.class, this::distribution));
  }

  /// Returns the login in a request's `X-Registry-Auth`, or an empty login if the header is absent.
  public static RegistryAuth auth(ApiRequest<?> request) {
    if (request.registryAuth().isEmpty()) {
      return RegistryAuths.NONE;
    }
    try {
      // Clients use either Base64 alphabet.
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

  private LoginStatus login(ApiRequest<?> request) throws StatusException {
    // Read the body as leniently as the header.
    var body = request.json();
    ImageRights.requireRegistry(cluster.replica(), ImageName.hostOf(field(body, "serveraddress")));
    var _ =
        ImagesGrpc.newBlockingV2Stub(node.requireLocal())
            .login(
                RegistryRequest.newBuilder()
                    .setName(field(body, "serveraddress"))
                    .setAuth(auth(body))
                    .build());
    return LoginStatus.newBuilder().setStatus("Login Succeeded").build();
  }

  private Distribution distribution(ApiRequest<?> request)
      throws StatusException, InterruptedException {
    var name = request.parameter("name");
    var found = Distribution.newBuilder();
    var manifest = found.getManifestBuilder();
    // For processes, an empty digest keeps Docker's client from warning of a missing digest.
    if (!PlaceholderImage.matches(name)) {
      var image = resolveForClient(name, auth(request));
      manifest.setMediaType(image.getMediaType()).setDigest(image.getDigest());
      manifest.setSize(image.getSize());
      for (var each : image.getPlatformsList()) {
        found.addPlatformsBuilder().setArchitecture(each.getArchitecture()).setOs(each.getOs());
      }
    }
    return found.build();
  }

  private ResolvedImage resolveForClient(String name, RegistryAuth auth)
      throws StatusException, InterruptedException {
    try {
      return resolve(name, auth);
    } catch (StatusException e) {
      failures.add(name, ErrorResponses.message(e.getStatus()));
      throw e;
    } catch (ApiException e) {
      failures.add(name, String.valueOf(e.getMessage()));
      throw e;
    }
  }

  /// The digest and the platforms that a name stands for.
  public ResolvedImage resolve(String name, RegistryAuth auth)
      throws StatusException, InterruptedException {
    var stored =
        cluster.isAvailable() && ImageName.isValid(name)
            ? StoredImages.find(cluster.newest(), ImageName.parse(name))
            : null;
    if (stored != null && !ImageRights.mayUse(cluster.replica(), stored)) {
      throw ApiException.notFound("No such image in your stacks or shares: " + name);
    }
    if (stored == null) {
      if (ImageName.isValid(name)) {
        ImageRights.requireRegistry(cluster.replica(), ImageName.parse(name).host());
      }
      return ImagesGrpc.newBlockingV2Stub(node.requireLocal())
          .resolve(RegistryRequest.newBuilder().setName(name).setAuth(auth).build());
    }
    return ResolvedImage.newBuilder()
        .setMediaType(stored.getMediaType())
        .setDigest(stored.getId())
        .setSize(stored.getBlobs(0).getSize())
        .addAllPlatforms(stored.getPlatformsList())
        .build();
  }
}
